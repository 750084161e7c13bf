// Package outline traces the exact outlines of objects from their spans.
//
// An outline along the edges of pixels follows from its vertical edges: in each row of corners, their ends pair up to
// horizontal edges. So an object keeps only those, and its parts are joined by concatenation. The memory depends on the
// number of corners, not on the area.
package outline

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// edge is a vertical edge of an object. Edges of the same height alternate between left and right ones.
type edge struct {
	x, top, bottom int32
	right          bool // the object lies to the left of it
}

const edgeBytes = 16

func byTop(a, b edge) int {
	if a.top != b.top {
		return cmp.Compare(a.top, b.top)
	}
	return cmp.Compare(a.x, b.x)
}

// Edges has the vertical edges of some or all rows of an object. The zero value has none.
type Edges struct {
	all []edge
	// The edges of the present row y, and those of the row before that the next span may continue.
	y          int32
	row, above []int32
	passed     int   // of above
	hi         int32 // the end of the latest span, whose edge waits for a span that may touch it
	waits      bool
	joined     bool // AddPart was called
}

// mostKept is the number of edges whose memory Reset keeps.
const mostKept = 1 << 10

// Reset removes all edges.
func (e *Edges) Reset() {
	if cap(e.all) > mostKept {
		*e = Edges{}
	}
	*e = Edges{all: e.all[:0], row: e.row[:0], above: e.above[:0]}
}

// Add adds the pixels of row y from lo up to hi. Rows must ascend, and so must the spans of a row.
// It returns by how many bytes the edges have grown.
func (e *Edges) Add(y int, lo, hi uint32) int {
	before := len(e.all)
	if !e.waits || int32(y) != e.y || int32(lo) != e.hi {
		e.endSpan()
		if int32(y) != e.y {
			e.y, e.row, e.above, e.passed = int32(y), e.above[:0], e.row, 0
		}
		e.extend(int32(lo), false)
	}
	e.hi, e.waits = int32(hi), true
	return (len(e.all) - before) * edgeBytes
}

func (e *Edges) endSpan() {
	if e.waits {
		e.extend(e.hi, true)
	}
	e.waits = false
}

// extend continues an edge through the present row, or begins one.
func (e *Edges) extend(x int32, right bool) {
	for e.passed < len(e.above) && e.all[e.above[e.passed]].x < x {
		e.passed++
	}
	if e.passed < len(e.above) {
		i := e.above[e.passed]
		if old := &e.all[i]; old.x == x && old.right == right && old.bottom == e.y {
			old.bottom, e.row = e.y+1, append(e.row, i)
			return
		}
	}
	e.row, e.all = append(e.row, int32(len(e.all))), append(e.all, edge{x, e.y, e.y + 1, right})
}

// AppendPart appends what AddPart reads.
func (e *Edges) AppendPart(b []byte) []byte {
	e.endSpan()
	b = binary.AppendVarint(b, int64(len(e.all)))
	var before edge
	for _, v := range e.all {
		height := v.bottom - v.top
		if v.right {
			height = -height
		}
		b = binary.AppendVarint(binary.AppendVarint(binary.AppendVarint(b, int64(v.x-before.x)), int64(v.top-before.top)), int64(height))
		before = v
	}
	return b
}

// AddPart adds the edges of other rows from the beginning of b. It reports whether b is long enough.
func (e *Edges) AddPart(b []byte) (ok bool) {
	e.joined, ok = true, true
	next := func() int32 {
		v, size := binary.Varint(b)
		b, ok = b[max(0, size):], ok && size > 0
		return int32(v)
	}
	var x, top int32
	for n := next(); n > 0 && ok; n-- {
		x, top = x+next(), top+next()
		height := next()
		e.all = append(e.all, edge{x, top, top + max(height, -height), height < 0})
	}
	return ok
}

// mend joins the edges that parts have cut, and sorts all by their top, as Add does.
func (e *Edges) mend() {
	slices.SortFunc(e.all, func(a, b edge) int {
		if a.x != b.x {
			return cmp.Compare(a.x, b.x)
		}
		return cmp.Compare(a.top, b.top)
	})
	whole := e.all[:0]
	for _, v := range e.all {
		if n := len(whole) - 1; n >= 0 && whole[n].x == v.x && whole[n].right == v.right && whole[n].bottom == v.top {
			whole[n].bottom = v.bottom
		} else {
			whole = append(whole, v)
		}
	}
	slices.SortFunc(whole, byTop)
	e.all = whole
}
