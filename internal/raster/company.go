package raster

import (
	"errors"
	"image"
	"io/fs"
	"slices"

	"halorun/internal/codec/metadata"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
	"halorun/kernels"
)

// company is the partners of one plane, on its grid. It puts their samples into that plane's pixels, as
// kernels.Partner describes.
type company struct{ views []partnerView }

type partnerView struct {
	*Reader
	of  *partner
	own bool // it serves only this plane
}

// areaReader reads the area whose top left pixel is at x and y.
type areaReader = func(x, y int, dst [][]byte) error

func (c *company) describe() (all kernels.Partners) {
	for _, v := range c.views {
		all = append(all, v.describe())
	}
	return all
}

func (c *company) close() {
	for _, v := range c.views {
		if v.own {
			v.Close()
		}
	}
}

// decoded returns the pixels that were decoded for this plane alone.
func (c *company) decoded() (pixels int64) {
	for _, v := range c.views {
		if v.own {
			pixels += v.Decoded()
		}
	}
	return pixels
}

// prefetch implements chunks.prefetch.
func (c *company) prefetch(area image.Rectangle, to *storage.Prefetch) {
	for _, v := range c.views {
		v.Prefetch(area, to)
	}
}

// fill reads an area of a plane, whose pixels have a size, with its partners. read has a function for the plane, and then for
// each view. Each of them fills a stretch of all rows. So a row is interleaved at once, while it is in the processor's cache.
func (c *company) fill(read []areaReader, size, x, y int, dst [][]byte) error {
	edges := []int{0, size} // of the parts of a pixel
	for i, v := range c.views {
		edges = append(edges, edges[i+1]+v.info.PixelBytes())
	}
	whole := edges[len(read)]
	width, stretches := len(dst[0])/whole, make([][]byte, len(dst))
	for part := range read {
		for i, row := range dst {
			stretches[i] = slices.Clip(row[width*edges[part] : width*edges[part+1]])
		}
		err := read[part](x, y, stretches)
		if inner, ok := errors.AsType[*InputError](err); ok && part > 0 {
			return &InputError{Err: c.views[part-1].of.Blame(inner.Err)}
		} else if err != nil {
			return err
		}
	}
	held := cellBuffer(width * whole)
	defer recycleCell(held)
	for _, row := range dst {
		copy(held, row)
		for part := range read {
			lo, hi := edges[part], edges[part+1]
			rowbuf.Spread(row[lo:], held[width*lo:width*hi], hi-lo, whole)
		}
	}
	return nil
}

// readColumns is ReadPart for any columns.
func (r *Reader) readColumns(x, y int, dst [][]byte) error {
	size := r.info.PixelBytes()
	if len(dst[0]) == r.info.Width*size || r.Reading().Parts {
		return r.ReadPart(x, y, dst)
	}
	rows := rowbuf.New(len(dst), r.info.Width*size)
	err := r.ReadRows(y, rows)
	for i, row := range rows {
		copy(dst[i], row[x*size:])
	}
	return err
}

// join returns the Reader of a plane together with its partners. It takes over both.
func (c *company) join(plane *Reader) *Reader {
	r := &Reader{
		name: plane.name, file: plane.file, root: plane.root, manyFiles: true, size: plane.size,
		info: plane.info, stored: plane.stored, budget: plane.budget, memory: plane.memory, openMask: plane.openMask,
	}
	plane.name, r.info.With = "", c.describe()
	r.info.WithBands = map[string][]metadata.Meaning{}
	direct := plane.Direct()
	for _, v := range c.views {
		r.info.WithBands[v.of.Name] = v.info.Bands
		direct, r.info.Unscaled = direct && v.Direct(), r.info.Unscaled || v.info.Unscaled
		r.memory = need{r.memory.memory + v.memory.memory, r.memory.leastMemory + v.memory.leastMemory}
		r.info.Notices = slices.Concat(r.info.Notices, v.of.Notices(v.info.Notices...))
	}
	r.decoded = func() int64 { return plane.Decoded() + c.decoded() }
	r.damage = func() Damage {
		worst := plane.Damage()
		for i, v := range c.views {
			worst = max(worst, v.Damage().ofPartner(i))
		}
		return worst
	}
	r.close = func() {
		plane.release()
		c.close()
	}
	if !direct {
		r.access.stream = func(b budget) (Stream, error) { return c.newStream(plane, b), nil }
		return r
	}
	r.access.chunks = c.chunks(plane)
	if src := r.access.chunks.source(r.info); src.Any() {
		r.memory = need{max(r.memory.memory, src.Least()+src.ChunkRowBytes()), max(r.memory.leastMemory, src.Least())}
	}
	return r
}

