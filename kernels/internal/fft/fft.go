// Package fft correlates blocks with a kernel by the fast Fourier transform.
//
// Four transforms run side by side, one in each lane of a vector. The forward transform decimates
// in frequency, and the inverse one in time, so no pass sorts the frequencies. Each product is
// rounded, so all paths give the same bits.
package fft

import (
	"math"
	"math/big"
	"math/bits"
	"slices"
	"sync"
	"unsafe"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

//go:generate sh ../../_asm/generate kernels/internal/fft

// Lanes is the number of transforms that run side by side.
const Lanes = 4

// MaxSide is the longest transform.
const MaxSide = 1024

// Point has the real and the imaginary parts of one number of each transform. In single precision,
// each float64 holds two float32 instead, so there are twice as many transforms.
type Point [2][Lanes]float64

// Precision has the passes for a type of numbers.
type Precision struct {
	Numbers  dtype.Type
	twiddles func() []float64

	split, join func(line, twiddles *float64, quarter, groups int)
	pairs       func(line *float64, n int)
	multiply    func(line, by *float64, n int)
}

// In returns the Precision for float32 or float64.
func In(numbers dtype.Type) Precision {
	switch {
	case numbers == dtype.Float32 && vec.HasAVX2():
		return Precision{numbers, singleTwiddles, split32AVX2, join32AVX2, pairs32AVX2, multiply32AVX2}
	case numbers == dtype.Float32:
		return Precision{numbers, singleTwiddles, split[float32], join[float32], pairs[float32], multiply[float32]}
	case vec.HasAVX2():
		return Precision{numbers, twiddles, split64AVX2, join64AVX2, pairs64AVX2, multiply64AVX2}
	}
	return Precision{numbers, twiddles, split[float64], join[float64], pairs[float64], multiply[float64]}
}

// Numbers returns all numbers of some points.
func Numbers(points []Point) []float64 { return unsafe.Slice(&points[0][0][0], 2*Lanes*len(points)) }

// toSingle replaces each number by two equal float32.
func toSingle(numbers []float64) []float64 {
	for i, v := range numbers {
		numbers[i] = math.Float64frombits(uint64(math.Float32bits(float32(v))) * (1<<32 + 1))
	}
	return numbers
}

var singleTwiddles = sync.OnceValue(func() []float64 { return toSingle(slices.Clone(twiddles())) })

// twiddles returns ω^j, ω^2j and ω^3j for ω = exp(-2πi/4q), from index 6(q+j-1) on. The last bits of
// math.Sincos differ between processors, so it multiplies long numbers instead.
var twiddles = sync.OnceValue(func() (all []float64) {
	long := func(v float64) *big.Float { return big.NewFloat(v).SetPrec(128) }
	times := func(a, b *big.Float) *big.Float { return long(0).Mul(a, b) }
	cos, sin := long(0), long(-1)
	for n := 4; n < MaxSide; n *= 2 { // halves the angle
		cos.Sqrt(times(cos.Add(cos, long(1)), long(0.5)))
		sin.Quo(sin, times(cos, long(2)))
	}
	var powers [MaxSide][2]float64
	re, im := long(1), long(0)
	for i := range powers {
		powers[i][0], _ = re.Float64()
		powers[i][1], _ = im.Float64()
		re, im = long(0).Sub(times(re, cos), times(im, sin)), long(0).Add(times(re, sin), times(im, cos))
	}

	for q := 1; q <= MaxSide/4; q *= 2 {
		for j := range q {
			i := j * MaxSide / (4 * q)
			all = append(all, slices.Concat(powers[i][:], powers[2*i][:], powers[3*i][:])...)
		}
	}
	return all
})

// Forward transforms a line whose length is a power of two. The frequencies are in the order of
// their reversed bits.
func (p *Precision) Forward(line []Point) {
	n := len(line)
	for ; n >= 4; n /= 4 {
		p.split(&line[0][0][0], &p.twiddles()[6*(n/4-1)], n/4, len(line)/n)
	}
	if n == 2 {
		p.pairs(&line[0][0][0], len(line)/2)
	}
}

// Inverse undoes Forward, except for a factor of the line's length.
func (p *Precision) Inverse(line []Point) {
	n := 4
	if bits.TrailingZeros(uint(len(line)))%2 == 1 {
		p.pairs(&line[0][0][0], len(line)/2)
		n = 8
	}
	for ; n <= len(line); n *= 4 {
		p.join(&line[0][0][0], &p.twiddles()[6*(n/4-1)], n/4, len(line)/n)
	}
}
