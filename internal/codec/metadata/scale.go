package metadata

import "bytes"

// placeScale changes the resolution and the physical size of pixels, which programs for microscopes
// store in the description of a TIFF. Descriptions for people stay. ok is false if a physical size
// was removed, because the new pixels are not rectangles.
//
// It changes the EXIF data in place.
func (m *Metadata) placeScale(p Placement, width, height int) (ok bool) {
	var (
		f           field
		old, placed []byte
	)
	e, err := openEXIF(m.EXIF)
	if err == nil {
		f, old = e.description()
	}
	switch {
	case isImageJ(old):
		d := readImageJ(old)
		if ok = m.placeResolution(p, d.scaled()); !ok {
			d = d.unscaled()
		}
		placed = d.placed(p)
	case isOME(old):
		m.placeResolution(p, m.Microscopic || m.Resolution != nil && firstPixel(old).repeatedBy(*m.Resolution))
		placed, ok = placedOME(old, p, width, height)
	case isSlide(old):
		m.Microscopic = true
		ok = m.placeResolution(p, true)
		e.setText(f, AperioSlide(old).Moved(m.Resolution.Microns()).Description())
		if m.EXIF = e.b; m.Resolution != nil && ResolutionIn(m.EXIF) != nil {
			m.EXIF = m.Resolution.into(m.EXIF)
		}
		return ok
	default:
		return m.placeResolution(p, m.Microscopic)
	}
	if !bytes.Equal(placed, old) {
		e.setText(f, placed)
		m.EXIF = e.b
	}
	return ok
}

// placeResolution changes a resolution that is physical. Otherwise it is meant for prints, which
// grow and shrink with the picture, so that only quarter turns change it. ok is false if it was
// removed.
func (m *Metadata) placeResolution(p Placement, physical bool) (ok bool) {
	if m.Resolution == nil {
		return true
	}
	r := *m.Resolution
	maxSkew := skew
	if m.Microscopic {
		maxSkew = nearlySquare
	}
	wider, higher, ok := p.stretch(r.X/r.Y, maxSkew)
	if p.transposes() {
		r.X, r.Y = r.Y, r.X
	}
	if physical {
		r.X, r.Y = r.X/wider, r.Y/higher
		if m.Resolution = nil; !ok || !r.Valid() {
			return false
		}
	}
	m.Resolution = &r
	return true
}