// chunks returns the access to a plane with its partners, if all are Direct.
func (c *company) chunks(plane *Reader) *chunks {
	var read []areaReader
	for _, r := range c.readers(plane) {
		read = append(read, r.readColumns)
	}
	b := &chunks{Grid: c.grid(plane), keeps: plane.budget.memory / 2}
	b.read = func(x, y int, dst [][]byte) error { return c.fill(read, plane.info.PixelBytes(), x, y, dst) }
	for _, r := range c.readers(plane) {
		if own := r.access.chunks; own != nil {
			b.work, b.packed = max(b.work, own.work), b.packed || own.packed // they decode one after the other
		}
		if r.prefetcher() != nil {
			b.prefetch = func(area image.Rectangle, v *storage.Prefetch) {
				plane.Prefetch(area, v)
				c.prefetch(area, v)
			}
		}
	}
	return b
}

// readers returns that of the plane, and those of its partners.
func (c *company) readers(plane *Reader) []*Reader {
	all := []*Reader{plane}
	for _, v := range c.views {
		all = append(all, v.Reader)
	}
	return all
}

// grid returns the chunks in which a plane and its partners are read. Ranks share the work at its chunk rows, and two
// ranks decode a partner's chunk row that lies across such a border. So chunk rows become those of a partner if
// they consist of the plane's, unless they get so few that ranks would be idle for the sake of little work.
func (c *company) grid(plane *Reader) chunkrows.Grid {
	how := plane.Reading()
	g := how.Chunks
	for _, v := range c.views {
		own := v.Reading().Chunks
		costly := 2*v.info.PixelBytes() > plane.info.PixelBytes()
		switch {
		case !own.Any() || own.Height >= plane.info.Height: // see alignment.onto
		case !g.Any() && how.Parts:
			g = own
		case !g.Any():
			g = chunkrows.Grid{Width: plane.info.Width, Height: own.Height, Top: own.Top}
		case own.Height%g.Height == 0 && (own.Top-g.Top)%g.Height == 0 && (costly || own.Height <= 512):
			g.Height, g.Top = own.Height, own.Top
		}
	}
	return g
}

// companyStream reads a plane and its partners from top to bottom.
type companyStream struct {
	*company
	read   []areaReader // of the plane, then of each view
	caches []*chunkrows.Cache
	size   int // bytes of the plane's part of a pixel
	next   int
}

func (c *company) newStream(plane *Reader, b budget) *companyStream {
	s := &companyStream{company: c, size: plane.info.PixelBytes()}
	all := []chunkrows.Span{{Hi: plane.info.Height}}
	for _, r := range c.readers(plane) {
		if !r.Reading().Chunks.Any() {
			s.read = append(s.read, r.ReadPart)
			continue
		}
		cache := r.Cache(all, chunkrows.Span{Hi: r.info.Width}, max(b.memory/int64(2+2*len(c.views)), r.memory.leastMemory))
		take := cache.Reader(all)
		s.caches, s.read = append(s.caches, cache), append(s.read, func(_, y int, dst [][]byte) error { return take(y, dst) })
	}
	return s
}

func (s *companyStream) ReadRows(dst [][]byte) error {
	y := s.next
	s.next += len(dst)
	return s.fill(s.read, s.size, 0, y, dst)
}

func (s *companyStream) Close() error {
	for _, cache := range s.caches {
		cache.Close(fs.ErrClosed)
	}
	return nil
}
