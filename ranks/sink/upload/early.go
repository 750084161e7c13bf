package upload

import (
	"cmp"

	"halorun/internal/storage"
)

// Early finds the parts that one member can send while the others still compute.
type Early struct {
	Layout
	has   []bool // by piece
	state []cell
}

type cell struct {
	pieces int // that the member has
	size   int64
	sent   bool
	stored int64 // the size of a part in the store that begins here, or 0
}

// NewEarly returns an Early without pieces. stored has the parts of earlier attempts and lost members.
func NewEarly(l Layout, stored []storage.Part) *Early {
	e := &Early{Layout: l, has: make([]bool, l.Pieces), state: make([]cell, l.cells())}
	for _, p := range stored {
		if p.Number >= 1 && p.Number <= len(e.state) {
			e.state[p.Number-1].stored = p.Size
		}
	}
	return e
}

// Add says that the member has a piece other than the header and the trailer.
func (e *Early) Add(piece int, size int64) {
	c := &e.state[piece/e.step()]
	if !e.has[piece] {
		e.has[piece], c.pieces, c.size = true, c.pieces+1, c.size+size
	}
}

// Next returns a part to send, unless the member has too few pieces in a row.
//
// A new part needs Limits.Least bytes of free cells, and as many free bytes after it. Next skips
// the cells of parts that the store already has. It also leaves cells to Plan after the header, and
// after a stored part whose last cell is unknown because the member lacks some of its pieces.
func (e *Early) Next() (p storage.Part, r Run, ok bool) {
	if e.Equal {
		return p, r, false
	}
	unsure := e.state[0].stored // the size of a stored part that may end in the next cells
	for from := 1; from < len(e.state); from++ {
		c := e.state[from]
		if c.sent {
			unsure = 0
		} else if c.stored > 0 {
			unsure = c.stored
		}
		if !e.free(from) {
			continue
		}
		least := cmp.Or(c.stored, unsure+e.Least)
		to, size := e.span(from, least)
		_, after := e.span(to, e.Least)
		switch {
		case c.stored > 0:
			if size == least {
				e.mark(from, to)
				unsure = 0
			}
		case from == 1 || unsure > 0: // these cells become a part with the header, or close the gap after the stored part
			unsure = 0
		case size >= e.Least && size <= e.Most && after >= e.Least && e.state[to].stored == 0:
			e.mark(from, to)
			return storage.Part{Number: from + 1, Size: size}, Run{From: e.first(from), To: e.first(to)}, true
		}
		from = to - 1
	}
	return p, r, false
}

// free reports whether the member has all pieces of a cell, and has not sent it.
func (e *Early) free(cell int) bool {
	return cell < len(e.state) && !e.state[cell].sent && e.state[cell].pieces == e.first(cell+1)-e.first(cell)
}

// span adds up free cells until they have the least size. It stops before a stored part.
func (e *Early) span(from int, least int64) (to int, size int64) {
	for to = from; size < least && e.free(to) && (to == from || e.state[to].stored == 0); to++ {
		size += e.state[to].size
	}
	return to, size
}

func (e *Early) mark(from, to int) {
	for ; from < to; from++ {
		e.state[from].sent = true
	}
}
