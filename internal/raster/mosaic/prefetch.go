package mosaic

import (
	"image"
	"slices"

	"halorun/internal/codec/vrt"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
)

// takesPrefetch reports whether any member gains by being opened ahead.
func (m *mosaic) takesPrefetch() bool {
	return slices.ContainsFunc(m.Files, func(f *vrt.File) bool { return m.file.Prefetches(f.Name) })
}

// Prefetch opens new members in the background.
func (m *mosaic) Prefetch(area image.Rectangle, v *storage.Prefetch) {
	visible, _ := m.visible(area)
	for _, l := range slices.Backward(visible) {
		s := l.member
		name, err := LinkName(m.file, s.File)
		if err != nil || !m.file.Prefetches(name) {
			continue
		}
		m.file.Expect(storage.Expected{Name: name}, v) // keeps the file open, whatever happens to its decoders
		if s.isPrepared() {
			s.prefetch(l, area, v)
			continue
		}
		shown, shrinks := area.Intersect(l.Area), max(1, s.reduction)
		v.Later(int64(float64(shown.Dx()*shown.Dy()*len(l.picks)*m.Type.Bytes())*shrinks), func(v *storage.Prefetch) { s.prefetch(l, area, v) })
	}
}

// isPrepared reports whether the member's header was read. It returns false instead of waiting for
// a goroutine that holds the lock.
func (s *member) isPrepared() bool {
	if !s.mu.TryLock() {
		return false
	}
	defer s.mu.Unlock()
	return s.prepared
}

// prefetch adds the cells of a layer that an area of the mosaic needs, and that are not in the spill buffer. Reading
// reports any errors.
func (s *member) prefetch(l *layer, area image.Rectangle, v *storage.Prefetch) {
	defer source.Recover(new(error))
	if s.prepare() != nil || s.InOrder {
		return
	}
	cells := l.sampler.Missing(l.shown(area))
	if len(cells) == 0 {
		return
	}
	d, err := s.decoderFor(0)
	if err != nil {
		return
	}
	defer s.mosaic.pool.park(d, s)
	for _, cell := range cells {
		d.Prefetch(cell, v)
		if d.mask != nil {
			d.mask.Prefetch(cell, v)
		}
	}
}
