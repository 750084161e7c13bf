package cascade

import (
	"slices"

	"halorun/internal/codec/pyramid"
)

// Shape is the arithmetic of a pyramid.
type Shape struct {
	pyramid.Layout
	// Disjoint is for rows that cost too much to be computed twice. If the height is odd, a chunk row of level 0 then
	// does without the first row of the next one. Their fragments have rims instead of the row made from both. It does
	// not work for volumes.
	Disjoint bool
	// Section, unless 0, is the width of the sections into which all levels are divided. Each has its own chunk rows. It is
	// a multiple of the width of a chunk, and of twice the Grain of the samples. It works only for an image that is not Disjoint.
	Section, Grain int

	// empty says where the image is blank. LeaveEmpty sets it.
	empty *emptiness
}

// count returns the number of chunk rows in all slabs and sections of a level.
func (s Shape) count(level int) int { return s.Slabs(level) * s.ChunkRows(level) * s.sections(level) }

// split returns the slab of a chunk row, and its place there.
func (s Shape) split(b ChunkRow) (slab, row int) {
	i, n := b.Row/s.sections(b.Level), s.ChunkRows(b.Level)
	return i / n, i % n
}

// join returns the ChunkRow.Row of a place.
func (s Shape) join(level, slab, row, section int) int {
	return (slab*s.ChunkRows(level)+row)*s.sections(level) + section
}

// chunk returns the place of a chunk of a chunk row.
func (s Shape) chunk(b ChunkRow, i int) pyramid.Chunk {
	slab, row := s.split(b)
	return pyramid.Chunk{Plane: b.Plane, Level: b.Level, Slab: slab, Row: row, Column: s.chunks(b).Lo + i}
}

// PlanesOf returns the planes of its level that a chunk row has.
func (s Shape) PlanesOf(b ChunkRow) pyramid.Span {
	slab, _ := s.split(b)
	return s.Slab(b.Level, slab)
}

// source returns the chunk row that makes a fragment.
func (k Key) source() ChunkRow { return ChunkRow{k.Plane, k.Level - 1, k.From} }

// one returns the span of a row or plane.
func one(i int) pyramid.Span { return pyramid.Span{Lo: i, Hi: i + 1} }

// reduced returns the rows of the next level that a chunk row makes.
func (s Shape) reduced(b ChunkRow) pyramid.Span {
	if b.Level+1 == len(s.Levels) {
		return pyramid.Span{}
	}
	_, row := s.split(b)
	half := s.Chunk.Height / 2
	return pyramid.Span{Lo: row * half, Hi: min((row+1)*half, s.Levels[b.Level+1].Height)}
}

// moved returns rows or columns further on. Fragments count them without the margin of their level, and sheets with it.
func moved(s pyramid.Span, by int) pyramid.Span { return pyramid.Span{Lo: s.Lo + by, Hi: s.Hi + by} }

// Needs returns the rows from which a chunk row is made.
func (s Shape) Needs(b ChunkRow) pyramid.Span {
	_, row := s.split(b)
	rows := s.Rows(b.Level, row)
	next := s.reduced(b)
	if next.Len() > 0 && !(s.Disjoint && b.Level == 0) {
		rows.Hi = max(rows.Hi, s.Rounding.Sources(next, s.Levels[b.Level].Height).Hi)
	}
	return rows
}

// part is some rows of one plane in a fragment. No page has rows of two parts.
type part struct {
	z    int // the plane that it is for
	rows pyramid.Span
	// A rim has rows of the level above, since what is made of them needs another chunk row, too.
	rim       bool
	from      int          // its plane there
	completes pyramid.Span // the rows that it makes, with the rims before it
}

// straddles reports whether a fragment is for a row that is made from both sides of a border between rows of level 0.
func (s Shape) straddles(k Key, border int) bool {
	row := s.Needs(k.ChunkRow).Intersect(one(border/2 - 1))
	return s.Disjoint && k.Level == 1 && row.Len() > 0 && s.Rounding.Sources(row, s.Levels[0].Height).Hi > border
}

