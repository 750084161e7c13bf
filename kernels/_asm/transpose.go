package main

import (
	"fmt"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// transposing generates the transposition of pixels with one to four bytes. Each pixel is widened to
// 32 bits, and each half of four vectors is transposed as a 4 × 4 matrix.
func transposing() {
	for size := 1; size <= 4; size++ {
		transposingOf(size)
	}
}

// shuffling generates the routine that reorders the bytes of blocks.
func shuffling() {
	avx2.routine("shuffle", "(dst, src *byte, dstStep, srcStep, blocks int, order *[16]byte)",
		"sets dst[i] = src[order[i]] for 16 bytes, and advances both by their steps, for each block.")
	dst, src, dstStep, srcStep := arg("dst"), arg("src"), arg("dstStep"), arg("srcStep")
	order, v := XMM(), XMM()
	VMOVDQU(Mem{Base: arg("order")}, order)
	repeat("block", arg("blocks"), func() {
		VMOVDQU(Mem{Base: src}, v)
		VPSHUFB(order, v, v)
		VMOVDQU(v, Mem{Base: dst})
		ADDQ(dstStep, dst)
		ADDQ(srcStep, src)
	})
	end()
}

func transposingOf(size int) {
	const w, sliceBytes = avx2, 24
	name := fmt.Sprint("transpose", size)
	w.routine(name, "(dst **byte, rows *byte, at, blocks int)",
		"copies four columns, from byte at on, to the four rows of dst.",
		"rows points to eight slices for each block. It reads 16 bytes of each.")
	dst, rows, at, blocks := arg("dst"), arg("rows"), arg("at"), arg("blocks")
	var to [4]Register
	for i := range to {
		to[i] = valueOf(Mem{Base: dst, Disp: 8 * i})
	}
	widen := w.load(table(name+"Widen", places(32, func(i int) int { return i%16/4*size + i%4 })))
	narrow := w.load(table(name+"Narrow", places(32, func(i int) int { return (i%16/size*4 + i%16%size) % 16 })))
	join := w.load(table(name+"Join", places(32, func(i int) int { return (i/4/size*4 + i/4%size) % 8 })))
	each("block", blocks, func() {
		var v [4]VecVirtual
		for i := range v {
			upper := valueOf(Mem{Base: rows, Disp: i * sliceBytes})
			lower := valueOf(Mem{Base: rows, Disp: (i + 4) * sliceBytes})
			v[i] = w.vec()
			loadHalves(indexed(upper, at), indexed(lower, at), v[i])
			VPSHUFB(widen, v[i], v[i])
		}
		for i, column := range transposedHalves(v) {
			VPSHUFB(narrow, column, column)
			VPERMD(column, join, column)
			storeWords(column, Mem{Base: to[i]}, size)
		}
		advance(8*size, to[:]...)
		advance(8*sliceBytes, rows)
	})
	end()
}

func transposedHalves(v [4]VecVirtual) [4]VecVirtual {
	for range 2 {
		next := [4]VecVirtual(avx2.vecs(4))
		for i := range 2 {
			VPUNPCKLDQ(v[i+2], v[i], next[2*i])
			VPUNPCKHDQ(v[i+2], v[i], next[2*i+1])
		}
		v = next
	}
	return v
}

// storeWords stores the first n words of 64 bits in a vector, which it may change.
func storeWords(v VecVirtual, to Mem, n int) {
	switch n {
	case 1:
		VMOVQ(v.AsX(), to)
	case 2:
		VMOVDQU(v.AsX(), to)
	case 3:
		VMOVDQU(v.AsX(), to)
		VEXTRACTI128(Imm(1), v, v.AsX())
		VMOVQ(v.AsX(), to.Offset(16))
	default:
		VMOVDQU(v, to)
	}
}
