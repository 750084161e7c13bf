package metadata

import (
	"bytes"
	"math"
)

// resize sets the tags for the size of the image, if there are any. If transposed, it exchanges
// the resolutions along x and y.
func (e exif) resize(width, height int, transposed bool) {
	first, _, _ := e.directory(e.first())
	resolutions := make(map[uint16]field)
	for _, f := range first {
		switch f.tag {
		case tagImageWidth:
			e.setSize(f, width)
		case tagImageLength:
			e.setSize(f, height)
		case tagXResolution, tagYResolution:
			resolutions[f.tag] = f
		case tagExifIFD:
			below, _, _ := e.directory(e.number(f, 0))
			for _, f := range below {
				switch f.tag {
				case tagPixelXDimension:
					e.setSize(f, width)
				case tagPixelYDimension:
					e.setSize(f, height)
				}
			}
		}
	}
	if x, y := resolutions[tagXResolution], resolutions[tagYResolution]; transposed && x.at > 0 && y.at > 0 {
		for i := uint64(2); i < fieldBytes; i++ { // all but the tags
			e.b[x.at+i], e.b[y.at+i] = e.b[y.at+i], e.b[x.at+i]
		}
	}
}

// setSize sets the value of a field to a number of pixels, which is a SHORT or a LONG.
func (e exif) setSize(f field, pixels int) {
	e.order.PutUint32(e.b[f.at+4:], 1)
	if f.kind == typeShort && pixels <= math.MaxUint16 {
		e.order.PutUint16(e.b[f.at+8:], uint16(pixels))
		e.order.PutUint16(e.b[f.at+10:], 0)
		return
	}
	e.order.PutUint16(e.b[f.at+2:], typeLong)
	e.order.PutUint32(e.b[f.at+8:], uint32(pixels))
}

// description returns the text of the tag ImageDescription, without the 0 at its end.
func (e exif) description() (f field, text []byte) {
	fields, _, _ := e.directory(e.first())
	for _, f := range fields {
		if x, ok := e.place(f); ok && f.tag == tagDescription && TypeSize(f.kind) == 1 {
			return f, bytes.TrimRight(x.in(e.b), "\x00")
		}
	}
	return field{}, nil
}

// setText sets the value of a field to a text of more than 3 bytes, which goes to the end. All other
// bytes keep their offsets, because maker notes contain offsets.
func (e *exif) setText(f field, text []byte) {
	text = append(bytes.Clone(text), 0)
	old, _ := e.place(f)
	e.order.PutUint32(e.b[f.at+4:], 0)
	e.b = e.without([]extent{old}, e.used(e.first()))
	if len(e.b)%2 == 1 {
		e.b = append(e.b, 0) // values begin at even offsets
	}
	e.order.PutUint32(e.b[f.at+4:], uint32(len(text)))
	e.order.PutUint32(e.b[f.at+8:], uint32(len(e.b)))
	e.b = append(e.b, text...)
}
