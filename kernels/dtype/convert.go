package dtype

import (
	"math"

	"halorun/kernels/simd"
)

//go:generate sh ../_asm/generate kernels/dtype

var path, _ = simd.Chosen() // package kernels reports the error

// Convert fills dst with the samples Nearest to gain·v + offset, for each sample v of src. dst and src
// may be the same memory if both types have the same size.
func Convert(dst []byte, to Type, src []byte, from Type, gain, offset float64) {
	const part = 1 << 16 // samples; assembly cannot be preempted
	f, inFloats := floatFactorsFor(to, from, gain, offset)
	for n, exactly := len(dst)/to.Bytes(), floatBlock; n > 0; {
		done := 0
		if blocks := min(n, part) / floatBlock; inFloats && blocks > 0 {
			_ = src[n*from.Bytes()-1]
			left := convertInFloatsAVX2(&dst[0], &src[0], blocks, int(from)<<4+int(to), f.gain, f.offset, f.least, f.most, f.unsure)
			if done = (blocks - left) * floatBlock; done > 16*floatBlock {
				exactly = floatBlock
			}
		} else {
			exactly = part
		}
		if done == 0 {
			done = convertVectors(dst, to, src, from, min(n, exactly), gain, offset)
			exactly = min(2*exactly, part) // an image may have many halves
		}
		if done == 0 {
			done = convertSome(dst, to, src, from, n, gain, offset)
		}
		dst, src, n = dst[done*to.Bytes():], src[done*from.Bytes():], n-done
	}
}

const floatBlock = 32

// floatFactors are the arguments of convertInFloatsAVX2. For uint8, it truncates sums that have 16 bits of fraction.
// Their offset includes a half, and the greatest error. So a sum whose fraction is at least unsure, which is above
// twice that error, is rounded as in float64.
type floatFactors struct {
	gain, offset, least, most float32
	unsure                    uint32
}

// floatFactorsFor returns false if float32 is of no use.
func floatFactorsFor(to, from Type, gain, offset float64) (floatFactors, bool) {
	if path < simd.AVX2 || !to.Computes() || !from.Computes() {
		return floatFactors{}, false
	}
	if to != Uint8 {
		least, most := to.Range()
		return floatFactors{gain: 1, least: float32(least), most: float32(most)}, gain == 1 && offset == 0
	}

	// The gain, the offset and the sum are each rounded by 2⁻²⁴ of their size. This is twice their errors.
	const one = 1 << 16
	greatest := math.Ceil((256+math.Abs(offset))*one/(1<<22)) + 1
	f := floatFactors{float32(gain * one), float32((offset+0.5)*one + greatest), 0.5 * one, 255.5 * one, uint32(2*greatest + 1)}
	return f, math.Abs(offset) < 1024 && math.Abs(gain) > 1e-30 && math.Abs(gain) < 1e30
}

// convertVectors converts the whole blocks of n samples, if there is assembly for the types. It returns
// the number of their samples.
func convertVectors(dst []byte, to Type, src []byte, from Type, n int, gain, offset float64) int {
	const block = 8
	canLoad := from.Computes() || from == Int32 || from == Float64
	if path < simd.AVX2 || n < block || !to.Computes() || !canLoad {
		return 0
	}
	n -= n % block
	_ = src[n*from.Bytes()-1]
	least, most := to.Range()
	if path >= simd.AVX512 {
		convertAVX512(&dst[0], &src[0], n, int(from), int(to), gain, offset, least, most)
	} else {
		convertAVX2(&dst[0], &src[0], n, int(from), int(to), gain, offset, least, most)
	}
	return n
}

// convertSome converts the first of n samples, and returns their number. The way through float64 needs
// two loops for each type instead of one for each pair.
func convertSome(dst []byte, to Type, src []byte, from Type, n int, gain, offset float64) int {
	var buffer [128]float64
	values := buffer[:min(n, len(buffer))]
	switch from {
	case Uint8:
		widen[uint8](values, src, gain, offset)
	case Uint16:
		widen[uint16](values, src, gain, offset)
	case Int16:
		widen[int16](values, src, gain, offset)
	case Float32:
		widen[float32](values, src, gain, offset)
	case Int8:
		widen[int8](values, src, gain, offset)
	case Uint32:
		widen[uint32](values, src, gain, offset)
	case Int32:
		widen[int32](values, src, gain, offset)
	case Uint64:
		widen[uint64](values, src, gain, offset)
	case Int64:
		widen[int64](values, src, gain, offset)
	case Float64:
		widen[float64](values, src, gain, offset)
	}
	switch {
	case to == Float32:
		narrowFloats(View[float32](dst), values, math.Float32frombits(NaNBits))
	case to.Bytes() == 1:
		narrow(dst, values, to)
	case to.Bytes() == 2:
		narrow(View[uint16](dst), values, to)
	case to.Bytes() == 4:
		narrow(View[uint32](dst), values, to)
	default:
		for i, v := range values {
			to.Set(dst, i, v)
		}
	}
	return len(values)
}

func widen[T Number | int8 | uint32 | int32 | uint64 | int64 | float64](values []float64, src []byte, gain, offset float64) {
	for i, v := range View[T](src)[:len(values)] {
		values[i] = float64(gain*float64(v)) + offset
	}
}

// narrow writes integers of type t, which has the size of T.
func narrow[T uint8 | uint16 | uint32](dst []T, values []float64, t Type) {
	const rounder = 3 << 51 // a sum with it has the nearest integer in its lowest bits
	least, most := t.Range()
	dst = dst[:len(values)]
	for i, v := range values {
		switch {
		case v > most:
			v = most
		case v < least:
			v = least
		case v != v:
			v = 0
		}
		dst[i] = T(math.Float64bits(v + rounder))
	}
}

func narrowFloats(dst []float32, values []float64, nan float32) {
	dst = dst[:len(values)]
	for i, v := range values {
		dst[i] = float32(v)
		if v != v {
			dst[i] = nan
		}
	}
}
