package main

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// point is an fft.Point in registers.
type point struct{ re, im VecVirtual }

// arithmetic has the instructions for floats of some bits.
type arithmetic struct {
	bits                    string
	add, subtract, multiply func(...Op)
}

const pointBytes = 64

func pointAt(m Mem) point { return point{avx2.load(m), avx2.load(m.Offset(32))} }

func (p point) store(m Mem) {
	VMOVUPD(p.re, m)
	VMOVUPD(p.im, m.Offset(32))
}

// infix returns a + b, a - b or a · b.
func infix(a VecVirtual, instruction func(...Op), b VecVirtual) VecVirtual {
	v := avx2.vec()
	instruction(b, a, v)
	return v
}

// butterfly returns p + q and p - q.
func (f arithmetic) butterfly(p, q point) (sum, difference point) {
	return point{infix(p.re, f.add, q.re), infix(p.im, f.add, q.im)}, point{infix(p.re, f.subtract, q.re), infix(p.im, f.subtract, q.im)}
}

// times returns p · q. With f.add as first and f.subtract as second, it takes the conjugate of q.
func (f arithmetic) times(p, q point, first, second func(...Op)) point {
	re := infix(infix(p.re, f.multiply, q.re), first, infix(p.im, f.multiply, q.im))
	return point{re, infix(infix(p.im, f.multiply, q.re), second, infix(p.re, f.multiply, q.im))}
}

// fourPoints returns the transform of four points, in the order of the reversed bits.
func (f arithmetic) fourPoints(at func(i int) point) (all [4]point) {
	s, t := f.butterfly(at(0), at(2))
	u, v := f.butterfly(at(1), at(3))
	all[0], all[1] = f.butterfly(s, u)
	sum, difference := f.butterfly(t, point{v.im, v.re})
	all[2], all[3] = point{sum.re, difference.im}, point{difference.re, sum.im}
	return all
}

