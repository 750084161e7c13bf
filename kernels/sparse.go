package kernels

import (
	"slices"
	"sort"
	"sync"

	"halorun/kernels/internal/resize"
	"halorun/kernels/internal/vec"
)

// Sparse says which pixels of an image are needed. It returns the sorted runs of columns that any of the given rows
// need, which must not be modified. All other pixels may have any content. A nil Sparse needs all pixels.
type Sparse func(rows Rows) (columns []Rows)

// patch is some runs of columns in some rows.
type patch struct {
	rows    Rows
	columns []Rows
}

// Skipping returns a stage with a Grid that has the given Grid.Skipped. The steps before the Grid then compute only
// what the other blocks need.
func (s Stage) Skipping(skipped []bool) Stage {
	g := *s.Grid()
	g.Skipped = skipped
	s = s.within(g.patches)
	before, _ := s.Cut()
	s = s.WithGrid(&g)
	if g.Code.Frames == 0 { // other frames may have other masks
		s.sparse = sync.OnceValue(func() []Sparse { return before.trace(g.patches()) })
	}
	return s
}

// Sparing returns a stage without a Grid that computes only what its result needs, which is less after a crop.
func (s Stage) Sparing() Stage {
	all := s.trace([]patch{{Rows{0, s.Out.Height}, []Rows{{0, s.Out.Width}}}})
	s.sparse = func() []Sparse { return all }
	return s
}

// Input returns which pixels of its input the stage needs.
func (s Stage) Input() Sparse {
	if s.sparse == nil {
		return nil
	}
	return s.sparse()[0]
}

// patches returns the blocks that are not skipped, with their halos.
func (g *Grid) patches() (all []patch) {
	for row := range g.Down() {
		var columns []Rows
		for i := range g.Across() {
			if !g.Skips(row*g.Across() + i) {
				columns = append(columns, g.needed(g.Columns(i), g.In.Width))
			}
		}
		if columns != nil {
			all = append(all, patch{g.needed(g.Rows(row), g.In.Height), slices.Clone(Merged(columns))})
		}
	}
	return all
}

// trace returns what some patches of the stage's result need of the input of each step, and then the patches
// themselves. It modifies them.
func (s Stage) trace(patches []patch) []Sparse {
	all := make([]Sparse, len(s.Steps)+1)
	all[len(s.Steps)] = sparseOf(patches)
	for i, step := range slices.Backward(s.Steps) {
		for k := range patches {
			p := &patches[k]
			p.rows = step.Op.InRows(p.rows).Clamp(step.In.Height)
			for n, run := range p.columns {
				p.columns[n] = step.inColumns(run)
			}
		}
		all[i] = sparseOf(patches)
	}
	return all
}

// sparseOf returns the union of patches, and keeps none of their memory.
func sparseOf(patches []patch) Sparse {
	var edges []int
	for _, p := range patches {
		edges = append(edges, p.rows.Lo, p.rows.Hi)
	}
	slices.Sort(edges)
	edges = slices.Compact(edges)
	below := make([][]Rows, len(edges)) // the columns from each edge to the next one
	for _, p := range patches {
		for i := sort.SearchInts(edges, p.rows.Lo); edges[i] < p.rows.Hi; i++ {
			below[i] = Merged(append(below[i], p.columns...))
		}
	}
	return func(rows Rows) []Rows {
		found := below[max(0, sort.SearchInts(edges, rows.Lo+1)-1):sort.SearchInts(edges, rows.Hi)]
		if len(found) == 1 {
			return found[0]
		}
		return Merged(slices.Concat(found...))
	}
}

// Merged sorts runs in place, joins those that touch or overlap, and drops empty ones.
func Merged(runs []Rows) []Rows {
	slices.SortFunc(runs, func(a, b Rows) int { return a.Lo - b.Lo })
	merged := runs[:0]
	for _, run := range runs {
		switch last := len(merged) - 1; {
		case run.Len() == 0:
		case last >= 0 && run.Lo <= merged[last].Hi:
			merged[last] = merged[last].hull(run)
		default:
			merged = append(merged, run)
		}
	}
	return merged
}

