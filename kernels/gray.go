package kernels

import (
	"math"

	"halorun/kernels/dtype"
)

var _ = register(Definition{
	Name: "gray", Order: 1, Label: "Grey filter", Group: groupFilters, Aliases: []string{"gr"}, Doc: "converts to grey: 0.299 R + 0.587 G + 0.114 B (cvtColor BGR2GRAY)",
	Border: BorderNone, colours: true, keeps: keepsGrey,
	Summary: "convert colours to grey",
	Build:   func(a Args, channels int) ([]Op, error) { return inGray(a, channels), nil },
})

// The weights of red, green and blue in 15-bit fixed point, rounded as in OpenCV.
const (
	grayR, grayG, grayB = 9798, 19235, 3735
	grayShift           = 15
)

var gray = pointwise{
	channels: 1,
	pixel: func(out, in []float64) {
		out[0] = math.Floor((in[0]*grayR+in[1]*grayG+in[2]*grayB)/(1<<grayShift) + 0.5)
	},
}.writing(grayRow)

func grayRow(dst, src []byte, uncached bool) {
	n := len(dst)
	src = src[:3*n]
	switch {
	case path >= isaAVX512 && n >= 64:
		grayAVX512(&dst[0], &src[0], n, uncached)
	case path >= isaAVX2 && n >= 64:
		grayAVX2(&dst[0], &src[0], n, uncached)
	default:
		grayPixels(dst, src)
	}
}

func grayPixels(dst, src []byte) {
	for ; len(dst) >= 4 && len(src) >= 12; dst, src = dst[4:], src[12:] {
		dst[0] = grayOf(src[0], src[1], src[2])
		dst[1] = grayOf(src[3], src[4], src[5])
		dst[2] = grayOf(src[6], src[7], src[8])
		dst[3] = grayOf(src[9], src[10], src[11])
	}
	for ; len(dst) >= 1 && len(src) >= 3; dst, src = dst[1:], src[3:] {
		dst[0] = grayOf(src[0], src[1], src[2])
	}
}

func grayOf(r, g, b byte) byte {
	return byte((uint32(r)*grayR + uint32(g)*grayG + uint32(b)*grayB + 1<<(grayShift-1)) >> grayShift)
}

// grayFor returns the op that makes RGB of a type grey.
func grayFor(t dtype.Type) pointwise {
	if t == dtype.Uint8 {
		return gray
	}
	op, bits := gray, math.Float32frombits
	routine := deepRoutine{deepGrayAVX2, deepGrayAVX512, 3, 1, [9]float32{bits(grayR), bits(grayG), bits(grayB)}}
	if t.IsFloat() {
		routine.factors = [9]float32{0.299, 0.587, 0.114}
		op.pixel = func(out, in []float64) {
			out[0] = float64(grayOfFloats(float32(in[0]), float32(in[1]), float32(in[2])))
		}
	}
	op.from, op.to, op.row = t, t, byType(t, gray.row, grayWhole[uint16], grayWhole[int16], grayFloats)
	return routine.speedUp(t, op)
}

func grayWhole[T uint16 | int16](to, from []byte) {
	for dst, src := typed[T](to), typed[T](from); len(dst) >= 1 && len(src) >= 3; dst, src = dst[1:], src[3:] {
		dst[0] = T((int64(src[0])*grayR + int64(src[1])*grayG + int64(src[2])*grayB + 1<<(grayShift-1)) >> grayShift)
	}
}

func grayFloats(to, from []byte) {
	for dst, src := typed[float32](to), typed[float32](from); len(dst) >= 1 && len(src) >= 3; dst, src = dst[1:], src[3:] {
		dst[0] = oneNaN(grayOfFloats(src[0], src[1], src[2]))
	}
}

func grayOfFloats(r, g, b float32) float32 {
	return float32(r*0.299) + float32(g*0.587) + float32(b*0.114)
}
