package main

import (
	"fmt"
	"slices"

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
	dst, rows Mem // the first pointers
	newest    Mem // the pointer to the last row of the first square
	p, n      GPVirtual
	holds     Mem // the pointer that is in p
}

func (w width) squaresRoutine(base, what string, t ordered) *squaresArgs {
	w.routine(base+t.name, "(dst, rows **byte, spill *byte, channels, width, height, n int)", "is the squaresRoutine for the "+what+".")
	return &squaresArgs{dst: Mem{Base: arg("dst")}, rows: Mem{Base: arg("rows")}, p: GP64(), n: arg("n")}
}

// at returns the memory at byte x of row y. There are too few registers for the pointers to all rows.
func (a *squaresArgs) at(rows Mem, y int, x Register) Mem {
	if pointer := rows.Offset(8 * y); pointer != a.holds {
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
		PREFETCHT1(a.at(a.newest, y, xs[0]).Offset(squareAhead))
		PREFETCHT1(a.at(a.dst, y, xs[0]).Offset(squareAhead))
	}
	body()
	advance(int(w), xs...)
	CMPQ(xs[0], a.n)
	JLT(LabelRef("block"))
	end()
}

// squaresInput prepares a routine for loading the inputs of a network. It returns the function that loads
// one, and the indexes that advance, the first from 0. It may take registers from the end of free.
type squaresInput func(w width, a *squaresArgs, size int, free *[]Register, encode func(Register)) (load func(value int, r Register), xs []Register)

// loadEach is the squaresInput that loads each sample of a square from memory.
func loadEach(w width, a *squaresArgs, size int, _ *[]Register, encode func(Register)) (func(int, Register), []Register) {
	channels, side := arg("channels"), size/2
	columns := make([]Register, size)
	for x := range columns {
		columns[x] = GP64()
		IMUL3Q(U32(max(x-side, side-x)), channels, columns[x])
		if x < side {
			NEGQ(columns[x])
		}
	}
	return func(value int, r Register) {
		w.move(a.at(a.rows, value/size, columns[value%size]), r)
		encode(r)
	}, slices.Concat(columns[side:], columns[:side])
}

// shiftThree is the squaresInput for squares of 3, AVX-512 and pixels of up to 64 bytes. It loads each
// sample once, and keeps two adjacent registers of each row.
func shiftThree(w width, a *squaresArgs, size int, free *[]Register, encode func(Register)) (func(int, Register), []Register) {
	const rows = squareRows + 2
	taken := (*free)[len(*free)-2*rows-2:]
	*free = (*free)[:len(*free)-len(taken)]
	before, here, left, right, x := taken[:rows], taken[rows:], taken[2*rows], taken[2*rows+1], GP64()
	XORQ(x, x)
	VPBROADCASTB(arg("channels").As32(), right)
	w.move(shiftIndexes().Offset(64), left)
	VPSUBB(right, left, left)
	VPADDB(shiftIndexes(), right, right)
	load := func(y, disp int, r Register) {
		w.move(a.at(a.rows, y, x).Offset(disp), r)
		encode(r)
	}
	for y := range rows {
		load(y, -64, before[y])
		load(y, 0, here[y])
	}
	var loaded [rows]int
	return func(value int, r Register) {
		y := value / size
		if value%size != []int{0, 2, 1}[loaded[y]] {
			panic("the network reads a row in another order")
		}
		switch loaded[y]++; value % size {
		case 0:
			VMOVDQA64(left, r)
			VPERMI2B(here[y], before[y], r)
		case 2:
			VMOVDQA64(here[y], before[y])
			load(y, 64, here[y])
			VMOVDQA64(right, r)
			VPERMI2B(here[y], before[y], r)
		default:
			VMOVDQA64(before[y], r)
		}
	}, []Register{x}
}

// shiftIndexes returns memory with the indexes of the bytes in two adjacent registers.
func shiftIndexes() Mem { return table("shiftIndexes", places(128, func(i int) int { return i })) }

