package resize

import (
	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
	"halorun/kernels/simd"
)

// Halving computes the means of 2 × 2 pixels of integers, rounded half up.
type Halving struct {
	kind  dtype.Type
	bands int
	words halver // for 16 bits
	order []byte // for the assembly: where the bytes of a vector find the samples to add
}

// NewHalving returns the Halving for 1, 3 or 4 bands.
func NewHalving(t dtype.Type, bands int) Halving {
	h := Halving{kind: t, bands: bands, words: newHalver(t, bands)}
	reach, parts := 64, 1
	if vec.Path == simd.AVX2 {
		reach, parts = 16, 2
	}
	for range parts {
		for i := range reach {
			pair := i / 2
			h.order = append(h.order, byte(pair/bands*2*bands+pair%bands+i%2*bands)&byte(reach-1))
		}
	}
	return h
}

// Apply implements vec.Applier.
func (h Halving) Apply(dst, src [][]byte, _ vec.Span) {
	for y, row := range dst {
		if h.kind != dtype.Uint8 {
			done := h.words.begin(row, src[2*y], src[2*y+1], false)
			vec.ByType(h.kind, nil, halveRest[uint16], halveRest[int16], nil)(row, src[2*y], src[2*y+1], done, h.bands)
			continue
		}
		touch(src[2*y])
		touch(src[2*y+1])
		h.row(row, src[2*y], src[2*y+1])
	}
}

func (h Halving) row(dst, upper, lower []byte) {
	done := 0
	switch pixels := 16 / (2 * h.bands); {
	case len(dst) == 0:
	case vec.Path == simd.AVX512:
		halveAVX512(&dst[0], &upper[0], &lower[0], &h.order[0], 64/(2*h.bands)*h.bands, len(dst))
		return
	case vec.Path == simd.AVX2:
		// A block has two lanes. The second one may read and write up to a lane.
		lane := pixels * h.bands
		if blocks := min((len(dst)-8+lane)/(2*lane), (len(upper)-16+2*lane)/(4*lane)); blocks > 0 && len(dst) >= lane+8 {
			halveAVX2(&dst[0], &upper[0], &lower[0], &h.order[0], lane, blocks)
			done = blocks * 2 * lane
		}
	}
	halveRest[uint8](dst, upper, lower, done, h.bands)
}

// halveRest is the portable code for a row of pixels with n bands, from sample done on.
func halveRest[T uint8 | uint16 | int16](row, upper, lower []byte, done, n int) {
	for dst, i := dtype.View[T](row), done; i < len(dst); i += n {
		u, l := dtype.View[T](upper)[2*i:][:2*n], dtype.View[T](lower)[2*i:][:2*n]
		for c := range n {
			dst[i+c] = T((int(u[c]) + int(u[c+n]) + int(l[c]) + int(l[c+n]) + 2) >> 2)
		}
	}
}
