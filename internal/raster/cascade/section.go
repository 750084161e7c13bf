package cascade

import (
	"halorun/internal/codec/pyramid"
	"halorun/kernels"
)

// sections returns how many a level has.
func (s Shape) sections(level int) int {
	if s.Section == 0 {
		return 1
	}
	return (s.Levels[level].Width-1)/s.Section + 1
}

// Sections returns how many level 0 has.
func (s Shape) Sections() int { return s.sections(0) }

// sectionOf returns the section of a chunk row.
func (s Shape) sectionOf(b ChunkRow) int { return b.Row % s.sections(b.Level) }

// InSection returns a chunk row of the first slab of level 0.
func (s Shape) InSection(section, row int) ChunkRow { return ChunkRow{Row: row*s.Sections() + section} }

// MadeFrom returns the rows from which a run of whole chunk rows of level 0 is made.
func (s Shape) MadeFrom(run kernels.Rows) kernels.Rows {
	first, last := s.InSection(0, run.Lo/s.Chunk.Height), s.InSection(0, (run.Hi-1)/s.Chunk.Height)
	return kernels.Rows{Lo: s.Needs(first).Lo, Hi: s.Needs(last).Hi}
}

// own returns the columns of a chunk row, without overlap.
func (s Shape) own(b ChunkRow) pyramid.Span {
	all := pyramid.Span{Hi: s.Levels[b.Level].Width}
	if s.Section == 0 {
		return all
	}
	first := s.sectionOf(b) * s.Section
	return all.Intersect(pyramid.Span{Lo: first, Hi: first + s.Section})
}

// chunks returns the columns of a chunk row's chunks.
func (s Shape) chunks(b ChunkRow) pyramid.Span {
	own := s.own(b)
	return pyramid.Span{Lo: own.Lo / s.Chunk.Width, Hi: (own.Hi-1)/s.Chunk.Width + 1}
}

// reducedColumns returns the columns of the next level that a chunk row makes.
func (s Shape) reducedColumns(b ChunkRow) pyramid.Span {
	if b.Level+1 == len(s.Levels) {
		return pyramid.Span{}
	}
	own := s.own(b)
	return pyramid.Span{Lo: own.Lo / 2, Hi: min((own.Hi+1)/2, s.Levels[b.Level+1].Width)}
}

// NeedsColumns returns the columns from which a chunk row is made.
func (s Shape) NeedsColumns(b ChunkRow) pyramid.Span {
	chunks, next := s.chunks(b), s.reducedColumns(b)
	columns := pyramid.Span{Lo: s.Columns(b.Level, chunks.Lo).Lo, Hi: s.Columns(b.Level, chunks.Hi-1).Hi}
	columns.Hi = max(columns.Hi, s.own(b).Hi) // rows come whole, even if the last chunk ends earlier
	if next.Len() > 0 {
		columns.Hi = max(columns.Hi, s.SourceColumns(b.Level, next, s.Grain).Hi)
	}
	return columns
}

// columnsOf returns the columns that a fragment is for.
func (s Shape) columnsOf(k Key) pyramid.Span {
	return moved(s.NeedsColumns(k.ChunkRow), -s.Margin(k.Level).Width).Intersect(s.reducedColumns(k.source()))
}

// sourceSections returns the sections of the level above that a chunk row may have fragments from.
func (s Shape) sourceSections(b ChunkRow) pyramid.Span {
	own := s.sectionOf(b)
	return pyramid.Span{Lo: 2*own - 1, Hi: 2*own + 3}.Intersect(pyramid.Span{Hi: s.sections(b.Level - 1)})
}

// productSections returns the sections of the next level that a chunk row may make fragments for.
func (s Shape) productSections(b ChunkRow) pyramid.Span {
	own := s.sectionOf(b)
	return pyramid.Span{Lo: own/2 - 1, Hi: own/2 + 2}.Intersect(pyramid.Span{Hi: s.sections(b.Level + 1)})
}
