package nifti

import (
	"math/rand/v2"
	"testing"

	"halorun/internal/metadata"
	"halorun/kernels/dtype"
)

func headerAt(m metadata.Matrix, width int) *Header {
	h := &Header{Width: width, Height: 5, Components: 1, Type: dtype.Int16, Bands: 1, Scale: 1}
	h.Z.Size, h.T.Size = 3, 1
	h.SetPlace(metadata.Affine{Matrix: m, Unit: "mm", World: 1})
	return h
}

// The sform and the qform of a written header both give its affine, for any rotation and in both versions.
func TestFormsAgree(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 500 {
		k := block{b: make([]byte, MostHeaderBytes), version: 1}
		k.set(pixdim, float64(random.IntN(2)-1))
		for v := (metadata.Vector{2}); v.Length() > 1; {
			v = metadata.Vector{float64(random.IntN(9)-4) / 4, float64(random.IntN(9)-4) / 4, float64(random.IntN(9)-4) / 4}
			k.set(quaternion, v[0], v[1], v[2], 10, -20, 30)
		}
		want := k.qform(metadata.Vector{0.7, 1, 2.5})

		got, err := Parse(headerAt(want, 7+i%2*40000).Bytes())
		if err != nil {
			t.Fatal(err)
		}
		if got.Version != 1+i%2 {
			t.Errorf("version %d for the width %d", got.Version, got.Width)
		}
		if got.Rest != nil {
			t.Errorf("%v: %v", want, got.Rest)
		}
		if m := (metadata.Image{Place: got.Place, Z: got.Z}).Voxels("mm"); !nearly(m, want) {
			t.Errorf("got %v, want %v", m, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, width := range []int{7, 40000} {
		f.Add(headerAt(metadata.Matrix{{1}, {1: 2}, {2: 3}}, width).Bytes())
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		h, err := Parse(b)
		if err != nil {
			return
		}
		if h.PlaneAt(h.Planes()) <= h.Body {
			t.Errorf("no samples: %+v", h)
		}
		if _, err := Parse(h.Bytes()); err != nil {
			t.Error(err)
		}
	})
}
