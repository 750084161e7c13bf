package metadata

import "bytes"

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
	e, err := openEXIF(m.EXIF)
	if err != nil {
		return false
	}
	space := e.value(tagExifIFD, tagColourSpace)
	return len(space) == 2 && e.order.Uint16(space) != spaceSRGB &&
		bytes.HasPrefix(e.value(tagExifIFD, tagInteropIFD, tagInteropIndex), []byte(indexAdobeRGB))
}

// InSRGB returns the metadata of an image whose colours were converted to sRGB.
func (m Metadata) InSRGB() Metadata {
	m.ICC, m.Colours = nil, []Chunk{{Kind: "sRGB", Data: []byte{0}}}
	if e, err := openEXIF(bytes.Clone(m.EXIF)); err == nil {
		if space := e.value(tagExifIFD, tagColourSpace); len(space) == 2 {
			e.order.PutUint16(space, spaceSRGB)
		}
		copy(e.value(tagExifIFD, tagInteropIFD, tagInteropIndex), indexSRGB)
		m.EXIF = e.b
	}
	m.XMP = without(m.XMP, matchProperties(m.XMP, colourSpaces))
	return m
}
