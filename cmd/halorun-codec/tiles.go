package main

import (
	"runtime"
	"slices"
	"unsafe"

	"halorun/internal/codec/heif"
	"halorun/internal/codec/hevc"
	"halorun/kernels/orient"
)

// tiles is a HEIC that package hevc has decoded.
type tiles struct {
	*heif.Grid
	images   []*hevc.Image
	matrices []*hevc.Matrix
	wanted
}

// decodeTiles decodes a HEIC on all processors, with the pixels of decodeHEIC. It returns nil for
// images that only decodeHEIC can decode or refuse.
func decodeTiles(m *heif.Image, w wanted) *decodedImage {
	g := m.Grid(w.alpha)
	const leastTile = 64 * 64 // the headers of smaller ones could take more memory than their samples
	if g == nil || len(g.Tiles) > 1 && g.TileWidth*g.TileHeight < leastTile {
		return nil
	}
	const mostThreads = 8 // each rank of a host may have such a process
	n, threads := len(g.Tiles), min(runtime.GOMAXPROCS(0), mostThreads)
	t := &tiles{g, make([]*hevc.Image, n), make([]*hevc.Matrix, n), w}
	// The first tile says how much memory each one needs.
	if !t.parse(m, 0) {
		return nil
	}
	each := t.images[0].Samples()
	bytes := 2 * int64(n) * int64(each)
	if bytes > m.ModuleMemory()/2 {
		return nil
	}
	memory, err := newMemory(bytes + 64<<10) // it is rounded down to whole pages
	if err != nil {
		return nil
	}
	samples := unsafe.Slice((*uint16)(unsafe.Pointer(&memory[0])), n*each)
	decodeTile := func(i int) bool {
		return (i == 0 || t.parse(m, i)) && t.images[i].Samples() <= each &&
			t.images[i].Decode(samples[i*each:][:each], max(1, threads/n))
	}
	if !hevc.Each(n, threads, func() func(int) bool { return decodeTile }) {
		memory.Free()
		return nil
	}
	return &decodedImage{m.Width, m.Height, t.newPainter, memory}
}

// parse reads the headers of a tile, and reports whether package hevc gives libheif's pixels for it.
func (t *tiles) parse(m *heif.Image, i int) bool {
	tile := t.Tiles[i]
	p := hevc.Parse(m.Units(tile))
	if p == nil || p.Width != t.TileWidth || p.Height != t.TileHeight || (p.Depth > 8 && t.HasMirror && t.bytes == 1) {
		return false
	}
	if !tile.HasMatrix {
		tile.Matrix, tile.FullRange = p.Matrix, p.FullRange
	}
	t.images[i], t.matrices[i] = p, hevc.NewMatrix(tile.Matrix, tile.FullRange, p.Depth)
	return t.matrices[i] != nil
}

func (t *tiles) newPainter() painter {
	colours, pixel := hevc.Painter{Deep: t.bytes == 2}, 3*t.bytes
	var parts [][]byte
	var upright band
	return func(rows [][]byte, top int) {
		c, painted := t.Source(0, top, len(rows[0])/pixel, len(rows)), rows
		if t.Transposes {
			painted = upright.rows(pixel*c.Width, c.Height)
		} else if t.Flips {
			painted = slices.Clone(rows)
			slices.Reverse(painted)
		}
		for y, nextY := c.Y, 0; y < c.Y+c.Height; y = nextY {
			nextY = min((y/t.TileHeight+1)*t.TileHeight, c.Y+c.Height)
			for x, nextX := c.X, 0; x < c.X+c.Width; x = nextX {
				nextX = min((x/t.TileWidth+1)*t.TileWidth, c.X+c.Width)
				parts = parts[:0]
				for _, row := range painted[y-c.Y : nextY-c.Y] {
					parts = append(parts, row[pixel*(x-c.X):pixel*(nextX-c.X)])
				}
				i := y/t.TileHeight*t.Columns + x/t.TileWidth
				colours.Paint(parts, t.images[i], t.matrices[i], x%t.TileWidth, y%t.TileHeight)
			}
		}
		if t.Transposes {
			orient.Transpose(rows, painted, pixel, t.Mirrors, t.Flips)
		} else if t.Mirrors {
			for _, row := range rows {
				orient.Reverse(row, pixel)
			}
		}
	}
}
