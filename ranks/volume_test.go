package ranks_test

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gonum.org/v1/gonum/mat"

	"halorun/internal/rankstats"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/testutil/testsample"
	"halorun/internal/testutil/teststack"
	"halorun/kernels"
	"halorun/ranks"
)

// These operations give exactly the samples of their references, as uint8.
var (
	alongZ = []string{"median:size=3,size-z=3", "median:size=3,size-z=7", "otsu:over=volume", "equalize:over=volume", "autocontrast:over=volume",
		"box:size=3,size-z=5", "tophat:size-z=3", "resize:planes=150%,filter=nearest-exact", "resize:planes=200%,filter=area", "resize:planes=3,filter=nearest"}
	eachPlane = []string{"invert", "blur:size=5", "dilate:size=3", "equalize", "flip", "rotate:angle=90", "crop:x=2,y=1,width=-1,height=-2"}
)

// perhapsAlongZ returns the operations of a stack, or in half of the cases a chain that works along z.
func perhapsAlongZ(rng *rand.Rand, ops []string) []string {
	if rng.IntN(2) == 0 {
		return ops
	}
	return anyVolumeChain(rng)
}

func anyVolumeChain(rng *rand.Rand) []string {
	ops, all := []string{alongZ[rng.IntN(len(alongZ))]}, slices.Concat(alongZ, eachPlane)
	for range rng.IntN(4) {
		ops = slices.Insert(ops, rng.IntN(len(ops)+1), all[rng.IntN(len(all))])
	}
	if rng.IntN(4) == 0 {
		objects := []string{"connectivity=6", "connectivity=26,min-area=2", "connectivity=18,by=value,edge=drop,largest=4"}[rng.IntN(3)]
		ops = append(ops, "threshold:value=170", "components:"+objects, "cast:type=uint8")
	} else if rng.IntN(4) == 0 {
		ops = append(ops, "threshold:value=200,type=tozero", "distance:gives=label"+[]string{",max=3,over=volume", ",max=3", ",over=volume"}[rng.IntN(3)])
	}
	if rng.IntN(4) == 0 { // the volume has at least two planes
		ops = append(ops, "crop:z=1")
	}
	if rng.IntN(4) == 0 {
		ops = append(ops, "project:"+[]string{"max", "first", "median", "mode"}[rng.IntN(4)])
	}
	return ops
}

// referenceOfVolume applies the references of a chain to a grey volume of uint8.
func referenceOfVolume(t *testing.T, ops []string, samples []byte, width, height int) (result []byte) {
	var volume []kernels.Planes
	for plane := range slices.Chunk(samples, width*height) {
		m := mat.NewDense(height, width, nil)
		m.Apply(func(y, x int, _ float64) float64 { return float64(plane[y*width+x]) }, m)
		volume = append(volume, kernels.Planes{m})
	}
	chain, err := kernels.Parse(ops)
	must(t, err)
	stages, err := chain.Stages(kernels.Shape{Width: width, Height: height, Channels: 1})
	must(t, err)
	for _, s := range stages {
		steps := s.Steps
		if s.Rearrange != nil {
			steps = slices.Insert(slices.Clone(steps), 0, *s.Rearrange)
		}
		for i, step := range steps {
			volume = referenceOfStep(step, s.OverVolume && i == len(steps)-1, volume)
		}
	}
	for _, plane := range volume {
		for _, v := range mat.DenseCopyOf(plane[0]).RawMatrix().Data {
			result = append(result, byte(v))
		}
	}
	return result
}

func referenceOfStep(step kernels.Step, overVolume bool, in []kernels.Planes) (out []kernels.Planes) {
	if op, ok := step.Op.(interface {
		ReferencePlanes([]kernels.Planes) []kernels.Planes
	}); ok && (overVolume || step.IsVolumetric()) {
		return op.ReferencePlanes(in)
	}
	if !overVolume {
		for _, plane := range in {
			out = append(out, step.Op.Reference(plane))
		}
		return out
	}
	height, width := step.In.Height, step.In.Width
	tall := mat.NewDense(len(in)*height, width, nil)
	for z, plane := range in {
		tall.Slice(z*height, (z+1)*height, 0, width).(*mat.Dense).Copy(plane[0])
	}
	tall = step.Op.Reference(kernels.Planes{tall})[0]
	for z := range in {
		out = append(out, kernels.Planes{mat.DenseCopyOf(tall.Slice(z*height, (z+1)*height, 0, width))})
	}
	return out
}

