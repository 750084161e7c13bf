package main

import (
	"fmt"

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
	ifLess      = 0x11
	ifAtLeast   = 0x1d
	ifGreater   = 0x1e
)

// orderNaN returns memory with the only NaN that results may have.
func (w width) orderNaN() Mem { return w.constant("orderNaN", dwords(0x7fc00000)...) }

// Keys are signed integers in the order of floats, with −0 before 0. NaNs of both signs lie at the same
// end, because keys are rotated by one of these amounts.
const (
	nanLeast    = 0x007fffff
	nanGreatest = -nanLeast
)

func (w width) rotation(by int) Mem {
	return w.constant(fmt.Sprint("keyRotation", uint32(by)), dwords(by)...)
}

// toKey converts floats to keys. It overwrites spare.
func (w width) toKey(v, spare Register, rotation int) {
	w.mirrorNegative(v, spare)
	VPADDD(w.rotation(rotation), v, v)
}

// fromKey is the inverse of toKey.
func (w width) fromKey(v, spare Register, rotation int) {
	VPSUBD(w.rotation(rotation), v, v)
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

// spreadNaN makes the floats in v NaN where key, with nanGreatest, is that of a NaN. It overwrites key.
func (w width) spreadNaN(v, key Register) {
	infinity := w.constant("infinityKey", dwords(0x7f800000+nanGreatest)...)
	w.selectNaN(v, key, func(to Register) { VPCMPGTD(infinity, key, to) })
}

// unifyNaN gives all NaNs in v the same bits.
func (w width) unifyNaN(v Register) {
	w.selectNaN(v, w.vec(), func(to Register) { VCMPPS(Imm(ifUnordered), v, v, to) })
}

// selectNaN makes the floats in v NaN where a comparison is true. It overwrites spare.
func (w width) selectNaN(v, spare Register, compare func(to Register)) {
	if w == avx512 {
		nans := K()
		compare(nans)
		VMOVDQU32(w.orderNaN(), nans, v)
		return
	}
	compare(spare)
	VBLENDVPS(spare, w.orderNaN(), v, v)
}
