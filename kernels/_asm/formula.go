package main

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// formula generates the operators of calc.
func formula() {
	// Predicates of VCMPPS.
	const equal, less, atMost, unordered, different, atLeast, greater = 0, 1, 2, 3, 4, 13, 14
	for _, w := range []width{avx2, avx512} {
		w.gatherIntegers()
		// operator's body leaves the result in x.
		operator := func(name, doc string, constant uint32, body func(x, y, constant VecVirtual)) {
			w.routine(name, "(dst, x, y *float32, n int)", "stores "+doc+". n is a positive multiple of 16.")
			dst, x, y, n := arg("dst"), arg("x"), arg("y"), arg("n")
			var c VecVirtual
			if constant != 0 {
				c = w.number(constant)
			}
			Label("block")
			v := w.load(Mem{Base: x})
			body(v, w.load(Mem{Base: y}), c)
			w.move(v, Mem{Base: dst})
			advance(int(w), dst, x, y)
			SUBQ(Imm(uint64(w/4)), n)
			JGT(LabelRef("block"))
			end()
		}
		arithmetic := func(name, sign string, instruction func(...Op)) {
			operator(name, "x "+sign+" y", 0, func(x, y, _ VecVirtual) { instruction(y, x, x) })
		}
		comparison := func(name, sign string, predicate uint64) {
			operator(name, "1 where x "+sign+" y, and otherwise 0", 0x3f800000, func(x, y, one VecVirtual) {
				if w == avx512 {
					holds := K()
					VCMPPS(Imm(predicate), y, x, holds)
					VMOVAPS_Z(one, holds, x)
					return
				}
				VCMPPS(Imm(predicate), y, x, x)
				VANDPS(one, x, x)
			})
		}
		arithmetic("add", "+", VADDPS)
		arithmetic("subtract", "-", VSUBPS)
		arithmetic("multiply", "*", VMULPS)
		arithmetic("divide", "/", VDIVPS)
		comparison("less", "<", less)
		comparison("atMost", "<=", atMost)
		comparison("greater", ">", greater)
		comparison("atLeast", ">=", atLeast)
		comparison("equal", "==", equal)
		comparison("different", "!=", different)
		operator("orMissing", "x, or the one NaN where x or y is NaN", 0x7fc00000, func(x, y, nan VecVirtual) {
			if w == avx512 {
				missing := K()
				VCMPPS(Imm(unordered), y, x, missing)
				VMOVAPS(nan, missing, x)
				return
			}
			VCMPPS(Imm(unordered), y, x, y)
			VBLENDVPS(y, nan, x, x)
		})
	}
}

func (w width) gatherIntegers() {
	w.routine("gather", "(dst *float32, src *byte, step, unused, mask, n int)",
		"converts n integers that lie step bytes apart. It reads 4 bytes of each, replaces the highest",
		"unused bits by the sign, and keeps the bits of mask. n is a positive multiple of 16.")
	dst, src, step, n := arg("dst"), arg("src"), arg("step"), arg("n")
	unused, mask, places := w.lanes(32, arg("unused")), w.lanes(32, arg("mask")), w.lanes(32, step)
	VPMULLD(table("laneNumbers", dwords(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15)), places, places)
	IMUL3Q(U32(w/4), step, step)
	Label("block")
	v, from := w.zero(), Mem{Base: src, Index: places, Scale: 1}
	if w == avx512 {
		all := K()
		KXNORW(K0, K0, all)
		VPGATHERDD(from, all, v)
	} else {
		all := w.vec()
		VPCMPEQD(v, v, all)
		VPGATHERDD(all, from, v)
	}
	VPSLLVD(unused, v, v)
	VPSRAVD(unused, v, v)
	w.and(mask, v, v)
	VCVTDQ2PS(v, v)
	w.move(v, Mem{Base: dst})
	ADDQ(step, src)
	advance(int(w), dst)
	SUBQ(Imm(uint64(w/4)), n)
	JGT(LabelRef("block"))
	end()
}
