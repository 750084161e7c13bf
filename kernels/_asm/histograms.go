package main

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// slideColumns generates the routine that adds one sample to the histogram of each column and
// removes another.
func slideColumns() {
	// The 16 bytes from 16·v on are the cumulative histogram of a sample in bin v.
	singles := table("singles", places(256, func(i int) int { return (16 + i%16 - i/16) / 16 }))
	avx2.routine("slideColumns", "(planes *byte, columns int, plus, minus *byte, step, n int)",
		"adds the samples plus to the histograms of n > 0 columns and removes minus.",
		"Samples are step bytes apart, and planes 16·columns bytes.")
	planes, columns, plus, minus, n := arg("planes"), arg("columns"), arg("plus"), arg("minus"), arg("n")
	single, finePlanes := address(singles), valueOf(columns)
	SHLQ(Imm(4), finePlanes)
	ADDQ(planes, finePlanes)
	SUBQ(plus, minus)
	samples := []GPVirtual{byteAt(Mem{Base: plus}), byteAt(indexed(plus, minus))}

	// The next samples are loaded before the stores, whose addresses are known late.
	column := func(loadNext func()) {
		counts := []func(...Op){VPADDB, VPSUBB}
		coarse := lane.load(Mem{Base: planes})
		var fines []Mem
		var changes []VecVirtual
		for i, sample := range samples {
			high := valueOf(sample)
			ANDQ(I32(0xf0), high)
			counts[i](indexed(single, high), coarse, coarse)
			SUBQ(high, sample)
			ADDQ(sample, sample)
			IMULQ(columns, high)
			fines = append(fines, indexed(finePlanes, high))
			changes = append(changes, lane.load(element(single, sample, 8)))
		}
		loadNext()
		VMOVDQU(coarse, Mem{Base: planes})
		for i, fine := range fines {
			VMOVDQU(lane.result(counts[i], lane.load(fine), changes[i]), fine)
		}
		advance(16, planes, finePlanes)
	}
	step := arg("step")
	DECQ(n)
	each("column", n, func() {
		column(func() {
			ADDQ(step, plus)
			MOVBQZX(Mem{Base: plus}, samples[0])
			MOVBQZX(indexed(plus, minus), samples[1])
		})
	})
	column(func() {})
	end()
}

// The layout of type windowCounts.
const (
	windowCoarse = 32  // after 32 bytes of zero counts
	windowFine   = 64  // 16 times 32 bytes
	windowAt     = 576 // 16 times 4 bytes
)

// histogramRow generates the routine that computes the medians of a row of windows.
func histogramRow() {
	avx2.routine("histogramRow", "(dst *byte, channels int, planes *byte, stride, size int, window *byte, n int)",
		"computes the medians of n windows of size columns, which start one column apart.",
		"The results are channels bytes apart. window points to a windowCounts with the coarse counts of",
		"the first size−1 columns. size is odd, and at least 3.")
	dst, planes, window, size := arg("dst"), arg("planes"), arg("window"), arg("size")
	// Counts are at most 255² and are compared as signed 16-bit numbers. So 2^15 is subtracted from
	// all counts and from the rank. Fine counts are added to coarse ones, and need no such bias.
	rankWord := valueOf(size)
	IMULQ(rankWord, rankWord)
	SHRQ(Imm(1), rankWord)
	LEAQ(Mem{Base: rankWord, Disp: 1 - 1<<15}, rankWord)
	rank := avx2.lanes(16, rankWord)
	coarse, fine := avx2.load(Mem{Base: window, Disp: windowCoarse}), YMM()

	// Positions count 16 bytes for each column. at is the window's first one, and last its last one.
	SHLQ(Imm(4), size)
	at, last, n := cleared(), address(Mem{Base: size, Disp: -16}), arg("n")
	column := func(m Mem) VecVirtual { return avx2.unary(VPMOVZXBW, m) }

	// findBin sets twice the number of bins below the rank.
	findBin := func(counts VecVirtual, bin GPVirtual) {
		VPMOVMSKB(avx2.result(VPCMPGTW, rank, counts), bin.As32())
		POPCNTL(bin.As32(), bin.As32())
	}
	found, bin, plane := GP64(), GP64(), GP64()
	findCoarse := func() {
		VPADDW(column(indexed(planes, last)), coarse, coarse)
		VMOVDQU(coarse, Mem{Base: window, Disp: windowCoarse})
		findBin(coarse, found)
	}
	savedAt := element(window, bin, 2).Offset(windowAt)
	savedFine := func() Mem { return element(window, address(indexed(bin, bin)), 8).Offset(windowFine) }
	findCoarse()

	// The fine counts of another bin belong to an earlier window. Update them, or count again if
	// that is faster.
	Label("bin")
	MOVQ(found, bin)
	LEAQ(Mem{Base: bin, Disp: 2}, plane)
	SHRQ(Imm(1), plane)
	IMULQ(NewParamAddr("stride", 24), plane)
	ADDQ(planes, plane)
	from, behind := GP64(), valueOf(at)
	MOVLQSX(savedAt, from)
	SUBQ(from, behind)
	ADDQ(behind, behind)
	CMPQ(behind, size)
	JGT(LabelRef("recount"))
	VMOVDQU(savedFine(), fine)
	ahead := address(indexed(plane, size))
	Label("slide")
	VPADDW(column(indexed(ahead, from).Offset(-16)), fine, fine)
	VPSUBW(column(indexed(plane, from)), fine, fine)
	ADDQ(Imm(16), from)
	CMPQ(from, at)
	JLT(LabelRef("slide"))
	JMP(LabelRef("pixel"))

	Label("recount")
	VPXOR(fine, fine, fine)
	MOVQ(at, from)
	Label("columns")
	VPADDW(column(indexed(plane, from)), fine, fine)
	VPADDW(column(indexed(plane, from).Offset(16)), fine, fine)
	ADDQ(Imm(32), from)
	CMPQ(from, last)
	JLT(LabelRef("columns"))

	// While the bin stays the same, its fine counts stay in a register. Here they lack the last column.
	Label("pixel")
	VPADDW(column(indexed(plane, last)), fine, fine)
	below := avx2.unary(VPBROADCASTW, indexed(window, bin).Offset(windowCoarse-2))
	value := GP64()
	findBin(avx2.result(VPADDW, fine, below), value)
	SHRQ(Imm(1), value)
	LEAQ(element(value, bin, 8), value)
	MOVB(value.As8(), Mem{Base: dst})
	ADDQ(NewParamAddr("channels", 8), dst)
	VPSUBW(column(indexed(planes, at)), coarse, coarse)
	VPSUBW(column(indexed(plane, at)), fine, fine)
	advance(16, at, last)
	DECQ(n)
	JZ(LabelRef("done"))
	findCoarse()
	CMPQ(found, bin)
	JEQ(LabelRef("pixel"))
	VMOVDQU(fine, savedFine())
	MOVL(at.As32(), savedAt)
	JMP(LabelRef("bin"))
	Label("done")
	end()
}
