package main

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// huffmanStream generates the writer of Zstandard's literals. Codes enter a register from the top.
// Four of 11 bits and a rest of 7 never reach its lowest bits, where the lengths of the codes leave
// garbage.
func huffmanStream() {
	avx2.routine("huffmanStream", "(dst, src *byte, codes *uint64, n int) int",
		"writes the codes of n bytes, from the last one on, and the end mark.", "It returns their size. dst needs 8 more bytes.")
	dst, src, codes, n := arg("dst"), arg("src"), arg("codes"), arg("n")
	bits, count := GP64(), GP64()
	XORQ(bits, bits)
	XORQ(count, count)

	put := func(code Register) {
		SHRXQ(code, bits, bits)
		ORQ(code, bits)
		ADDL(code.(GPVirtual).As32(), count.As32())
	}
	flush := func() {
		low, bytes := valueOf(count), valueOf(count)
		NEGQ(low)
		SHRXQ(low, bits, low)
		MOVQ(low, Mem{Base: dst})
		SHRQ(Imm(3), bytes)
		ADDQ(bytes, dst)
		ANDQ(Imm(7), count)
	}
	write := func(symbols int) {
		for i := range symbols {
			code := GP64()
			MOVBQZX(Mem{Base: src, Disp: -1 - i}, code)
			MOVQ(element(codes, code, 8), code)
			put(code)
		}
		SUBQ(Imm(uint64(symbols)), src)
		flush()
	}

	ADDQ(n, src)
	rest := valueOf(n)
	ANDQ(Imm(3), rest)
	SHRQ(Imm(2), n)
	each("one", rest, func() { write(1) })
	each("four", n, func() { write(4) })

	mark := GP64()
	MOVQ(U64(1<<63|1), mark)
	put(mark)
	size := valueOf(dst) // at most 8 bits are left
	flush()
	SUBQ(arg("dst"), size)
	INCQ(size)
	Store(size, ReturnIndex(0))
	RET()
}
