package main

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// point is an fft.Point in registers.
type point struct{ re, im VecVirtual }

const pointBytes = 64

func pointAt(m Mem) point { return point{avx2.load(m), avx2.load(m.Offset(32))} }

func (p point) store(m Mem) {
	VMOVUPD(p.re, m)
	VMOVUPD(p.im, m.Offset(32))
}

// doubles returns a + b, a - b or a · b.
func doubles(a VecVirtual, instruction func(...Op), b VecVirtual) VecVirtual {
	v := avx2.vec()
	instruction(b, a, v)
	return v
}

// butterfly returns p + q and p - q.
func (p point) butterfly(q point) (sum, difference point) {
	return point{doubles(p.re, VADDPD, q.re), doubles(p.im, VADDPD, q.im)}, point{doubles(p.re, VSUBPD, q.re), doubles(p.im, VSUBPD, q.im)}
}

// times returns p · q. With VADDPD as first and VSUBPD as second, it takes the conjugate of q.
func (p point) times(q point, first, second func(...Op)) point {
	re := doubles(doubles(p.re, VMULPD, q.re), first, doubles(p.im, VMULPD, q.im))
	return point{re, doubles(doubles(p.im, VMULPD, q.re), second, doubles(p.re, VMULPD, q.im))}
}

// fourPoints returns the transform of four points, in the order of the reversed bits.
func fourPoints(at func(i int) point) (all [4]point) {
	s, t := at(0).butterfly(at(2))
	u, v := at(1).butterfly(at(3))
	all[0], all[1] = s.butterfly(u)
	sum, difference := t.butterfly(point{v.im, v.re})
	all[2], all[3] = point{sum.re, difference.im}, point{difference.re, sum.im}
	return all
}

// radixFour generates a pass, whose body gets the places of four points, and the powers of their root.
func radixFour(name string, body func(at [4]Mem, power func(n int) point)) {
	avx2.routine(name, "(line, twiddles *float64, quarter, groups int)", "is "+name+".")
	line, twiddles, quarter := arg("line"), arg("twiddles"), arg("quarter")
	step := valueOf(quarter)
	SHLQ(Imm(6), step)
	three := address(element(step, step, 2))
	repeat("group", arg("groups"), func() {
		w := valueOf(twiddles)
		repeat("point", valueOf(quarter), func() {
			body([4]Mem{{Base: line}, indexed(line, step), element(line, step, 2), indexed(line, three)}, func(n int) point {
				return point{avx2.unary(VBROADCASTSD, Mem{Base: w, Disp: 16*n - 16}), avx2.unary(VBROADCASTSD, Mem{Base: w, Disp: 16*n - 8})}
			})
			advance(pointBytes, line)
			advance(48, w)
		})
		ADDQ(three, line)
	})
	end()
}

// fourier generates the passes of package fft. Their loops in Go document them.
func fourier() {
	reversed := [4]int{0, 2, 1, 3}
	radixFour("split", func(at [4]Mem, power func(int) point) {
		for i, p := range fourPoints(func(i int) point { return pointAt(at[i]) }) {
			if i > 0 {
				p = p.times(power(reversed[i]), VSUBPD, VADDPD)
			}
			p.store(at[i])
		}
	})
	radixFour("join", func(at [4]Mem, power func(int) point) {
		all := fourPoints(func(i int) point {
			if i == 0 {
				return pointAt(at[0])
			}
			return pointAt(at[reversed[i]]).times(power(i), VADDPD, VSUBPD)
		})
		for i, to := range [4]int{0, 2, 3, 1} {
			all[i].store(at[to])
		}
	})

	w := avx2
	w.routine("pairs", "(line *float64, n int)", "is pairs.")
	line := param("line", 2*pointBytes)
	loop(arg("n"), 1, func() {
		sum, difference := pointAt(line.at(0)).butterfly(pointAt(line.at(pointBytes)))
		sum.store(line.at(0))
		difference.store(line.at(pointBytes))
	}, line)

	w.routine("multiply", "(line, by *float64, n int)", "is multiply.")
	line, by := param("line", pointBytes), param("by", pointBytes)
	loop(arg("n"), 1, func() { pointAt(line.at(0)).times(pointAt(by.at(0)), VADDPD, VSUBPD).store(line.at(0)) }, line, by)

	w.routine("round", "(line, large *float64, n int)", "is Round for n vectors.")
	line, large := param("line", 32), w.unary(VBROADCASTSD, Mem{Base: arg("large")})
	loop(arg("n"), 1, func() { VMOVUPD(doubles(doubles(w.load(line.at(0)), VADDPD, large), VSUBPD, large), line.at(0)) }, line)

	w.routine("transpose", "(dst *float64, dstStep int, src *float64, srcStep, n int)", "is transpose, with steps in bytes.")
	dst, dstStep, src, srcStep := param("dst", 0), arg("dstStep"), param("src", 0), arg("srcStep")
	repeat("square", arg("n"), func() {
		for pair := range 4 { // of lanes
			even, odd := w.vec(), w.vec()
			PREFETCHT0(element(src, srcStep, 8).Offset(pair * pointBytes))
			loadHalves(src.at(16*pair), src.at(16*pair+2*pointBytes), even)
			loadHalves(src.at(16*pair+pointBytes), src.at(16*pair+3*pointBytes), odd)
			to := dst.at(pair%2*2*pointBytes + pair/2*32)
			VMOVUPD(doubles(even, VUNPCKLPD, odd), to)
			VMOVUPD(doubles(even, VUNPCKHPD, odd), to.Offset(pointBytes))
		}
		ADDQ(dstStep, dst)
		ADDQ(srcStep, src)
	})
	end()
}
