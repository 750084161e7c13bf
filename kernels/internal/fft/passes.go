package fft

import (
	"math"
	"unsafe"

	"halorun/kernels/internal/vec"
)

type float interface{ float32 | float64 }

// number is a complex number. Go's own would fuse products and sums.
type number[F float] struct{ re, im F }

func (a number[F]) butterfly(b number[F]) (sum, difference number[F]) {
	return number[F]{a.re + b.re, a.im + b.im}, number[F]{a.re - b.re, a.im - b.im}
}

func (a number[F]) times(re, im F) number[F] {
	return number[F]{F(a.re*re) - F(a.im*im), F(a.im*re) + F(a.re*im)}
}

// flat has the real parts of some points, and their imaginary parts at the same indexes.
type flat[F float] struct{ re, im []F }

func flatten[F float](first *float64, points int) (_ flat[F], lanes int) {
	lanes = 8 * Lanes / vec.SizeOf[F]()
	all := unsafe.Slice((*F)(unsafe.Pointer(first)), 2*lanes*points)
	return flat[F]{all, all[lanes:]}, lanes
}

func (f *flat[F]) at(i int) number[F]     { return number[F]{f.re[i], f.im[i]} }
func (f *flat[F]) set(i int, v number[F]) { f.re[i], f.im[i] = v.re, v.im }

// eachFour calls do with the lanes of the first of four points, their distance, and their twiddles.
func eachFour[F float](line, twiddles *float64, quarter, groups int, do func(p flat[F], lo, hi, step int, w [6]F)) {
	p, lanes := flatten[F](line, 4*quarter*groups)
	for j := range quarter {
		var w [6]F
		for i := range w {
			w[i] = *(*F)(unsafe.Add(unsafe.Pointer(twiddles), 8*(6*j+i)))
		}
		for group := range groups {
			first := 2 * lanes * (4*quarter*group + j)
			do(p, first, first+lanes, 2*lanes*quarter, w)
		}
	}
}

// split is a pass of Forward with radix 4.
func split[F float](line, twiddles *float64, quarter, groups int) {
	eachFour(line, twiddles, quarter, groups, func(p flat[F], lo, hi, step int, w [6]F) {
		for i := lo; i < hi; i++ {
			s, t := p.at(i).butterfly(p.at(i + 2*step))
			u, v := p.at(i + step).butterfly(p.at(i + 3*step))
			a, b := s.butterfly(u)
			c, d := t.butterfly(number[F]{v.im, -v.re})
			p.set(i, a)
			p.set(i+step, b.times(w[2], w[3]))
			p.set(i+2*step, c.times(w[0], w[1]))
			p.set(i+3*step, d.times(w[4], w[5]))
		}
	})
}

// join undoes split.
func join[F float](line, twiddles *float64, quarter, groups int) {
	eachFour(line, twiddles, quarter, groups, func(p flat[F], lo, hi, step int, w [6]F) {
		for i := lo; i < hi; i++ {
			s, t := p.at(i).butterfly(p.at(i+step).times(w[2], -w[3]))
			u, v := p.at(i+2*step).times(w[0], -w[1]).butterfly(p.at(i+3*step).times(w[4], -w[5]))
			a, c := s.butterfly(u)
			d, b := t.butterfly(number[F]{v.im, -v.re})
			p.set(i, a)
			p.set(i+step, b)
			p.set(i+2*step, c)
			p.set(i+3*step, d)
		}
	})
}

// pairs is the pass with radix 2, for n pairs.
func pairs[F float](line *float64, n int) {
	p, lanes := flatten[F](line, 2*n)
	for first := 0; first < len(p.re); first += 4 * lanes {
		for i := first; i < first+lanes; i++ {
			sum, difference := p.at(i).butterfly(p.at(i + 2*lanes))
			p.set(i, sum)
			p.set(i+2*lanes, difference)
		}
	}
}

// multiply multiplies n points by the conjugates of others.
func multiply[F float](line, by *float64, n int) {
	p, lanes := flatten[F](line, n)
	q, _ := flatten[F](by, n)
	for first := 0; first < len(p.re); first += 2 * lanes {
		for i := first; i < first+lanes; i++ {
			p.set(i, p.at(i).times(q.re[i], -q.im[i]))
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
			to, from := &dst[square*dstStep+i/Lanes], &src[square*srcStep+i%Lanes]
			to[0][i%Lanes], to[1][i%Lanes] = from[0][i/Lanes], from[1][i/Lanes]
		}
	}
}

// Round rounds float64 to multiples of a power of two. No number may exceed 2^51 of these.
func Round(line []Point, unit float64) {
	large := math.Ldexp(3*unit, 51)
	if vec.HasAVX2() {
		roundAVX2(&line[0][0][0], &large, 2*len(line))
		return
	}
	numbers := Numbers(line)
	for i, v := range numbers {
		numbers[i] = v + large - large
	}
}
