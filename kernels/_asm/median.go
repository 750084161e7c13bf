package main

import (
	"fmt"
	"slices"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// median generates the medians of small squares. It uses sorting networks: the samples of
// each column are sorted once for all squares that contain the column. Then the columns are merged
// only as far as the median requires.
func median() {
	for _, size := range []int{3, 5, 7} {
		es, wire := medianNetwork(size)
		for _, t := range orderedTypes {
			for _, w := range []width{avx2, avx512} {
				w.sortRows(t, size)
				w.mergeColumns(t, size, es, wire)
				if size == 3 && !t.float { // which would convert each sample to a key nine times
					w.medianOfRows(t)
				}
			}
		}
	}
	slideColumns()
	histogramRow()
}

// registers returns all registers of this width.
func (w width) registers() []Register {
	if w == avx512 {
		return []Register{
			Z0, Z1, Z2, Z3, Z4, Z5, Z6, Z7, Z8, Z9, Z10, Z11, Z12, Z13, Z14, Z15,
			Z16, Z17, Z18, Z19, Z20, Z21, Z22, Z23, Z24, Z25, Z26, Z27, Z28, Z29, Z30, Z31,
		}
	}
	return []Register{Y0, Y1, Y2, Y3, Y4, Y5, Y6, Y7, Y8, Y9, Y10, Y11, Y12, Y13, Y14, Y15}
}

// spare returns the register that schedule does not use for floats.
func (w width) spare() Register { return w.registers()[len(w.registers())-1] }

// schedule assigns registers to the steps of a network. It returns a function that emits the
// instructions, and the number of registers that it spills to memory. Inputs are loaded when they
// are needed. If no register is free, it reuses the register whose value is needed last (Belady),
// and spills this value unless it is an input. done receives each result in its register.
func (w width) schedule(
	t ordered, ss []networkStep, inputs int, results []int, input func(value int, r Register), done func(i int, r Register),
) (write func(spill Mem), spills int) {
	uses := map[int][]int{} // for each value, the steps that read it
	for i, s := range ss {
		uses[s.a] = append(uses[s.a], i)
		uses[s.b] = append(uses[s.b], i)
	}
	for i, r := range results {
		uses[r] = append(uses[r], len(ss)+i)
	}
	var code []func(spill Mem)
	held, slots := map[int]Register{}, map[int]int{}
	free := slices.DeleteFunc(w.registers(), func(r Register) bool { return t.float && r == w.spare() })
	release := func(value, now int) {
		for len(uses[value]) > 0 && uses[value][0] <= now {
			uses[value] = uses[value][1:]
		}
		if r, ok := held[value]; ok && len(uses[value]) == 0 {
			free = append(free, r)
			delete(held, value)
		}
	}
	take := func(keep ...int) Register {
		if len(free) == 0 {
			last := -1
			for value := range held {
				later := last < 0 || uses[value][0] > uses[last][0] || uses[value][0] == uses[last][0] && value > last
				if later && !slices.Contains(keep, value) {
					last = value
				}
			}
			r := held[last]
			if _, saved := slots[last]; last >= inputs && !saved {
				slot := spills
				slots[last] = slot
				code = append(code, func(spill Mem) { w.move(r, spill.Offset(slot*int(w))) })
				spills++
			}
			free = append(free, r)
			delete(held, last)
		}
		r := free[0]
		free = free[1:]
		return r
	}
	need := func(value int, keep ...int) Register {
		if r, ok := held[value]; ok {
			return r
		}
		r := take(keep...)
		if value < inputs {
			code = append(code, func(Mem) { input(value, r) })
		} else {
			slot := slots[value]
			code = append(code, func(spill Mem) { w.move(spill.Offset(slot*int(w)), r) })
		}
		held[value] = r
		return r
	}
	for i, s := range ss {
		a := need(s.a, s.b)
		b := need(s.b, s.a)
		// The result may replace a value that is read here for the last time.
		release(s.a, i)
		release(s.b, i)
		out := take(s.a, s.b)
		held[s.out] = out
		code = append(code, func(Mem) {
			if s.greater {
				t.max(b, a, out)
			} else {
				t.min(b, a, out)
			}
		})
	}
	for i, value := range results {
		r := need(value)
		code = append(code, func(Mem) { done(i, r) })
		release(value, len(ss)+i)
	}
	return func(spill Mem) {
		for _, c := range code {
			c(spill)
		}
	}, spills
}

const (
	rankStride  = 2112 + 12*4096 // distance in bytes between the ranks of sorted columns
	medianSpill = 1280           // bytes after the ranks that may hold spilled registers
)

// sortRows generates the routine that sorts the samples of several rows at each position. Floats
// become keys.
func (w width) sortRows(t ordered, size int) {
	w.routine(fmt.Sprintf("sort%dRows%s", size, t.name), "(dst *byte, rows **byte, n int)",
		fmt.Sprintf("sorts the samples of %d rows for n bytes.%s", size, w.atLeast()),
		fmt.Sprintf("It writes the least ones to dst, and those of each next rank %d bytes later.", rankStride))
	dst, rows, n := arg("dst"), arg("rows"), arg("n")
	var all []int
	for i := range size {
		all = append(all, i)
	}
	ss, results := networkSteps(smallSorters[size], size, all)
	w.parts(n, func(at, mask Register) {
		load := func(value int, r Register) {
			p := GP64()
			MOVQ(Mem{Base: rows, Disp: 8 * value}, p)
			w.loadPart(Mem{Base: p, Index: at, Scale: 1}, mask, r)
			if t.float {
				w.toKey(r, w.spare())
			}
		}
		write, _ := w.schedule(t, ss, size, results, load, func(i int, r Register) {
			w.storePart(r, mask, Mem{Base: dst, Index: at, Scale: 1, Disp: i * rankStride})
		})
		write(Mem{})
	})
	end()
}

// mergeColumns generates the routine that computes the medians of squares with sorted columns.
func (w width) mergeColumns(t ordered, size int, es []networkExchange, wire int) {
	ss, results := networkSteps(es, size*size, []int{wire})
	w.routine(fmt.Sprint("median", size, t.name), "(dst, columns *byte, channels, n int)",
		fmt.Sprintf("computes the medians of squares with sorted columns for n bytes.%s", w.atLeast()),
		fmt.Sprintf("The ranks are %d bytes apart, the columns of a square channels bytes. The routine reads whole", rankStride),
		fmt.Sprintf("registers, and may overwrite %d bytes after the ranks.", medianSpill))
	dst, first, channels, n := arg("dst"), arg("columns"), arg("channels"), arg("n")
	columns := []Register{first}
	for i := range size - 1 {
		next := GP64()
		LEAQ(Mem{Base: columns[i], Index: channels, Scale: 1}, next)
		columns = append(columns, next)
	}
	w.parts(n, func(at, mask Register) {
		load := func(value int, r Register) {
			w.move(Mem{Base: columns[value%size], Index: at, Scale: 1, Disp: value / size * rankStride}, r)
		}
		write, spills := w.schedule(t, ss, size*size, results, load, func(_ int, r Register) {
			if greatest := w.spare(); t.float {
				w.fromKey(r, greatest)
				load((size-1)*size, greatest)
				for _, column := range columns[1:] {
					t.max(Mem{Base: column, Index: at, Scale: 1, Disp: (size - 1) * rankStride}, greatest, greatest)
				}
				w.spreadNaN(r, greatest)
			}
			w.storePart(r, mask, Mem{Base: dst, Index: at, Scale: 1})
		})
		write(Mem{Base: first, Disp: size * rankStride})
		if spills*int(w) > medianSpill {
			panic("too many spilled registers")
		}
	})
	end()
}

// medianOfRows generates the routine that computes the medians of squares directly from three rows.
// It sorts every column three times, which is faster than storing and loading the sorted columns.
func (w width) medianOfRows(t ordered) {
	const size = 3
	var es []networkExchange
	for column := range size {
		for _, e := range smallSorters[size] {
			es = append(es, networkExchange{e.lo*size + column, e.hi*size + column})
		}
	}
	merge, wire := medianNetwork(size)
	ss, results := networkSteps(append(es, merge...), size*size, []int{wire})
	w.routine("medianOf3Rows"+t.name, "(dst *byte, rows **byte, channels, n int)",
		"computes the medians of n squares directly from three rows."+w.atLeast(),
		"The rows start at the first column of the first square. Columns are channels bytes apart.")
	w.squares(func(dst Mem, samples []Mem, mask Register) {
		load := func(value int, r Register) { w.loadPart(samples[value], mask, r) }
		write, _ := w.schedule(t, ss, size*size, results, load, func(_ int, r Register) { w.storePart(r, mask, dst) })
		write(Mem{})
	})
}
