package main

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// ordered is a type of samples for the routines that compare them. Their lengths count bytes.
type ordered struct {
	name               string // the part of a routine's name before the instruction set
	min, max, subtract func(...Op)
	float              bool // min and max then compare keys; see toKey
}

var orderedTypes = []ordered{
	{"", VPMINUB, VPMAXUB, VPSUBUSB, false},
	{"Uint16", VPMINUW, VPMAXUW, VPSUBUSW, false},
	{"Int16", VPMINSW, VPMAXSW, VPSUBSW, false},
	{"Float32", VPMINSD, VPMAXSD, func(ops ...Op) { VSUBPS(ops...) }, true},
}

// Predicates of VCMPPS and VCMPPD.
const (
	ifUnordered = 0x03
	ifOrdered   = 0x07
	ifLess      = 0x11
	ifAtLeast   = 0x1d
	ifGreater   = 0x1e
)

// orderNaN returns memory with the only NaN that results may have.
func (w width) orderNaN() Mem { return w.constant("orderNaN", dwords(0x7fc00000)...) }

// extremeOf returns a function that emits the minimum or maximum of two vectors. For float32, these are
// the operations of IEEE 754-2019: −0 is less than 0, and a NaN gives NaN. Call it at a routine's start.
func (w width) extremeOf(t ordered, least bool) func(a Op, b, to VecVirtual) {
	if !t.float {
		f := t.max
		if least {
			f = t.min
		}
		return func(a Op, b, to VecVirtual) { f(a, b, to) }
	}
	nan := w.load(w.orderNaN())
	return func(a Op, b, to VecVirtual) {
		if m, ok := a.(Mem); ok {
			a = w.load(m)
		}
		if w == avx512 {
			numbers, v, mode := K(), w.copy(nan), uint64(5) // the maximum, with its own sign
			if least {
				mode = 4
			}
			VCMPPS(Imm(ifOrdered), a, b, numbers)
			VRANGEPS(Imm(mode), a, b, numbers, v)
			VMOVDQA64(v, to)
			return
		}
		// Of two zeros, these instructions return the second one.
		u, v := w.vec(), w.vec()
		if least {
			VMINPS(a, b, u)
			VMINPS(b, a, v)
			VORPS(v, u, u)
		} else {
			VMAXPS(a, b, u)
			VMAXPS(b, a, v)
			VANDPS(v, u, u)
		}
		VCMPPS(Imm(ifUnordered), a, b, v)
		VBLENDVPS(v, nan, u, to)
	}
}

// Keys are signed integers in the order of floats, with −0 before 0 and all NaNs after infinity.
const (
	keyShift    = 0x007fffff // moves negative NaNs from the lower end to the upper one
	infinityKey = 0x7f800000 - keyShift
)

// toKey converts floats to keys. It overwrites spare.
func (w width) toKey(v, spare Register) {
	w.mirrorNegative(v, spare)
	VPSUBD(w.constant("keyShift", dwords(keyShift)...), v, v)
}

// fromKey is the inverse of toKey.
func (w width) fromKey(v, spare Register) {
	VPADDD(w.constant("keyShift", dwords(keyShift)...), v, v)
	w.mirrorNegative(v, spare)
}

// mirrorNegative inverts all bits of negative numbers except the sign.
func (w width) mirrorNegative(v, spare Register) {
	VPSRAD(Imm(31), v, spare)
	if w == avx512 {
		VPTERNLOGD(Imm(0x78), w.constant("keyBits", dwords(0x7fffffff)...), spare, v) // v ^ spare&bits
		return
	}
	VPSRLD(Imm(1), spare, spare)
	VPXOR(spare, v, v)
}

// spreadNaN makes the floats in v NaN where key is that of a NaN. It overwrites key.
func (w width) spreadNaN(v, key Register) {
	infinity := w.constant("infinityKey", dwords(infinityKey)...)
	if w == avx512 {
		nans := K()
		VPCMPGTD(infinity, key, nans)
		VMOVDQU32(w.orderNaN(), nans, v)
		return
	}
	VPCMPGTD(infinity, key, key)
	VBLENDVPS(key, w.orderNaN(), v, v)
}
