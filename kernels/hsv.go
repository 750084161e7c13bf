package kernels

import (
	"math"

	"halorun/kernels/dtype"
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
	routine := deepRoutine{avx2: deepHSVAVX2, avx512: deepHSVAVX512, factors: [9]float32{white, degree}}
	if t.IsFloat() {
		return byColours(t, routine, hsvOfFloats)
	}
	return byColours(t, routine, func(r, g, b float32) (v, s, h float32) {
		v, s, h = hsvOfFloats(r, g, b)
		return v, min(s, 1) * white, h * degree
	})
}

// hsvOfFloats is OpenCV's formula for float32.
func hsvOfFloats(r, g, b float32) (v, s, h float32) {
	const epsilon = 0x1p-23
	v, least := b, b // of 0 and −0, vector instructions choose the last
	for _, c := range [...]float32{g, r} {
		if c > v || c != c {
			v = c
		}
		if c < least {
			least = c
		}
	}
	d, base := v-least, float32(240)
	switch h = r - g; v {
	case r:
		h, base = g-b, 0
	case g:
		h, base = b-r, 120
	}
	if h = float32(h*(60/(d+epsilon))) + base; h < 0 {
		h += 360
	}
	return v, d / (max(v, -v) + epsilon), h
}

const hsvShift = 12

// hsvDivide returns OpenCV's table of n/i in fixed point, rounded half to even. Entry 0 is 0.
func hsvDivide(n float64) *[256]int32 {
	var t [256]int32
	for i := 1; i < len(t); i++ {
		t[i] = int32(math.RoundToEven(n * (1 << hsvShift) / float64(i)))
	}
	return &t
}

// hsvPixels converts pixels, using the tables for 255/i and 30/i.
func hsvPixels(dst, src []byte, byValue, byRange *[256]int32) {
	for ; len(dst) >= 3 && len(src) >= 3; dst, src = dst[3:], src[3:] {
		r, g, b := int32(src[0]), int32(src[1]), int32(src[2])
		v := max(r, g, b)
		d := v - min(r, g, b)
		// Plain assignments compile to conditional moves. Branches would be mispredicted in a noisy
		// picture.
		h, fromGreen, fromRed := r-g+4*d, b-r+2*d, g-b
		if v == g {
			h = fromGreen
		}
		if v == r {
			h = fromRed
		}
		h = (h*byRange[byte(d)] + 1<<(hsvShift-1)) >> hsvShift
		h += h >> 31 & 180
		s := (d*byValue[byte(v)] + 1<<(hsvShift-1)) >> hsvShift
		dst[0], dst[1], dst[2] = byte(v), byte(s), byte(h)
	}
}

var hsv = func() Op {
	byValue, byRange := hsvDivide(255), hsvDivide(30)
	return pointwise{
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
	}.writing(func(dst, src []byte, uncached bool) {
		n := len(dst) / 3
		switch {
		case path >= isaAVX512 && n >= 64:
			hsvAVX512(&dst[0], &src[0], n, uncached)
		case path >= isaAVX2 && n >= 32:
			hsvAVX2(&dst[0], &src[0], n, uncached)
		default:
			hsvPixels(dst, src, byValue, byRange)
		}
	})
}()
