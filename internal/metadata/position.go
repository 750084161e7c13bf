package metadata

import (
	"bytes"
	"slices"

	"halorun/internal/metadata/exif"
)

// Tags in the GPS directory. Cameras without a signal write the directory without these, or with zeros.
var positionTags = []uint16{2, 4, 20, 22} // latitude and longitude, of the camera and of the subject

var namedPosition = anyOf(`(?i:(latitude|longt?itude|coordinates)\w*\W{0,40}([NSEW] ?)?[0.,]*[1-9])`)

// HasPosition reports whether the metadata say by coordinates where the image was taken or lies.
// It does not search maker notes or embedded files.
func (m Metadata) HasPosition() bool {
	if e, err := exif.Open(m.EXIF); err == nil {
		for _, tag := range positionTags {
			for fraction := range slices.Chunk(e.Value(exif.TagGPSIFD, tag), 8) {
				if len(fraction) == 8 && e.Order.Uint32(fraction) != 0 {
					return true
				}
			}
		}
		const description = 270
		if textHasPosition(e.Value(tagXMP)) || textHasPosition(e.Value(description)) || textHasPosition(e.Value(exif.TagExifIFD, tagUserComment)) {
			return true
		}
	}
	return namedPosition().Match(m.XMP) || textHasPosition(m.IPTC) ||
		slices.ContainsFunc(m.Geo, func(t Tag) bool { return isGeoTIFF(t) || textHasPosition(t.Data) }) ||
		slices.ContainsFunc(m.Texts, func(t Text) bool { return textHasPosition([]byte(t.Keyword + ": " + t.Text)) })
}

// textHasPosition goes only by names in XML, which has many other pairs of numbers.
func textHasPosition(text []byte) bool {
	if bytes.Contains(text, []byte("</")) {
		return namedPosition().Match(text)
	}
	return hasCoordinates(text)
}
