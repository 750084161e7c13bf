package cascade

import (
	"iter"

	"halorun/internal/codec/pyramid"
)

// Band is a row of blocks in a level.
type Band struct{ Level, Row int }

// Key names an item: the encoded blocks of a band, or the fragment for it that band From of the level above
// makes.
type Key struct {
	Band
	From int
}

const encoded = -1

// Blocks returns the key of the band's encoded blocks.
func (b Band) Blocks() Key { return Key{b, encoded} }

// IsFragment reports whether the item has pixels.
func (k Key) IsFragment() bool { return k.From != encoded }

// Shape is the arithmetic of a pyramid.
type Shape struct {
	pyramid.Layout
	// Disjoint is for rows that cost too much to be computed twice. If the height is odd, a band of level 0 then
	// does without the first row of the next one. Their fragments have rims instead of the row made from both.
	Disjoint bool
}

// reduced returns the rows of the next level that a band makes.
func (s Shape) reduced(b Band) pyramid.Span {
	if b.Level+1 == len(s.Levels) {
		return pyramid.Span{}
	}
	half := s.Block.Height / 2
	return pyramid.Span{Lo: b.Row * half, Hi: min((b.Row+1)*half, s.Levels[b.Level+1].Height)}
}

// Needs returns the rows from which a band is made.
func (s Shape) Needs(b Band) pyramid.Span {
	rows := s.Rows(b.Level, b.Row)
	if next := s.reduced(b); next.Len() > 0 && !(s.Disjoint && b.Level == 0) {
		rows.Hi = max(rows.Hi, s.Rounding.Sources(next, s.Levels[b.Level].Height).Hi)
	}
	return rows
}

// rims returns the rows of level 0 that a fragment has before and after its own rows: none, or one and two.
func (s Shape) rims(k Key) (before, after pyramid.Span) {
	need := s.Needs(k.Band)
	straddles := func(border int) bool {
		row := need.Intersect(pyramid.Span{Lo: border/2 - 1, Hi: border / 2})
		return s.Disjoint && k.Level == 1 && row.Len() > 0 && s.Rounding.Sources(row, s.Levels[0].Height).Hi > border
	}
	if top := k.From * s.Block.Height; straddles(top) {
		before = pyramid.Span{Lo: top, Hi: top + 1}
	}
	if end := (k.From + 1) * s.Block.Height; straddles(end) {
		after = pyramid.Span{Lo: end - 2, Hi: end}
	}
	return before, after
}

// RowsOf returns the rows of a fragment, without its rims.
func (s Shape) RowsOf(k Key) pyramid.Span {
	rows := s.Needs(k.Band).Intersect(s.reduced(Band{k.Level - 1, k.From}))
	if _, after := s.rims(k); after.Len() > 0 {
		rows.Hi--
	}
	return rows
}

// hasFragment reports whether a band of a reduced level needs anything of band k.From above it.
func (s Shape) hasFragment(k Key) bool {
	before, after := s.rims(k)
	return s.RowsOf(k).Len()+before.Len()+after.Len() > 0
}

// Fragments returns those from which a band is made, from top to bottom. Level 0 has none.
func (s Shape) Fragments(b Band) (keys []Key) {
	rows, half := s.Needs(b), s.Block.Height/2
	for from := rows.Lo / half; b.Level > 0 && from*half <= rows.Hi; from++ {
		if k := (Key{b, from}); s.hasFragment(k) {
			keys = append(keys, k)
		}
	}
	return keys
}

// products returns the fragments that a band makes.
func (s Shape) products(b Band) (keys []Key) {
	for row := max(0, b.Row/2-1); b.Level+1 < len(s.Levels) && row < min(b.Row/2+2, s.Bands(b.Level+1)); row++ {
		if k := (Key{Band{b.Level + 1, row}, b.Row}); s.hasFragment(k) {
			keys = append(keys, k)
		}
	}
	return keys
}

// Has reports whether the pyramid has such an item.
func (s Shape) Has(k Key) bool {
	return 0 <= k.Level && k.Level < len(s.Levels) && 0 <= k.Row && k.Row < s.Bands(k.Level) &&
		(!k.IsFragment() || k.Level > 0 && k.From >= 0 && s.hasFragment(k))
}

// All yields the bands of all levels.
func (s Shape) All() iter.Seq[Band] {
	return func(yield func(Band) bool) {
		for level := range s.Levels {
			for row := range s.Bands(level) {
				if !yield(Band{level, row}) {
					return
				}
			}
		}
	}
}

// Todo says by level and row what is left to do for each band.
type Todo [][]task

type task = uint8

const (
	nothing task = iota
	reduce       // its blocks are there, but a fragment is missing
	encode
)

// Wants reports whether a band must be made.
func (t Todo) Wants(b Band) bool { return t[b.Level][b.Row] != nothing }

// Missing returns what is left to do, given the items that any process has.
func (s Shape) Missing(have map[Key]bool) Todo {
	todo := make(Todo, len(s.Levels))
	for level := len(s.Levels) - 1; level >= 0; level-- {
		todo[level] = make([]task, s.Bands(level))
		for row := range todo[level] {
			b := Band{level, row}
			for _, k := range s.products(b) {
				if todo.Wants(k.Band) && !have[k] {
					todo[level][row] = reduce
				}
			}
			if !have[b.Blocks()] {
				todo[level][row] = encode
			}
		}
	}
	return todo
}
