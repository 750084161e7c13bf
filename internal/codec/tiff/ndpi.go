package tiff

import (
	"encoding/binary"
	"io"
	"math"

	"halorun/internal/codec/jpeg"
)

// Tags of Hamamatsu's NDPI, in which each image is one strip of JPEG.
const (
	tagNDPI       = 65420
	tagLens       = 65421
	tagFocalPlane = 65424
)

// widened returns the file with offsets of 64 bits if it is an NDPI that needs them, and otherwise
// f. Such a file calls itself a classic TIFF.
func (f *file) widened(header []byte) *file {
	if f.big || f.size <= math.MaxUint32 || f.order != binary.LittleEndian {
		return f
	}
	wide := *f
	wide.wide, wide.first = true, f.order.Uint64(header[4:])
	if d, err := wide.directoryAt(wide.first); err != nil || !d.has(tagNDPI) {
		return f
	}
	return &wide
}

// widen adds the upper 32 bits to the value or offset of an entry.
func (e *entry) widen(upper []byte) {
	copy(e.value[4:], upper)
	if e.kind == typeLong && e.count == 1 && binary.LittleEndian.Uint32(upper) != 0 {
		e.kind, e.widened = typeLong8, true
	}
}

// lens returns the magnification: -1 for the macro image, -2 for the map, and 0 without the tag.
func (d *directory) lens() float64 {
	t, _, _ := d.tag(tagLens)
	return rational(t)
}

// focalPlane identifies the plane of an image. 0 is the plane of best focus.
func (d *directory) focalPlane() uint32 {
	e := d.entries[tagFocalPlane]
	return d.order.Uint32(e.value[:])
}

// jpegPixels returns the size in the JPEG header of the only strip, or zeros.
func (d *directory) jpegPixels() (size [2]int) {
	at := int64(min(d.peek(tagStripOffsets, 0), uint64(d.size)))
	m, err := jpeg.ParseAbbreviated(io.NewSectionReader(d.src, at, d.size-at), d.size-at, nil, false)
	if err != nil || d.entries[tagStripOffsets].count != 1 {
		return size
	}
	return [2]int{m.Width, m.Height}
}
