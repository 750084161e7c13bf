package worker

import (
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/table"
	"halorun/kernels"
)

func TestBlocksOfVolumes(t *testing.T) {
	t.Parallel()
	p := newPool(t)
	code := python(t, p, "def run(b, info): return eval(info.args)")
	code.BlockZ, code.HaloZ = 1, 1
	b := Block{Depth: 3, Height: 3 * 2, Width: 1, Bands: 1, Samples: []byte{1, 2, 3, 4, 5, 6}}
	b.Z, b.Planes, b.StepZ, b.Image.Place = 7, 9, 2, metadata.AffineOf(metadata.Placement{0: 0.5, 4: 0.25}, "", metadata.ByOME)

	code.Args = "b[0]"
	_, err := p.Try(t.Context(), code, b)
	if err == nil || !strings.Contains(err.Error(), "(3, 2, 1)") || !strings.Contains(err.Error(), "z=7") {
		t.Errorf("one plane for three: %v", err)
	}
	code.Returns = kernels.ReturnsRows
	code.Args = "dict(middle=b[1, :, 0], z=0.5, at=[info.z, info.halo_z, info.depth], size=info.voxel_size)"
	returned, err := p.Try(t.Context(), code, b)
	got, _ := table.CSV(returned.Rows)
	if got != "x,y,z,middle1,middle2,at1,at2,at3,size1,size2,size3\n0,0,0.5,3,4,7,1,9,0.5,0.25,2\n" {
		t.Errorf("%q, %v", got, err)
	}
}
