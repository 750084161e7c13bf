package metadata

import (
	"halorun/internal/metadata/exif"
	"halorun/internal/metadata/xmp"
)

// Orientation returns the orientation of an image, 1 to 8. As in other programs, that of EXIF counts
// if there is one, and otherwise that of XMP. Without either, the image is upright: 1.
func (m Metadata) Orientation() int {
	if o, ok := exif.Orientation(m.EXIF); ok && o == ValidOrientation(o) {
		return o
	}
	return ValidOrientation(xmp.Orientation(m.XMP))
}

// ValidOrientation returns o, or 1 if o is not from 1 to 8.
func ValidOrientation(o int) int {
	if o < 1 || o > 8 {
		return 1
	}
	return o
}
