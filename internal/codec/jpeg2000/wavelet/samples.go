package wavelet

import (
	"encoding/binary"
	"math"
)

// vectors returns how many of n samples the assembly computes. The loops in Go compute the rest.
func vectors(n int) int {
	if useAVX2 {
		return n &^ 7
	}
	return 0
}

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

// Shift stores src as samples of 1 to 22 bits: it clamps them, and undoes the level shift of unsigned ones. dst may be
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
		v := src[i]
		if !(v > float32(least)) {
			v = float32(least)
		} else if v > float32(most) {
			v = float32(most)
		}
		const rounder = 3 << 22 // floats near it have no fraction, so their lowest bits are the integer
		dst[i] = int32(math.Float32bits(v+rounder)-math.Float32bits(rounder)) + shift
	}
}

// mostChannels is the most samples in a pixel for which Scatter has assembly.
const mostChannels = 4

// spreads has the shuffles that spread 16 bytes of samples over pixels, by the size of a sample and the channels, both
// less 1. A negative byte keeps that of another channel.
var spreads = func() (all [2][mostChannels][16 * mostChannels]int8) {
	for size := 1; size <= 2; size++ {
		for channels := 1; channels <= mostChannels; channels++ {
			shuffle, stride := &all[size-1][channels-1], size*channels
			for i := range shuffle {
				shuffle[i] = -1
				if i%stride < size {
					shuffle[i] = int8(i/stride*size + i%stride)
				}
			}
		}
	}
	return all
}()

// Scatter stores samples of 1 or 2 little-endian bytes at every stride bytes of dst, where stride is a multiple of
// their size. It may store the bytes between them again.
func Scatter(dst []byte, src []int32, size, stride int) {
	block, channels := 16/size, stride/size
	if useAVX2 && channels <= mostChannels && len(src) > block {
		// The bytes after the last sample may belong to a pixel that another thread stores.
		n := (len(src) - 1) &^ (block - 1)
		scatter := [...]func(*byte, *int32, int, *int8, int){scatter8AVX2, scatter16AVX2}[size-1]
		scatter(&dst[:n*stride][0], &src[0], n/block, &spreads[size-1][channels-1][0], 16*channels)
		dst, src = dst[n*stride:], src[n:]
	}
	if size == 1 {
		for x, v := range src {
			dst[x*stride] = byte(v)
		}
		return
	}
	for x, v := range src {
		binary.LittleEndian.PutUint16(dst[x*stride:], uint16(v))
	}
}
