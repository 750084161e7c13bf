package resample

import (
	"fmt"
	"image"
	"math"
	"testing"

	"halorun/kernels/dtype"
)

// Each case makes one pixel from the middle of a row of four.
func TestMissingSamplesOfARow(t *testing.T) {
	nan := math.NaN()
	floats := func(nodata dtype.Nodata) Plan {
		return Plan{Filter: Linear, Type: dtype.Float32, Bands: []Band{{Nodata: nodata}}, OneMask: true}
	}
	for name, c := range map[string]struct {
		plan Plan
		row  []float64
		want string
	}{
		"NaN is nodata":        {floats("NaN"), []float64{0, nan, 4, 0}, "[4]"},
		"NaN beside nodata":    {floats("9"), []float64{0, nan, 9, 0}, "[NaN]"},
		"an overshoot below":   {Plan{Filter: Cubic, Bands: []Band{{Nodata: "0"}}}, []float64{250, 1, 1, 250}, "[1]"},
		"an overshoot above":   {Plan{Filter: Cubic, Bands: []Band{{Nodata: "255"}}}, []float64{1, 254, 254, 1}, "[254]"},
		"a limit":              {Plan{Filter: Cubic, Bands: []Band{{Most: 15}}}, []float64{0, 15, 15, 0}, "[15]"},
		"few adjacent samples": {Plan{Filter: Cubic, Bands: []Band{{Nodata: "9"}}}, []float64{9, 5, 9, 5}, "[9]"},
		"only the mask counts": {
			Plan{Filter: Linear, Bands: []Band{{Nodata: "9", Mask: 2}, {Binary: true, Most: 255}}, OneMask: true},
			[]float64{0, 0, 9, 1, 19, 7, 0, 0}, "[14 255]",
		},
	} {
		p := &c.plan
		p.X, p.Y = Axis{Start: 1.5, Step: 1, End: 4}, Axis{Step: 1, End: 1}
		src := rowsOf(p, image.Rect(0, 0, 4, 1))
		for i, v := range c.row {
			p.Type.Set(src[0], i, v)
		}
		pixel, got := compute(p, src, image.Rect(0, 0, 1, 1))[0], make([]float64, len(p.Bands))
		for i := range got {
			got[i] = p.Type.At(pixel, i)
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: %v, want %s", name, got, c.want)
		}
	}
}
