package main

import (
	"fmt"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// box generates the running sums of a box filter: along columns in 32-bit lanes, and along rows as
// prefix sums within a register.
func box() {
	for _, w := range []width{avx2, avx512} {
		w.boxColumns("boxColumns", 1, VPMOVZXBD)
		w.boxColumns("boxColumnsUint16", 2, VPMOVZXWD)
		w.boxColumns("boxColumnsInt16", 2, VPMOVSXWD)
		for channels := 1; channels <= 4; channels++ {
			w.boxRow("boxRow", 1, channels)
			w.boxRow("boxDeepRow", 2, channels)
		}
	}
}

func (w width) boxColumns(base string, size int, widen func(...Op)) {
	lanes := int(w) / 4
	w.routine(base, "(sums *uint32, plus, minus *byte, blocks int)",
		fmt.Sprintf("adds plus and subtracts minus from the sums, in blocks of %d samples.", 2*lanes))
	sums, plus, minus, blocks := arg("sums"), arg("plus"), arg("minus"), arg("blocks")
	at := cleared()
	each("block", blocks, func() {
		for i := range 2 {
			p := w.unary(widen, element(plus, at, uint8(size)).Offset(i*lanes*size))
			m := w.unary(widen, element(minus, at, uint8(size)).Offset(i*lanes*size))
			sum := element(sums, at, 4).Offset(i * int(w))
			s := w.load(sum)
			VPSUBD(m, p, p)
			VPADDD(p, s, s)
			w.move(s, sum)
		}
		ADDQ(Imm(uint64(2*lanes)), at)
	})
	end()
}

func (w width) boxRow(base string, size, channels int) {
	lanes := int(w) / 4
	base = fmt.Sprint(base, channels)
	// indices returns a permutation in which lane i receives lane from(i).
	indices := func(what string, from func(i int) int) VecVirtual {
		var is []int
		for i := range lanes {
			is = append(is, from(i))
		}
		return w.bytes(base+what, dwords(is...)...)
	}
	w.routine(base, "(dst *byte, front, back, carry *uint32, scale float32, blocks int)",
		fmt.Sprintf("computes running sums of front − back for %s, in blocks of %d samples.",
			map[int]string{1: "one channel", 2: "two channels", 3: "three channels", 4: "four channels"}[channels], lanes),
		"It writes them to dst, multiplied by scale and rounded half to even. Each lane of carry holds",
		"the sum of its channel before the block.")
	dst, front, back, carry, blocks := arg("dst"), arg("front"), arg("back"), arg("carry"), arg("blocks")
	scale := w.float("scale")
	before := w.load(Mem{Base: carry})
	last := indices("Carries", func(i int) int { return lanes - channels + i%channels })
	zero := w.zero()
	// The distances by which samples are shifted and added to compute the prefix sums of each
	// channel.
	var shifts []int
	for s := channels; s < lanes; s *= 2 {
		shifts = append(shifts, s)
	}
	var places []VecVirtual // permutations for AVX2, which has no instruction for these shifts
	if w == avx2 {
		for _, shift := range shifts {
			places = append(places, indices(fmt.Sprint("Move", shift), func(i int) int { return max(0, i-shift) }))
		}
	}
	each("block", blocks, func() {
		s := w.load(Mem{Base: front})
		VPSUBD(Mem{Base: back}, s, s)
		for i, shift := range shifts {
			moved := w.vec()
			if w == avx512 {
				VALIGND(Imm(uint64(lanes-shift)), zero, s, moved)
			} else {
				VPERMD(s, places[i], moved)
				VPBLENDD(Imm(uint64(1<<shift-1)), zero, moved, moved)
			}
			VPADDD(moved, s, s)
		}
		VPADDD(before, s, s)
		VPERMD(s, last, before)
		VCVTDQ2PS(s, s)
		VMULPS(scale, s, s)
		VCVTPS2DQ(s, s)
		switch {
		case size == 1:
			w.storeDwords(s, dst)
		case w == avx512:
			VPMOVDW(s, Mem{Base: dst})
		default:
			VPSHUFB(w.constant("lowHalves", 0, 1, 4, 5, 8, 9, 12, 13), s, s)
			VPERMQ(Imm(2<<2), s, s)
			VMOVDQU(s.AsX(), Mem{Base: dst})
		}
		advance(int(w), front, back)
		advance(lanes*size, dst)
	})
	w.move(before, Mem{Base: carry})
	end()
}
