package wavelet

import "math"

// InverseRCT turns the first three components into red, green and blue, in place (G.2).
func InverseRCT(c0, c1, c2 []int32) {
	c1, c2 = c1[:len(c0)], c2[:len(c0)]
	n := vectors(len(c0))
	if n > 0 {
		inverseRCTAVX2(&c0[0], &c1[0], &c2[0], n)
	}
	for i := n; i < len(c0); i++ {
		green := c0[i] - (c1[i]+c2[i])>>2
		c0[i], c1[i], c2[i] = c2[i]+green, green, c1[i]+green
	}
}

// InverseICT turns the first three components into red, green and blue, in place (G.3).
func InverseICT(c0, c1, c2 []float32) {
	c1, c2 = c1[:len(c0)], c2[:len(c0)]
	n := vectors(len(c0))
	if n > 0 {
		inverseICTAVX2(&c0[0], &c1[0], &c2[0], n)
	}
	for i := n; i < len(c0); i++ {
		y, blue, red := c0[i], c1[i], c2[i]
		c0[i] = y + float32(red*1.402)
		c1[i] = y - float32(blue*0.34413) - float32(red*0.71414)
		c2[i] = y + float32(blue*1.772)
	}
}

// limits returns the range of samples before the level shift, and the shift.
func limits(depth int, signed bool) (least, most, shift int32) {
	half := int32(1) << (depth - 1)
	if signed {
		return -half, half - 1, 0
	}
	return -half, half - 1, half
}

// Shift stores src as samples of 1 to 24 bits: it clamps them, and undoes the level shift of unsigned ones. dst may be
// src.
func Shift(dst, src []int32, depth int, signed bool) {
	least, most, shift := limits(depth, signed)
	dst = dst[:len(src)]
	n := vectors(len(src))
	if n > 0 {
		shiftAVX2(&dst[0], &src[0], n, least, most, shift)
	}
	for i := n; i < len(src); i++ {
		dst[i] = max(least, min(src[i], most)) + shift
	}
}

// Round is like Shift, and first rounds to the nearest integer, with ties to the even one. NaN gives the least sample.
func Round(dst []int32, src []float32, depth int, signed bool) {
	least, most, shift := limits(depth, signed)
	dst = dst[:len(src)]
	n := vectors(len(src))
	if n > 0 {
		roundAVX2(&dst[0], &src[0], n, float32(least), float32(most), shift)
	}
	for i := n; i < len(src); i++ {
		v := float32(least)
		if src[i] > v {
			v = min(src[i], float32(most))
		}
		dst[i] = int32(math.RoundToEven(float64(v))) + shift
	}
}
