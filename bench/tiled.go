package bench

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"os"
	"runtime"

	"golang.org/x/sync/errgroup"

	"halorun/internal/codec/jpeg"
)

const (
	tileSide    = 256
	tileQuality = 80
	tilesAtOnce = 64
)

// PaintTiled paints the image as slide scanners store theirs: a BigTIFF of JPEG tiles.
func (s Size) PaintTiled(ctx context.Context, name string) (err error) {
	encoder, err := jpeg.NewEncoder(jpeg.Options{Width: tileSide, Height: tileSide, Channels: 3, Quality: tileQuality})
	if err != nil {
		return err
	}
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	p, across := newPainter(s.Width), (s.Width+tileSide-1)/tileSide
	count := across * ((s.Height + tileSide - 1) / tileSide)
	offsets, sizes := make([]uint64, count), make([]uint64, count)
	at := len(s.tiledHeader(offsets, sizes))
	for first := 0; first < count; first += tilesAtOnce {
		tiles := make([]bytes.Buffer, min(tilesAtOnce, count-first))
		var g errgroup.Group
		g.SetLimit(runtime.GOMAXPROCS(0))
		for i := range tiles {
			g.Go(func() error { return p.tile(&tiles[i], encoder, (first+i)%across*tileSide, (first+i)/across*tileSide) })
		}
		if err := errors.Join(g.Wait(), context.Cause(ctx)); err != nil {
			return err
		}
		for i, tile := range tiles {
			if _, err := f.WriteAt(tile.Bytes(), int64(at)); err != nil {
				return err
			}
			offsets[first+i], sizes[first+i], at = uint64(at), uint64(tile.Len()), at+tile.Len()
		}
	}
	_, err = f.WriteAt(s.tiledHeader(offsets, sizes), 0)
	return err
}

// tile paints and encodes the tile whose first pixel is at x, y.
func (p *painter) tile(to *bytes.Buffer, e *jpeg.Encoder, x, y int) error {
	w, rows := e.NewWriter(to), rowBlock(3*tileSide, e.SegmentRows())
	err := w.Begin()
	var segment []byte
	for top := 0; top < tileSide && err == nil; top += len(rows) {
		for i, row := range rows {
			p.part(x, y+top+i, row)
		}
		if segment, err = e.Encode(segment[:0], top, rows); err == nil {
			err = w.WriteSegment(segment)
		}
	}
	if err != nil {
		return err
	}
	return w.Finish()
}

// tiledHeader returns all bytes before the first tile.
func (s Size) tiledHeader(offsets, sizes []uint64) []byte {
	const short, long, long8 = 3, 4, 16
	const tables = 16 // after the signature and the directory's offset
	type entry struct {
		Tag, Type    uint16
		Count, Value uint64
	}
	n := uint64(len(offsets))
	offsetsAt, sizesAt := uint64(tables), tables+8*n
	if n == 1 { // a single value is in its entry
		offsetsAt, sizesAt = offsets[0], sizes[0]
	}
	entries := []entry{
		{256, long, 1, uint64(s.Width)},
		{257, long, 1, uint64(s.Height)},
		{258, short, 3, 8<<32 | 8<<16 | 8}, // bits per sample
		{259, short, 1, 7},                 // JPEG
		{262, short, 1, 6},                 // YCbCr
		{277, short, 1, 3},                 // samples per pixel
		{322, short, 1, tileSide},
		{323, short, 1, tileSide},
		{324, long8, n, offsetsAt},
		{325, long8, n, sizesAt},
	}
	b := []byte("II+\x00\x08\x00\x00\x00")
	for _, part := range []any{tables + 16*n, offsets, sizes, uint64(len(entries)), entries, uint64(0)} {
		b, _ = binary.Append(b, binary.LittleEndian, part) // all have fixed sizes
	}
	return b
}
