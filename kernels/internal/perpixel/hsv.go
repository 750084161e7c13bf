package perpixel

import (
	"math"

	"halorun/kernels/internal/vec"
)

// HSVOfFloats is OpenCV's formula for float32.
func HSVOfFloats(r, g, b float32) (v, s, h float32) {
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

var hsvByValue, hsvByRange = hsvDivide(255), hsvDivide(30)

// HSVRow converts RGB of 8 bits to value, saturation and hue. hsvPixels is its plain loop.
func HSVRow(dst, src []byte, uncached bool) {
	n := len(dst) / 3
	switch {
	case vec.HasAVX512() && n >= 64:
		hsvAVX512(&dst[0], &src[0], n, uncached)
	case vec.HasAVX2() && n >= 32:
		hsvAVX2(&dst[0], &src[0], n, uncached)
	default:
		hsvPixels(dst, src, hsvByValue, hsvByRange)
	}
}

// hsvPixels converts pixels, using the tables for 255/i and 30/i.
func hsvPixels(dst, src []byte, byValue, byRange *[256]int32) {
	for ; len(dst) >= 3 && len(src) >= 3; dst, src = dst[3:], src[3:] {
		r, g, b := int32(src[0]), int32(src[1]), int32(src[2])
		v := max(r, g, b)
		d := v - min(r, g, b)
		// Plain assignments compile to conditional moves. Branches would be mispredicted in a noisy
		// image.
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
