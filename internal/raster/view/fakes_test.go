package view

import (
	"fmt"
	"image"
	"slices"
	"sync"
	"sync/atomic"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/storage"
	"halorun/kernels/dtype"
)

// asStored is the request of a job that keeps all.
var asStored = source.Request{Policy: samples.Policy{
	Depth: samples.KeepDepth, Alpha: samples.KeepAlpha, Missing: samples.HeedAll, Palette: samples.KeepIndexes,
}}

// page is a plane in memory. By default it has one row and one band of uint8.
type page struct {
	values        []float64
	height, bands int
	kind          dtype.Type
	alpha         bool // is the last of two bands
	nodata        dtype.Nodata
	cost          source.Chunks
	edit          func(*source.Header) // completes the header, as a format would
}

func row(values ...float64) page { return page{values: values} }

func (p page) of(kind dtype.Type) page             { p.kind = kind; return p }
func (p page) missing(nodata dtype.Nodata) page    { p.nodata = nodata; return p }
func (p page) withAlpha() page                     { p.bands, p.alpha = 2, true; return p }
func (p page) inRows(height int) page              { p.height = height; return p }
func (p page) with(edit func(*source.Header)) page { p.edit = edit; return p }

func scaledBy(scale float64) func(*source.Header) {
	return func(h *source.Header) { h.FileBands = []metadata.Meaning{{Scale: scale, Measured: true}} }
}

func asLabels(h *source.Header) { h.Kind = metadata.Labels }

func (p page) open(o source.Request) (source.Source, error) {
	bands, height := max(1, p.bands), max(1, p.height)
	l := samples.Plain(bands, 8*p.kind.Bytes())
	if p.alpha {
		l = samples.Plain(1, l.Bits)
		l.Bands, l.Alpha = 2, 2
	}
	l.Type, l.Nodata = p.kind, p.nodata
	h := source.NewHeader(len(p.values)/bands/height, height, l)
	if p.edit != nil {
		p.edit(h)
	}

	stored := make([]byte, len(p.values)*p.kind.Bytes())
	for i, v := range p.values {
		p.kind.Set(stored, i, v)
	}
	all := source.BoxIn(stored, h.Bounds(), bands*p.kind.Bytes())
	h.Deliver = func(*samples.Step) (source.Source, error) {
		return h.Decoder(p.cost, func(b source.Box) error {
			b.CopyFrom(all)
			return nil
		}).Converted(), nil
	}
	return h.Open(o)
}

// book is a source.Planes of pages.
type book struct {
	source.Arrangement
	pages []page
}

// along returns pages that lie along z, c or t.
func along(axis string, pages ...page) *book {
	size := metadata.Place{Z: 1, C: 1, T: 1}
	*source.PlaceAlong(&size, axis) = len(pages)
	return &book{*arranged(size), pages}
}

// arranged returns one series, whose planes lie along t, then c, and then z.
func arranged(size metadata.Place) *source.Arrangement {
	p := metadata.Planes{Z: metadata.Axis{Size: size.Z}, T: metadata.Axis{Size: size.T}}
	for i := range size.Z * size.C * size.T {
		p.Places = append(p.Places, metadata.Place{Z: i % size.Z, C: i / size.Z % size.C, T: i / size.Z / size.C})
	}
	return &source.Arrangement{Count: len(p.Places), Series: []metadata.Series{{Planes: p}}}
}

func (b *book) Open(plane int, o source.Request) (source.Source, error) {
	return b.pages[plane].open(o)
}

// watched counts the open sources of some planes, and records what they prefetch.
type watched struct {
	source.Planes
	before     func() error // is called before each opening and reading, and may refuse it
	open       atomic.Int64
	readFailed atomic.Bool

	mu         sync.Mutex
	prefetched map[int]image.Rectangle // by the first plane of a source
}

func watch(from source.Planes) *watched {
	return &watched{Planes: from, before: func() error { return nil }, prefetched: map[int]image.Rectangle{}}
}

func (w *watched) Open(plane int, o source.Request) (source.Source, error) {
	return w.opened(plane, func() (source.Source, error) { return w.Planes.Open(plane, o) })
}

func (w *watched) OpenLayer(planes []int, o source.Request) (source.Source, error) {
	return w.opened(planes[0], func() (source.Source, error) { return w.Planes.(source.Layers).OpenLayer(planes, o) })
}

func (w *watched) opened(plane int, open func() (source.Source, error)) (source.Source, error) {
	if err := w.before(); err != nil {
		return nil, err
	}
	s, err := open()
	if err != nil {
		return nil, err
	}
	w.open.Add(1)
	return watchedSource{source.OnClose(s, func() { w.open.Add(-1) }), w, plane}, nil
}

type watchedSource struct {
	source.Source
	by    *watched
	plane int
}

func (s watchedSource) Read(b source.Box) error {
	if err := s.by.before(); err != nil {
		s.by.readFailed.Store(true)
		return err
	}
	return s.Source.Read(b)
}

func (s watchedSource) Chunks() source.Chunks {
	c := s.Source.Chunks()
	c.Prefetches = true
	return c
}

func (s watchedSource) Prefetch(area image.Rectangle, _ *storage.Prefetch) {
	s.by.mu.Lock()
	defer s.by.mu.Unlock()
	s.by.prefetched[s.plane] = s.by.prefetched[s.plane].Union(area)
}

// valuesOf reads all samples of a source, and closes it.
func valuesOf(s source.Source, err error) (values []float64, _ error) {
	if err != nil {
		return nil, err
	}
	defer s.Close()

	h := s.Describe()
	all := slices.Repeat([]byte{0xa5}, h.Width*h.Height*h.PixelBytes())
	err = s.Read(source.BoxIn(all, h.Bounds(), h.PixelBytes()))
	for i := range len(all) / h.Type.Bytes() {
		values = append(values, h.Type.At(all, i))
	}
	return values, err
}

// summary returns the samples of a source as text, with its nodata value and alpha, or else its
// error.
func summary(s source.Source, err error) string {
	values, err := valuesOf(s, err)
	if err != nil {
		return err.Error()
	}
	h := s.Describe()
	text := fmt.Sprint(values)
	if h.Nodata != "" {
		value, _ := h.Nodata.Value()
		text += fmt.Sprint(" nodata ", value)
	}
	if h.Alpha {
		text += " alpha"
	}
	return text
}

// mapAt returns the grid of a map whose y points down.
func mapAt(width, height int, x, y, stepX, stepY float64) Grid {
	place := metadata.AffineOf(metadata.Placement{stepX, 0, x, 0, stepY, y}, "", metadata.ByGeoTIFF)
	return Grid{Name: "grid.tif", Width: width, Height: height, Full: [2]int{width, height}, Image: metadata.Image{Place: place}}
}
