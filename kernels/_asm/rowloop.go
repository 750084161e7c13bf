package main

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// ahead is the distance in bytes for prefetching along a row. The processor's own prefetching stops
// at each page.
const ahead = 2048

// fetchAhead prefetches n bytes at the distance ahead from m.
func fetchAhead(m Mem, n int) {
	for at := 0; at < n; at += 64 {
		PREFETCHT0(m.Offset(ahead + at))
	}
}

// rowLoop is the loop of a pointwise routine for 8-bit samples.
type rowLoop struct {
	width
	dst, src pointer
	n        Register
}

// rowRoutine starts a routine for n units, of which each has in bytes in src and out bytes in dst.
// more is the signature of further arguments.
func (w width) rowRoutine(name string, in, out int, more string, doc ...string) rowLoop {
	w.routine(name, "(dst, src *byte, n int, uncached bool"+more+")", doc...)
	return rowLoop{w, param("dst", out), param("src", in), arg("n")}
}

// store writes a register to memory.
type store func(from, to Op)

// each is like loop, for blocks of a multiple of the width. If the argument uncached is set, the
// aligned blocks are written past the cache, which saves reading them first.
func (l rowLoop) each(block int, body func(put store)) {
	fetching := func(put store) {
		fetchAhead(l.src.at(0), block*l.src.step)
		body(put)
	}
	uncached := Load(Param("uncached"), GP8())
	TESTB(uncached, uncached)
	JZ(LabelRef("block"))
	CMPQ(l.n, U32(2*block))
	JLT(LabelRef("block"))

	// dst + skip·step must be aligned. The factor is −1/step modulo 64.
	skip := GP64()
	IMUL3Q(U32(map[int]int{1: 63, 3: 21}[l.dst.step]), l.dst, skip)
	ANDQ(Imm(uint64(l.width-1)), skip)
	JZ(LabelRef("uncached"))
	body(l.move)
	SUBQ(skip, l.n)
	for _, p := range []pointer{l.dst, l.src} {
		for range p.step {
			ADDQ(skip, p)
		}
	}

	Label("uncached")
	fetching(func(from, to Op) { VMOVNTDQ(from, to) })
	nextBlock("uncached", l.n, block, l.dst, l.src)
	JMP(LabelRef("rest"))
	loop(l.n, block, func() {
		fetchAhead(l.dst.at(0), block*l.dst.step)
		fetching(l.move)
	}, l.dst, l.src)
}
