package raster

import (
	"cmp"
	"image"
	"io/fs"
	"slices"

	"halorun/internal/raster/bands"
	"halorun/internal/storage"
)

// blocks is the access to a picture that is decoded in strips or tiles.
type blocks struct {
	bands.Grid                                    // zero if single rows cost no more than whole blocks
	read       func(x, y int, dst [][]byte) error // decodes the blocks under an area
	advise     adviser                            // may be nil
	work       int64                              // memory of a call of read
	keeps      int64                              // the most memory that read keeps between calls, out of Options.Memory
	packed     bool                               // they are compressed
	inOrder    bool                               // rows should be read from top to bottom
}

// source describes all columns of a picture to a cache.
func (b *blocks) source(in Info) bands.Source {
	src := bands.Source{Grid: b.Grid, Columns: bands.Span{Hi: in.Width}, PixelBytes: in.PixelBytes(), Read: b.read, Work: b.work}
	if b.Any() && !b.inOrder {
		src.Advise = b.advise
	}
	return src
}

// setBlocks completes the header of a picture that is decoded in blocks.
func (h *header) setBlocks(b *blocks) {
	src, all := b.source(h.Info), []bands.Span{{Hi: h.Height}}
	h.blocks, h.takes = b, need{b.work, b.work}
	if b.Any() {
		h.takes = need{src.Least() + src.BandBytes(), src.Least()}
	}
	if b.Any() || b.work > uncheckedBytes {
		h.need = h.takes
	}
	h.stream = func(r budget) (Stream, error) {
		cache := bands.New(src, all, r.memory, r.scratch)
		return &blockStream{cache: cache, take: cache.Reader(all)}, nil
	}
}

// blockStream delivers all rows of blocks.
type blockStream struct {
	cache *bands.Cache
	take  func(y int, dst [][]byte) error
	next  int
}

func (s *blockStream) ReadRows(dst [][]byte) error {
	s.next += len(dst)
	return s.take(s.next-len(dst), dst)
}

func (s *blockStream) Close() error {
	s.cache.Close(fs.ErrClosed)
	return nil
}

// mirrored returns the blocks of the upright picture, for the orientations 2 to 4.
func (b blocks) mirrored(from *Reader, orientation int) *blocks {
	b.read = func(x, y int, dst [][]byte) error { return from.readMirrored(orientation, x, y, dst) }
	b.advise = from.adviseMirrored(orientation)
	if b.Any() && mirrors(orientation) {
		b.Left = (b.Width - from.info.Width%b.Width) % b.Width
	}
	if b.Any() && orientation > 2 {
		b.Top = (b.Height - from.info.Height%b.Height) % b.Height
	}
	return &b
}

// transposed returns the tiles of the upright picture, for the orientations 5 to 8.
func (b blocks) transposed(from *Reader, orientation int) *blocks {
	stored, n := b.mirrored(from, [...]int{1, 4, 3, 2}[orientation-transposed]), from.info.PixelBytes()
	b.Grid = bands.Grid{Width: stored.Height, Height: stored.Width, Left: stored.Top, Top: stored.Left}
	if stored.advise != nil {
		b.advise = func(a image.Rectangle, v *storage.Advice) {
			stored.advise(image.Rect(a.Min.Y, a.Min.X, a.Max.Y, a.Max.X), v)
		}
	}
	b.read = func(x, y int, dst [][]byte) error {
		width, stride := len(dst[0])/n, len(dst)*n
		tile := make([]byte, min(width, b.Width)*stride)
		for at := 0; at < width; {
			columns := min(width, stored.Around(bands.Span{Lo: x + at, Hi: x + at + 1}).Hi-x) - at
			if err := stored.read(y, x+at, slices.Collect(slices.Chunk(tile[:columns*stride], stride))); err != nil {
				return err
			}
			for i, row := range dst {
				for c := range n {
					for k := range columns {
						row[(at+k)*n+c] = tile[k*stride+i*n+c]
					}
				}
			}
			at += columns
		}
		return nil
	}
	return &b
}

// Cache returns a cache for the given rows and columns, which decodes each block once. It takes the given
// memory, or Options.Memory for 0. The columns must be as for ReadPart.
func (r *Reader) Cache(wanted []bands.Span, columns bands.Span, memory int64) *bands.Cache {
	src := bands.Source{PixelBytes: r.info.PixelBytes()}
	memory = cmp.Or(memory, r.budget.memory)
	if b := r.access.blocks; b != nil && b.Any() {
		src, memory = b.source(r.info), memory-min(b.keeps, memory/2)
	} else if grid := r.grid(); grid.Any() {
		src.Grid, src.Advise = grid, r.adviser()
	}
	src.Columns, src.Read, src.Gap = columns, r.ReadPart, r.gap(columns.Hi-columns.Lo)
	return bands.New(src, wanted, memory, r.budget.scratch)
}
