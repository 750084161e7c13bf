package cascade

import (
	"halorun/internal/codec/pyramid"
	"halorun/internal/rowset"
	"halorun/internal/samples"
	"halorun/kernels"
)

// This file saves work in chunk rows that are partly empty space. The live columns are those that
// are read to encode the occupied chunks, or to reduce the occupied pixels. Only they need to be
// copied to the sheet.

// mostRuns limits the runs of columns that a thread reduces in a row, since each takes a reducer.
const mostRuns = mostReducers / 2

// spare makes the thread leave out the empty columns of a chunk row that it begins. Its fragments still have all columns,
// so checkpoints do not depend on what is known about empty space.
func (l *Thread) spare(b ChunkRow) {
	p := l.p
	l.sheet.live, l.toReduce = nil, nil
	if p.empty == nil || p.Disjoint {
		return
	}
	l.sheet.live, l.toReduce = p.liveColumns(b)
	if b.Level == 0 && l.following().Lo < l.sheet.rows.Hi { // the next chunk row gets its first rows from this sheet
		next, _ := p.liveColumns(ChunkRow{Row: b.Row + p.Sections()})
		l.sheet.live = rowset.Union(l.sheet.live, next)
	}
}

// liveColumns returns the columns of a chunk row that are read, and those of the next level that must be computed.
func (p Pyramid) liveColumns(b ChunkRow) (live, reduced rowset.Set) {
	all := kernels.Rows(p.NeedsColumns(b))
	var own rowset.Set
	for _, run := range p.empty.occupied[b.Level][b.Row] {
		if len(own) > 0 && run.Lo-own[len(own)-1].Hi < all.Len()/mostRuns {
			run.Lo = own[len(own)-1].Hi
		}
		own = own.With(run)
	}
	reduced = p.reducedFrom(b.Level, own)
	for _, run := range reduced {
		live = live.With(kernels.Rows(p.SourceColumns(b.Level, pyramid.Span(run), p.Samples.Grain())))
	}
	chunks := p.chunks(b)
	for x := chunks.Lo; x < chunks.Hi; x++ {
		columns := kernels.Rows(p.Columns(b.Level, x))
		if len(own.Within(columns)) > 0 {
			live = live.With(columns)
		}
	}
	return live.Within(all), reduced
}

// copyLive copies b into the sheet's memory from an offset on. It leaves out the columns that are
// not live.
// It returns how many bytes of b fall into the memory; the rest belongs in the scratch file.
func (s *sheet) copyLive(at int, b []byte) int {
	memory := s.memory[:s.fit*s.rowBytes]
	if s.live == nil || at+len(b) > len(memory) {
		return copy(memory[min(at, len(memory)):], b)
	}
	size, given := s.rowBytes/s.columns.Len(), pyramid.Span{Lo: at, Hi: at + len(b)}
	for row := at - at%s.rowBytes; row < given.Hi; row += s.rowBytes {
		left := row - s.columns.Lo*size
		for _, run := range s.live {
			part := given.Intersect(pyramid.Span{Lo: left + run.Lo*size, Hi: left + run.Hi*size})
			if part.Len() > 0 {
				copy(memory[part.Lo:part.Hi], b[part.Lo-at:])
			}
		}
	}
	return len(b)
}

// liveRow makes row y of a fragment's part. It reduces only the columns in l.toReduce, and fills
// the others with the blank pixel. If l.toReduce is nil, it makes all columns from the sheet.
func (l *Thread) liveRow(dst []byte, wanted reduction, p part, y int) error {
	if l.toReduce == nil {
		return l.partRow(dst, wanted, p, y)
	}
	samples.Repeat(dst, l.p.empty.blank[wanted.level])
	first, size := wanted.columns.Lo, l.p.PixelBytes()
	for _, run := range l.toReduce.Within(kernels.Rows(wanted.columns)) {
		if err := l.partRow(dst[(run.Lo-first)*size:(run.Hi-first)*size], reduction{wanted.level, pyramid.Span(run)}, p, y); err != nil {
			return err
		}
	}
	return nil
}