// squaresByNetwork generates a routine from a network. result and greatest return its values; the latter
// shows whether there is a NaN.
func (w width) squaresByNetwork(base, what string, t ordered, input squaresInput, n *network, result, greatest func(y int) int) {
	var results []int
	for y := squareRows - 1; y >= 0; y-- {
		r := result(y)
		if t.float {
			results = append(results, greatest(y), r)
		} else {
			results = append(results, r)
		}
	}
	a := w.squaresRoutine(fmt.Sprint(base, n.size, "Rows"), fmt.Sprintf("%s of %d × %[2]d samples", what, n.size), t)
	a.newest = a.rows.Offset(8 * (n.size - 1) * n.depth)
	spill, free := arg("spill"), w.registers()
	spare, top := free[0], free[1]
	var k keys
	if t.float {
		k, free = w.keys(nanGreatest), free[2:]
		if w == avx512 {
			k, free = k.in(free[0], free[1]), free[2:]
		}
	}
	load, xs := input(w, a, n.size, &free, func(r Register) {
		if t.float {
			k.encode(r, spare)
		}
	})
	write, spills := w.schedule(t, free, n.needed(results), n.inputs(), results, load, func(i int, r Register) {
		if t.float && i%2 == 0 {
			w.move(r, top)
			return
		} else if t.float {
			k.decode(r, spare)
			w.spreadNaN(r, top)
			i /= 2
		}
		w.move(r, a.at(a.dst, squareRows-1-i, xs[0]))
	})
	if spills*int(w) > squareSpill {
		panic("too many spilled registers")
	}
	a.loop(w, xs, func() { write(Mem{Base: spill}) })
}

// minmaxSquares generates the minimum or maximum of squares for pixels of any size.
func (w width) minmaxSquares(size int, e extreme) {
	n := newNetwork(size, 1)
	of := func(greater bool) func(y int) int {
		return func(y int) int {
			return n.extreme(y, greater, func(row int) int { return n.pick(greater, n.row(row)...) })
		}
	}
	w.squaresByNetwork(e.prefix+"Of", e.what, e.of, loadEach, n, of(!e.least), of(true))
}

// minmaxRectangles generates the minimum or maximum of rectangles that reach at most a register to each
// side. It loads each sample once, combines those of each column, and then shifts the columns in registers.
func minmaxRectangles(e extreme) {
	w := avx512
	a := w.squaresRoutine(e.prefix+"OfRectangles", e.what+" of at least three rows", e.of)
	e.begin(w)
	height, side, x := arg("height"), arg("width"), GP64()
	a.newest = Mem{Base: a.rows.Base, Index: height, Scale: 8, Disp: -8}
	SHRQ(Imm(1), side)
	XORQ(x, x)
	both := func(u, v VecVirtual) VecVirtual {
		to := w.vec()
		e.combine(u, v, to)
		return to
	}
	columns := func(label string, disp int) [squareRows]VecVirtual {
		row := func(rows Mem, y int) VecVirtual { return e.load(w, a.at(rows, y, x).Offset(disp)) }
		third, next := row(a.rows, 2), row(a.newest, 1)
		upper, lower := both(row(a.rows, 1), third), both(next, row(a.newest, 2))
		y := GP64() // of the rows that all four rectangles have, two at a time
		MOVQ(I32(3), y)
		JMP(LabelRef(label + "Test"))
		Label(label)
		shared := Mem{Base: a.rows.Base, Index: y, Scale: 8}
		two := both(row(shared, 0), row(shared, 1))
		e.combine(two, upper, upper)
		e.combine(two, lower, lower)
		ADDQ(Imm(2), y)
		Label(label + "Test")
		CMPQ(y, height)
		JLT(LabelRef(label))
		return [...]VecVirtual{both(upper, row(a.rows, 0)), both(upper, next), both(lower, third), both(lower, row(a.newest, 3))}
	}
	// Within two adjacent registers, the next column is channels bytes later.
	step, indexes := w.lanes(8, arg("channels")), shiftIndexes()
	first, second := w.load(indexes), w.load(indexes.Offset(64))
	before, here := columns("before", -64), columns("here", 0)
	a.loop(w, []Register{x}, func() {
		after, left, right, count := columns("after", 64), w.copy(second), w.copy(first), GP64()
		var out [squareRows]VecVirtual
		for y := range out {
			out[y] = w.copy(here[y])
		}
		MOVQ(side, count)
		each("column", count, func() {
			VPSUBB(step, left, left)
			VPADDB(step, right, right)
			for y := range out {
				u, v := w.copy(left), w.copy(right)
				VPERMI2B(here[y], before[y], u)
				VPERMI2B(after[y], here[y], v)
				e.combine(both(u, v), out[y], out[y])
			}
		})
		for y := squareRows - 1; y >= 0; y-- {
			e.finish(w, out[y])
			w.move(out[y], a.at(a.dst, y, x))
			VMOVDQA64(here[y], before[y])
			VMOVDQA64(after[y], here[y])
		}
	})
}
