package kernels

import (
	"math"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/perpixel"
)

var _ = register(Definition{
	Name: "hsv", Order: 11, Label: "Convert colour", Group: groupFilters, Aliases: []string{"cc"}, Border: BorderNone, colours: true,
	Summary: "convert RGB to hue, saturation and value",
	Doc:     "converts to HSV with H from 0 to 179 (cvtColor BGR2HSV); as in OpenCV, V is stored in red, S in green, H in blue",
	Build:   func(a Args, channels int) ([]Op, error) { return inColour(a, channels, hsvFor(a.Type())), nil },
})

// hsvFor returns the op for a type. Hue is in degrees for floats. For 16 bits, white is the whole circle.
func hsvFor(t dtype.Type) Op {
	if t == dtype.Uint8 {
		return hsv
	}
	white, degree := float32(t.White()), float32(t.White()/360)
	factors := [9]float32{white, degree}
	if t.IsFloat() {
		return byColours(t, perpixel.HSV, factors, perpixel.HSVOfFloats)
	}
	return byColours(t, perpixel.HSV, factors, func(r, g, b float32) (v, s, h float32) {
		v, s, h = perpixel.HSVOfFloats(r, g, b)
		return v, min(s, 1) * white, h * degree
	})
}

var hsv Op = pointwise{
	pixel: func(out, in []float64) {
		r, g, b := in[0], in[1], in[2]
		v := math.Max(r, math.Max(g, b))
		d := v - math.Min(r, math.Min(g, b))
		scaled := func(x, n, by float64) float64 {
			if by == 0 {
				return 0
			}
			q := math.RoundToEven(n * 4096 / by)
			return math.Floor((x*q + 2048) / 4096)
		}
		h := r - g + 4*d
		if v == r {
			h = g - b
		} else if v == g {
			h = b - r + 2*d
		}
		if h = scaled(h, 30, d); h < 0 {
			h += 180
		}
		out[0], out[1], out[2] = v, scaled(d, 255, v), h
	},
}.writing(perpixel.HSVRow)
