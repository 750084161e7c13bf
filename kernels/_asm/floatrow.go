package main

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// floatRow generates the passes of resize along rows of float32.
func floatRow() {
	for _, w := range []width{avx2, avx512} {
		w.floatBlocks("floatsNear", "two vectors", w.permuted)
		w.floatBlocks("floatsFar", "anywhere", w.gathered)
		w.wordsAsFloats("wordsAsFloats", VPMOVZXWD)
		w.wordsAsFloats("shortsAsFloats", VPMOVSXWD)
	}
	lane.floatPixels("fourFloats")
	avx2.floatPixels("eightFloats")
}

// permuted returns the samples that index selects from the two vectors at from.
func (w width) permuted(from Register, index VecVirtual) VecVirtual {
	v := w.load(Mem{Base: from})
	if w == avx512 {
		VPERMT2PS(Mem{Base: from, Disp: int(w)}, index, v)
		return v
	}
	second, choice := w.vec(), w.vec()
	VPERMPS(v, index, v)
	VPERMPS(Mem{Base: from, Disp: int(w)}, index, second)
	VPSLLD(Imm(28), index, choice)
	VBLENDVPS(choice, second, v, v)
	return v
}

// gathered returns the samples that index selects after from.
func (w width) gathered(from Register, index VecVirtual) VecVirtual {
	v, at := w.zero(), Mem{Base: from, Index: index, Scale: 4}
	if w == avx512 {
		all := K()
		KXNORW(K0, K0, all)
		VGATHERDPS(at, all, v)
	} else {
		all := w.vec()
		VPCMPEQD(v, v, all)
		VGATHERDPS(all, at, v)
	}
	return v
}

func (w width) floatBlocks(base, reach string, pick func(from Register, index VecVirtual) VecVirtual) {
	const ordered = 7
	w.routine(base, "(dst, src *float32, starts *int32, table *byte, count, taps, step, results, next int)",
		"computes count blocks of Σ weight·sample, whose samples lie within "+reach+" after their start.",
		"table has a vector of indexes and taps vectors of weights for each block. Weights that are NaN are left out.",
		"Taps lie step bytes apart, and blocks results bytes. The next row starts next bytes after src.")
	dst, src, starts, table := arg("dst"), arg("src"), arg("starts"), arg("table")
	taps, step, results, next := arg("taps"), arg("step"), arg("results"), arg("next")
	repeat("block", arg("count"), func() {
		from, left := GP64(), GP64()
		MOVLQSX(Mem{Base: starts}, from)
		LEAQ(Mem{Base: src, Index: from, Scale: 4}, from)
		PREFETCHT1(Mem{Base: from, Index: next, Scale: 1})
		PREFETCHT1(Mem{Base: from, Index: next, Scale: 1, Disp: 64})
		index, sum := w.load(Mem{Base: table}), w.zero()
		MOVQ(taps, left)
		repeat("tap", left, func() {
			advance(int(w), table)
			v, weights := pick(from, index), w.load(Mem{Base: table})
			VMULPS(weights, v, v)
			if w == avx512 {
				used := K()
				VCMPPS(Imm(ordered), weights, weights, used)
				VADDPS(v, sum, used, sum)
			} else {
				VCMPPS(Imm(ordered), weights, weights, weights)
				VANDPS(weights, v, v)
				VADDPS(v, sum, sum)
			}
			ADDQ(step, from)
		})
		w.move(sum, Mem{Base: dst})
		ADDQ(results, dst)
		advance(int(w), table)
		advance(4, starts)
	})
	end()
}

func (w width) floatPixels(base string) {
	w.routine(base, "(dst, src, weights *float32, firsts, ends *int, count, step, next int)",
		"computes count pixels of step bytes as Σ weight·pixel; see type axis. It reads and writes whole vectors.",
		"The next row starts next bytes after src.")
	dst, src, weights, firsts, ends, step, next := arg("dst"), arg("src"), arg("weights"), arg("firsts"), arg("ends"), arg("step"), arg("next")
	repeat("pixel", arg("count"), func() {
		first, last, at := GP64(), GP64(), GP64()
		MOVQ(Mem{Base: firsts}, first)
		IMULQ(step, first)
		ADDQ(src, first)
		PREFETCHT1(Mem{Base: first, Index: next, Scale: 1})
		MOVQ(Mem{Base: ends, Disp: 8}, last)
		XORQ(at, at)
		Label("part")
		from, tap, sum := GP64(), GP64(), w.zero()
		LEAQ(Mem{Base: first, Index: at, Scale: 1}, from)
		MOVQ(Mem{Base: ends}, tap)
		Label("tap")
		v := w.vec()
		VBROADCASTSS(Mem{Base: weights, Index: tap, Scale: 4}, v)
		VMULPS(Mem{Base: from}, v, v)
		VADDPS(v, sum, sum)
		ADDQ(step, from)
		INCQ(tap)
		CMPQ(tap, last)
		JLT(LabelRef("tap"))
		w.move(sum, Mem{Base: dst, Index: at, Scale: 1})
		if w != lane {
			advance(int(w), at)
			CMPQ(at, step)
			JLT(LabelRef("part"))
		}
		ADDQ(step, dst)
		advance(8, firsts, ends)
	})
	end()
}

func (w width) wordsAsFloats(base string, widen func(...Op)) {
	w.routine(base, "(dst *float32, src *byte, n, next int)", "converts n samples of 16 bits. The next row starts next bytes after src.", atLeastVector)
	dst, src, next := arg("dst"), arg("src"), arg("next")
	ADDQ(src, next)
	spans(arg("n"), int(w)/2, func(at Register) {
		PREFETCHT1(Mem{Base: next, Index: at, Scale: 2})
		for i := range 2 {
			v := w.vec()
			widen(Mem{Base: src, Index: at, Scale: 2, Disp: i * int(w) / 2}, v)
			VCVTDQ2PS(v, v)
			w.move(v, Mem{Base: dst, Index: at, Scale: 4, Disp: i * int(w)})
		}
	})
	end()
}
