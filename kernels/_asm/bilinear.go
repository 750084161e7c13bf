package main

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// bilinear generates the means of four pixels. A vector holds four bands of one pixel.
func bilinear() {
	bilinearRun("runBytes", 1, VPMOVZXBD, func(v VecVirtual, dst Mem) {
		// The sum is exact. Adding 2¹³ + ½ leaves it in the lowest bits, in 1024ths.
		VADDPS(lane.constant("bias", floatBytes(1<<13+0.5)...), v, v)
		VPSRLD(Imm(10), v, v)
		VPSHUFB(lane.constant("lowest", 0, 4, 8, 12), v, v)
		VMOVD(v, dst)
	})
	rounded := func(v VecVirtual, dst Mem) {
		VCVTPS2DQ(v, v)
		VPSHUFB(lane.constant("lower", 0, 1, 4, 5, 8, 9, 12, 13), v, v)
		VMOVQ(v, dst)
	}
	bilinearRun("runWords", 2, VPMOVZXWD, rounded)
	bilinearRun("runShorts", 2, VPMOVSXWD, rounded)
	bilinearRun("runFloats", 4, VMOVUPS, func(v VecVirtual, dst Mem) {
		lane.sameNaN(v)
		VMOVUPS(v, dst)
	})
}

func bilinearRun(name string, size int, load func(...Op), store func(VecVirtual, Mem)) {
	lane.routine(name, "(dst *byte, src *[]byte, steps *int, weights *float32, n, x, y, width, height, pixel int) int",
		"computes n pixels, or stops at an origin outside width × height. It returns how many are left.")
	dst, src, steps, weights, n, pixel := arg("dst"), arg("src"), arg("steps"), arg("weights"), arg("n"), arg("pixel")
	repeat("pixel", n, func() {
		locate := func(start, limit string, step int) (whole, fraction GPVirtual) {
			fraction = arg(start)
			ADDQ(Mem{Base: steps, Disp: step}, fraction)
			whole = valueOf(fraction)
			SARQ(Imm(10), whole)
			CMPQ(whole, argumentAt(limit))
			JAE(LabelRef("done"))
			ANDQ(U32(31<<5), fraction)
			return whole, fraction
		}
		x, right := locate("x", "width", 0)
		y, down := locate("y", "height", 8)
		SHRQ(Imm(1), right)
		ADDQ(weights, right)
		SHLQ(Imm(4), down)
		IMULQ(pixel, x)
		IMUL3Q(U32(sliceSize), y, y)
		ADDQ(src, y)
		rows, to := rowStarts(y, x, 2), valueOf(dst)
		ADDQ(pixel, dst)

		Label("bands")
		var sum VecVirtual
		for i, at := range []Mem{{Base: rows[0]}, indexed(rows[0], pixel), {Base: rows[1]}, indexed(rows[1], pixel)} {
			v := lane.unary(load, at)
			if size < 4 {
				VCVTDQ2PS(v, v)
			}
			VMULPS(lane.unary(VBROADCASTSS, indexed(right, down).Offset(4*i)), v, v)
			if i > 0 {
				VADDPS(v, sum, v)
			}
			sum = v
		}
		store(sum, Mem{Base: to})
		advance(4*size, rows[0], rows[1], to)
		CMPQ(to, dst)
		JB(LabelRef("bands"))
		advance(16, steps)
	})
	Label("done")
	Store(n, ReturnIndex(0))
	RET()
}
