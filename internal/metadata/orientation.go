package metadata

// Orientation returns the orientation of an image, 1 to 8. As in other programs, that of EXIF counts
// if there is one, and otherwise that of XMP. Without either, the image is upright: 1.
func (m Metadata) Orientation() int {
	if o, ok := orientationInEXIF(m.EXIF); ok && o == ValidOrientation(o) {
		return o
	}
	return ValidOrientation(orientationInXMP(m.XMP))
}

// orientationInEXIF returns the orientation in EXIF data. ok is false if the data has none.
func orientationInEXIF(exif []byte) (o int, ok bool) {
	e, err := openEXIF(exif)
	if err != nil {
		return 0, false
	}
	at := int64(e.order.Uint32(e.b[4:]))
	if at+2 > int64(len(e.b)) {
		return 0, false
	}
	// The directory may be truncated after the entry of the orientation.
	entries := e.b[at+2:]
	for range e.order.Uint16(e.b[at:]) {
		if len(entries) < fieldBytes {
			break
		}
		if e.order.Uint16(entries) == tagOrientation {
			if e.order.Uint16(entries[2:]) == typeLong { // against the standard, as some phones write it
				return int(e.order.Uint32(entries[8:])), true
			}
			return int(e.order.Uint16(entries[8:])), true
		}
		entries = entries[fieldBytes:]
	}
	return 0, false
}

// ValidOrientation returns o, or 1 if o is not from 1 to 8.
func ValidOrientation(o int) int {
	if o < 1 || o > 8 {
		return 1
	}
	return o
}
