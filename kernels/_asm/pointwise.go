package main

import (
	"fmt"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/reg"
)

func pointwise() {
	for _, w := range []width{avx2, avx512} {
		w.invert()
		w.keep()
	}
	storeFence()
	lookUpAVX2()
	linearAVX2()
	betweenAVX2()
	lookUpAVX512()
}

// invert flips all bits.
func (w width) invert() {
	l := w.rowRoutine("invert", 1, 1, "", "writes 255 − v for each of n ≥ 64 bytes of src.")
	all := w.bytes("all", 0xff)
	l.each(64, func(put store) {
		for at := 0; at < 64; at += int(w) {
			v := w.vec()
			w.xor(l.src.at(at), all, v)
			put(v, l.dst.at(at))
		}
	})
}

func storeFence() {
	avx2.routine("storeFence", "()", "waits until other processors can see what was written past the cache.")
	SFENCE()
	RET()
}

// keep combines the samples with a repeated pattern of three vectors by AND.
func (w width) keep() {
	l := w.rowRoutine("keep", 3, 3, ", mask *byte",
		fmt.Sprintf("combines n ≥ %d pixels of three bytes with three vectors of mask by AND.", w))
	mask := param("mask", 0)
	var masks [3]VecVirtual
	for i := range masks {
		masks[i] = w.load(mask.at(i * int(w)))
	}
	l.each(int(w), func(put store) {
		for i, m := range masks {
			v := w.vec()
			w.and(l.src.at(i*int(w)), m, v)
			put(v, l.dst.at(i*int(w)))
		}
	})
}

// lookUpAVX512 keeps the table in four registers.
func lookUpAVX512() {
	w := avx512
	l := w.rowRoutine("lookUp", 1, 1, ", table *[256]byte", "replaces n ≥ 64 bytes by their entries in the table.")
	t := w.loadTable(param("table", 0), 0)
	l.each(int(w), func(put store) { put(lookUpIn(w.load(l.src.at(0)), t)[0], l.dst.at(0)) })
}

// loadTable loads 256 bytes from an offset.
func (w width) loadTable(p pointer, disp int) (t [4]VecVirtual) {
	for i := range t {
		t[i] = w.load(p.at(disp + i*int(w)))
	}
	return t
}

// lookUpIn returns the entries of each table for the bytes of v. The top bit of each byte selects the
// lower or the upper half of a table.
func lookUpIn(v VecVirtual, tables ...[4]VecVirtual) (entries []VecVirtual) {
	upper, lower := K(), K()
	VPMOVB2M(v, upper)
	KNOTQ(upper, lower)
	for _, t := range tables {
		e := avx512.copy(v)
		VPERMI2B(t[3], t[2], upper, e)
		VPERMI2B(t[1], t[0], lower, e)
		entries = append(entries, e)
	}
	return entries
}

// lookUpAVX2 looks up each byte x in every group of 16 entries and combines the results by XOR. A
// shuffle uses the lower four bits, and returns 0 if the top bit is set. For the lower half of the
// table, the index is x − 16·i with saturation. Its top bit is set if x is less than 16·i or
// belongs to the upper half. For all other x, group i contributes its entry XOR the entry of the
// group before it, so that only the entry of the right group remains. The upper half does the same
// with x − 128.
func lookUpAVX2() {
	w := avx2
	l := w.rowRoutine("lookUp", 1, 1, ", table *[256]byte",
		"replaces n ≥ 128 bytes by their entries in the table.",
		"Each group of 16 entries must be XORed with the one before it, except the first of each half.")
	t := param("table", 0)
	sixteen := w.bytes("sixteen", 16)
	top := w.bytes("top", 0x80)
	const vectors = 4
	l.each(vectors*int(w), func(put store) {
		var out [vectors]VecVirtual
		for i := range out {
			out[i] = w.zero()
		}
		for half := range 2 {
			var x [vectors]VecVirtual
			for i := range x {
				x[i] = w.load(l.src.at(i * int(w)))
				if half == 1 {
					VPXOR(top, x[i], x[i])
				}
			}
			for part := range 8 {
				entries := YMM()
				VBROADCASTI128(t.at(128*half+16*part), entries)
				for i := range x {
					found := YMM()
					VPSHUFB(x[i], entries, found)
					VPXOR(found, out[i], out[i])
					if part < 7 {
						VPSUBSB(sixteen, x[i], x[i])
					}
				}
			}
		}
		for i := range out {
			put(out[i], l.dst.at(i*int(w)))
		}
	})
}

func betweenAVX2() {
	w := avx2
	l := w.rowRoutine("between", 1, 1, ", least, most, kept, set int", "writes v&kept | set if least ≤ v ≤ most, and otherwise 0, for n ≥ 64 bytes.")
	least, most, kept, set := w.lanes(8, arg("least")), w.lanes(8, arg("most")), w.lanes(8, arg("kept")), w.lanes(8, arg("set"))
	l.each(64, func(put store) {
		for at := 0; at < 64; at += int(w) {
			v := w.load(l.src.at(at))
			within := w.result(VPCMPEQB, v, w.result(VPMINUB, most, w.result(VPMAXUB, least, v)))
			put(w.result(VANDPS, within, w.result(VORPS, set, w.result(VANDPS, kept, v))), l.dst.at(at))
		}
	})
}

// linearAVX2 computes in float32 with a fused multiply-add, as OpenCV does.
func linearAVX2() {
	w := avx2
	l := w.rowRoutine("linear", 1, 1, ", alpha, beta, mask float32", "writes alpha·v + beta, with the bits of mask, for n ≥ 32 bytes, rounded half to even and saturated.")
	a, b := w.float("alpha"), w.float("beta")
	positive := w.float("mask")
	order := w.load(w.constant("linearOrder", packedOrder...))
	l.each(32, func(put store) {
		var q [4]VecVirtual
		for i := range q {
			q[i] = YMM()
			VPMOVZXBD(l.src.at(8*i), q[i])
			VCVTDQ2PS(q[i], q[i])
			VFMADD213PS(b, a, q[i])
			VPAND(positive, q[i], q[i])
			VCVTPS2DQ(q[i], q[i])
		}
		w.packSamples(q[:])
		VPERMD(q[0], order, q[0])
		put(q[0], l.dst.at(0))
	})
}