// inColumns returns the input columns that the columns out need, or all if the op does not say.
func (s Step) inColumns(out Rows) Rows {
	if reach, ok := besideOf(s.Op); ok {
		return out.Grow(reach).Clamp(s.In.Width)
	}
	switch op := s.Op.(type) {
	case *verticalPass, *overlay:
		return out
	case *horizontalPass:
		return Rows(op.Reach(vec.Span(out)))
	case halved:
		return Rows{2 * out.Lo, 2 * out.Hi}
	case *floatCells:
		return Rows{op.M * out.Lo, op.M * out.Hi}
	case *nearest:
		return Rows{op.columns[out.Lo], op.columns[out.Hi-1] + 1}
	case majority:
		return Rows{op.columns[out.Lo].Lo, op.columns[out.Hi-1].Hi}
	case crop:
		return out.shifted(op.Columns.Lo)
	case *frame:
		if op.at == nil {
			return Rows{BorderReplicate.At(out.Lo-op.left, s.In.Width), BorderReplicate.At(out.Hi-1-op.left, s.In.Width) + 1}
		}
	case flipped:
		return Rows{s.In.Width - out.Hi, s.In.Width - out.Lo}
	case *layered:
		if r, ok := op.rule.(*nodataRule); ok && r.resampling != nil {
			return op.plain.inColumns(out).hull(Rows(r.resampling.sides()[0].weights.Reach(vec.Span(out))))
		}
		return op.plain.inColumns(out).hull(op.averages.inColumns(out)).Clamp(s.In.Width)
	case *sideBySide:
		all := op.parts[0].inColumns(out)
		for _, p := range op.parts[1:] {
			all = all.hull(p.inColumns(out))
		}
		return all
	}
	return Rows{0, s.In.Width}
}

func (s Stage) inColumns(out Rows) Rows {
	for _, step := range slices.Backward(s.Steps) {
		out = step.inColumns(out)
	}
	return out
}

// sparseApplier computes a step only in the runs of columns that are needed.
type sparseApplier struct {
	Step
	needed  Sparse
	reach   int    // of a filter, whose results near the ends of a run are wrong
	columns []Rows // that the latest rows have needed
	runs    []sparseRun
	across  *resize.HorizontalApplier // for whole rows, if the step is a horizontalPass

	dst, src [][]byte
}

// sparseRun is an Applier with the columns that it gets of the input and of the result.
type sparseRun struct {
	Applier
	in, out Rows
}

// runPixels aligns runs of columns: within a row, they begin and end at its multiples. OpenCV
// computes the last samples of a row in other ways, unless they fill a vector.
const runPixels = 64

// wholeRuns extends columns to multiples of runPixels.
func wholeRuns(r Rows) Rows {
	return Rows{r.Lo &^ (runPixels - 1), (r.Hi + runPixels - 1) &^ (runPixels - 1)}
}

// bindSparse returns the Applier for some pixels of the result. Ops that cannot leave out columns compute whole rows.
func (s Step) bindSparse(needed Sparse) Applier {
	reach, isFilter := besideOf(s.Op)
	a := &sparseApplier{Step: s, needed: needed, reach: reach}
	switch op := s.Op.(type) {
	case *horizontalPass:
		a.across = op.NewApplier()
	case *verticalPass, halved, crop:
	default:
		if !isFilter {
			return sparseRows(op.Bind(s.In), needed)
		}
	}
	return a
}

// rowSkipper leaves out the rows of which nothing is needed.
type rowSkipper struct {
	Applier
	needed Sparse
}

func sparseRows(a Applier, needed Sparse) Applier {
	if _, ok := a.(*sideBySideApplier); ok { // a Watcher looks for it
		return a
	}
	return rowSkipper{a, needed}
}

// Apply implements Applier.
func (a rowSkipper) Apply(dst, src [][]byte, out Rows) {
	if len(a.needed(out)) > 0 {
		a.Applier.Apply(dst, src, out)
	}
}

// Apply implements Applier.
func (a *sparseApplier) Apply(dst, src [][]byte, out Rows) {
	if columns := a.needed(out); !slices.Equal(columns, a.columns) {
		a.turnTo(columns)
	}
	for _, run := range a.runs {
		a.dst, a.src = columnsOf(a.dst, dst, run.out, a.Out), columnsOf(a.src, src, run.in, a.In)
		run.Apply(a.dst, a.src, out)
	}
}

// columnsOf returns some columns of rows, in the memory of to.
func columnsOf(to, rows [][]byte, columns Rows, s Shape) [][]byte {
	to = to[:0]
	for _, row := range rows {
		to = append(to, slices.Clip(pixelsOf(row, columns, s)))
	}
	return to
}

// turnTo binds the runs for other columns.
func (a *sparseApplier) turnTo(columns []Rows) {
	var wide []Rows
	for _, run := range columns {
		wide = append(wide, wholeRuns(run.Grow(a.reach)).Clamp(a.Out.Width))
	}
	a.columns, a.runs = columns, a.runs[:0]
	for _, out := range Merged(wide) {
		a.runs = append(a.runs, a.bindRun(out))
	}
}

func (a *sparseApplier) bindRun(out Rows) sparseRun {
	switch op := a.Op.(type) {
	case *horizontalPass: // its tables count from the edge
		return sparseRun{fastPath{a.across.Part(vec.Span(out))}, Rows{0, a.In.Width}, Rows{0, a.Out.Width}}
	case halved:
		return sparseRun{op.Bind(a.In), a.inColumns(out), out}
	case crop:
		return sparseRun{crop{}, a.inColumns(out), out}
	}
	narrow := a.narrow(out)
	return sparseRun{narrow.Op.Bind(narrow.In), out, out}
}
