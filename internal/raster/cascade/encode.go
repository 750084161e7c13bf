package cascade

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"

	"halorun/internal/codec/pyramid"
	"halorun/kernels"
)

// A window is the part of a chunk row that is read from the scratch file at a time. It takes a call for each row. Within
// these limits, it has the size of the sheet's memory.
const leastWindowBytes, windowBytes = 2 << 20, 8 << 20

// encode encodes the band on the sheet, and keeps the chunks after the last one. The item's first page has the sizes of
// their pieces.
func (l *Thread) encode(ctx context.Context) (err error) {
	p, b, it := l.p, l.work.ChunkRow, new(item)
	defer func() {
		if err != nil {
			l.c.free(it)
		}
	}()
	planes, rows := p.PlanesOf(b), l.chunkRows().Intersect(l.work.band)
	whole := rows == l.chunkRows()
	across, n, first := p.chunks(b).Len(), p.PixelBytes(), l.sheet.columns.Lo
	sizes, chunk := make([]uint32, across*p.Pieces), make([][]byte, planes.Len()*rows.Len())
	var window [][]byte
	var held pyramid.Span // columns of the window
	most := min(max(l.sheet.budget, leastWindowBytes), windowBytes)
	l.page = l.page[:0]
	for x := range across {
		at := p.chunk(b, x)
		columns := p.Columns(b.Level, at.Column)
		if columns.Hi > held.Hi {
			last := at.Column + min(max(1, most/int(p.ChunkBytes())), across-x) - 1
			held = pyramid.Span{Lo: columns.Lo, Hi: p.Columns(b.Level, last).Hi}
			if window, err = l.sheet.area(planes, rows, (held.Lo-first)*n, (held.Hi-first)*n); err != nil {
				return err
			}
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		for i, row := range window {
			chunk[i] = row[(columns.Lo-held.Lo)*n : (columns.Hi-held.Lo)*n]
		}
		if whole {
			l.page, err = l.appendChunk(l.page, sizes[x*p.Pieces:][:p.Pieces], at, chunk)
		} else {
			l.page, err = l.appendBand(l.page, sizes[x*p.Pieces:][:p.Pieces], x, chunk)
		}
		if err != nil {
			return err
		}
		if len(l.page) >= pageBytes || len(l.page) > 0 && x == across-1 {
			if err = l.c.grow(it, l.page); err != nil {
				return err
			}
			l.page = l.page[:0]
		}
	}
	if !l.atLastBand() {
		return nil
	}
	table, _ := binary.Append(nil, binary.LittleEndian, sizes) // numbers have a fixed size
	if err = l.c.grow(it, table); err != nil {
		return err
	}
	last := len(it.pages) - 1
	it.pages = append([]int{it.pages[last]}, it.pages[:last]...)
	l.c.add(b.Chunks(), it)
	return nil
}

// appendChunk appends an encoded chunk to dst, and sets the sizes of its pieces. A chunk whose
// pixels are all the same comes from a cache.
func (l *Thread) appendChunk(dst []byte, sizes []uint32, at pyramid.Chunk, rows [][]byte) ([]byte, error) {
	pixel := l.onlyPixel(at, rows)
	if pixel == nil {
		return l.p.Encode(dst, sizes, at, rows)
	}
	chunk, err := l.c.constants.encode(l.p, at, pixel)
	copy(sizes, chunk.sizes)
	return append(dst, chunk.bytes...), err
}

// onlyPixel returns the pixel of a chunk on the sheet, or nil if its pixels differ.
func (l *Thread) onlyPixel(at pyramid.Chunk, rows [][]byte) []byte {
	if l.sheet.live != nil && !l.sheet.live.Has(kernels.Rows(l.p.Columns(at.Level, at.Column))) {
		return l.p.empty.blank[at.Level]
	}
	first, size := rows[0], l.p.PixelBytes()
	if !bytes.HasPrefix(first, first[size:]) || slices.ContainsFunc(rows, func(row []byte) bool { return !bytes.Equal(row, first) }) {
		return nil
	}
	return first[:size]
}

// appendBand encodes the band of chunk x. After the last band it appends the chunk, as appendChunk does.
func (l *Thread) appendBand(dst []byte, sizes []uint32, x int, rows [][]byte) (_ []byte, err error) {
	if x == len(l.begun) {
		l.begun = append(l.begun, nil)
	}
	all, chunk := l.chunkRows(), l.begun[x]
	if l.work.band.Lo == all.Lo {
		chunk = chunk[:0]
	}
	l.begun[x], err = l.p.Container.(pyramid.Banded).EncodeBand(chunk, all.Len(), l.work.band.Lo-all.Lo, rows)
	if l.work.band.Hi < all.Hi {
		return dst, err
	}
	sizes[0] = uint32(len(l.begun[x]))
	return append(dst, l.begun[x]...), err
}
