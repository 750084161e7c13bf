package raster

import (
	"image"
	"slices"

	"halorun/internal/codec/vrt"
	"halorun/internal/storage"
)

// takesAdvice reports whether any source gains by being opened ahead.
func (m *mosaic) takesAdvice() bool {
	return slices.ContainsFunc(m.Files, func(f *vrt.File) bool { return m.options.prefetches(f.Name) })
}

// advise implements blocks.advise. It opens new sources in the background.
func (m *mosaic) advise(area image.Rectangle, v *storage.Advice) {
	visible, _ := m.visible(area)
	for _, l := range slices.Backward(visible) {
		s := l.source
		name, err := m.options.sourceName(s.File)
		if err != nil || !m.options.prefetches(name) {
			continue
		}
		m.options.expect(storage.Expected{Name: name}, v) // keeps the file open, whatever happens to its decoders
		if s.isPrepared() {
			s.advise(l, area, v)
			continue
		}
		shown, shrinks := area.Intersect(l.Area), max(1, s.reduction)
		v.Later(int64(float64(shown.Dx()*shown.Dy()*len(l.picks)*m.Type.Bytes())*shrinks), func(v *storage.Advice) { s.advise(l, area, v) })
	}
}

// isPrepared does not wait for a preparation.
func (s *source) isPrepared() bool {
	if !s.mu.TryLock() {
		return false
	}
	defer s.mu.Unlock()
	return s.prepared
}

// advise adds the cells of a layer that an area of the mosaic needs, and that are not on the shelf. Reading reports
// any errors.
func (s *source) advise(l *layer, area image.Rectangle, v *storage.Advice) {
	defer func() { _ = recover() }() // as in decode
	if s.prepare() != nil || s.inOrder {
		return
	}
	shelf := s.mosaic.shelf
	var cells []image.Rectangle
	for part := range l.parts(area) {
		if cell := s.cellAround(part.from()); !shelf.has(s, cell) {
			cells = append(cells, cell)
		}
	}
	if len(cells) == 0 {
		return
	}
	d, err := s.decoderFor(0)
	if err != nil {
		return
	}
	defer shelf.park(d, s)
	for _, cell := range cells {
		d.Advise(cell, v)
		if d.mask != nil {
			d.mask.Advise(cell, v)
		}
	}
}
