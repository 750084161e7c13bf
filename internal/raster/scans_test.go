package raster

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/codec/nifti"
	"halorun/internal/metadata"
	"halorun/internal/storage/local"
)

// Readers of single pages share decoded voxels, and a server keeps them open.
func TestReplacedPartnerIsDecodedAgain(t *testing.T) {
	dir := t.TempDir()
	write := func(name string, value byte, voxels metadata.Matrix) string {
		h := nifti.Header{Width: 2, Height: 2, Bands: 1, Components: 1}
		h.SetPlace(metadata.Affine{Matrix: voxels, Unit: "mm", World: 1})
		h.Z.Size = 2
		path := filepath.Join(dir, name)
		_ = os.Remove(path) // for another inode
		if err := os.WriteFile(path, append(h.Bytes(), bytes.Repeat([]byte{value}, 8)...), 0o666); err != nil {
			t.Fatal(err)
		}
		return path
	}
	input := write("input.nii", 0, metadata.Matrix{{0: 1}, {1: 1}, {2: 1}})

	for _, want := range []byte{1, 2} {
		o := roomy
		o.Page, o.Memory, o.OpenPartner = 1, 1<<20, local.Open
		o.With = []With{{Name: "p", File: write("p.nii", want, metadata.Matrix{{1: 1}, {0: 1}, {2: 1}})}}
		f, err := local.Open(t.Context(), input)
		if err != nil {
			t.Fatal(err)
		}
		r, err := Open(f, input, o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { r.Close() })

		row := make([]byte, 4)
		if err := r.ReadRows(0, [][]byte{row}); err != nil {
			t.Fatal(err)
		}
		if row[3] != want {
			t.Errorf("the partner has %d, want %d", row[3], want)
		}
	}
}
