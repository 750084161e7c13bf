package kernels

import "slices"

// sparseApplier computes a step only in the runs of columns that are needed.
type sparseApplier struct {
	Step
	needed  Sparse
	reach   int    // of a filter, whose results near the ends of a run are wrong
	columns []Rows // that the latest rows have needed
	runs    []sparseRun
	across  *acrossApplier // for whole rows, if the step is an across

	dst, src [][]byte
}

// sparseRun is an Applier with the columns that it gets of the input and of the result.
type sparseRun struct {
	Applier
	in, out Rows
}

// runPixels divides the ends of runs within a row. OpenCV computes the last samples of a row in other ways, unless they
// fill a vector.
const runPixels = 64

// wholeRuns extends columns to multiples of runPixels.
func wholeRuns(r Rows) Rows {
	return Rows{r.Lo &^ (runPixels - 1), (r.Hi + runPixels - 1) &^ (runPixels - 1)}
}

// bindSparse is Bind for some pixels of the result. Ops that cannot leave out columns compute whole rows.
func (s Step) bindSparse(needed Sparse) Applier {
	reach, isFilter := besideOf(s.Op)
	a := &sparseApplier{Step: s, needed: needed, reach: reach}
	switch op := s.Op.(type) {
	case *across:
		a.across = op.Bind(s.In).(*acrossApplier)
	case *down, halved, crop:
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
	case *across: // its tables count from the edge
		return sparseRun{a.across.part(out), Rows{0, a.In.Width}, Rows{0, a.Out.Width}}
	case halved:
		return sparseRun{op, a.inColumns(out), out}
	case crop:
		return sparseRun{crop{}, a.inColumns(out), out}
	}
	narrow := a.narrow(out.Len())
	return sparseRun{narrow.Op.Bind(narrow.In), out, out}
}
