package main

import (
	"fmt"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// Predicates of VCMPPS. A NaN differs from everything.
const floatsEqual, floatsDiffer = 0, 4

// formula generates the operators of calc.
func formula() {
	// Predicates of VCMPPS.
	const less, atMost, unordered, atLeast, greater = 1, 2, 3, 13, 14
	pickSamples(4)
	pickSamples(2)
	for _, w := range []width{avx2, avx512} {
		w.gatherSamples()
		w.choose()
		// operator's body leaves the result in x.
		operator := func(name, doc string, constant uint32, body func(x, y, constant VecVirtual)) {
			w.routine(name, "(dst, x, y *float32, n int)", "stores "+doc+". n is a positive multiple of 16.")
			dst, x, y, n := arg("dst"), arg("x"), arg("y"), arg("n")
			var c VecVirtual
			if constant != 0 {
				c = w.number(constant)
			}
			Label("block")
			fetchAhead(Mem{Base: x}, 64) // both may be images
			fetchAhead(Mem{Base: dst}, 64)
			for at := 0; at < 64; at += int(w) {
				v := w.load(Mem{Base: x, Disp: at})
				body(v, w.load(Mem{Base: y, Disp: at}), c)
				w.move(v, Mem{Base: dst, Disp: at})
			}
			advance(64, dst, x, y)
			avx512.endFloats(n)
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
		comparison("equal", "==", floatsEqual)
		comparison("different", "!=", floatsDiffer)
		logic := func(name, doc string, combine func(a, b, to Op)) {
			operator(name, "1 where "+doc+", and otherwise 0", 0x3f800000, func(x, y, one VecVirtual) {
				for _, v := range []VecVirtual{x, y} {
					w.where(v, floatsDiffer, w.zero())(v, one)
				}
				combine(y, x, x)
				w.and(one, x, x) // -0 becomes 0
			})
		}
		logic("both", "neither x nor y is 0", w.and)
		logic("either", "x or y is not 0", w.or)
		operator("orMissing", "x, or the one NaN where x or y is NaN", 0x7fc00000, func(x, y, nan VecVirtual) {
			w.where(x, unordered, y)(x, nan)
		})
	}
}

func (w width) choose() {
	w.routine("choose", "(dst, c, x, y *float32, n int)", "stores y where c is 0, and otherwise x. n is a positive multiple of 16.")
	dst, c, x, y, n, zero := arg("dst"), arg("c"), arg("x"), arg("y"), arg("n"), w.zero()
	Label("block")
	v := w.load(Mem{Base: x})
	condition, otherwise := w.load(Mem{Base: c}), w.load(Mem{Base: y})
	w.where(condition, floatsEqual, zero)(v, otherwise)
	w.move(v, Mem{Base: dst})
	advance(int(w), dst, c, x, y)
	w.endFloats(n)
}

func (w width) gatherSamples() {
	w.routine("gather", "(dst *float32, src *byte, step, unused, mask, floats, missing, n int)",
		"converts n samples that lie step bytes apart. It reads 4 bytes of each. Unless they are floats, it",
		"replaces the highest unused bits by the sign, and keeps the bits of mask. Results that equal the float with",
		"the bits of missing become NaN. n is a positive multiple of 16.")
	floats, missing, nan := arg("floats"), w.lanes(32, arg("missing")), w.number(0x7fc00000)
	dst, src, step, n := arg("dst"), arg("src"), arg("step"), arg("n")
	unused, mask, places := w.lanes(32, arg("unused")), w.lanes(32, arg("mask")), w.lanes(32, step)
	VPMULLD(table("laneNumbers", dwords(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15)), places, places)
	IMUL3Q(U32(w/4), step, step)
	Label("block")
	v, from := w.zero(), indexed(src, places)
	if w == avx512 {
		all := K()
		KXNORW(K0, K0, all)
		VPGATHERDD(from, all, v)
	} else {
		all := w.result(VPCMPEQD, v, v)
		VPGATHERDD(all, from, v)
	}
	TESTQ(floats, floats)
	JNE(LabelRef("converted"))
	VPSLLVD(unused, v, v)
	VPSRAVD(unused, v, v)
	w.and(mask, v, v)
	VCVTDQ2PS(v, v)
	Label("converted")
	w.where(v, floatsEqual, missing)(v, nan)
	w.move(v, Mem{Base: dst})
	ADDQ(step, src)
	advance(int(w), dst)
	w.endFloats(n)
}

// pickSamples generates what gatherSamples does, for samples of which 16 bytes hold at least count.
// Gathering takes several times as long on most processors.
func pickSamples(count int) {
	const w = avx2
	w.routine(fmt.Sprint("pick", count), "(dst *float32, src *byte, step, unused, mask, floats, missing, n int, order *[16]byte)",
		"is gather, but reads 16 bytes of each sample. order moves four samples to the highest bits of their lanes.")
	floats, missing, nan := arg("floats"), w.lanes(32, arg("missing")), w.number(0x7fc00000)
	dst, src, step, n := arg("dst"), arg("src"), arg("step"), arg("n")
	unused, mask, order := w.lanes(32, arg("unused")), w.lanes(32, arg("mask")), inBothHalves(Mem{Base: arg("order")})
	pick := func(from Register) VecVirtual {
		return w.result(VPSHUFB, fromHalves(Mem{Base: from}, element(from, step, 4)), order)
	}
	Label("block")
	fetchAhead(Mem{Base: src}, 64)
	v := pick(src)
	if count == 2 {
		third := GP64()
		LEAQ(element(src, step, 2), third)
		VPUNPCKLQDQ(pick(third), v, v)
	}
	TESTQ(floats, floats)
	JNE(LabelRef("converted"))
	VPSRAVD(unused, v, v)
	VCVTDQ2PS(w.result(VANDPS, mask, v), v)
	Label("converted")
	w.where(v, floatsEqual, missing)(v, nan)
	w.move(v, Mem{Base: dst})
	LEAQ(element(src, step, 8), src)
	advance(int(w), dst)
	w.endFloats(n)
}

// endFloats ends a loop over n floats, and its routine.
func (w width) endFloats(n Register) {
	SUBQ(Imm(uint64(w/4)), n)
	JGT(LabelRef("block"))
	end()
}
