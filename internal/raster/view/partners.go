package view

import (
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/kernels"
)

// WithPartners returns a plane whose pixels also have the samples of some named partners on its grid, as
// kernels.Partner describes.
func WithPartners(plane source.Source, names []string, partners []source.Source) source.Source {
	v := interleave(append([]source.Source{plane}, partners...), nil)
	h, c := v.Header, &v.Cost
	h.WithBands = map[string][]metadata.Meaning{}
	for i, name := range names {
		own := partners[i].Describe()
		h.WithBands[name], h.Unscaled = own.Bands, h.Unscaled || own.Unscaled
		h.Properties, h.Resliced = own.Properties, slices.Concat(h.Resliced, own.Resliced)
		if own.Zones != nil && (own.Zones.NewRows != nil || !c.FromTop) {
			h.Zones = own.Zones
		}
		h.With = append(h.With, kernels.Partner{
			Name: name, Type: own.Type, Alpha: own.Alpha, Nodata: own.Nodata, Bands: own.Colours(),
			Labels: own.HasClasses(), Scaled: slices.ContainsFunc(own.Bands, metadata.Meaning.IsScaled),
		})
	}
	if c.FromTop {
		return overSource(h.Streamed(c.Memory, source.Need{}, v.stream), v)
	}
	c.Grid, c.Keeps = sharedGrid(plane, partners), h.Budget.Memory/2
	if c.Any() {
		c.Memory = c.Memory.AtLeast(c.WithMemory(&h.Info).Memory)
	}
	return v
}

// sharedGrid returns the chunks in which a plane and its partners are read. Ranks share the work at its chunk rows, and two
// ranks decode a partner's chunk row that lies across such a border. So chunk rows become those of a partner if
// they consist of the plane's, unless they get so few that ranks would be idle for the sake of little work.
func sharedGrid(plane source.Source, partners []source.Source) chunkrows.Grid {
	const thinChunkRow = 3 << 20 // bytes; with the partner's, they are one piece of a chunkrows.Cache
	h, how := plane.Describe(), source.ReadingOf(plane)
	g := how.Chunks
	for _, p := range partners {
		own := source.ReadingOf(p).Chunks
		costly := 2*p.Describe().PixelBytes() > h.PixelBytes()
		if 4*p.Describe().PixelBytes() < h.PixelBytes() {
			// The partner keeps its own chunks, in far less memory than as many rows of the plane would take.
			own.Height = min(own.Height, max(1, thinChunkRow/h.Width/h.PixelBytes()))
			own.Top %= max(1, own.Height)
		}
		switch {
		case !own.Any() || own.Height >= h.Height: // see Alignment.Onto
		case !g.Any() && how.Parts:
			g = own
		case !g.Any():
			g = chunkrows.Grid{Width: h.Width, Height: own.Height, Top: own.Top}
		case own.Height%g.Height == 0 && (own.Top-g.Top)%g.Height == 0 && (costly || own.Height <= 512):
			g.Height, g.Top = own.Height, own.Top
		}
	}
	return g
}

// partsDownward reads all parts from top to bottom, each in its own chunks.
type partsDownward struct {
	view *interleaved
	read []func(source.Box) error
	done []func()
	next int
}

func (v *interleaved) stream(b source.Budget) (source.Stream, error) {
	s := &partsDownward{view: v}
	for _, part := range v.parts {
		read, done := source.Downward(part, v.Header.Bounds(), max(b.Memory/int64(2*len(v.parts)), part.Chunks().Memory.Least))
		s.read, s.done = append(s.read, read), append(s.done, done)
	}
	return s, nil
}

func (s *partsDownward) ReadRows(dst [][]byte) error {
	b := source.BoxAt(0, s.next, s.view.Header.PixelBytes(), dst)
	s.next = b.Max.Y
	return s.view.fill(b, func(part int, b source.Box) error { return s.read[part](b) })
}

func (s *partsDownward) Close() error {
	for _, done := range s.done {
		done()
	}
	return nil
}
