package kernels

import (
	"math"
	"testing"

	"halorun/kernels/dtype"
)

// TestTrimAlpha checks that transparent pixels are a border, whatever their colours are.
func TestTrimAlpha(t *testing.T) {
	r := NewRemains("trim")
	r.Add(0, [][]byte{{10, 0, 99, 0, 50, 0}, {7, 0, 10, 255, 200, 0}}, 2, true)
	if got, ok := r.Crop(); !ok || got != "crop:x=1,y=1,width=1,height=1" {
		t.Error(got, ok)
	}
}

// TestTrimFloats checks that the tolerance is in units of samples, and that only missing samples are like missing ones.
func TestTrimFloats(t *testing.T) {
	for want, values := range map[string][]float64{
		"crop:x=2,y=0,width=1,height=1": {1, 1.25, 2, 0.5},
		"crop:x=1,y=0,width=2,height=1": {math.NaN(), -9.25, 2, -9},
	} {
		r, row := NewRemains("trim:tolerance=0.5"), make([]byte, 4*len(values))
		for i, v := range values {
			dtype.Float32.Set(row, i, v)
		}
		if r.SetPixel(Pixel{}) == nil || r.SetPixel(Pixel{Type: dtype.Float32, Nodata: "-9"}) != nil {
			t.Fatal("0.5 is a tolerance for floats only")
		}
		r.Add(0, [][]byte{row}, 4, false)
		if got, _ := r.Crop(); got != want {
			t.Errorf("%v: %s, want %s", values, got, want)
		}
	}
}
