package main

import (
	"fmt"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// Routines for small squares compute several rows at once, which share most of their samples and
// comparisons. kernels/squares.go has the same constants.
const (
	squareRows  = 4
	squareSpill = 16 << 10
	squareAhead = 1024 // bytes that are prefetched
)

// squaresArgs are the arguments of a routine for squares.
type squaresArgs struct {
	size            int
	dst, rows, n, p GPVirtual
	holds           Mem // the pointer that is in p
}

func (w width) squaresRoutine(base, what string, size int, t ordered) *squaresArgs {
	w.routine(fmt.Sprint(base, size, "Rows", t.name), "(dst, rows **byte, spill *byte, channels, n int)",
		fmt.Sprintf("is the squaresRoutine for the %s of %d × %d samples.", what, size, size))
	return &squaresArgs{size: size, dst: arg("dst"), rows: arg("rows"), n: arg("n"), p: GP64()}
}

// at returns the memory at byte x of row y. There are too few registers for the pointers to all rows.
func (a *squaresArgs) at(rows Register, y int, x Register) Mem {
	if pointer := (Mem{Base: rows, Disp: 8 * y}); pointer != a.holds {
		MOVQ(pointer, a.p)
		a.holds = pointer
	}
	return Mem{Base: a.p, Index: x, Scale: 1}
}

// loop emits the loop over the bytes of the rows, and ends the routine. It adds to xs, of which the first
// one starts at 0. The processor's own prefetching does not keep up with so many rows.
func (a *squaresArgs) loop(w width, xs []Register, body func()) {
	Label("block")
	a.holds = Mem{}
	for y := range squareRows {
		PREFETCHT1(a.at(a.rows, a.size-1+y, xs[0]).Offset(squareAhead))
		PREFETCHT1(a.at(a.dst, y, xs[0]).Offset(squareAhead))
	}
	body()
	advance(int(w), xs...)
	CMPQ(xs[0], a.n)
	JLT(LabelRef("block"))
	end()
}

// squaresByNetwork generates a routine that loads each sample of a square separately. result and greatest
// return values of the network; the latter shows whether there is a NaN.
func (w width) squaresByNetwork(base, what string, t ordered, n *network, result, greatest func(y int) int) {
	var results []int
	for y := squareRows - 1; y >= 0; y-- {
		if r := result(y); t.float {
			results = append(results, greatest(y), r)
		} else {
			results = append(results, r)
		}
	}
	a := w.squaresRoutine(base, what, n.size, t)
	spill, channels, side := arg("spill"), arg("channels"), n.size/2
	columns := make([]Register, n.size)
	for x := range columns {
		columns[x] = GP64()
		IMUL3Q(U32(max(x-side, side-x)), channels, columns[x])
		if x < side {
			NEGQ(columns[x])
		}
	}
	spare, top := w.spares()
	write, spills := w.schedule(t, n.needed(results), n.inputs(), results, func(value int, r Register) {
		w.move(a.at(a.rows, value/n.size, columns[value%n.size]), r)
		if t.float {
			w.toKey(r, spare, nanGreatest)
		}
	}, func(i int, r Register) {
		if t.float && i%2 == 0 {
			w.move(r, top)
			return
		} else if t.float {
			w.fromKey(r, spare, nanGreatest)
			w.spreadNaN(r, top)
			i /= 2
		}
		w.move(r, a.at(a.dst, squareRows-1-i, columns[side]))
	})
	if spills*int(w) > squareSpill {
		panic("too many spilled registers")
	}
	a.loop(w, append(append([]Register{columns[side]}, columns[:side]...), columns[side+1:]...), func() { write(Mem{Base: spill}) })
}

// minmaxSquares generates the minimum or maximum of squares for pixels of any size.
func (w width) minmaxSquares(size int, e extreme) {
	n := newNetwork(size)
	of := func(greater bool) func(y int) int {
		return func(y int) int {
			return n.extreme(y, greater, func(row int) int { return n.pick(greater, n.row(row)...) })
		}
	}
	w.squaresByNetwork(e.prefix+"Of", e.what, e.of, n, of(!e.least), of(true))
}

// minmaxColumns generates the minimum or maximum of squares that reach at most a register to each side. It
// loads each sample once, combines those of each column, and then shifts the columns in registers.
func minmaxColumns(size int, e extreme) {
	w := avx512
	a := w.squaresRoutine(e.prefix+"Of", e.what, size, e.of)
	// Within two adjacent registers, the next column is channels bytes later.
	step, first := w.lanes(8, arg("channels")), table("squaresFirst", places(128, func(i int) int { return i }))
	left, right := []VecVirtual{w.load(first.Offset(64))}, []VecVirtual{w.load(first)}
	for i := range size / 2 {
		left, right = append(left, w.vec()), append(right, w.vec())
		VPSUBB(step, left[i], left[i+1])
		VPADDB(step, right[i], right[i+1])
	}
	x := GP64()
	XORQ(x, x)
	columns := func(disp int) (found [squareRows]VecVirtual) {
		n, values := newNetwork(size), map[int]VecVirtual{}
		var results []int
		for y := range found {
			results = append(results, n.extreme(y, !e.least, func(row int) int { return row }))
		}
		value := func(i int) VecVirtual {
			if values[i] == nil {
				values[i] = e.load(w, a.at(a.rows, i, x).Offset(disp))
			}
			return values[i]
		}
		for _, s := range n.steps {
			values[s.out] = w.vec()
			e.combine(value(s.a), value(s.b), values[s.out])
		}
		for y, r := range results {
			found[y] = values[r]
		}
		return found
	}
	before, here := columns(-64), columns(0)
	a.loop(w, []Register{x}, func() {
		after := columns(64)
		for y := squareRows - 1; y >= 0; y-- {
			out := w.copy(here[y])
			for i := 1; i <= size/2; i++ {
				u, v := w.copy(left[i]), w.copy(right[i])
				VPERMI2B(here[y], before[y], u)
				VPERMI2B(after[y], here[y], v)
				e.combine(u, v, v)
				e.combine(v, out, out)
			}
			e.finish(w, out)
			w.move(out, a.at(a.dst, y, x))
			VMOVDQA64(here[y], before[y])
			VMOVDQA64(after[y], here[y])
		}
	})
}
