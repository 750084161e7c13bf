package kernels

import (
	"bytes"
	"iter"
	"slices"
	"sort"

	"halorun/kernels/internal/vec"
)

// Empty space is the part of an image in which all pixels are the same, such as chunks that a file does not store. If
// a stage turns it into empty space again, only the rest is computed:
//
//	occupied areas of the input ─► patches of the result that they reach ─► Sparse for each step
//
// A Pipeline then fills the other pixels of the result.

// Occupied says where an image is not empty.
type Occupied struct {
	Areas []Area `json:"areas"`
	Blank []byte `json:"blank"` // the pixel outside of them
}

// emptiness is what a stage knows about its result.
type emptiness struct {
	patches []patch // outside of which all pixels are blank
	blank   []byte
}

// cellPixels is about the side in INPUT of the squares that are computed or left out as a whole.
const cellPixels = 128

// longestTried limits the bytes of a row that Within computes. It runs before a job's memory is checked.
const longestTried = 32 << 20

// MayLeaveEmpty reports whether Within can succeed.
func (s Stage) MayLeaveEmpty() bool {
	return s.Rearrange == nil && !slices.ContainsFunc(s.Steps, func(step Step) bool { return !ignoresPlace(step.Op) })
}

// ignoresPlace reports whether an op only filters, moves or resamples pixels.
func ignoresPlace(op Op) bool {
	switch op := op.(type) {
	case filter, *verticalPass, *horizontalPass, halved, *floatCells, *nearest, majority, crop, flipped, *frame:
		return true
	case *layered:
		return op.plain.MayLeaveEmpty()
	}
	return false
}

// Within returns a stage that has the same result for an input that is empty outside of some areas, but does not
// compute empty space. It returns s itself if the result of empty space is not constant.
func (s Stage) Within(o Occupied) Stage {
	if !s.MayLeaveEmpty() {
		return s
	}
	blank := o.Blank
	for _, step := range s.Steps {
		blank = step.ofConstant(blank)
		if blank == nil {
			return s
		}
	}
	return s.leaving(&emptiness{s.reached(o.Areas), blank})
}

// Only returns a stage that computes only some areas of its result, given row by row. The other
// pixels may have any content.
func (s Stage) Only(areas iter.Seq[Area]) Stage {
	if s.Rearrange != nil || s.Grid() != nil {
		return s
	}
	var patches []patch
	for a := range areas {
		if len(patches) == 0 || patches[len(patches)-1].rows != a.Rows {
			patches = append(patches, patch{rows: a.Rows})
		}
		last := &patches[len(patches)-1]
		last.columns = append(last.columns, a.Columns)
	}
	return s.leaving(&emptiness{patches, make([]byte, s.Out.Channels)})
}

func (s Stage) leaving(e *emptiness) Stage {
	s = s.within(func() []patch { return e.patches })
	patches := slices.Clone(e.patches)
	for i := range patches {
		patches[i].columns = slices.Clone(patches[i].columns)
	}
	all := s.trace(patches)
	s.empty, s.sparse = e, func() []Sparse { return all }
	return s
}

// Occupies returns where the result of a stage from Within or Only is not empty, and its pixel
// elsewhere. For other stages both are nil.
func (s Stage) Occupies() (where Sparse, blank []byte) {
	if s.empty == nil {
		return nil, nil
	}
	return s.sparse()[len(s.Steps)], s.empty.blank
}

