package view

import (
	"image"
	"slices"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
	"halorun/kernels"
)

// several implements all methods but Read for a view of some sources, which decode one after the other.
type several struct {
	source.View // of the first
	parts       []source.Source
}

func newSeveral(parts []source.Source) several {
	v := several{source.ViewOf(parts[0]), parts}
	c := source.Chunks{Grid: v.Cost.Grid}
	for _, part := range parts {
		own := part.Chunks()
		c.Work, c.Memory = max(c.Work, own.Work), c.Memory.Plus(own.Memory)
		c.FromTop = c.FromTop || own.FromTop
		c.Packed = c.Packed || own.Packed
		c.Prefetches = c.Prefetches || own.Prefetches
	}
	v.Cost = c
	return v
}

func (v *several) Prefetch(area image.Rectangle, to *storage.Prefetch) {
	for _, part := range v.parts {
		if part.Chunks().Prefetches {
			part.Prefetch(area, to)
		}
	}
}

func (v *several) Tally() (sum source.Tally) {
	for _, part := range v.parts {
		sum = sum.Plus(part.Tally())
	}
	return sum
}

func (v *several) Close() { CloseAll(v.parts) }

// CloseAll closes some sources.
func CloseAll(all []source.Source) {
	for _, s := range all {
		s.Close()
	}
}

// Concat opens a source for each group of planes, and returns one that has all their planes, in that order.
func Concat(groups [][]int, open func(planes []int) (source.Source, error)) (source.Source, error) {
	var parts []source.Source
	for _, planes := range groups {
		s, err := open(planes)
		if err != nil {
			CloseAll(parts)
			return nil, err
		}
		parts = append(parts, s)
	}
	return &concatenated{newSeveral(parts), groups}, nil
}

type concatenated struct {
	several
	groups [][]int
}

func (v *concatenated) Read(b source.Box) error {
	for i, part := range v.parts {
		n := len(v.groups[i])
		own := source.BoxAt(b.Min.X, b.Min.Y, b.PixelBytes, b.Planes[:n]...)
		b.Planes = b.Planes[n:]
		if own.Empty() {
			continue
		}
		if err := part.Read(own); err != nil {
			return err
		}
	}
	return nil
}

// Interleave returns the source whose pixels consist of those of the parts, which have the same size and planes. with
// describes all parts but the first. It is best read in the chunks of a grid.
func Interleave(parts []source.Source, with kernels.Partners, grid chunkrows.Grid) source.Source {
	v := interleave(parts, with)
	v.Cost.Grid = grid
	v.Cost.FromTop = false // a layer is read by its chunks in any case
	return v
}

type interleaved struct {
	several
	edges []int // of the parts in a pixel
}

func interleave(parts []source.Source, with kernels.Partners) *interleaved {
	v := &interleaved{newSeveral(parts), []int{0}}
	v.Header.With = with
	for i, part := range parts {
		v.edges = append(v.edges, v.edges[i]+part.Describe().PixelBytes())
	}
	return v
}

func (v *interleaved) Read(b source.Box) error {
	return v.fill(b, func(part int, b source.Box) error { return v.parts[part].Read(b) })
}

// fill lets each part fill a stretch of all rows. So a row is interleaved at once, while it is in the processor's cache.
func (v *interleaved) fill(b source.Box, read func(part int, b source.Box) error) error {
	width := b.Dx()
	for part := range v.parts {
		lo, hi := v.edges[part], v.edges[part+1]
		stretches := make([][][]byte, len(b.Planes))
		for i, rows := range b.Planes {
			stretches[i] = slices.Clone(rows)
			for y, row := range rows {
				stretches[i][y] = slices.Clip(row[width*lo : width*hi])
			}
		}
		if err := read(part, source.BoxAt(b.Min.X, b.Min.Y, hi-lo, stretches...)); err != nil {
			return err
		}
	}
	held := source.Borrow(width * b.PixelBytes)
	defer source.Recycle(held)
	for _, row := range slices.Concat(b.Planes...) {
		copy(held, row)
		for part := range v.parts {
			lo, hi := v.edges[part], v.edges[part+1]
			rowbuf.Spread(row[lo:], held[width*lo:width*hi], hi-lo, b.PixelBytes)
		}
	}
	return nil
}

// overSource returns a decoder as the view of the source from which it gets its samples.
func overSource(d *source.Decoder, from source.Source) source.Source {
	return decoderOver{source.OnClose(d, from.Close), from}
}

type decoderOver struct {
	source.Source
	from source.Source
}

func (v decoderOver) Tally() source.Tally { return v.from.Tally() }
