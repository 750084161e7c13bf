package worker

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"halorun/kernels/dtype"
)

// This file converts the samples that code returns into those of a result.

// narrowed has the types that pixels are converted to.
var narrowed = map[string]string{"bool": "uint8", "int64": "int32", "uint64": "uint32", "float16": "float32"}

// swap reverses the byte order of samples.
func swap(samples []byte, size int) {
	for ; size > 1 && len(samples) >= size; samples = samples[size:] {
		slices.Reverse(samples[:size])
	}
}

// transpose returns the samples of an array in Fortran order in C order.
func transpose(src []byte, shape []int, size int) []byte {
	dst := make([]byte, 0, len(src))
	var walk func(shape []int, at, step int)
	walk = func(shape []int, at, step int) {
		if len(shape) == 0 {
			dst = append(dst, src[at:at+size]...)
			return
		}
		for i := range shape[0] {
			walk(shape[1:], at+i*step, step*shape[0])
		}
	}
	walk(shape, 0, size)
	return dst
}

// narrow converts samples of the named type, if it is in narrowed. Otherwise src is dst.
func narrow(dst, src []byte, name string) error {
	switch name {
	case "bool":
		for i, v := range src {
			dst[i] = min(v, 1)
		}
	case "int64":
		return fit[int64, int32](dst, src)
	case "uint64":
		return fit[uint64, uint32](dst, src)
	case "float16":
		for i, v := range dtype.View[uint16](src) {
			binary.LittleEndian.PutUint32(dst[4*i:], widen(v))
		}
	}
	return nil
}

func fit[From int64 | uint64, To int32 | uint32](dst, src []byte) error {
	to := dtype.View[To](dst)
	for i, v := range dtype.View[From](src) {
		to[i] = To(v)
		if From(To(v)) != v {
			return &refusal{text: fmt.Sprintf("returned the %T value %d, which does not fit into %T; "+
				"return smaller values, or float64", v, v, To(0))}
		}
	}
	return nil
}

// widen returns the bits of the float32 that equals a float16.
func widen(half uint16) uint32 {
	sign, rest := uint32(half&0x8000)<<16, uint32(half&0x7fff)<<13
	if half&0x7c00 == 0x7c00 { // infinity or NaN
		return sign | 0x7f800000 | rest
	}
	return sign | math.Float32bits(math.Float32frombits(rest)*0x1p112) // the exponents' biases differ by 112
}

// asLabels converts samples of the named type into uint32. If they have that size, src may be dst.
func asLabels(dst, src []byte, name string) error {
	to := dtype.View[uint32](dst)
	switch name {
	case "bool":
		for i, v := range src {
			to[i] = uint32(min(v, 1))
		}
	case "float16":
		_ = narrow(dst, src, name) // every value fits
		return labelsOf[float32](to, dst)
	case "uint32":
	default:
		return labelsByType[name](to, src)
	}
	return nil
}

var labelsByType = map[string]func([]uint32, []byte) error{
	"uint8": labelsOf[uint8], "int8": labelsOf[int8], "uint16": labelsOf[uint16], "int16": labelsOf[int16], "int32": labelsOf[int32],
	"uint64": labelsOf[uint64], "int64": labelsOf[int64], "float32": labelsOf[float32], "float64": labelsOf[float64],
}

type label interface {
	uint8 | int8 | uint16 | int16 | int32 | uint64 | int64 | float32 | float64
}

func labelsOf[T label](dst []uint32, src []byte) error {
	from := dtype.View[T](src)
	for i, v := range from {
		n := uint32(v)
		if v < 0 || T(n) != v || n == math.MaxUint32 { // some processors convert larger floats to that
			return renumber(dst, from, i)
		}
		dst[i] = n
	}
	return nil
}

// renumber numbers labels by their first samples. Those before the index unfit are already in dst.
func renumber[T label](dst []uint32, from []T, unfit int) error {
	numbers := map[T]uint32{0: 0}
	var last T
	var number uint32
	for i, v := range from {
		if i < unfit {
			v = T(dst[i])
		}
		if v != last {
			if _, fraction := math.Modf(float64(v)); v < 0 || fraction != 0 {
				return &refusal{text: fmt.Sprintf("returned the label %v; with returns=labels, return 0 for the background and a whole number from 1 for each object", v)}
			}
			if _, known := numbers[v]; !known {
				numbers[v] = uint32(len(numbers))
			}
			last, number = v, numbers[v]
		}
		dst[i] = number
	}
	return nil
}
