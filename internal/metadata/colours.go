package metadata

import (
	"bytes"

	"halorun/internal/metadata/exif"
	"halorun/internal/metadata/xmp"
)

// ColourChunk returns the data of a chunk in m.Colours, or nil.
func (m Metadata) ColourChunk(kind string) []byte {
	for _, c := range m.Colours {
		if c.Kind == kind {
			return c.Data
		}
	}
	return nil
}

// How EXIF names sRGB and Adobe RGB (DCF 2.0).
const (
	spaceSRGB     = 1
	indexSRGB     = "R98"
	indexAdobeRGB = "R03"
)

// IsAdobeRGB reports whether the EXIF names Adobe RGB, for which cameras embed no profile.
func (m Metadata) IsAdobeRGB() bool {
	e, err := exif.Open(m.EXIF)
	if err != nil {
		return false
	}
	space := e.Value(exif.TagExifIFD, exif.TagColourSpace)
	return len(space) == 2 && e.Order.Uint16(space) != spaceSRGB &&
		bytes.HasPrefix(e.Value(exif.TagExifIFD, exif.TagInteropIFD, exif.TagInteropIndex), []byte(indexAdobeRGB))
}

// InSRGB returns the metadata of an image whose colours were converted to sRGB.
func (m Metadata) InSRGB() Metadata {
	m.ICC, m.Colours = nil, []Chunk{{Kind: "sRGB", Data: []byte{0}}}
	if e, err := exif.Open(bytes.Clone(m.EXIF)); err == nil {
		if space := e.Value(exif.TagExifIFD, exif.TagColourSpace); len(space) == 2 {
			e.Order.PutUint16(space, spaceSRGB)
		}
		copy(e.Value(exif.TagExifIFD, exif.TagInteropIFD, exif.TagInteropIndex), indexSRGB)
		m.EXIF = e.Bytes
	}
	m.XMP = xmp.WithoutColourSpace(m.XMP)
	return m
}