// radixFour generates a pass, whose body gets the places of four points, and the powers of their root.
func (f arithmetic) radixFour(name string, body func(at [4]Mem, power func(n int) point)) {
	avx2.routine(name+f.bits, "(line, twiddles *float64, quarter, groups int)", "is "+name+".")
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

func (f arithmetic) passes() {
	reversed := [4]int{0, 2, 1, 3}
	f.radixFour("split", func(at [4]Mem, power func(int) point) {
		for i, p := range f.fourPoints(func(i int) point { return pointAt(at[i]) }) {
			if i > 0 {
				p = f.times(p, power(reversed[i]), f.subtract, f.add)
			}
			p.store(at[i])
		}
	})
	f.radixFour("join", func(at [4]Mem, power func(int) point) {
		all := f.fourPoints(func(i int) point {
			if i == 0 {
				return pointAt(at[0])
			}
			return f.times(pointAt(at[reversed[i]]), power(i), f.add, f.subtract)
		})
		for i, to := range [4]int{0, 2, 3, 1} {
			all[i].store(at[to])
		}
	})

	w := avx2
	w.routine("pairs"+f.bits, "(line *float64, n int)", "is pairs.")
	line := param("line", 2*pointBytes)
	loop(arg("n"), 1, func() {
		sum, difference := f.butterfly(pointAt(line.at(0)), pointAt(line.at(pointBytes)))
		sum.store(line.at(0))
		difference.store(line.at(pointBytes))
	}, line)

	w.routine("multiply"+f.bits, "(line, by *float64, n int)", "is multiply.")
	line, by := param("line", pointBytes), param("by", pointBytes)
	loop(arg("n"), 1, func() {
		PREFETCHT0(by.at(32 * pointBytes))
		f.times(pointAt(line.at(0)), pointAt(by.at(0)), f.add, f.subtract).store(line.at(0))
	}, line, by)
}

// fourier generates the passes of package fft. Their loops in Go document them.
func fourier() {
	arithmetic{"32", VADDPS, VSUBPS, VMULPS}.passes()
	arithmetic{"64", VADDPD, VSUBPD, VMULPD}.passes()

	w := avx2
	w.routine("round", "(line, large *float64, n int)", "is Round for n vectors.")
	line, large := param("line", 32), w.unary(VBROADCASTSD, Mem{Base: arg("large")})
	loop(arg("n"), 1, func() { VMOVUPD(infix(infix(w.load(line.at(0)), VADDPD, large), VSUBPD, large), line.at(0)) }, line)

	w.routine("transpose", "(dst *float64, dstStep int, src *float64, srcStep, n int)", "is transpose, with steps in bytes.")
	dst, dstStep, src, srcStep := param("dst", 0), arg("dstStep"), param("src", 0), arg("srcStep")
	repeat("square", arg("n"), func() {
		for pair := range 4 { // of lanes
			even, odd := w.vec(), w.vec()
			PREFETCHT0(element(src, srcStep, 8).Offset(pair * pointBytes))
			loadHalves(src.at(16*pair), src.at(16*pair+2*pointBytes), even)
			loadHalves(src.at(16*pair+pointBytes), src.at(16*pair+3*pointBytes), odd)
			to := dst.at(pair%2*2*pointBytes + pair/2*32)
			VMOVUPD(infix(even, VUNPCKLPD, odd), to)
			VMOVUPD(infix(even, VUNPCKHPD, odd), to.Offset(pointBytes))
		}
		ADDQ(dstStep, dst)
		ADDQ(srcStep, src)
	})
	end()
}

// eachFourPixels generates a routine that moves one band of two parts of four rows. It takes four
// pixels n times, and then skips sweeps-1 such groups. place gives the shuffle for a number of bands.
func eachFourPixels(name, more string, place func(bands, i int) int, body func(points pointer, lane func(int) Mem, shuffle VecVirtual) func()) {
	avx2.routine(name, "(points *float32, rows *byte, at, apart, bands, sweeps, n int"+more+")", "is the middle of "+name+".")
	points, all, at := param("points", 0), arg("rows"), [2]GPVirtual{arg("at"), arg("apart")}
	ADDQ(at[0], at[1])
	var rows [4]GPVirtual
	for i := range rows {
		rows[i] = valueOf(Mem{Base: all, Disp: 24 * i})
	}
	step, sweeps := arg("bands"), arg("sweeps")
	SHLQ(Imm(2), step)
	shuffles := table(name+"Places", places(4*32, func(i int) int { return place(i/32+1, i%16) }))
	group := body(points, func(i int) Mem { return indexed(rows[i/2], at[i%2]) }, avx2.load(element(address(shuffles), step, 8).Offset(-32)))
	IMULQ(sweeps, step)
	SHLQ(Imm(8), sweeps)
	repeat("group", arg("n"), func() {
		group()
		ADDQ(step, at[0])
		ADDQ(step, at[1])
		ADDQ(sweeps, points.GPVirtual)
	})
	end()
}

// byteLines generates the moves between samples of 8 bits and points in single precision.
func byteLines() {
	const w, none = avx2, 128
	eachFourPixels("loadBytes", "", func(bands, i int) int { return i/4*bands + min(i%4, 1)*none },
		func(points pointer, lane func(int) Mem, pick VecVirtual) func() {
			return func() {
				v := [4]VecVirtual(w.vecs(4))
				for i := range v {
					loadHalves(lane(i), lane(i+4), v[i])
					VPSHUFB(pick, v[i], v[i])
				}
				for x, samples := range transposed(v[:], 4) {
					VMOVUPS(w.unary(VCVTDQ2PS, samples), points.at(x*pointBytes))
				}
			}
		})
	eachFourPixels("storeBytes", ", gain, delta float32", func(bands, i int) int { return i/bands*4 + min(i%bands+i/bands/4, 1)*none },
		func(points pointer, lane func(int) Mem, spread VecVirtual) func() {
			gain, delta, black, white := w.float("gain"), w.float("delta"), w.zero(), w.number(255)
			return func() {
				var v [4]VecVirtual
				for x := range v {
					v[x] = w.unary(VCVTPS2DQ, infix(infix(w.load(points.at(x*pointBytes)), VMULPS, gain), VADDPS, delta))
					v[x] = infix(infix(v[x], VPMAXSD, black), VPMINSD, white)
				}
				for i, samples := range transposed(v[:], 4) {
					pixels := w.vec()
					loadHalves(lane(i), lane(i+4), pixels)
					VPBLENDVB(spread, pixels, infix(samples, VPSHUFB, spread), pixels)
					VMOVDQU(pixels.AsX(), lane(i))
					VEXTRACTI128(Imm(1), pixels, lane(i+4))
				}
			}
		})
}
