package metadata

import (
	"bytes"
	"math"
	"slices"
)

// placeScale changes the resolution and the physical size of pixels, which programs for microscopes
// store in the description of a TIFF. Descriptions for people stay. ok is false if a physical size
// was removed, because the new pixels are not rectangles.
func (m *Metadata) placeScale(p Placement, width, height int) (ok bool) {
	old := m.scaleInTexts()
	if old == nil {
		old = m.description()
	}
	switch {
	case isImageJ(old):
		ok = m.placeResolution(p, readImageJ(old).scaled() || m.Microscopic && m.Derivation.ToScale)
	case isOME(old):
		m.placeResolution(p, m.Microscopic || m.Resolution != nil && firstPixel(old).repeatedBy(*m.Resolution))
		ok = true
	default:
		m.Microscopic = m.Microscopic || isSlide(old)
		// A fax that is stretched until its pixels are square must print as before.
		size := m.pixelSize()
		squared := size.isOblong() && !size.isSquareAfter(Identity) && size.isSquareAfter(p)
		ok = m.placeResolution(p, m.Microscopic || squared)
	}
	place := func(text []byte) []byte {
		switch {
		case isImageJ(text) && !ok:
			return readImageJ(text).without("unit", "yunit").placed(p)
		case isImageJ(text):
			return readImageJ(text).placed(p)
		case isOME(text):
			placed, rectangles := m.Derivation.placedOME(text, p, width, height)
			ok = ok && rectangles
			return placed
		case isSlide(text):
			size := m.Resolution.Microns()
			return AperioSlide(text).Moved([2]float64{m.Derivation.snappedIfChosen(size[0]), m.Derivation.snappedIfChosen(size[1])}).Description()
		}
		return text
	}
	m.rewriteTexts(place)
	slide := isSlide(m.description())
	if slide {
		m.setDescription(place(old))
	} else {
		m.rewriteEXIF(place)
	}
	if (slide || m.Derivation.ToScale) && m.Resolution != nil && ResolutionIn(m.EXIF) != nil {
		m.EXIF = m.Resolution.into(m.EXIF)
	}
	return ok
}

// hasScale reports whether a description is of a kind that can state the physical size of pixels.
func hasScale(text []byte) bool { return isImageJ(text) || isSlide(text) || isOME(text) }

// scaleInTexts returns the first of m.Texts for which hasScale is true. It returns nil if there is
// none, or if hasScale is true of the description in EXIF, which takes precedence.
func (m Metadata) scaleInTexts() []byte {
	for _, t := range m.Texts {
		if hasScale([]byte(t.Text)) && !hasScale(m.description()) {
			return []byte(t.Text)
		}
	}
	return nil
}

// turnDescriptions makes descriptions follow an orientation. m.Derivation has the upright size.
func (m *Metadata) turnDescriptions(orientation int) {
	k := &m.Derivation
	w, h := float64(k.Width), float64(k.Height)
	p := [...]Placement{
		1: Identity, {-1, 0, w, 0, 1, 0}, {-1, 0, w, 0, -1, h}, {1, 0, 0, 0, -1, h},
		{0, 1, 0, 1, 0, 0}, {0, 1, 0, -1, 0, w}, {0, -1, h, -1, 0, w}, {0, -1, h, 1, 0, 0},
	}[ValidOrientation(orientation)]
	*k = k.placed(p, k.Width, k.Height)
	turned := *m
	if !isSlide(m.description()) {
		turned.placeScale(p, k.Width, k.Height)
		k.Corrected = k.Corrected || !bytes.Equal(turned.EXIF, m.EXIF) || !slices.Equal(turned.Texts, m.Texts)
		m.EXIF, m.Texts = turned.EXIF, turned.Texts
	}
}

// placeResolution changes a resolution that is physical. Otherwise it is meant for prints, which
// grow and shrink with the image, so that only quarter turns change it. ok is false if it was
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
		m.Resolution = nil
		if !ok || !r.Valid() {
			return false
		}
	}
	m.Resolution = &r
	return true
}

// isSquareAfter reports whether p makes the pixels square, or as nearly as a fax of 204 × 196 dpi.
func (s *PixelSize) isSquareAfter(p Placement) bool {
	width, height := math.Hypot(p[0]*s.X, p[3]*s.Y), math.Hypot(p[1]*s.X, p[4]*s.Y)
	return math.Abs(width/height-1) < 0.05
}
