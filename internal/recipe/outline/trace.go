package outline

import (
	"cmp"
	"slices"

	"halorun/internal/table"
)

// AppendCell appends the outline as a cell of the type table.Outline. Only Reset may follow.
//
// Each piece whose pixels are connected by their sides is a polygon. So no ring touches itself, and the interior of each
// polygon is connected, as OGC's Simple Features demand. Pieces and holes are sorted by their first pixel.
func (e *Edges) AppendCell(b []byte) []byte {
	e.endSpan()
	if e.joined {
		e.mend()
	}
	t := tracer{edges: e.all, piece: make([]int32, len(e.all)), next: make([]int32, len(e.all))}
	for i := range t.piece {
		t.piece[i] = int32(i)
	}
	if !t.sweep(t.connect) || !t.sweep(t.link) {
		return b // parts that no object has
	}
	return table.AppendVector(b, t.rings())
}

// tracer joins edges to rings. A ring goes up along left edges, and down along right ones.
type tracer struct {
	edges []edge  // by top, then by x
	piece []int32 // a forest whose roots are the first edge of each piece
	next  []int32 // the edge that follows in the ring
	ends  []int32 // memory of link
}

// sweep calls do for each row of corners, with the edges above and below it from left to right. It reports whether
// these always pair up.
func (t *tracer) sweep(do func(y int32, above, below []int32)) bool {
	var above, below []int32
	for first := int32(0); int(first) < len(t.edges) || len(above) > 0; above, below = below, above[:0] {
		y := t.nextCorners(above, first)
		begins := func() bool { return int(first) < len(t.edges) && t.edges[first].top == y }
		for _, i := range above {
			for ; begins() && t.edges[first].x < t.edges[i].x; first++ {
				below = append(below, first)
			}
			if t.edges[i].bottom > y {
				below = append(below, i)
			}
		}
		for ; begins(); first++ {
			below = append(below, first)
		}
		if len(below)%2 != 0 {
			return false
		}
		do(y, above, below)
	}
	return true
}

// nextCorners returns the first y at which one of the edges above ends, or the edge first begins.
func (t *tracer) nextCorners(above []int32, first int32) int32 {
	y := int32(1<<31 - 1)
	if int(first) < len(t.edges) {
		y = t.edges[first].top
	}
	for _, i := range above {
		y = min(y, t.edges[i].bottom)
	}
	return y
}

// connect puts the spans above and below a row of corners into one piece if they share columns.
// Each pair of edges bounds a span.
func (t *tracer) connect(_ int32, above, below []int32) {
	for ; len(below) > 0; below = below[2:] {
		t.unite(below[0], below[1])
		lo, hi := t.edges[below[0]].x, t.edges[below[1]].x
		for len(above) > 0 && t.edges[above[1]].x <= lo {
			above = above[2:]
		}
		for a := above; len(a) > 0 && t.edges[a[0]].x < hi; a = a[2:] {
			t.unite(a[0], below[0])
		}
	}
}

func (t *tracer) unite(a, b int32) {
	a, b = t.root(a), t.root(b)
	t.piece[max(a, b)] = min(a, b)
}

func (t *tracer) root(i int32) int32 {
	for t.piece[i] != i {
		t.piece[i] = t.piece[t.piece[i]]
		i = t.piece[i]
	}
	return i
}

// link joins the edges that end or begin at y by horizontal edges.
func (t *tracer) link(y int32, above, below []int32) {
	ends := t.ends[:0]
	for len(above) > 0 || len(below) > 0 {
		switch {
		case len(below) == 0 || len(above) > 0 && t.edges[above[0]].x < t.edges[below[0]].x:
			ends, above = append(ends, above[0]), above[1:]
		case len(above) == 0 || t.edges[below[0]].x < t.edges[above[0]].x:
			ends, below = append(ends, below[0]), below[1:]
		default:
			// Two pixels may touch at this corner. If they are of one piece, the rings go around the other two pixels.
			if a, b := above[0], below[0]; a != b && t.edges[a].right != (t.root(a) == t.root(b)) {
				ends = append(ends, a, b)
			} else if a != b {
				ends = append(ends, b, a)
			}
			above, below = above[1:], below[1:]
		}
	}
	for t.ends = ends; len(ends) > 1; ends = ends[2:] {
		if first := t.edges[ends[0]]; first.right == (first.bottom == y) {
			t.next[ends[0]] = ends[1]
		} else {
			t.next[ends[1]] = ends[0]
		}
	}
}

// rings returns all rings as table.AppendRing encodes them.
func (t *tracer) rings() (b []byte) {
	var starts []int32
	seen := make([]bool, len(t.edges))
	for start := range int32(len(t.edges)) {
		if !seen[start] {
			starts = append(starts, start)
		}
		for i := start; !seen[i]; i = t.next[i] {
			seen[i] = true
		}
	}
	slices.SortFunc(starts, func(a, b int32) int { return cmp.Or(cmp.Compare(t.root(a), t.root(b)), cmp.Compare(a, b)) })
	var ring []table.Corner
	for _, start := range starts {
		ring = ring[:0]
		for i := start; seen[i]; i = t.next[i] {
			v := t.edges[i]
			from, to := table.Corner{X: v.x, Y: v.bottom}, table.Corner{X: v.x, Y: v.top}
			if v.right {
				from, to = to, from
			}
			ring, seen[i] = append(ring, from, to), false
		}
		if len(ring) > 0 {
			b = table.AppendRing(b, ring, t.root(start) != start)
		}
	}
	return b
}
