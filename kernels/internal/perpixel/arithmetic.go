package perpixel

import (
	"math"

	"halorun/kernels/internal/swar"
	"halorun/kernels/internal/vec"
)

// InvertRow is
//
//	for i, v := range src {
//		dst[i] = 255 - v
//	}
func InvertRow(dst, src []byte, uncached bool) {
	n := len(dst)
	src = src[:n]
	switch {
	case vec.HasAVX512() && n >= 64:
		invertAVX512(&dst[0], &src[0], n, uncached)
	case vec.HasAVX2() && n >= 64:
		invertAVX2(&dst[0], &src[0], n, uncached)
	case vec.HasNEON() && n >= 16:
		invertNEON(&dst[0], &src[0], n)
	default:
		invertWords(dst, src)
	}
}

func invertWords(dst, src []byte) {
	const block = 4 * swar.Size
	whole := len(dst) / block * block
	d, s := vec.At(dst, 0, len(dst)), vec.At(src, 0, len(dst))
	for i := 0; i < whole; i += block {
		swar.Store(d, i, ^swar.Load(s, i))
		swar.Store(d, i+8, ^swar.Load(s, i+8))
		swar.Store(d, i+16, ^swar.Load(s, i+16))
		swar.Store(d, i+24, ^swar.Load(s, i+24))
	}
	for i := whole; i < len(dst); i++ {
		dst[i] = ^src[i]
	}
}

// KeepMask has 255 at the bytes of one channel and 0 elsewhere. Its length is the smallest common
// period of pixels and vectors of every size.
type KeepMask [3 * 64]byte

// Apply is
//
//	for i, v := range src {
//		dst[i] = v & mask[i%len(mask)]
//	}
func (mask *KeepMask) Apply(dst, src []byte, uncached bool) {
	n := len(dst)
	src = src[:n]
	switch {
	case vec.HasAVX512() && n >= 3*64:
		keepAVX512(&dst[0], &src[0], n/3, uncached, &mask[0])
	case vec.HasAVX2() && n >= 3*32:
		keepAVX2(&dst[0], &src[0], n/3, uncached, &mask[0])
	case vec.HasNEON() && n >= 3*16:
		keepNEON(&dst[0], &src[0], n, &mask[0])
	default:
		keepWords(dst, src, mask)
	}
}

func keepWords(dst, src []byte, mask *KeepMask) {
	const period = 3 * swar.Size
	m0, m1, m2 := swar.Load(&mask[0], 0), swar.Load(&mask[0], 8), swar.Load(&mask[0], 16)
	whole := len(dst) / period * period
	d, s := vec.At(dst, 0, len(dst)), vec.At(src, 0, len(dst))
	for i := 0; i < whole; i += period {
		swar.Store(d, i, swar.Load(s, i)&m0)
		swar.Store(d, i+8, swar.Load(s, i+8)&m1)
		swar.Store(d, i+16, swar.Load(s, i+16)&m2)
	}
	for i := whole; i < len(dst); i++ {
		dst[i] = src[i] & mask[i-whole]
	}
}

// Fused returns a·b + c, rounded once. The product is exact in float64. An inexact sum is moved to its
// odd neighbour, so that it cannot lie halfway between two float32.
func Fused(a, b, c float32) float32 {
	product := float64(float64(a) * float64(b))
	sum := product + float64(c)
	part := sum - product
	if lost := (product - (sum - part)) + (float64(c) - part); math.Abs(lost) > 0 && math.Float64bits(sum)&1 == 0 {
		sum = math.Nextafter(sum, math.Copysign(math.Inf(1), lost))
	}
	return float32(sum)
}

// PowerOf computes 2^(exponent·log₂|v|) step by step as the assembly does.
func PowerOf(v, exponent float64) float64 {
	if v == 0 || v-v != 0 {
		return v
	}
	const one, rootOfHalf, mantissa, rounder = 0x3ff << 52, 0x3fe6a09e667f3bcd, 1<<52 - 1, 3 << 51
	bits := math.Float64bits(math.Abs(v)) + one - rootOfHalf
	m, k := math.Float64frombits(bits&mantissa+rootOfHalf), float64(int(bits>>52)-1023) // |v| is m·2^k, with m near 1
	s := (m - 1) / (m + 1)
	u := min(max(float64(exponent*math.FMA(s, horner(log2Series[:], float64(s*s)), k)), -200), 200)
	whole := u + rounder // its lowest bits have the nearest integer
	part := horner(exp2Series[:], u-(whole-rounder))
	return math.Copysign(math.Float64frombits(math.Float64bits(part)+math.Float64bits(whole)<<52), v)
}

// log2Series is that of log₂((1+s)/(1−s))/s in s², and exp2Series that of 2^x.
var log2Series, exp2Series = func() (log [7]float64, power [10]float64) {
	for i := range log {
		log[i] = 2 * math.Log2E / float64(2*i+1)
	}
	power[0] = 1
	for i := 1; i < len(power); i++ {
		power[i] = power[i-1] * math.Ln2 / float64(i)
	}
	return log, power
}()

func horner(series []float64, x float64) float64 {
	sum := series[len(series)-1]
	for i := len(series) - 2; i >= 0; i-- {
		sum = math.FMA(sum, x, series[i])
	}
	return sum
}
