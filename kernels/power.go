package kernels

import (
	"math"

	"halorun/kernels/dtype"
)

// power returns the op that raises the magnitude of float32 samples to a positive exponent, and keeps
// their sign. It is many times faster than portable.Pow, and as accurate as float32 needs.
func power(exponent float64) pointwise {
	bits := math.Float64bits(exponent)
	halves := [9]float32{math.Float32frombits(uint32(bits)), math.Float32frombits(uint32(bits >> 32))}
	op := byFunction(dtype.Float32, "", func(v float64) float64 { return float64(float32(powerOf(v, exponent))) })
	return deepRoutine{deepPowerAVX2, deepPowerAVX512, 1, 1, halves}.speedUp(dtype.Float32, op)
}

// powerOf computes 2^(exponent·log₂|v|) step by step as the assembly does.
func powerOf(v, exponent float64) float64 {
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