// arrayOf returns the samples of a .npy.
func arrayOf(npy []byte) []byte { return npy[bytes.IndexByte(npy[10:], '\n')+11:] }

// Each time point is a volume, whose result is that of the references for any ranks. Each chunk is decoded once.
func TestVolumesEqualTheirReferences(t *testing.T) {
	t.Parallel()
	first, cases := testsample.Seed(t), uint64(12)
	for seed := first; seed < first+cases; seed++ {
		rng := rand.New(rand.NewPCG(seed, 53))
		z, ops := teststack.Any(rng, 13+rng.IntN(8), []int{11, 70, 139}[rng.IntN(3)]), anyVolumeChain(rng)
		job := ranks.Job{Input: stackFile(t, z), Recipe: recipe.Recipe{Format: "npy"}}
		in := arrayOf(run(t, job, setup{size: 1}))
		var want []byte
		for volume := range slices.Chunk(in, len(in)/z.Shape[0]) {
			want = append(want, referenceOfVolume(t, ops, volume, z.Shape[3], z.Shape[2])...)
		}
		// Small chunks give several turns, which the second job reads as an ordinary stack.
		job.Ops, job.Format, job.Tiling = ops, "ome-tiff", raster.Tiling{Block: 16}
		s := setup{size: 1 + rng.IntN(4), threads: 1 + rng.IntN(2), hosts: rng.IntN(2), private: rng.IntN(2) == 0}
		s.reports = make([]*rankstats.Report, s.members())
		again := ranks.Job{Input: fileWith(t, "tif", run(t, job, s)), Recipe: recipe.Recipe{Format: "npy"}}
		same := bytes.Equal(arrayOf(run(t, again, setup{size: 1})), want)
		chain, err := kernels.Parse(ops)
		must(t, err)
		most := len(in)
		if slices.ContainsFunc(chain, func(c kernels.Call) bool { return c.AlongZ() && c.Def.Global }) {
			most *= z.Chunk[0] // volumes that are decided one after the other may share chunks
		}
		if !same || s.decoded() > int64(most) {
			t.Errorf("seed %d, %+v, %s, %+v: same samples: %v; %d of %d pixels decoded", seed, z, ops, s, same, s.decoded(), len(in))
		}
	}
}

func fileWith(t *testing.T, format string, content []byte) ranks.File {
	f := emptyOutput(t, format)
	must(t, os.WriteFile(f.Path, content, 0o666))
	return f
}

// The distance of the planes stays true from one container to the next.
func TestGeometryKeepsTheVoxelSize(t *testing.T) {
	t.Parallel()
	dir := teststack.Zarr{Shape: [4]int{1, 6, 9, 11}, Chunk: [4]int{1, 2, 9, 11}}.Write(t, filepath.Join(t.TempDir(), "0"))
	const image = `{"multiscales": [{"version": "0.4", "axes": [{"name": "t", "type": "time"}, {"name": "z", "type": "space", "unit": "micrometer"},
		{"name": "y", "type": "space", "unit": "micrometer"}, {"name": "x", "type": "space", "unit": "micrometer"}],
		"datasets": [{"path": "0", "coordinateTransformations": [{"type": "scale", "scale": [1, 2, 1, 1]}, {"type": "translation", "translation": [0, 100, 0, 0]}]}]}]}`
	dir = filepath.Dir(dir)
	must(t, os.WriteFile(filepath.Join(dir, ".zgroup"), []byte(`{"zarr_format": 2}`), 0o666))
	must(t, os.WriteFile(filepath.Join(dir, ".zattrs"), []byte(image), 0o666))
	in := zarrFile(t, dir)
	for _, c := range []struct{ op, size, first string }{
		{"resize:planes=12", "1", "99.5"}, {"crop:z=3", "1", "102.5"}, {"resize:planes=3,filter=area", "3", "103.5"},
	} {
		tiff := run(t, ranks.Job{Input: in, Recipe: recipe.Recipe{Ops: []string{c.op}, Format: "ome-tiff"}}, setup{size: 2})
		for _, want := range []string{`PhysicalSizeZ="` + c.size + `"`, `PositionZ="` + c.first + `"`} {
			if !bytes.Contains(tiff, []byte(want)) {
				t.Errorf("%s: no %s in %s", c.op, want, tiff[max(0, bytes.Index(tiff, []byte("<Pixels"))):][:600])
			}
		}
		in = fileWith(t, "tif", tiff)
	}
}
