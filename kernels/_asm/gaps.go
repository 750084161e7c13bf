package main

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// gaps generates the search for missing samples. Memory limits it, so it needs no wider vectors.
func gaps() {
	avx2.findGaps("findBytes", VPBROADCASTB, VPCMPEQB)
	avx2.findGaps("findWords", VPBROADCASTW, VPCMPEQW)
	avx2.findGaps("findFloats", VPBROADCASTD, func(ops ...Op) {
		const equal, unordered = 0, 3
		nan := YMM()
		VCMPPS(Imm(unordered), ops[0], ops[0], nan)
		VCMPPS(Imm(equal), ops[0], ops[1], ops[2])
		VORPS(nan, ops[2], ops[2])
	})
}

func (w width) findGaps(base string, broadcast, compare func(...Op)) {
	w.routine(base, "(row, value *byte, n int) int", "returns 1 if n bytes have a missing sample, plus 2 if they have a valid one.", atLeastVector)
	row, value, some, all := arg("row"), w.vec(), w.zero(), w.vec()
	broadcast(Mem{Base: arg("value")}, value)
	VPCMPEQB(some, some, all)
	spans(arg("n"), int(w), func(at Register) {
		missing := w.vec()
		compare(w.load(Mem{Base: row, Index: at, Scale: 1}), value, missing)
		w.or(missing, some, some)
		w.and(missing, all, all)
	})
	bits, missing, valid := GP32(), GP64(), GP64()
	XORQ(missing, missing)
	XORQ(valid, valid)
	VPTEST(some, some)
	SETNE(missing.As8())
	VPMOVMSKB(all, bits)
	INCL(bits)
	SETNE(valid.As8())
	LEAQ(Mem{Base: missing, Index: valid, Scale: 2}, missing)
	Store(missing, ReturnIndex(0))
	end()
}