// RowsOf returns the rows that a fragment is for, without those that straddle its borders.
func (s Shape) RowsOf(k Key) pyramid.Span {
	rows := moved(s.Needs(k.ChunkRow), -s.Margin(k.Level).Height).Intersect(s.reduced(k.source()))
	if s.straddles(k, (k.From+1)*s.Chunk.Height) {
		rows.Hi--
	}
	return rows
}

// parts returns the runs of rows that make up a fragment.
func (s Shape) parts(k Key) (all []part) {
	top := k.From * s.Chunk.Height
	if s.straddles(k, top) {
		all = append(all, part{rows: one(top), rim: true, completes: one(top/2 - 1)})
	}
	rows, planes, has := s.RowsOf(k), s.PlanesOf(k.ChunkRow), s.PlanesOf(k.source())
	for z := planes.Lo; z < planes.Hi && rows.Len() > 0; z++ {
		sources := s.SourcePlanes(k.Level, one(z))
		own := sources.Intersect(has)
		if own == sources {
			all = append(all, part{z: z, rows: rows})
			continue
		}
		for from := own.Lo; from < own.Hi; from++ {
			rim := part{z: z, rows: s.Rounding.Sources(rows, s.Levels[k.Level-1].Height), rim: true, from: from}
			if from == sources.Hi-1 {
				rim.completes = rows
			}
			all = append(all, rim)
		}
	}
	end := (k.From + 1) * s.Chunk.Height
	if s.straddles(k, end) {
		all = append(all, part{rows: pyramid.Span{Lo: end - 2, Hi: end}, rim: true})
	}
	return all
}

// hasFragment reports whether a chunk row of a reduced level needs anything of chunk row k.From above it.
func (s Shape) hasFragment(k Key) bool {
	if s.isEmpty(k.source()) || s.columnsOf(k).Len() == 0 {
		return false
	}
	if s.SourcePlanes(k.Level, s.PlanesOf(k.ChunkRow)).Intersect(s.PlanesOf(k.source())).Len() == 0 {
		return false
	}
	return s.RowsOf(k).Len() > 0 || s.straddles(k, k.From*s.Chunk.Height) || s.straddles(k, (k.From+1)*s.Chunk.Height)
}

func (s Shape) lacksFragment(k Key) bool { return !s.hasFragment(k) }

// Fragments returns the keys of the fragments from which a chunk row is made, from top to bottom,
// and then by slab. So the rims of a row follow each other. Level 0 has none.
func (s Shape) Fragments(b ChunkRow) (keys []Key) {
	if b.Level == 0 {
		return nil
	}
	rows, planes := moved(s.Needs(b), -s.Margin(b.Level).Height), s.SourcePlanes(b.Level, s.PlanesOf(b))
	half, each, sections := s.Chunk.Height/2, s.ChunkRows(b.Level-1), s.sourceSections(b)
	for row := max(0, rows.Lo) / half; row*half <= rows.Hi && row < each; row++ {
		for slab := s.SlabOf(planes.Lo); slab <= s.SlabOf(planes.Hi-1); slab++ {
			for section := sections.Lo; section < sections.Hi; section++ {
				keys = append(keys, Key{b, s.join(b.Level-1, slab, row, section)})
			}
		}
	}
	return slices.DeleteFunc(keys, s.lacksFragment)
}

// products returns the fragments that a chunk row makes.
func (s Shape) products(b ChunkRow) (keys []Key) {
	next := b.Level + 1
	if next == len(s.Levels) {
		return nil
	}
	ownSlab, ownRow := s.split(b)
	slabs, each, sections := one(ownSlab), s.ChunkRows(next), s.productSections(b)
	if s.Depth(next) < s.Depth(b.Level) {
		slabs = pyramid.Span{Lo: max(0, ownSlab/2-1), Hi: min(ownSlab/2+1, s.Slabs(next))}
	}
	for slab := slabs.Lo; slab < slabs.Hi; slab++ {
		for row := max(0, ownRow/2-1); row < min(ownRow/2+2, each); row++ {
			for section := sections.Lo; section < sections.Hi; section++ {
				keys = append(keys, Key{ChunkRow{b.Plane, next, s.join(next, slab, row, section)}, b.Row})
			}
		}
	}
	return slices.DeleteFunc(keys, s.lacksFragment)
}
