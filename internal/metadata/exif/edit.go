package exif

import (
	"bytes"
	"encoding/binary"
	"maps"
	"math"
	"slices"
)

// Resize sets the tags for the size of the image, if there are any. If transposed, it exchanges
// the resolutions along x and y.
func (e Data) Resize(width, height int, transposed bool) {
	first, _, _ := e.Directory(e.First())
	resolutions := make(map[uint16]Field)
	for _, f := range first {
		switch f.Tag {
		case TagImageWidth:
			e.setSize(f, width)
		case TagImageLength:
			e.setSize(f, height)
		case TagXResolution, TagYResolution:
			resolutions[f.Tag] = f
		case TagExifIFD:
			below, _, _ := e.Directory(e.Number(f, 0))
			for _, f := range below {
				switch f.Tag {
				case TagPixelXDimension:
					e.setSize(f, width)
				case TagPixelYDimension:
					e.setSize(f, height)
				}
			}
		}
	}
	if x, y := resolutions[TagXResolution], resolutions[TagYResolution]; transposed && x.At > 0 && y.At > 0 {
		for i := uint64(2); i < FieldBytes; i++ { // all but the tags
			e.Bytes[x.At+i], e.Bytes[y.At+i] = e.Bytes[y.At+i], e.Bytes[x.At+i]
		}
	}
}

// setSize sets the value of a field to a number of pixels, which is a SHORT or a LONG.
func (e Data) setSize(f Field, pixels int) {
	e.Order.PutUint32(e.Bytes[f.At+4:], 1)
	if f.Kind == TypeShort && pixels <= math.MaxUint16 {
		e.Order.PutUint16(e.Bytes[f.At+8:], uint16(pixels))
		e.Order.PutUint16(e.Bytes[f.At+10:], 0)
		return
	}
	e.Order.PutUint16(e.Bytes[f.At+2:], TypeLong)
	e.Order.PutUint32(e.Bytes[f.At+8:], uint32(pixels))
}

// Description returns the text of the tag ImageDescription, without the 0 at its end.
func (e Data) Description() (f Field, text []byte) {
	fields, _, _ := e.Directory(e.First())
	for _, f := range fields {
		if x, ok := e.place(f); ok && f.Tag == TagDescription && TypeSize(f.Kind) == 1 {
			return f, bytes.TrimRight(x.in(e.Bytes), "\x00")
		}
	}
	return Field{}, nil
}

// setText sets the value of a field to a text of more than 3 bytes, which goes to the end. All other
// bytes keep their offsets, because maker notes contain offsets.
func (e *Data) setText(f Field, text []byte) {
	text = append(bytes.Clone(text), 0)
	old, _ := e.place(f)
	e.Order.PutUint32(e.Bytes[f.At+4:], 0)
	e.Bytes = e.without([]extent{old}, e.used(e.First()))
	if len(e.Bytes)%2 == 1 {
		e.Bytes = append(e.Bytes, 0) // values begin at even offsets
	}
	e.Order.PutUint32(e.Bytes[f.At+4:], uint32(len(text)))
	e.Order.PutUint32(e.Bytes[f.At+8:], uint32(len(e.Bytes)))
	e.Bytes = append(e.Bytes, text...)
}

// WithDescription returns EXIF data with a description, or without one if the text is nil.
func WithDescription(data, text []byte) []byte {
	e, err := Open(bytes.Clone(data))
	if err != nil {
		e = Data{[]byte(Empty), binary.LittleEndian}
	}
	if f, _ := e.Description(); f.At == 0 {
		const typeASCII = 2
		entries := e.Entries()
		entries[TagDescription] = e.Encode([]uint16{TagDescription, typeASCII}, []uint32{1, 0})
		e.Bytes = e.WithFirst(entries)
	}

	f, _ := e.Description()
	fields, _, _ := e.Directory(e.First())
	table := e.table(e.First(), fields)
	e.setText(f, text)
	if text == nil {
		copy(e.Bytes[f.At:], e.Bytes[f.At+FieldBytes:table.to])
		clear(e.Bytes[table.to-FieldBytes : table.to])
		e.Order.PutUint16(e.Bytes[table.from:], uint16(len(fields)-1))
	}
	return e.Bytes
}

// Empty is a header without a directory.
const Empty = "II*\x00\x00\x00\x00\x00"

// Entries returns the fields of the first directory by their tags.
func (e Data) Entries() map[uint16][]byte {
	entries := make(map[uint16][]byte)
	fields, _, _ := e.Directory(e.First())
	for _, f := range fields {
		entries[f.Tag] = e.Bytes[f.At:][:FieldBytes]
	}
	return entries
}

// Encode returns values of fixed sizes in the byte order of the data.
func (e Data) Encode(values ...any) (b []byte) {
	for _, v := range values {
		b, _ = binary.Append(b, e.Order, v) // all have fixed sizes
	}
	return b
}

// WithFirst returns the data with a new first directory at their end. entries has its fields by their tags.
func (e Data) WithFirst(entries map[uint16][]byte) []byte {
	b := append(bytes.Clone(e.Bytes), make([]byte, len(e.Bytes)%2)...)
	e.Order.PutUint32(b[4:], uint32(len(b)))
	b = append(b, e.Encode(uint16(len(entries)))...)
	for _, tag := range slices.Sorted(maps.Keys(entries)) {
		b = append(b, entries[tag]...)
	}
	return append(b, 0, 0, 0, 0) // no more directories
}
