package main

import (
	"fmt"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// minmax generates the minimum and maximum over several rows, sample by sample. With AVX2, the last
// block may overlap the one before. This works even if dst is one of the rows, because applying the
// operation twice gives the same result.
func minmax() {
	for _, t := range orderedTypes {
		for _, e := range []extreme{{t, true, "min", "minimum"}, {t, false, "max", "maximum"}} {
			avx2.minmaxRows(e)
			avx512.minmaxRows(e)
			avx2.minmaxSquares(e)
			for _, size := range []int{3, 5, 7} {
				minmaxColumns(size, e)
			}
		}
		avx2.subtractRows(t)
		avx512.subtractRows(t)
	}
}

// extreme is the minimum or maximum of a type.
type extreme struct {
	of           ordered
	least        bool
	prefix, what string
}

// subtractRows generates the difference of two rows.
func (w width) subtractRows(t ordered) {
	w.routine("subtractRows"+t.name, "(dst, a, b *byte, n int)", "computes a − b for n bytes, limited to the type's range."+w.atLeast())
	dst, a, b, n := arg("dst"), arg("a"), arg("b"), arg("n")
	w.parts(n, func(at, mask Register) {
		u, v := w.vec(), w.vec()
		w.loadPart(Mem{Base: a, Index: at, Scale: 1}, mask, u)
		w.loadPart(Mem{Base: b, Index: at, Scale: 1}, mask, v)
		t.subtract(v, u, u)
		if t.float {
			w.extremeOf(t, true)(u, u, u) // which changes only NaNs
		}
		w.storePart(u, mask, Mem{Base: dst, Index: at, Scale: 1})
	})
	end()
}

// minmaxSquares generates the minimum or maximum of squares directly from three rows.
func (w width) minmaxSquares(e extreme) {
	w.routine(e.prefix+"Of3Rows"+e.of.name, "(dst *byte, rows **byte, channels, n int)",
		fmt.Sprintf("computes the %s of n squares directly from three rows.%s", e.what, w.atLeast()),
		"The rows start at the first column of the first square. Columns are channels bytes apart.")
	combine := w.extremeOf(e.of, e.least)
	w.squares(func(dst Mem, samples []Mem, mask Register) {
		found, v := w.vec(), w.vec()
		for i, m := range samples {
			if i == 0 {
				w.loadPart(m, mask, found)
				continue
			}
			w.loadPart(m, mask, v)
			combine(v, found, found)
		}
		w.storePart(found, mask, dst)
	})
}

func (w width) minmaxRows(e extreme) {
	base, what := e.prefix+"Rows"+e.of.name, e.what
	if w == avx512 {
		w.routine(base, "(dst *byte, rows **byte, count, n int)", "computes the "+what+" over count rows for each of n bytes.")
	} else {
		w.routine(base, "(dst *byte, rows **byte, count, n int)", "computes the "+what+" over count rows for each of n ≥ 32 bytes.",
			"dst may be the first row, but must not overlap the others.")
	}
	dst, rows, count, n := arg("dst"), arg("rows"), arg("count"), arg("n")
	at, next, combine := GP64(), GP64(), w.extremeOf(e.of, e.least)
	XORQ(at, at)
	for _, vectors := range []int{4, 1} {
		label := map[int]string{4: "four", 1: "one"}[vectors]
		Label(label)
		LEAQ(Mem{Base: at, Disp: int(w) * vectors}, next)
		CMPQ(next, n)
		JGT(LabelRef(label + "Done"))
		vs := w.vecs(vectors)
		w.minmaxBlock(label, rows, count, at, vs, func(m Mem, v VecVirtual) { w.move(m, v) }, func(m Mem, v VecVirtual) { combine(m, v, v) })
		for i, v := range vs {
			w.move(v, Mem{Base: dst, Index: at, Scale: 1, Disp: int(w) * i})
		}
		MOVQ(next, at)
		JMP(LabelRef(label))
		Label(label + "Done")
	}
	CMPQ(at, n)
	JEQ(LabelRef("done"))
	if w == avx512 {
		left, mask := GP64(), K()
		MOVQ(n, left)
		SUBQ(at, left)
		firstBytes(left, GP64(), mask)
		rest := w.vec()
		load := func(m Mem, v VecVirtual) { w.loadPart(m, mask, v) }
		w.minmaxBlock("tail", rows, count, at, []VecVirtual{rest}, load, func(m Mem, v VecVirtual) {
			other := w.vec()
			load(m, other)
			combine(other, v, v)
		})
		w.storePart(rest, mask, Mem{Base: dst, Index: at, Scale: 1})
	} else {
		LEAQ(Mem{Base: n, Disp: -int(w)}, at)
		JMP(LabelRef("one"))
	}
	Label("done")
	end()
}

// minmaxBlock emits the loop that combines the bytes of all rows from at on. label must be unique
// within the routine.
func (w width) minmaxBlock(label string, rows, count, at Register, vs []VecVirtual, load, combine func(m Mem, v VecVirtual)) {
	row, left, p := GP64(), GP64(), GP64()
	MOVQ(rows, row)
	MOVQ(count, left)
	ofAll := func(do func(m Mem, v VecVirtual)) {
		MOVQ(Mem{Base: row}, p)
		for i, v := range vs {
			do(Mem{Base: p, Index: at, Scale: 1, Disp: int(w) * i}, v)
		}
	}
	ofAll(load)
	JMP(LabelRef(label + "Next"))
	Label(label + "Row")
	ofAll(combine)
	Label(label + "Next")
	ADDQ(Imm(8), row)
	DECQ(left)
	JNZ(LabelRef(label + "Row"))
}
