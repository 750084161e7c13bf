package source_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/kernels"
)

// planeRow is a row of a stack.
type planeRow struct{ plane, y int }

var unused = planeRow{-1, -1}

func formOf(width, height, chunkHeight int) (f source.Form) {
	f.Info.Width, f.Info.Height = width, height
	if chunkHeight > 0 {
		f.Reading.Chunks = chunkrows.Grid{Width: 4, Height: chunkHeight}
	}
	return f
}

// randomStrip returns a stack with a Strip, and the row for each number, by the definition of Strip.
func randomStrip(random *rand.Rand) (stack *source.StackInfo, rows []planeRow) {
	arranged := &source.Arrangement{Count: 1 + random.IntN(7)}
	layered := random.IntN(3) > 0
	var layers [][]int
	depth := 1
	for plane := range arranged.Count {
		layer := plane
		if layered {
			layer = random.IntN(len(layers) + 1)
			arranged.Layer = append(arranged.Layer, layer)
		}
		if layer == len(layers) {
			layers = append(layers, nil)
		}
		layers[layer] = append(layers[layer], plane)
		depth = max(depth, len(layers[layer]))
	}

	height := 1 + random.IntN(9)
	chunkHeight := 1 + random.IntN(height)
	form := formOf(10, height, chunkHeight)
	form.Strip = &source.Strip{Grid: form.Reading.Chunks, Depth: depth, Down: (height + chunkHeight - 1) / chunkHeight}

	for _, planes := range layers {
		for top := 0; top < height; top += chunkHeight {
			for place := range depth {
				for y := top; y < top+chunkHeight; y++ {
					row := unused
					if place < len(planes) && y < height {
						row = planeRow{planes[place], y}
					}
					rows = append(rows, row)
				}
			}
		}
	}
	return &source.StackInfo{Arrangement: arranged, Forms: []source.Form{form}}, rows
}

func randomSpan(random *rand.Rand, end int) chunkrows.Span {
	lo := random.IntN(end)
	return chunkrows.Span{Lo: lo, Hi: lo + 1 + random.IntN(end-lo)}
}

func TestNumberingFollowsItsDefinition(t *testing.T) {
	random := newRandom(t)
	for range 200 {
		stack, rows := randomStrip(random)
		n := stack.Numbering()

		if got := n.Rows(stack.Count); got != len(rows) {
			t.Fatalf("%+v: %d numbers, want %d", n.Strip, got, len(rows))
		}
		for number, want := range rows {
			got := unused
			if plane, y := n.At(number); y < n.Info.Height {
				got = planeRow{plane, y}
			}

			if got != want {
				t.Fatalf("%+v, layers %v: number %d is %v, want %v", n.Strip, stack.Layer, number, got, want)
			}
		}
	}
}

func TestRunsHaveTheNumbersOfSomeRows(t *testing.T) {
	random := newRandom(t)
	for range 200 {
		stack, rows := randomStrip(random)
		n := stack.Numbering()
		plane, span := random.IntN(stack.Count), randomSpan(random, n.Info.Height)

		var got, want []planeRow
		for run := range n.Runs(plane, span) {
			got = append(got, rows[run.Lo:run.Hi]...)
		}
		for y := span.Lo; y < span.Hi; y++ {
			want = append(want, planeRow{plane, y})
		}

		if !slices.Equal(got, want) {
			t.Fatalf("%+v, layers %v: got %v, want %v", n.Strip, stack.Layer, got, want)
		}
		for range n.Runs(plane, span) {
			break // the runtime panics if the iterator goes on
		}
	}
}

func TestPartsCoverTheNumbersWithinTheirChunks(t *testing.T) {
	random := newRandom(t)
	for range 200 {
		stack, rows := randomStrip(random)
		n := stack.Numbering()
		numbers := randomSpan(random, len(rows))

		// The planes of a layer share their chunks, so they are read in whole chunk rows.
		covered := numbers
		if n.Depth > 1 {
			step := n.Depth * n.Height
			covered = chunkrows.Span{Lo: numbers.Lo / step * step, Hi: (numbers.Hi + step - 1) / step * step}
		}
		want := map[planeRow]int{}
		for _, row := range rows[covered.Lo:covered.Hi] {
			want[row]++
		}
		delete(want, unused)

		got := map[planeRow]int{}
		for planes, span := range n.Parts(numbers) {
			for _, plane := range planes {
				for y := span.Lo; y < span.Hi; y++ {
					got[planeRow{plane, y}]++
				}
			}
		}

		if !maps.Equal(got, want) {
			t.Fatalf("%+v, layers %v, numbers %v: got %v, want %v", n.Strip, stack.Layer, numbers, got, want)
		}
		for range n.Parts(numbers) {
			break // the runtime panics if the iterator goes on
		}
	}
}

