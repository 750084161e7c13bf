package raster

import (
	"cmp"
	"image"
	"io/fs"
	"slices"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/storage"
)

// chunks is the access to a picture that is decoded in strips or tiles.
type chunks struct {
	chunkrows.Grid                                    // zero if single rows cost no more than whole chunks
	read           func(x, y int, dst [][]byte) error // decodes the chunks under an area
	prefetch       prefetcher                         // may be nil
	work           int64                              // memory of a call of read
	keeps          int64                              // the most memory that read keeps between calls, out of Options.Memory
	packed         bool                               // they are compressed
	inOrder        bool                               // rows should be read from top to bottom
	// stored, unless nil, returns areas outside of which all pixels are the same, if it knows them. They may overlap.
	stored func() (areas []image.Rectangle, known bool)
}

// source describes all columns of a picture to a cache.
func (b *chunks) source(in Info) chunkrows.Source {
	src := chunkrows.Source{Grid: b.Grid, Columns: chunkrows.Span{Hi: in.Width}, PixelBytes: in.PixelBytes(), Read: b.read, Work: b.work}
	if b.Any() && !b.inOrder {
		src.Prefetch = b.prefetch
	}
	return src
}

// setChunks completes the header of a picture that is decoded in chunks.
func (h *header) setChunks(b *chunks) {
	src, all := b.source(h.Info), []chunkrows.Span{{Hi: h.Height}}
	h.chunks, h.takes = b, need{b.work, b.work}
	if b.Any() {
		h.takes = need{src.Least() + src.ChunkRowBytes(), src.Least()}
	}
	if b.Any() || b.work > uncheckedBytes {
		h.need = h.takes
	}
	h.stream = func(r budget) (Stream, error) {
		cache := chunkrows.New(src, all, r.memory, r.scratch)
		return &chunkStream{cache: cache, take: cache.Reader(all)}, nil
	}
}

// chunkStream delivers all chunk rows.
type chunkStream struct {
	cache *chunkrows.Cache
	take  func(y int, dst [][]byte) error
	next  int
}

func (s *chunkStream) ReadRows(dst [][]byte) error {
	s.next += len(dst)
	return s.take(s.next-len(dst), dst)
}

func (s *chunkStream) Close() error {
	s.cache.Close(fs.ErrClosed)
	return nil
}

// mirrored returns the chunks of the upright picture, for the orientations 2 to 4.
func (b chunks) mirrored(from *Reader, orientation int) *chunks {
	b.read = func(x, y int, dst [][]byte) error { return from.readMirrored(orientation, x, y, dst) }
	b.prefetch, b.stored = from.prefetchMirrored(orientation), nil
	if b.Any() && mirrors(orientation) {
		b.Left = (b.Width - from.info.Width%b.Width) % b.Width
	}
	if b.Any() && orientation > 2 {
		b.Top = (b.Height - from.info.Height%b.Height) % b.Height
	}
	return &b
}

// transposed returns the tiles of the upright picture, for the orientations 5 to 8.
func (b chunks) transposed(from *Reader, orientation int) *chunks {
	stored, n := b.mirrored(from, [...]int{1, 4, 3, 2}[orientation-transposed]), from.info.PixelBytes()
	b.Grid = chunkrows.Grid{Width: stored.Height, Height: stored.Width, Left: stored.Top, Top: stored.Left}
	b.stored = nil
	if stored.prefetch != nil {
		b.prefetch = func(a image.Rectangle, v *storage.Prefetch) {
			stored.prefetch(image.Rect(a.Min.Y, a.Min.X, a.Max.Y, a.Max.X), v)
		}
	}
	b.read = func(x, y int, dst [][]byte) error {
		width, stride := len(dst[0])/n, len(dst)*n
		tile := make([]byte, min(width, b.Width)*stride)
		for at := 0; at < width; {
			columns := min(width, stored.Around(chunkrows.Span{Lo: x + at, Hi: x + at + 1}).Hi-x) - at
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

// Cache returns a cache for the given rows and columns, which decodes each chunk once. It takes the given
// memory, or Options.Memory for 0. The columns must be as for ReadPart.
func (r *Reader) Cache(wanted []chunkrows.Span, columns chunkrows.Span, memory int64) *chunkrows.Cache {
	src := chunkrows.Source{PixelBytes: r.info.PixelBytes()}
	memory = cmp.Or(memory, r.budget.memory)
	if b := r.access.chunks; b != nil && b.Any() {
		src, memory = b.source(r.info), memory-min(b.keeps, memory/2)
	} else if grid := r.Reading().Chunks; grid.Any() {
		src.Grid, src.Prefetch = grid, r.prefetcher()
	}
	src.Columns, src.Read, src.Gap = columns, r.ReadPart, r.gap(columns.Hi-columns.Lo)
	return chunkrows.New(src, wanted, memory, r.budget.scratch)
}
