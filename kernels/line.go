package kernels

import (
	"math"

	"halorun/kernels/dtype"
)

// line is the function gain·v + offset, or its absolute value, within limits. It has the values of OpenCV
// on processors with a fused multiply-add: the sum is rounded to float32 once.
type line struct {
	gain, offset float32
	absolute     bool
	least, most  float32
}

var infinity32 = float32(math.Inf(1))

func (l line) at(sample float32) float32 {
	v := fused(l.gain, sample, l.offset)
	if l.absolute {
		v = float32(math.Abs(float64(v)))
	}
	switch {
	case v < l.least:
		return l.least
	case v > l.most:
		return l.most
	}
	return v
}

// on returns the op for samples of a type. Halves are rounded to even.
func (l line) on(t dtype.Type) pointwise {
	least, most := t.Range()
	l.least, l.most = max(l.least, float32(least)), min(l.most, float32(most))
	mask := uint32(math.MaxUint32)
	if l.absolute {
		mask >>= 1
	}
	op := byFunction(t, "", func(v float64) float64 { return t.Nearest(float64(l.at(float32(v)))) })
	return deepRoutine{deepLineAVX2, deepLineAVX512, 1, 1, [9]float32{l.gain, l.offset, l.least, l.most, math.Float32frombits(mask)}}.speedUp(t, op)
}

// fused returns a·b + c, rounded once. The product is exact in float64. An inexact sum is moved to its
// odd neighbour, so that it cannot lie halfway between two float32.
func fused(a, b, c float32) float32 {
	product := float64(float64(a) * float64(b))
	sum := product + float64(c)
	part := sum - product
	if lost := (product - (sum - part)) + (float64(c) - part); math.Abs(lost) > 0 && math.Float64bits(sum)&1 == 0 {
		sum = math.Nextafter(sum, math.Copysign(math.Inf(1), lost))
	}
	return float32(sum)
}