// ofConstant returns the pixel of the step's result if all pixels of its input are the given one. It returns nil if the
// result is not constant, or has findings for a Watcher. Rounding can depend on the place, so this is computed for each
// kind of row and column.
func (s Step) ofConstant(pixel []byte) []byte {
	reach, isFilter := besideOf(s.Op)
	_, isDown := s.Op.(*verticalPass)
	layers, isLayered := s.Op.(*layered)
	if isLayered && (!isFilter || layers.transforms()) && !layers.from.weighsNothing(pixel) {
		return nil
	}
	if f, ok := s.Op.(fourier); ok && !f.by.EqualsDirect() && slices.Max(pixel) > 0 { // cells at the edges may round differently
		return nil
	}
	if isFilter || isDown { // columns differ only at the end of a row
		s = s.narrow(Rows{Hi: min(s.In.Width, (reach/runPixels+1)*2*runPixels+s.In.Width%runPixels)})
	}
	if max(s.In.RowBytes(), s.Out.RowBytes()) > longestTried {
		return nil
	}
	height := s.Out.Height
	tried := []Rows{{0, 1}, middle(height, 1), {height - 1, height}}
	if isDown {
		tried = []Rows{{0, height}}
	}
	src, dst := repeated(pixel, s.In.Width), vec.Aligned(s.Out.RowBytes())
	pipeline := NewPipelineOver(Stage{Steps: []Step{s}, In: s.In, Out: s.Out}, func(int) []byte { return src })
	var watcher Watcher
	watcher.Watch(pipeline)
	var want []byte
	for _, rows := range tried {
		for y := rows.Lo; y < rows.Hi; y++ {
			_ = pipeline.Run(Rows{y, y + 1}, [][]byte{dst}) // lending does not fail
			if want == nil {
				want = repeated(dst[:s.Out.Channels], s.Out.Width)
			}
			if !bytes.Equal(dst, want) || len(watcher.Findings()) > 0 {
				return nil
			}
		}
	}
	return slices.Clone(want[:s.Out.Channels])
}

// weighsNothing reports whether a pixel has only zeros, or only missing samples.
func (p Pixel) weighsNothing(pixel []byte) bool {
	missing := make([]byte, p.Type.Bytes())
	if v, ok := p.Nodata.In(p.Type); ok {
		p.Type.Set(missing, 0, v)
	}
	isZero := bytes.Count(pixel, []byte{0}) == len(pixel)
	return isZero || bytes.Equal(pixel, bytes.Repeat(missing, len(pixel)/len(missing)))
}

// repeated returns a row of equal pixels.
func repeated(pixel []byte, width int) []byte {
	row := vec.Aligned(width * len(pixel))
	fillPixels(row, pixel)
	return row
}

// reached returns the cells of the stage's result that depend on some areas of its input.
func (s Stage) reached(areas []Area) (all []patch) {
	occupied := make([]patch, len(areas))
	for i, a := range areas {
		occupied[i] = patch{a.Rows, []Rows{a.Columns}}
	}
	input, whole := sparseOf(occupied), s.whole()
	width := cellSide(s.inColumns(whole.Columns), whole.Columns)
	var above []Rows
	for _, rows := range cells(whole.Rows, cellSide(s.InRows(whole.Rows), whole.Rows)) {
		runs := input(s.InRows(rows))
		switch {
		case len(runs) == 0:
		case slices.Equal(runs, above):
			all[len(all)-1].rows.Hi = rows.Hi
		default:
			all = append(all, patch{rows, Merged(s.reachedColumns(whole.Columns, width, runs))})
		}
		above = runs
	}
	return all
}

// reachedColumns returns those cells of the given width in part of a row that read any of some sorted runs.
func (s Stage) reachedColumns(part Rows, width int, runs []Rows) []Rows {
	reads := s.inColumns(part)
	i := sort.Search(len(runs), func(i int) bool { return runs[i].Hi > reads.Lo })
	switch {
	case i == len(runs) || runs[i].Lo >= reads.Hi:
		return nil
	case part.Len() <= width || runs[i].Intersect(reads) == reads:
		return []Rows{part}
	}
	middle := part.Lo + (part.Len()/width+1)/2*width
	return append(s.reachedColumns(Rows{part.Lo, middle}, width, runs), s.reachedColumns(Rows{middle, part.Hi}, width, runs)...)
}

// cellSide returns the side of a cell in the result, along an axis on which the input in gives out.
func cellSide(in, out Rows) int {
	return min(max(1, cellPixels*out.Len()/max(1, in.Len())), cellPixels)
}

// cells divides a run into parts of at most n.
func cells(run Rows, n int) (parts []Rows) {
	for lo := run.Lo; lo < run.Hi; lo += n {
		parts = append(parts, Rows{lo, min(lo+n, run.Hi)})
	}
	return parts
}

// painter returns the function that fills the empty space in some rows of the stage's result, or nil.
func (s Stage) painter() func(y int, rows [][]byte) {
	where, blank := s.Occupies()
	if where == nil {
		return nil
	}
	size, whole := len(blank), repeated(blank, s.Out.Width)
	return func(y int, rows [][]byte) {
		for i, row := range rows {
			at := 0
			for _, run := range where(Rows{y + i, y + i + 1}) {
				copy(row[at:run.Lo*size], whole)
				at = run.Hi * size
			}
			copy(row[at:], whole)
		}
	}
}
