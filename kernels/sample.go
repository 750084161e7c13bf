package kernels

import (
	"math"
	"unsafe"

	"halorun/kernels/dtype"
)

// sample is a type of samples. Operations that move samples work on pixels of any number of bytes;
// those that compute with samples have a type parameter.
type sample = dtype.Number

// sizeOf returns the number of bytes of a T.
func sizeOf[T any]() int { return int(unsafe.Sizeof(*new(T))) }

// typed returns the samples of a row.
func typed[T any](row []byte) []T { return dtype.View[T](row) }

// byType chooses among the instances of a generic function, in the order of package dtype.
func byType[F any](t dtype.Type, bytes, words, shorts, floats F) F {
	return [...]F{bytes, words, shorts, floats}[t]
}

// oneNaN returns v, with dtype.NaNBits if it is a NaN.
func oneNaN(v float32) float32 {
	if v != v {
		return math.Float32frombits(dtype.NaNBits)
	}
	return v
}

// converted returns the op that gives each sample v another type, as gain·v + offset.
func converted(from, to dtype.Type, gain, offset float64) pointwise {
	return pointwise{
		from: from, to: to,
		row: func(dst, src []byte) { dtype.Convert(dst, to, src, from, gain, offset) },
		pixel: func(out, in []float64) {
			for i, v := range in {
				out[i] = to.Nearest(float64(gain*v) + offset)
			}
		},
	}
}
