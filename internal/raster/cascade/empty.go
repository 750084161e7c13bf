package cascade

import (
	"bytes"
	"slices"

	"halorun/internal/codec/pyramid"
	"halorun/internal/rowset"
	"halorun/kernels"
)

// emptiness says where the chunk rows of an image have other pixels than the blank one.
type emptiness struct {
	occupied []map[int]rowset.Set // columns, by level and ChunkRow.Row
	blank    [][]byte             // by level
}

// LeaveEmpty says that all pixels of an image are blank, except the occupied ones. Chunk rows of empty space then need
// not be made, and have no items. It must be called before a Cascade is made.
func (s *Planes) LeaveEmpty(occupied kernels.Sparse, blank []byte) {
	p := s.Of(0)
	e := &emptiness{blank: [][]byte{blank}}
	for level := range p.Levels {
		e.occupied = append(e.occupied, make(map[int]rowset.Set))
		if level > 0 {
			e.blank = append(e.blank, p.reducedPixel(level-1, e.blank[level-1]))
		}
	}
	add := func(b ChunkRow, columns rowset.Set) {
		columns = columns.Within(kernels.Rows(p.NeedsColumns(b)))
		if len(columns) > 0 {
			e.occupied[b.Level][b.Row] = rowset.Union(e.occupied[b.Level][b.Row], columns)
		}
	}
	for row := range p.count(0) {
		b := ChunkRow{Row: row}
		add(b, occupied(kernels.Rows(p.Needs(b))))
	}
	for level, rows := range e.occupied {
		for row, columns := range rows {
			b := ChunkRow{Level: level, Row: row}
			for _, k := range p.products(b) {
				for _, run := range p.reducedFrom(level, columns) {
					add(k.ChunkRow, rowset.Set{kernels.Rows(moved(pyramid.Span(run), p.Margin(k.Level).Width))})
				}
			}
		}
	}
	p.empty = e
}

// reducedFrom returns the columns of the next level that depend on some of a level, in whole grains.
func (p Pyramid) reducedFrom(level int, columns rowset.Set) (next rowset.Set) {
	if level+1 == len(p.Levels) {
		return nil
	}
	grain := p.Samples.Grain()
	for _, run := range columns {
		grains := kernels.Rows{Lo: (run.Lo/2 - 1) / grain * grain, Hi: (run.Hi/2 + grain) / grain * grain}
		next = next.With(grains.Clamp(p.Rounding.Half(p.Levels[level].Width)))
	}
	return next
}

// reducedPixel returns what a constant area of a level becomes in the next one. The weights of a pixel depend on its
// place, but the average of equal samples does not.
func (p Pyramid) reducedPixel(level int, pixel []byte) []byte {
	columns := pyramid.Span{Hi: min(p.Samples.Grain(), p.Rounding.Half(p.Levels[level].Width))}
	row := bytes.Repeat(pixel, p.SourceColumns(level, columns, p.Samples.Grain()).Len())
	src := slices.Repeat([][]byte{row}, p.Rounding.Sources(one(0), p.Levels[level].Height).Len())
	reduced := make([]byte, len(row))
	p.ReducerOf(p.Samples, p.Filter, level, columns).Row(reduced, 0, src)
	return reduced[:len(pixel)]
}

func (s Shape) isEmpty(b ChunkRow) bool {
	return s.empty != nil && len(s.empty.occupied[b.Level][b.Row]) == 0
}

// IsEmpty reports whether a chunk row is empty space. Every Cascade can give its chunks.
func (s *Planes) IsEmpty(b ChunkRow) bool { return s.Of(b.Plane).isEmpty(b) }

// emptyChunks returns the encoded chunks of an empty chunk row.
func (c *Cascade) emptyChunks(b ChunkRow) (all []encodedChunk, err error) {
	p := c.Of(b.Plane)
	for x := range p.chunks(b).Len() {
		chunk, err := c.constants.encode(p, p.chunk(b, x), p.empty.blank[b.Level])
		if err != nil {
			return nil, err
		}
		all = append(all, chunk)
	}
	return all, nil
}

// emptyPages yields the encoded chunks of an empty chunk row, several at a time.
func (c *Cascade) emptyPages(b ChunkRow) Pages {
	return func(yield func([]byte, error) bool) {
		chunks, err := c.emptyChunks(b)
		var page []byte
		for _, chunk := range chunks {
			if len(page) >= pageBytes {
				if !yield(page, nil) {
					return
				}
				page = page[:0]
			}
			page = append(page, chunk.bytes...)
		}
		if len(page) > 0 || err != nil {
			yield(page, err)
		}
	}
}
