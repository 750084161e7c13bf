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
	float              bool   // min and max then compare keys; see keys
	lowest             uint32 // four bytes of the least values that they compare
}

var orderedTypes = []ordered{
	{"", VPMINUB, VPMAXUB, VPSUBUSB, false, 0},
	{"Uint16", VPMINUW, VPMAXUW, VPSUBUSW, false, 0},
	{"Int16", VPMINSW, VPMAXSW, VPSUBSW, false, 0x80008000},
	{"Float32", VPMINSD, VPMAXSD, func(ops ...Op) { VSUBPS(ops...) }, true, 0x80000000},
}

// plainFloats are floats from +0 to infinity. Their bits compare correctly as integers, so they
// need no keys. Most images have only such floats. So a routine begins with a loop for them, and
// switches to a loop with keys at the first negative number or NaN.
var plainFloats = ordered{name: "Plain", min: VPMINUD, max: VPMAXUD}

// unlessPlain jumps to a label if a lane of greatest, an unsigned maximum, is no plain float. It overwrites greatest.
func (w width) unlessPlain(greatest Register, label string) {
	infinity := w.constant("plainInfinity", dwords(0x7f800000)...)
	if w == avx512 {
		const above = 6
		others := K()
		VPCMPUD(Imm(above), infinity, greatest, others)
		KORTESTW(others, others)
	} else {
		VPMAXUD(infinity, greatest, greatest)
		VPXOR(infinity, greatest, greatest)
		VPTEST(greatest, greatest)
	}
	JNZ(LabelRef(label))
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
	if k.w == avx512 {
		VPSRAD(Imm(31), v, spare)
		VPTERNLOGD(Imm(0x78), k.bits, spare, v) // v ^ spare&bits
		return
	}
	VPXOR(k.bits, v, spare)
	VBLENDVPS(v, spare, v, v)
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
