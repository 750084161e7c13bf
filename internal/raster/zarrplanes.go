package raster

import (
	"halorun/internal/codec/metadata"
)

// zarrSource is the layerSource of a Zarr.
type zarrSource struct {
	file
	Arrangement
	image *zarrImage
}

// zarrPlanes implements Decoding.stack.
func zarrPlanes(f file, o Options) (planeSource, error) {
	m, err := openZarr(f.src)
	if err != nil {
		return nil, err
	}
	s := &zarrSource{f, Arrangement{Count: m.Pages(), Alike: true}, newZarrImage(m)}
	s.setPlanes(m.Planes())
	level, err := o.level(s.image.sizes(), 1)
	if err != nil {
		return nil, err
	}
	memory := min(o.budget().memory, o.mostForChunk())
	if o.asksLeast() {
		memory = 0
	}
	if layers := m.Layers(level, memory); layers.Depths != nil {
		s.Layer = make(metadata.Numbers, s.Count)
		for page := range s.Layer {
			s.Layer[page] = layers.Of(page)
		}
	}
	return s, nil
}

func (s *zarrSource) arrangement() *Arrangement { return &s.Arrangement }

func (s *zarrSource) parse(plane int, o Options, bare bool) (*header, error) {
	o.Page, o.parsed = plane+1, zarrPage{s.image, bare, s.Layer != nil}
	return s.file.parse(o)
}

func (s *zarrSource) layer(planes []int, o Options) (*layerReader, error) {
	h, err := s.parse(planes[0], o, true)
	if err != nil {
		return nil, err
	}
	level, _ := o.level(h.levels, h.orientation) // parse has checked it
	p := s.image.Layer(level, planes)
	p.Deliver(h.step, 0)
	o.file = s.in
	b := zarrChunks(p, o)
	return &layerReader{Grid: b.Grid, read: p.ReadAreas, prefetch: b.prefetch, work: b.work, decoded: p.Decoded}, nil
}
