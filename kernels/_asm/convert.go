package main

import (
	"encoding/binary"
	"fmt"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// storedType is a dtype.Type, with the same numbers.
type storedType struct{ number, bytes int }

var (
	storedUint8, storedUint16, storedInt16    = storedType{0, 1}, storedType{1, 2}, storedType{2, 2}
	storedFloat32, storedInt32, storedFloat64 = storedType{3, 4}, storedType{6, 4}, storedType{9, 8}
)

// converting generates dtype.Convert. It computes in float64, with one loop for each pair of types.
func converting() {
	avx2.convertSamples()
	avx512.convertSamples()
	convertInFloats()
}

// convertInFloats has twice the lanes of convertSamples, and stores whole vectors.
func convertInFloats() {
	const w, ordered = avx2, 7
	w.routine("convertInFloats", "(dst, src *byte, blocks, pair int, gain, offset, least, most float32, unsure uint32) int",
		"converts blocks of 32 samples, and returns how many are left. pair is from<<4 + to. Sums for uint8 have",
		"16 bits of fraction, and it stops at one whose fraction is below unsure.")
	dst, src, blocks, pair := param("dst", 0), param("src", 0), arg("blocks"), arg("pair")
	gain, offset, least, most, unsure := w.float("gain"), w.float("offset"), w.float("least"), w.float("most"), w.float("unsure")
	block := func(from, to storedType) {
		var q []VecVirtual
		fetchAhead(src.at(0), 32*from.bytes)
		fetchAhead(dst.at(0), 32*to.bytes)
		for i := range 4 {
			var v VecVirtual
			if at := src.at(8 * i * from.bytes); from == storedFloat32 {
				v = w.load(at)
			} else {
				v = w.unary(VCVTDQ2PS, w.unary(widenToDwords[from], at))
			}
			VFMADD213PS(offset, gain, v)
			if to == storedFloat32 {
				if from == to {
					w.sameNaN(v)
				}
				w.move(v, dst.at(32*i))
				continue
			}
			if from == storedFloat32 && to == storedInt16 { // otherwise NaN becomes least, which is 0
				VANDPS(w.compared(v, ordered, v), v, v)
			}
			if from == storedFloat32 || to != storedUint8 { // otherwise a sum beyond 32 bits is unsure, and packing saturates
				VMINPS(most, w.result(VMAXPS, v, least), v)
			}
			q = append(q, w.unary(VCVTPS2DQ, v))
		}
		if to == storedFloat32 {
			return
		}
		if to == storedUint8 {
			lowest := w.result(VPMINUW, w.result(VPMINUW, q[0], q[1]), w.result(VPMINUW, q[2], q[3]))
			below := w.result(VPSUBUSW, unsure, lowest)
			VPTEST(below, below)
			JNZ(LabelRef("done"))
			for _, v := range q {
				VPSRAD(Imm(16), v, v)
			}
			w.packSamples(q)
			w.move(w.result(VPERMD, w.bytes("packedOrder", packedOrder...), q[0]), dst.at(0))
			return
		}
		pack := map[storedType]func(...Op){storedUint16: VPACKUSDW, storedInt16: VPACKSSDW}[to]
		for i := range 2 {
			w.move(w.result(VPERMD, w.halfOrder(), w.result(pack, q[2*i], q[2*i+1])), dst.at(32*i))
		}
	}
	for _, from := range computedTypes {
		for _, to := range computedTypes {
			label := fmt.Sprint("from", from.number, "to", to.number)
			CMPQ(pair, U32(from.number<<4+to.number))
			JNE(LabelRef(label + "Not"))
			repeat(label, blocks, func() {
				block(from, to)
				advance(32*from.bytes, src)
				advance(32*to.bytes, dst)
			})
			Label(label + "Not")
		}
	}
	Label("done")
	Store(blocks, ReturnIndex(0))
	end()
}

func (w width) convertSamples() {
	w.routine("convert", "(dst, src *byte, n, from, to int, gain, offset, least, most float64)",
		"converts n samples, a multiple of 8 and not 0. least and most are the range of the result's type.")
	dst, src, n, pair := arg("dst"), arg("src"), arg("n"), arg("from")
	SHLQ(Imm(4), pair)
	ADDQ(arg("to"), pair)
	double := func(name string) VecVirtual {
		v := w.vec()
		VBROADCASTSD(Load(Param(name), XMM()), v)
		return v
	}
	gain, offset, least, most := double("gain"), double("offset"), double("least"), double("most")
	zero, nan := w.zero(), w.bytes("nan", binary.LittleEndian.AppendUint64(nil, 0x7ff8<<48)...)
	results := computedTypes
	for _, from := range append(results, storedInt32, storedFloat64) {
		for _, to := range results {
			label, lanes := fmt.Sprint("from", from.number, "to", to.number), int(w)/8
			CMPQ(pair, U32(from.number<<4+to.number))
			JNE(LabelRef(label + "Not"))
			Label(label)
			v := w.loadAsDoubles(from, Mem{Base: src})
			VMULPD(gain, v, v)
			VADDPD(offset, v, v)
			if to == storedFloat32 {
				w.replaceDoubleNaNs(v, nan)
			} else {
				w.replaceDoubleNaNs(v, zero)
				VMAXPD(least, v, v)
				VMINPD(most, v, v)
			}
			w.storeDoublesAs(to, v, Mem{Base: dst})
			advance(lanes*from.bytes, src)
			advance(lanes*to.bytes, dst)
			SUBQ(U32(lanes), n)
			JNZ(LabelRef(label))
			end()
			Label(label + "Not")
		}
	}
	end()
}

func (w width) loadAsDoubles(t storedType, m Mem) VecVirtual {
	v, dwords := w.vec(), (w / 2).vec()
	switch t {
	case storedFloat64:
		return w.load(m)
	case storedFloat32:
		VCVTPS2PD(m, v)
		return v
	case storedInt32:
		VMOVDQU(m, dwords)
	case storedUint8:
		VPMOVZXBD(m, dwords)
	case storedUint16:
		VPMOVZXWD(m, dwords)
	case storedInt16:
		VPMOVSXWD(m, dwords)
	}
	VCVTDQ2PD(dwords, v)
	return v
}

func (w width) replaceDoubleNaNs(v, by VecVirtual) {
	const unordered = 3
	w.replaceDoubles(unordered, v, v, by)
}

// replaceDoubles replaces the lanes of v for which a predicate of VCMPPD holds between v and other.
func (w width) replaceDoubles(predicate uint64, v, other, by VecVirtual) {
	if w == avx512 {
		chosen := K()
		VCMPPD(Imm(predicate), other, v, chosen)
		VMOVAPD(by, chosen, v)
		return
	}
	chosen := w.vec()
	VCMPPD(Imm(predicate), other, v, chosen)
	VBLENDVPD(chosen, by, v, v)
}

// storeDoublesAs stores values that are within the type's range.
func (w width) storeDoublesAs(t storedType, v VecVirtual, m Mem) {
	toFloats, toDwords, half := VCVTPD2PS, VCVTPD2DQ, (w / 2).vec()
	if w == avx2 {
		toFloats, toDwords = VCVTPD2PSY, VCVTPD2DQY
	}
	if t == storedFloat32 {
		toFloats(v, half)
		VMOVDQU(half, m)
		return
	}
	toDwords(v, half)
	switch {
	case w == avx512 && t.bytes == 1: // these instructions are slow with memory
		VPMOVDB(half, half.AsX())
		VMOVQ(half.AsX(), m)
	case w == avx512:
		VPMOVDW(half, half.AsX())
		VMOVDQU(half.AsX(), m)
	case t.bytes == 1:
		VPSHUFB(table("lowBytes", places(16, func(i int) int { return i % 4 * 4 })), half, half)
		VMOVD(half, m)
	default:
		VPSHUFB(table("lowWords", places(16, func(i int) int { return i%8/2*4 + i%2 })), half, half)
		VMOVQ(half, m)
	}
}

// computedTypes are the types in which operations compute.
var computedTypes = []storedType{storedUint8, storedUint16, storedInt16, storedFloat32}

// widenToDwords has the instructions that load small integers into lanes of 32 bits.
var widenToDwords = map[storedType]func(...Op){storedUint8: VPMOVZXBD, storedUint16: VPMOVZXWD, storedInt16: VPMOVSXWD}
