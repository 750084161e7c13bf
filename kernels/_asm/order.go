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
	float              bool // min and max then compare keys; see keys
}

var orderedTypes = []ordered{
	{"", VPMINUB, VPMAXUB, VPSUBUSB, false},
	{"Uint16", VPMINUW, VPMAXUW, VPSUBUSW, false},
	{"Int16", VPMINSW, VPMAXSW, VPSUBSW, false},
	{"Float32", VPMINSD, VPMAXSD, func(ops ...Op) { VSUBPS(ops...) }, true},
}

// Predicates of VCMPPD.
const (
	ifLess    = 0x11
	ifAtLeast = 0x1d
	ifGreater = 0x1e
)

// Keys are signed integers in the order of floats, with −0 before 0. NaNs of both signs lie at the same
// end, because keys are rotated by one of these amounts.
const (
	nanLeast    = 0x007fffff
	nanGreatest = -nanLeast
)

// keys converts floats to keys and back. Its constants are in memory or in registers.
type keys struct {
	w              width
	bits, rotation Op
}

func (w width) keys(rotation int) keys {
	return keys{w, w.constant("keyBits", dwords(0x7fffffff)...), w.constant(fmt.Sprint("keyRotation", uint32(rotation)), dwords(rotation)...)}
}

// in loads the constants into registers.
func (k keys) in(bits, rotation Register) keys {
	k.w.move(k.bits, bits)
	k.w.move(k.rotation, rotation)
	return keys{k.w, bits, rotation}
}

// encode converts floats to keys. It overwrites spare.
func (k keys) encode(v, spare Register) {
	k.mirrorNegative(v, spare)
	VPADDD(k.rotation, v, v)
}

// decode is the inverse of encode.
func (k keys) decode(v, spare Register) {
	VPSUBD(k.rotation, v, v)
	k.mirrorNegative(v, spare)
}

// mirrorNegative inverts all bits of negative numbers except the sign.
func (k keys) mirrorNegative(v, spare Register) {
	VPSRAD(Imm(31), v, spare)
	if k.w == avx512 {
		VPTERNLOGD(Imm(0x78), k.bits, spare, v) // v ^ spare&bits
		return
	}
	VPSRLD(Imm(1), spare, spare)
	VPXOR(spare, v, v)
}

// spreadNaN makes the floats in v NaN where key, with nanGreatest, is that of a NaN. It overwrites key.
func (w width) spreadNaN(v, key Register) {
	infinity, nan := w.constant("infinityKey", dwords(0x7f800000+nanGreatest)...), w.constant("sameNaN", dwords(0x7fc00000)...)
	if w == avx512 {
		nans := K()
		VPCMPGTD_BCST(infinity, key, nans)
		VPBROADCASTD(nan, nans, v)
		return
	}
	VPCMPGTD(infinity, key, key)
	VBLENDVPS(key, nan, v, v)
}
