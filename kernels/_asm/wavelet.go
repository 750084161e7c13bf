package main

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// waveletRows generates the loops of package wavelet.
func waveletRows() {
	waveletFilters()
	waveletSamples()
}

// eights emits a loop over the argument n, a positive multiple of 8, and the end of the routine. body gets the index,
// and the memory there for each of the named pointers to 32-bit samples.
func eights(body func(i Register, at []Mem), pointers ...string) {
	i, n := GP64(), arg("n")
	var at []Mem
	for _, name := range pointers {
		at = append(at, Mem{Base: arg(name), Index: i, Scale: 4})
	}
	XORQ(i, i)
	Label("block")
	body(i, at)
	ADDQ(Imm(8), i)
	CMPQ(i, n)
	JLT(LabelRef("block"))
	end()
}

const inEights = " n is a positive multiple of 8."

func waveletFilters() {
	w := avx2
	w.routine("update53", "(x, a, b *int32, n int)", "subtracts (a + b + 2) >> 2 from x."+inEights)
	two := w.number(2)
	eights(func(_ Register, at []Mem) {
		x, sum := w.load(at[0]), w.load(at[1])
		VPADDD(at[2], sum, sum)
		VPADDD(two, sum, sum)
		VPSRAD(Imm(2), sum, sum)
		VPSUBD(sum, x, x)
		w.move(x, at[0])
	}, "x", "a", "b")

	w.routine("predict53", "(x, a, b *int32, n int)", "adds (a + b) >> 1 to x."+inEights)
	eights(func(_ Register, at []Mem) {
		sum := w.load(at[1])
		VPADDD(at[2], sum, sum)
		VPSRAD(Imm(1), sum, sum)
		VPADDD(at[0], sum, sum)
		w.move(sum, at[0])
	}, "x", "a", "b")

	w.routine("lift97", "(x, a, b *float32, n int, weight float32)", "adds (a + b) × weight to x."+inEights)
	weight := w.float("weight")
	eights(func(_ Register, at []Mem) {
		sum := w.load(at[1])
		VADDPS(at[2], sum, sum)
		VMULPS(weight, sum, sum)
		VADDPS(at[0], sum, sum)
		w.move(sum, at[0])
	}, "x", "a", "b")

	w.routine("scale97", "(dst, src *float32, n int, gain float32)", "stores src × gain."+inEights)
	gain := w.float("gain")
	eights(func(_ Register, at []Mem) {
		v := w.vec()
		VMULPS(at[1], gain, v)
		w.move(v, at[0])
	}, "dst", "src")

	w.routine("interleave", "(dst, first, second *uint32, n int)", "stores n pairs."+inEights)
	dst := arg("dst")
	eights(func(i Register, at []Mem) {
		first, low, high := w.load(at[0]), w.vec(), w.vec()
		VPUNPCKLDQ(at[1], first, low)
		VPUNPCKHDQ(at[1], first, high)
		for half, lanes := range []uint64{0x20, 0x31} {
			VPERM2I128(Imm(lanes), high, low, first)
			w.move(first, Mem{Base: dst, Index: i, Scale: 8, Disp: 32 * half})
		}
	}, "first", "second")
}

func waveletSamples() {
	w := avx2
	w.routine("inverseRCT", "(c0, c1, c2 *int32, n int)", "is InverseRCT."+inEights)
	eights(func(_ Register, at []Mem) {
		c, quarter := w.loads(at), w.vec()
		VPADDD(c[1], c[2], quarter)
		VPSRAD(Imm(2), quarter, quarter)
		VPSUBD(quarter, c[0], c[0])
		VPADDD(c[0], c[1], c[1])
		VPADDD(c[0], c[2], c[2])
		for i, v := range []VecVirtual{c[2], c[0], c[1]} {
			w.move(v, at[i])
		}
	}, "c0", "c1", "c2")

	w.routine("inverseICT", "(c0, c1, c2 *float32, n int)", "is InverseICT."+inEights)
	var factors []VecVirtual
	for i, f := range []float32{1.402, 0.34413, 0.71414, 1.772} {
		factors = append(factors, w.bytes("factor"+string(rune('A'+i)), floatBytes(f)...))
	}
	eights(func(_ Register, at []Mem) {
		c, products := w.loads(at), w.vecs(4)
		for i, from := range []int{2, 1, 2, 1} {
			VMULPS(factors[i], c[from], products[i])
		}
		VADDPS(products[0], c[0], products[0])
		VSUBPS(products[1], c[0], products[1])
		VSUBPS(products[2], products[1], products[1])
		VADDPS(products[3], c[0], products[2])
		for i := range at {
			w.move(products[i], at[i])
		}
	}, "c0", "c1", "c2")

	// The broadcast of a float's bits also serves for integers.
	w.routine("shift", "(dst, src *int32, n int, least, most, shift int32)", "is Shift."+inEights)
	least, most, shift := w.float("least"), w.float("most"), w.float("shift")
	eights(func(_ Register, at []Mem) {
		v := w.vec()
		VPMAXSD(at[1], least, v)
		VPMINSD(most, v, v)
		VPADDD(shift, v, v)
		w.move(v, at[0])
	}, "dst", "src")

	w.routine("round", "(dst *int32, src *float32, n int, least, most float32, shift int32)", "is Round."+inEights)
	least, most, shift = w.float("least"), w.float("most"), w.float("shift")
	eights(func(_ Register, at []Mem) {
		v := w.load(at[1])
		VMAXPS(least, v, v) // this order of operands replaces NaN
		VMINPS(most, v, v)
		VCVTPS2DQ(v, v)
		VPADDD(shift, v, v)
		w.move(v, at[0])
	}, "dst", "src")
}
