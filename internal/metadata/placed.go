package metadata

import (
	"bytes"
	"math"

	"halorun/internal/metadata/exif"
	"halorun/internal/metadata/xmp"
	"halorun/internal/notice"
)

// upright returns m for an image whose pixels were turned according to the orientation, 1 to 8.
// EXIF and XMP then say that the image is upright, the thumbnail is removed because it was not
// turned, and the resolution is that of the turned image.
func (m Metadata) upright(orientation int) (Metadata, notice.List) {
	var notices notice.List
	if len(m.EXIF) > 0 {
		exif, err := exif.Sanitise(m.EXIF)
		if err != nil {
			notices.AddDropped("EXIF dropped: it is damaged: %v", err)
		}
		m.EXIF = exif
	}
	if len(m.XMP) > 0 {
		m.XMP = xmp.Upright(m.XMP)
	}
	if orientation > 1 {
		m.turnDescriptions(orientation)
		m.dropPositions()
		m.outdateRest()
	}
	if r := m.Resolution; r != nil && orientation > 4 {
		m.Resolution = &Resolution{r.Y, r.X, r.Unit}
	}
	return m, notices
}

// Placed returns the metadata of an image of width × height pixels that lies on the image of m
// as p says. The notices tell the user what was dropped because it cannot follow.
func (m Metadata) Placed(p Placement, width, height int) (Metadata, notice.List) {
	p = p.tidy()
	// Regions and panoramas are stated relative to the whole image, so they survive a resize.
	right, bottom := p.At(float64(width), float64(height))
	if !p.scales() || math.Hypot(p[2], p[5])+math.Hypot(right-float64(m.Derivation.Width), bottom-float64(m.Derivation.Height)) >= 1 {
		m.dropPositions()
	}
	m.Derivation = m.Derivation.placed(p, width, height)
	return m.placeText(p, width, height)
}

// dropPositions moves what XMP says about places in the image to the Rest, whose loss is reported.
func (m *Metadata) dropPositions() {
	var names []string
	m.XMP, names = xmp.WithoutPositions(m.XMP)
	for _, name := range names {
		m.Rest.Saw("%s", name)
	}
}

// placeText is Placed for a tidy p, apart from the Derivation.
func (m Metadata) placeText(p Placement, width, height int) (Metadata, notice.List) {
	m.outdateRest()
	m = m.sized(width, height, p.transposes())
	var notices notice.List
	if !m.placeScale(p, width, height) {
		notices.AddDropped("physical size of pixels dropped: the new pixels are not rectangles on the old image")
	}
	geo, lost := placeGeo(m.Geo, p)
	m.Geo = geo
	if m.Derivation.ToScale && p != Identity {
		m.Geo = snappedGeo(geo)
	}
	return m, append(notices, lost...)
}

// sized returns the metadata with another size of the image in EXIF and XMP. If transposed, their
// resolutions along x and y are exchanged.
func (m Metadata) sized(width, height int, transposed bool) Metadata {
	if e, err := exif.Open(bytes.Clone(m.EXIF)); err == nil {
		e.Resize(width, height, transposed)
		m.EXIF = e.Bytes
	}
	if len(m.XMP) > 0 {
		m.XMP = xmp.Placed(m.XMP, width, height, transposed)
	}
	return m
}
