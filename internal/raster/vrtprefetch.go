package raster

import (
	"image"
	"slices"

	"halorun/internal/codec/vrt"
	"halorun/internal/storage"
)

// takesPrefetch reports whether any source gains by being opened ahead.
func (m *mosaic) takesPrefetch() bool {
	return slices.ContainsFunc(m.Files, func(f *vrt.File) bool { return m.options.prefetches(f.Name) })
}

// prefetch implements chunks.prefetch. It opens new sources in the background.
func (m *mosaic) prefetch(area image.Rectangle, v *storage.Prefetch) {
	visible, _ := m.visible(area)
	for _, l := range slices.Backward(visible) {
		s := l.source
		name, err := m.options.sourceName(s.File)
		if err != nil || !m.options.prefetches(name) {
			continue
		}
		m.options.expect(storage.Expected{Name: name}, v) // keeps the file open, whatever happens to its decoders
		if s.isPrepared() {
			s.prefetch(l, area, v)
			continue
		}
		shown, shrinks := area.Intersect(l.Area), max(1, s.reduction)
		v.Later(int64(float64(shown.Dx()*shown.Dy()*len(l.picks)*m.Type.Bytes())*shrinks), func(v *storage.Prefetch) { s.prefetch(l, area, v) })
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

// prefetch adds the cells of a layer that an area of the mosaic needs, and that are not in the spill buffer. Reading
// reports any errors.
func (s *source) prefetch(l *layer, area image.Rectangle, v *storage.Prefetch) {
	defer func() { _ = recover() }() // as in decode
	if s.prepare() != nil || s.inOrder {
		return
	}
	spill := s.mosaic.spill
	var cells []image.Rectangle
	if l.plan != nil {
		cells = slices.Collect(s.pieces(l.plan.Under(l.shown(area))))
	} else {
		for part := range l.parts(area) {
			cells = append(cells, part.from())
		}
	}
	for i, piece := range cells {
		cells[i] = s.cellAround(piece)
	}
	cells = slices.DeleteFunc(cells, func(cell image.Rectangle) bool { return spill.has(s, cell) })
	if len(cells) == 0 {
		return
	}
	d, err := s.decoderFor(0)
	if err != nil {
		return
	}
	defer spill.park(d, s)
	for _, cell := range cells {
		d.Prefetch(cell, v)
		if d.mask != nil {
			d.mask.Prefetch(cell, v)
		}
	}
}