func TestSparseHasTheColumnsOfEveryNumber(t *testing.T) {
	// Each row of each plane needs one column of its own.
	column := func(row planeRow) int { return 100*row.plane + row.y }
	ofPlane := func(plane int) kernels.Sparse {
		return func(rows kernels.Rows) []kernels.Rows {
			return []kernels.Rows{{Lo: column(planeRow{plane, rows.Lo}), Hi: column(planeRow{plane, rows.Hi})}}
		}
	}

	random := newRandom(t)
	for range 200 {
		stack, rows := randomStrip(random)
		numbers := randomSpan(random, len(rows))

		runs := stack.Numbering().Sparse(ofPlane)(numbers)

		if !slices.IsSortedFunc(runs, func(a, b kernels.Rows) int { return a.Lo - b.Lo }) {
			t.Fatalf("the runs %v are not sorted", runs)
		}
		for _, row := range rows[numbers.Lo:numbers.Hi] {
			hasRow := func(run kernels.Rows) bool { return run.Lo <= column(row) && column(row) < run.Hi }
			if row != unused && !slices.ContainsFunc(runs, hasRow) {
				t.Fatalf("the runs %v lack the column of %v", runs, row)
			}
		}
	}
}

func TestSeveralFormsHaveNoCommonNumbering(t *testing.T) {
	stack, _ := randomStrip(newRandom(t))
	stack.Forms = append(stack.Forms, formOf(3, 3, 0))

	if stack.Numbering() != nil {
		t.Error("two forms have one numbering")
	}
	if all := stack.Numberings(); all[0] == nil || all[1] != nil {
		t.Errorf("got %v, want a numbering only for the form with a strip", all)
	}
}

func TestJoinedHasEachRowOfEachPlaneOnce(t *testing.T) {
	random := newRandom(t)
	for range 200 {
		stack, rows := randomStrip(random)
		joined := source.Joined{StackInfo: stack, Channel: random.Perm(stack.Count)}
		height := len(rows)
		if random.IntN(2) == 0 {
			stack.Forms = []source.Form{formOf(5, 7, random.IntN(4)), formOf(9, 2, random.IntN(4))}
			for range stack.Count {
				stack.Form = append(stack.Form, random.IntN(2))
			}
			tops, _ := joined.Stacked()
			height = tops[stack.Count]
		}

		want := map[[2]int]int{} // rows, by channel and width
		for plane, channel := range joined.Channel {
			in := stack.Forms[stack.FormOf(plane)].Info
			want[[2]int{channel, in.Width}] = in.Height
		}

		got := map[[2]int]int{}
		at := joined.Rows()
		for y := range height {
			if channel, width := at(y); width > 0 {
				got[[2]int{channel, width}]++
			}
		}

		if !maps.Equal(got, want) {
			t.Fatalf("got the rows %v, want %v", got, want)
		}
	}
}

func TestStackedPlanesBeginAtChunkRows(t *testing.T) {
	for _, c := range []struct {
		chunkHeights [2]int
		tops         []int
		grid         chunkrows.Grid
	}{
		{[2]int{0, 0}, []int{0, 7, 9, 16}, chunkrows.Grid{}},
		{[2]int{3, 0}, []int{0, 9, 12, 21}, chunkrows.Grid{Width: 9, Height: 3}},
		{[2]int{1, 256}, []int{0, 8, 10, 18}, chunkrows.Grid{Width: 9, Height: 2}}, // a chunk counts only within its plane
	} {
		forms := []source.Form{formOf(5, 7, c.chunkHeights[0]), formOf(9, 2, c.chunkHeights[1])}
		stack := &source.StackInfo{Arrangement: &source.Arrangement{Count: 3}, Forms: forms, Form: []int{0, 1, 0}}

		tops, grid := (&source.Joined{StackInfo: stack}).Stacked()

		if !slices.Equal(tops, c.tops) || grid != c.grid {
			t.Errorf("%+v: got %v and %+v", c, tops, grid)
		}
	}
}
