package main

import (
	"fmt"
	"math/bits"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// transposing generates the transposition of pixels. Each half of some vectors is transposed as a matrix.
func transposing() {
	for _, size := range []int{1, 2, 3, 4, 6, 8} {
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

	mirroring()
	tripling()
	quarters("pick", 8, 32, func(i, size int) int { return i%4/size*4*size + i%size }, func(dst, src Mem, order VecVirtual) {
		v := avx2.result(VPSHUFB, avx2.load(src), order)
		VMOVQ(lane.result(VPUNPCKLDQ, v.AsX(), upperLane(v)), dst)
	})
	spreadOrder := func(i, size int) int {
		if i%(4*size) >= size {
			return none
		}
		return i/(4*size)*size + i%size
	}
	quarters("spread", 32, 8, spreadOrder, func(dst, src Mem, order VecVirtual) {
		v := avx2.result(VPSHUFB, avx2.unary(VPBROADCASTQ, src), order)
		VPBLENDVB(order, dst, v, v)
		VMOVDQU(v, dst)
	})
}

func mirroring() {
	avx2.routine("mirror", "(dst, src *byte, n int, order *[16]byte)", "reverses the lanes of n ≥ 64 bytes, and reorders each.")
	dst, src, n, order := arg("dst"), arg("src"), arg("n"), inBothHalves(Mem{Base: arg("order")})
	ADDQ(n, dst)
	spans(n, 64, func(at Register) {
		to := valueOf(dst)
		SUBQ(at, to)
		fetchAhead(indexed(src, at), 64)
		PREFETCHT0(Mem{Base: to, Disp: -512})
		for i := range 2 {
			v := avx2.result(VPERMQ, indexed(src, at).Offset(32*i), Imm(0x4e))
			VMOVDQU(avx2.result(VPSHUFB, v, order), Mem{Base: to, Disp: -32 * (i + 1)})
		}
	})
	end()
}

func tripling() {
	avx2.routine("triple", "(dst, src *byte, blocks int, orders *[3][16]byte)", "makes 48 bytes of each 16.")
	dst, src, orders := param("dst", 0), param("src", 0), param("orders", 0)
	repeat("block", arg("blocks"), func() {
		v := inBothHalves(src.at(0))
		VMOVDQU(avx2.result(VPSHUFB, v, orders.at(0)), dst.at(0))
		VMOVDQU(lane.result(VPSHUFB, v.AsX(), orders.at(32)), dst.at(32))
		advance(48, dst)
		advance(16, src)
	})
	end()
}

// quarters generates a routine that copies between a single band and one of four.
func quarters(name string, dstStep, srcStep int, index func(i, size int) int, body func(dst, src Mem, order VecVirtual)) {
	avx2.routine(name+"Quarters", "(dst, src *byte, blocks, log int)", "copies 8 bytes in each block. A sample has 1<<log bytes.")
	dst, src, log, orders := arg("dst"), arg("src"), arg("log"), GP64()
	LEAQ(table(name+"Orders", places(3*32, func(i int) int { return index(i%32, 1<<(i/32)) })), orders)
	SHLQ(Imm(5), log)
	order := avx2.load(indexed(orders, log))
	repeat("block", arg("blocks"), func() {
		body(Mem{Base: dst}, Mem{Base: src}, order)
		advance(dstStep, dst)
		advance(srcStep, src)
	})
	end()
}

func transposingOf(size int) {
	const w = avx2
	vectors, wide := min(8, 16/size&^1), size/3*4
	w.routine(fmt.Sprint("transpose", size), "(dst **byte, rows *byte, at, blocks int)",
		"copies the columns within 16 bytes from byte at on, or within 12 for pixels of 3 or 6, to the rows of dst.",
		fmt.Sprintf("rows points to %d slices for each block.", 2*vectors))
	dst, rows, at, blocks, done := arg("dst"), arg("rows"), arg("at"), arg("blocks"), GP64()
	XORQ(done, done)
	to := func(column int) Mem {
		m := indexed(valueOf(Mem{Base: dst, Disp: 8 * column}), done)
		PREFETCHT1(m.Offset(128)) // processors do not predict so many streams
		return m
	}
	from := func(row int) Mem {
		m := indexed(valueOf(Mem{Base: rows, Disp: row * sliceSize}), at)
		PREFETCHT1(m.Offset(64))
		return m
	}
	each("block", blocks, func() {
		v := make([]VecVirtual, vectors)
		for i := range v {
			v[i] = fromHalves(from(i), from(i+vectors))
			if size%3 == 0 {
				VPSHUFB(w.constant(fmt.Sprint("widen", size), places(16, func(i int) int { return i/wide*size + i%wide })...), v[i], v[i])
			}
		}
		for i, column := range transposed(v, size) {
			switch size {
			case 1: // each half has two columns
				VPERMQ(Imm(0xd8), column, column)
				VMOVDQU(column.AsX(), to(2*i))
				VEXTRACTI128(Imm(1), column, to(2*i+1))
			case 3, 6:
				VPSHUFB(w.constant(fmt.Sprint("narrow", size), places(16, func(i int) int { return (i/size*wide + i%size) % 16 })...), column, column)
				w.storeTwelves(column, to(i))
			default:
				VMOVDQU(column, to(i))
			}
		}
		advance(2*vectors*size, done)
		ADDQ(U32(2*vectors*sliceSize), rows)
	})
	end()
}

// storeTwelves stores the first 12 bytes of both halves.
func (w width) storeTwelves(v VecVirtual, dst Mem) {
	VPERMD(v, w.bytes("join", dwords(0, 1, 2, 4, 5, 6, 0, 0)...), v)
	VMOVDQU(v.AsX(), dst)
	VMOVQ(upperLane(v), dst.Offset(16))
}

// transposed interleaves the elements of all vectors, in each half. Those of 3 or 6 bytes must be widened by a third.
func transposed(v []VecVirtual, size int) []VecVirtual {
	unpack := [][2]func(...Op){{VPUNPCKLBW, VPUNPCKHBW}, {VPUNPCKLWD, VPUNPCKHWD}, {VPUNPCKLDQ, VPUNPCKHDQ}, {VPUNPCKLQDQ, VPUNPCKHQDQ}}
	for n := len(v); n > 1; n /= 2 {
		next := avx2.vecs(len(v))
		for i := range next {
			unpack[bits.Len(uint(size-1))][i%2](v[(i+len(v))/2], v[i/2], next[i])
		}
		v = next
	}
	return v
}
