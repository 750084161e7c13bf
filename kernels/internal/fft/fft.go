// Package fft correlates blocks with a kernel by the fast Fourier transform, in float64.
//
// Four transforms run side by side, one in each lane of a vector. The forward transform decimates
// in frequency, and the inverse one in time, so no pass sorts the frequencies. Each product is
// rounded, so all paths give the same bits.
package fft

import (
	"math"
	"math/big"
	"math/bits"
	"sync"

	"halorun/kernels/internal/vec"
)

//go:generate sh ../../_asm/generate kernels/internal/fft

// Lanes is the number of transforms that run side by side.
const Lanes = 4

// MaxSide is the longest transform.
const MaxSide = 1024

// Point has the real and the imaginary parts of one number of each transform.
type Point [2][Lanes]float64

// root is a complex number of magnitude 1.
type root struct{ re, im float64 }

// twiddles returns ω^j, ω^2j and ω^3j for ω = exp(-2πi/4q), at index q+j. The last bits of
// math.Sincos differ between processors, so it multiplies long numbers instead.
var twiddles = sync.OnceValue(func() (all *[MaxSide / 2][3]root) {
	long := func(v float64) *big.Float { return big.NewFloat(v).SetPrec(128) }
	times := func(a, b *big.Float) *big.Float { return long(0).Mul(a, b) }
	cos, sin := long(0), long(-1)
	for n := 4; n < MaxSide; n *= 2 { // halves the angle
		cos.Sqrt(times(cos.Add(cos, long(1)), long(0.5)))
		sin.Quo(sin, times(cos, long(2)))
	}
	var powers [MaxSide]root
	re, im := long(1), long(0)
	for i := range powers {
		powers[i].re, _ = re.Float64()
		powers[i].im, _ = im.Float64()
		re, im = long(0).Sub(times(re, cos), times(im, sin)), long(0).Add(times(re, sin), times(im, cos))
	}

	all = new([MaxSide / 2][3]root)
	for q := 1; q <= MaxSide/4; q *= 2 {
		for j := range q {
			i := j * MaxSide / (4 * q)
			all[q+j] = [3]root{powers[i], powers[2*i], powers[3*i]}
		}
	}
	return all
})

// Forward transforms a line whose length is a power of two. The frequencies are in the order of
// their reversed bits.
func Forward(line []Point) {
	n := len(line)
	for ; n >= 4; n /= 4 {
		if w := twiddles()[n/4:]; vec.HasAVX2() {
			splitAVX2(&line[0][0][0], &w[0][0].re, n/4, len(line)/n)
		} else {
			split(line, w[:n/4])
		}
	}
	if n == 2 {
		pairs(line)
	}
}

// Inverse undoes Forward, except for a factor of the line's length.
func Inverse(line []Point) {
	n := 4
	if bits.TrailingZeros(uint(len(line)))%2 == 1 {
		pairs(line)
		n = 8
	}
	for ; n <= len(line); n *= 4 {
		if w := twiddles()[n/4:]; vec.HasAVX2() {
			joinAVX2(&line[0][0][0], &w[0][0].re, n/4, len(line)/n)
		} else {
			join(line, w[:n/4])
		}
	}
}

func (p *Point) at(lane int) complex128     { return complex(p[0][lane], p[1][lane]) }
func (p *Point) set(lane int, v complex128) { p[0][lane], p[1][lane] = real(v), imag(v) }

func times(v complex128, re, im float64) complex128 {
	return complex(float64(real(v)*re)-float64(imag(v)*im), float64(imag(v)*re)+float64(real(v)*im))
}

// split is a pass of Forward with radix 4.
func split(line []Point, twiddles [][3]root) {
	for q := len(twiddles); len(line) > 0; line = line[4*q:] {
		for j, w := range twiddles {
			a, b, c, d := &line[j], &line[j+q], &line[j+2*q], &line[j+3*q]
			for i := range Lanes {
				s, t, u, v := a.at(i)+c.at(i), a.at(i)-c.at(i), b.at(i)+d.at(i), b.at(i)-d.at(i)
				v = complex(imag(v), -real(v))
				a.set(i, s+u)
				b.set(i, times(s-u, w[1].re, w[1].im))
				c.set(i, times(t+v, w[0].re, w[0].im))
				d.set(i, times(t-v, w[2].re, w[2].im))
			}
		}
	}
}

// join undoes split.
func join(line []Point, twiddles [][3]root) {
	for q := len(twiddles); len(line) > 0; line = line[4*q:] {
		for j, w := range twiddles {
			a, b, c, d := &line[j], &line[j+q], &line[j+2*q], &line[j+3*q]
			for i := range Lanes {
				x, y, z := times(b.at(i), w[1].re, -w[1].im), times(c.at(i), w[0].re, -w[0].im), times(d.at(i), w[2].re, -w[2].im)
				s, t, u, v := a.at(i)+x, a.at(i)-x, y+z, y-z
				v = complex(imag(v), -real(v))
				a.set(i, s+u)
				c.set(i, s-u)
				d.set(i, t+v)
				b.set(i, t-v)
			}
		}
	}
}

// pairs is the pass with radix 2.
func pairs(line []Point) {
	if vec.HasAVX2() {
		pairsAVX2(&line[0][0][0], len(line)/2)
		return
	}
	for ; len(line) > 0; line = line[2:] {
		for i := range Lanes {
			a, b := line[0].at(i), line[1].at(i)
			line[0].set(i, a+b)
			line[1].set(i, a-b)
		}
	}
}

// multiply multiplies a line by the conjugates of another.
func multiply(line, by []Point) {
	if vec.HasAVX2() {
		multiplyAVX2(&line[0][0][0], &by[0][0][0], len(line))
		return
	}
	for x := range line {
		for i := range Lanes {
			line[x].set(i, times(line[x].at(i), by[x][0][i], -by[x][1][i]))
		}
	}
}

// transpose exchanges points and lanes in n squares, which lie some points apart.
func transpose(dst []Point, dstStep int, src []Point, srcStep, n int) {
	if vec.HasAVX2() {
		transposeAVX2(&dst[0][0][0], dstStep*vec.SizeOf[Point](), &src[0][0][0], srcStep*vec.SizeOf[Point](), n)
		return
	}
	for square := range n {
		for i := range Lanes * Lanes {
			dst[square*dstStep+i/Lanes].set(i%Lanes, src[square*srcStep+i%Lanes].at(i/Lanes))
		}
	}
}

// Round rounds to multiples of a power of two. No number may exceed 2^51 of these.
func Round(line []Point, unit float64) {
	large := math.Ldexp(3*unit, 51)
	if vec.HasAVX2() {
		roundAVX2(&line[0][0][0], &large, 2*len(line))
		return
	}
	for x := range line {
		for i := range Lanes {
			line[x].set(i, line[x].at(i)+complex(large, large)-complex(large, large))
		}
	}
}
