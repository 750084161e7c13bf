package cascade

import (
	"slices"

	"halorun/internal/codec/pyramid"
)

// ChunkRow is the chunks side by side in a level of a plane.
type ChunkRow struct{ Plane, Level, Row int }

// Key names an item: the encoded chunks of a chunk row, or the fragment for it that chunk row From of the level above
// makes.
type Key struct {
	ChunkRow
	From int
}

// Values of Key.From for items that are not fragments.
const encoded, table = -1, -2

// TableOf returns the key of a plane's table of objects, which a Cascade only keeps.
func TableOf(plane int) Key { return Key{ChunkRow{Plane: plane}, table} }

// IsChunks reports whether the item has encoded chunks.
func (k Key) IsChunks() bool { return k.From == encoded }

// Chunks returns the key of the chunk row's encoded chunks.
func (b ChunkRow) Chunks() Key { return Key{b, encoded} }

// IsFragment reports whether the item has pixels.
func (k Key) IsFragment() bool { return k.From >= 0 }

// Shape is the arithmetic of a pyramid.
type Shape struct {
	pyramid.Layout
	// Disjoint is for rows that cost too much to be computed twice. If the height is odd, a chunk row of level 0 then
	// does without the first row of the next one. Their fragments have rims instead of the row made from both.
	Disjoint bool
}

// reduced returns the rows of the next level that a chunk row makes.
func (s Shape) reduced(b ChunkRow) pyramid.Span {
	if b.Level+1 == len(s.Levels) {
		return pyramid.Span{}
	}
	half := s.Chunk.Height / 2
	return pyramid.Span{Lo: b.Row * half, Hi: min((b.Row+1)*half, s.Levels[b.Level+1].Height)}
}

// Needs returns the rows from which a chunk row is made.
func (s Shape) Needs(b ChunkRow) pyramid.Span {
	rows := s.Rows(b.Level, b.Row)
	if next := s.reduced(b); next.Len() > 0 && !(s.Disjoint && b.Level == 0) {
		rows.Hi = max(rows.Hi, s.Rounding.Sources(next, s.Levels[b.Level].Height).Hi)
	}
	return rows
}

// rims returns the rows of level 0 that a fragment has before and after its own rows: none, or one and two.
func (s Shape) rims(k Key) (before, after pyramid.Span) {
	need := s.Needs(k.ChunkRow)
	straddles := func(border int) bool {
		row := need.Intersect(pyramid.Span{Lo: border/2 - 1, Hi: border / 2})
		return s.Disjoint && k.Level == 1 && row.Len() > 0 && s.Rounding.Sources(row, s.Levels[0].Height).Hi > border
	}
	if top := k.From * s.Chunk.Height; straddles(top) {
		before = pyramid.Span{Lo: top, Hi: top + 1}
	}
	if end := (k.From + 1) * s.Chunk.Height; straddles(end) {
		after = pyramid.Span{Lo: end - 2, Hi: end}
	}
	return before, after
}

// RowsOf returns the rows of a fragment, without its rims.
func (s Shape) RowsOf(k Key) pyramid.Span {
	rows := s.Needs(k.ChunkRow).Intersect(s.reduced(ChunkRow{k.Plane, k.Level - 1, k.From}))
	if _, after := s.rims(k); after.Len() > 0 {
		rows.Hi--
	}
	return rows
}

// hasFragment reports whether a chunk row of a reduced level needs anything of chunk row k.From above it.
func (s Shape) hasFragment(k Key) bool {
	before, after := s.rims(k)
	return s.RowsOf(k).Len()+before.Len()+after.Len() > 0
}

// Fragments returns those from which a chunk row is made, from top to bottom. Level 0 has none.
func (s Shape) Fragments(b ChunkRow) (keys []Key) {
	if b.Level == 0 {
		return nil
	}
	rows, half := s.Needs(b), s.Chunk.Height/2
	for from := rows.Lo / half; from*half <= rows.Hi; from++ {
		if k := (Key{b, from}); s.hasFragment(k) {
			keys = append(keys, k)
		}
	}
	return keys
}

// products returns the fragments that a chunk row makes.
func (s Shape) products(b ChunkRow) (keys []Key) {
	for row := max(0, b.Row/2-1); b.Level+1 < len(s.Levels) && row < min(b.Row/2+2, s.ChunkRows(b.Level+1)); row++ {
		if k := (Key{ChunkRow{b.Plane, b.Level + 1, row}, b.Row}); s.hasFragment(k) {
			keys = append(keys, k)
		}
	}
	return keys
}

// has reports whether the pyramid has such an item.
func (s Shape) has(k Key) bool {
	return 0 <= k.Level && k.Level < len(s.Levels) && 0 <= k.Row && k.Row < s.ChunkRows(k.Level) &&
		(k.IsChunks() || k == TableOf(k.Plane) || k.IsFragment() && k.Level > 0 && s.hasFragment(k))
}

// Todo says what is left to do for each chunk row.
type Todo struct {
	of    *Planes
	tasks []task // by number
}

type task = uint8

const (
	nothing task = iota
	reduce       // its chunks are there, but a fragment is missing
	encode
)

func (t Todo) task(b ChunkRow) *task { return &t.tasks[t.of.Number(b)] }

// Wants reports whether a chunk row must be made.
func (t Todo) Wants(b ChunkRow) bool { return *t.task(b) != nothing }

// Missing returns what is left to do, given the items that any process has. have may be nil.
func (s *Planes) Missing(have func(Key) bool) Todo {
	todo := Todo{s, slices.Repeat([]task{encode}, s.Len())}
	for plane := 0; have != nil && plane < s.Count(); plane++ {
		p := s.Of(plane)
		for level := len(p.Levels) - 1; level >= 0; level-- {
			for row := range p.ChunkRows(level) {
				b := ChunkRow{plane, level, row}
				lacks := func(k Key) bool { return todo.Wants(k.ChunkRow) && !have(k) }
				switch {
				case !have(b.Chunks()):
				case slices.ContainsFunc(p.products(b), lacks):
					*todo.task(b) = reduce
				default:
					*todo.task(b) = nothing
				}
			}
		}
	}
	return todo
}
