package stitch

import (
	"cmp"
	"slices"

	"halorun/internal/rowbuf"
)

// Two blocks are compared where their windows overlap. A piece is those pixels of a part that are connected by their
// sides within the overlap. Two pieces agree if they share more than half of the pixels that either has. A part of each
// block is joined with one of the other
//
//  1. if they have agreeing pieces with pixels in both cores; or else
//  2. if they share more than half of the smaller part, and neither is joined yet. Pairs with more pixels in both
//     cores come first.
//
// The first rule compares pieces because a window may cut a U into two parts, whereas the overlap cuts it alike for both
// blocks. The second is for an object that hardly crosses the seam, or that one block divides. Touching objects whose
// border differs by a few pixels meet neither.
type comparison struct {
	sides   [2]side
	shares  []share // of pieces
	pairs   []pair
	indexes map[[2]int]int // in shares or pairs, by what they are between
}

// side is what one of the blocks sees of the overlap.
type side struct {
	*rim
	runs   []run
	piece  []int // the first run of each run's piece
	area   []int // by piece
	latest []int // by piece: the index of its latest share, plus 1
	// By part:
	doubted []int // its pixels in the other core that the other block does not confirm
	joined  []bool
}

// share counts the pixels that two pieces or parts have in common.
type share struct {
	between [2]int
	pixels  int
	inCore  [2]int
}

func (s *share) add(o share) {
	s.pixels, s.inCore[0], s.inCore[1] = s.pixels+o.pixels, s.inCore[0]+o.inCore[0], s.inCore[1]+o.inCore[1]
}

// crossing returns the pixels in the core that has fewer.
func (s share) crossing() int { return min(s.inCore[0], s.inCore[1]) }

// pair is a part of each block.
type pair struct {
	share
	agreed share // of agreeing pieces
	joined bool
}

// compare fills c.pairs and the counts of doubted pixels.
func (c *comparison) compare(a, b *rim) error {
	overlap := a.window.intersect(b.window)
	if err := cmp.Or(c.sides[0].look(a, overlap, b.core), c.sides[1].look(b, overlap, a.core)); err != nil {
		return err
	}
	c.intersect()
	c.pairUp()
	for i, p := range c.pairs {
		if p.agreed.crossing() > 0 {
			c.join(&c.pairs[i])
		}
	}
	slices.SortStableFunc(c.pairs, func(p, q pair) int { return cmp.Or(q.crossing()-p.crossing(), q.pixels-p.pixels) })
	for i, p := range c.pairs {
		m, n := p.between[0], p.between[1]
		if !c.sides[0].joined[m] && !c.sides[1].joined[n] && 2*p.pixels > min(a.parts[m].area, b.parts[n].area) {
			c.join(&c.pairs[i])
		}
		confirmed := p.agreed // a third block may join them
		if c.pairs[i].joined {
			confirmed = p.share
		}
		c.sides[0].doubted[m] -= confirmed.inCore[1]
		c.sides[1].doubted[n] -= confirmed.inCore[0]
	}
	return nil
}

func (c *comparison) join(p *pair) {
	p.joined, c.sides[0].joined[p.between[0]], c.sides[1].joined[p.between[1]] = true, true, true
}

// look finds the runs and the pieces of a rim in the overlap.
func (s *side) look(r *rim, overlap, otherCore cuboid) (err error) {
	if s.runs, err = r.appendRuns(s.runs[:0], overlap); err != nil {
		return err
	}
	s.rim, s.piece = r, rowbuf.Resized(s.piece, len(s.runs))
	s.doubted, s.joined = rowbuf.Zeroed(s.doubted, len(r.parts)), rowbuf.Zeroed(s.joined, len(r.parts))
	for i, n := range s.runs {
		s.piece[i] = i
		s.doubted[n.part] += otherCore.pixels(n.row, n.lo, n.hi)
	}
	eachOverlap(s.runs, s.runs, nextRow, s.connect)
	if overlap.planes() > 1 {
		eachOverlap(s.runs, s.runs, nextPlane, s.connect)
	}
	s.area, s.latest = rowbuf.Zeroed(s.area, len(s.runs)), rowbuf.Zeroed(s.latest, len(s.runs))
	for i, n := range s.runs {
		s.piece[i] = s.piece[s.piece[i]]
		s.area[s.piece[i]] += n.hi - n.lo
	}
	return nil
}

// connect puts two adjacent runs into one piece, if they are of the same part.
func (s *side) connect(i, j int) {
	if s.runs[i].part == s.runs[j].part {
		i, j = s.find(i), s.find(j)
		s.piece[max(i, j)] = min(i, j)
	}
}

func (s *side) find(i int) int {
	for s.piece[i] != i {
		s.piece[i] = s.piece[s.piece[i]]
		i = s.piece[i]
	}
	return i
}

// eachOverlap calls do for each two runs a[i] and b[j] that share columns, where the row of b[j] is
// the row of a[i] plus further. Both lists are sorted by row and column.
func eachOverlap(a, b []run, further place, do func(i, j int)) {
	for i, j := 0, 0; i < len(a) && j < len(b); {
		m, n := &a[i], &b[j]
		if m.row+further == n.row && m.lo < n.hi && n.lo < m.hi {
			do(i, j)
		}
		if m.row+further < n.row || m.row+further == n.row && m.hi <= n.hi {
			i++
		} else {
			j++
		}
	}
}

// index returns the place of an entry in a list of the given length. It is that length if the entry is new.
func (c *comparison) index(between [2]int, length int) int {
	i, ok := c.indexes[between]
	if !ok {
		i, c.indexes[between] = length, length
	}
	return i
}

// intersect fills c.shares.
func (c *comparison) intersect() {
	a, b := &c.sides[0], &c.sides[1]
	c.shares = c.shares[:0]
	clear(c.indexes)
	eachOverlap(a.runs, b.runs, 0, func(i, j int) {
		between := [2]int{a.piece[i], b.piece[j]}
		at := a.latest[between[0]] - 1
		if at < 0 || c.shares[at].between != between { // spares most look-ups
			at = c.index(between, len(c.shares))
			a.latest[between[0]] = at + 1
		}
		if at == len(c.shares) {
			c.shares = append(c.shares, share{between: between})
		}
		row, lo, hi := a.runs[i].row, max(a.runs[i].lo, b.runs[j].lo), min(a.runs[i].hi, b.runs[j].hi)
		c.shares[at].add(share{pixels: hi - lo, inCore: [2]int{a.core.pixels(row, lo, hi), b.core.pixels(row, lo, hi)}})
	})
}

// pairUp adds up the shares of pieces by their parts.
func (c *comparison) pairUp() {
	a, b := &c.sides[0], &c.sides[1]
	c.pairs = c.pairs[:0]
	clear(c.indexes)
	for _, s := range c.shares {
		i, j := s.between[0], s.between[1]
		between := [2]int{a.runs[i].part, b.runs[j].part}
		at := c.index(between, len(c.pairs))
		if at == len(c.pairs) {
			c.pairs = append(c.pairs, pair{between: between})
		}
		c.pairs[at].add(s)
		if 2*s.pixels > a.area[i]+b.area[j]-s.pixels {
			c.pairs[at].agreed.add(s)
		}
	}
}
