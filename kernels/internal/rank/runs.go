package rank

import (
	"math"
	"slices"

	"halorun/kernels/internal/vec"
)

// Window is a shape that is inscribed in a rectangle. Shapes other than Ellipse and Cross fill it.
type Window struct {
	Rectangle
	Shape string
}

// These shapes have the pixels of OpenCV's getStructuringElement.
const (
	Ellipse = "ellipse"
	Cross   = "cross"
)

// Reach returns how many pixels lie on each side of the middle column, dy rows from the middle row.
// It never grows with that distance.
func (w Window) Reach(dy int) int {
	switch {
	case w.Shape == Ellipse:
		square := (w.Height / 2) * (w.Height / 2)
		inverse := 1 / float64(max(square, 1))
		return int(math.RoundToEven(float64(w.Width/2) * math.Sqrt(float64(square-dy*dy)*inverse)))
	case w.Shape == Cross && dy != 0:
		return 0
	}
	return w.Width / 2
}

// Filled reports whether the window is its whole rectangle.
func (w Window) Filled() bool { return w.Reach(w.Height/2) == w.Width/2 }

// Runs computes the minimum or maximum in windows of any shape, ignoring samples outside the image.
//
// Each row of a window is a run of pixels. As in Horner's rule, it combines the rows with the
// longest runs in one line. It widens that line by the difference to the next shorter runs, adds
// their rows, and so on. So the cost grows with the window's height, not with its area.
type Runs struct {
	routines *ExtremeRoutines
	in       vec.Shape
	strip    int
	groups   []runGroup
	lines    [2][]byte
	pointers []*byte
}

// runGroup has the rows of a window whose runs are equally long.
type runGroup struct {
	rows   []int
	side   int     // bytes of a run on each side of its middle pixel
	passes [][]int // widen the next group's runs, or single pixels, to these
}

// NewRuns returns the filter for any window and any instruction set.
func NewRuns(w Window, routines *ExtremeRoutines, in vec.Shape) *Runs {
	r := &Runs{routines: routines, in: in, strip: w.Strip(in, ExtremeStrip)}
	if w.Height <= 3 { // few rows have to stay in the cache
		r.strip *= 8
	}
	r.pointers = make([]*byte, w.Height+FewRows)
	padded := min(r.strip, in.RowBytes()) + 2*w.Side(in)
	r.lines = [2][]byte{vec.Aligned(padded), vec.Aligned(padded)}

	rowsByReach := make([][]int, w.Width/2+1)
	for y := range w.Height {
		reach := min(w.Reach(y-w.Height/2), in.Width-1)
		rowsByReach[reach] = append(rowsByReach[reach], y)
	}
	covered := 1
	for reach, rows := range rowsByReach {
		if rows != nil {
			r.groups = append(r.groups, runGroup{rows, reach * in.Channels, windowPasses(covered, 2*reach+1, in.Channels)})
			covered = 2*reach + 1
		}
	}
	slices.Reverse(r.groups)
	return r
}

// Apply implements vec.Applier. The outer loop goes over strips, so that their rows stay in the cache.
func (r *Runs) Apply(dst, src [][]byte, _ vec.Span) {
	for lo := 0; lo < r.in.RowBytes(); lo += r.strip {
		hi := min(lo+r.strip, r.in.RowBytes())
		for y, row := range dst {
			r.row(row, src[y:], lo, hi)
		}
	}
}

// row computes the bytes lo to hi of the row whose windows begin with src[0].
func (r *Runs) row(dst []byte, src [][]byte, lo, hi int) {
	line, spare := r.lines[0], r.lines[1]
	for i, g := range r.groups {
		// The line has the bytes from lo−side to hi+side, of which n from start on lie in the image.
		whole := hi - lo + 2*g.side
		first := max(0, lo-g.side)
		n := min(r.in.RowBytes(), hi+g.side) - first
		start := first - (lo - g.side)

		rows := append(r.pointers[:0], &line[start])
		for _, y := range g.rows {
			rows = append(rows, vec.At(src[y], first, n))
		}
		if i == 0 && len(g.rows) == 1 && g.passes != nil {
			copy(line[start:start+n], src[g.rows[0]][first:])
			repeatEnds(line[:whole], start, start+n, r.in.Channels)
		} else if i == 0 {
			r.routines.OfRows(&line[start], rows[1:], n)
			repeatEnds(line[:whole], start, start+n, r.in.Channels)
		} else {
			r.routines.OfRows(&line[start], rows, n)
		}

		for _, pass := range g.passes {
			whole -= pass[len(pass)-1]
			if whole == hi-lo {
				r.finish(dst[lo:hi], line, pass, src, lo, r.groups[i+1:])
				return
			}
			r.routines.ofShifted(&spare[0], &line[0], pass, r.pointers, whole)
			line, spare = spare, line
		}
	}
	copy(dst[lo:hi], line)
}

// finish combines the last pass with the rows of single pixels, which rest has if there are any.
func (r *Runs) finish(dst, line []byte, pass []int, src [][]byte, lo int, rest []runGroup) {
	rows := r.pointers[:0]
	for _, offset := range pass {
		rows = append(rows, &line[offset])
	}
	for _, g := range rest {
		for _, y := range g.rows {
			rows = append(rows, vec.At(src[y], lo, len(dst)))
		}
	}
	r.routines.OfRows(&dst[0], rows, len(dst))
}
