package exif

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
)

// Tags of EXIF 2.32 and TIFF 6.0 that Halorun reads or changes.
const (
	TagInteropIndex    = 1
	TagImageWidth      = 256
	TagImageLength     = 257
	TagDescription     = 270
	TagStripOffsets    = 273
	TagOrientation     = 274
	TagStripByteCounts = 279
	TagXResolution     = 282
	TagYResolution     = 283
	TagResolutionUnit  = 296
	TagSubIFDs         = 330
	TagThumbnail       = 513 // JPEGInterchangeFormat
	TagThumbnailBytes  = 514
	TagExifIFD         = 34665
	TagGPSIFD          = 34853
	TagColourSpace     = 40961
	TagPixelXDimension = 40962
	TagPixelYDimension = 40963
	TagInteropIFD      = 40965
)

// TIFF types.
const (
	TypeShort    = 3
	TypeLong     = 4
	TypeRational = 5
	TypeDouble   = 12
	TypeIFD      = 13
)

// typeSize is the size of a value of each TIFF type in bytes, or 0 for numbers that are not types.
var typeSize = [...]uint64{1: 1, 2: 1, 3: 2, 4: 4, 5: 8, 6: 1, 7: 1, 8: 2, 9: 4, 10: 8, 11: 4, 12: 8, 13: 4, 16: 8, 17: 8, 18: 8}

// TypeSize returns the size of a value of a TIFF or BigTIFF type in bytes, or 0 if the type does
// not exist.
func TypeSize(kind uint16) uint64 {
	if int(kind) >= len(typeSize) {
		return 0
	}
	return typeSize[kind]
}

// Data is EXIF data in memory, which has the structure of a TIFF.
type Data struct {
	Bytes []byte
	Order binary.ByteOrder
}

// Open checks the header. It skips the identifier of JPEG segments, which some programs leave
// in front.
func Open(b []byte) (Data, error) {
	b = bytes.TrimPrefix(b, []byte("Exif\x00\x00"))
	e := Data{Bytes: b}
	switch {
	case bytes.HasPrefix(b, []byte("II*\x00")):
		e.Order = binary.LittleEndian
	case bytes.HasPrefix(b, []byte("MM\x00*")):
		e.Order = binary.BigEndian
	default:
		return e, errors.New("it does not begin like a TIFF")
	}
	if len(b) < 8 {
		return e, errors.New("it is too short")
	}
	return e, nil
}

// Field is an entry of a directory.
type Field struct {
	At    uint64 // offset of the entry
	Tag   uint16
	Kind  uint16
	Count uint64
}

// FieldBytes is the size of an entry of a directory.
const FieldBytes = 12

// First returns the offset of the first directory.
func (e Data) First() uint64 { return uint64(e.Order.Uint32(e.Bytes[4:])) }

// Directory returns the fields of the directory at an offset. next is where the offset of the next
// directory is stored, or 0 if that is missing.
func (e Data) Directory(at uint64) (fields []Field, next uint64, ok bool) {
	size := uint64(len(e.Bytes))
	if at < 8 || at+2 > size {
		return nil, 0, false
	}
	n := uint64(e.Order.Uint16(e.Bytes[at:]))
	if at+2+n*FieldBytes > size {
		return nil, 0, false
	}
	fields = make([]Field, n)
	for i := range fields {
		p := at + 2 + uint64(i)*FieldBytes
		fields[i] = Field{p, e.Order.Uint16(e.Bytes[p:]), e.Order.Uint16(e.Bytes[p+2:]), uint64(e.Order.Uint32(e.Bytes[p+4:]))}
	}
	if next = at + 2 + n*FieldBytes; next+4 > size {
		next = 0
	}
	return fields, next, true
}

// place returns the extent of the values of a field, as far as the data reaches. ok is false if
// there are none.
func (e Data) place(f Field) (extent, bool) {
	n := TypeSize(f.Kind) * f.Count // no overflow: a count has 32 bits
	if n == 0 {
		return extent{}, false
	}
	from := f.At + 8
	if n > 4 {
		from = uint64(e.Order.Uint32(e.Bytes[f.At+8:]))
	}
	x := extent{from, from + n}.within(uint64(len(e.Bytes)))
	return x, x.to > x.from
}

// Number returns value i of an integer field, or 0 if there is none.
func (e Data) Number(f Field, i uint64) uint64 {
	x, ok := e.place(f)
	size := TypeSize(f.Kind)
	if !ok || i >= f.Count || x.from+(i+1)*size > x.to {
		return 0
	}
	b := e.Bytes[x.from+i*size:]
	switch f.Kind {
	case TypeShort:
		return uint64(e.Order.Uint16(b))
	case TypeLong, TypeIFD:
		return uint64(e.Order.Uint32(b))
	}
	return 0
}

// table returns where the fields of the directory at an offset are stored.
func (e Data) table(at uint64, fields []Field) extent {
	return extent{at, at + 2 + uint64(len(fields))*FieldBytes + 4}.within(uint64(len(e.Bytes)))
}

// extents returns where the directory at an offset and its values are stored.
func (e Data) extents(at uint64, fields []Field) []extent {
	all := []extent{e.table(at, fields)}
	for _, f := range fields {
		if x, ok := e.place(f); ok {
			all = append(all, x)
		}
	}
	return all
}

// Value returns the bytes of a field, or nil. All tags but the last lead to its directory.
func (e Data) Value(tags ...uint16) []byte {
	at, last := e.First(), Field{}
	for _, tag := range tags {
		fields, _, _ := e.Directory(at)
		i := slices.IndexFunc(fields, func(f Field) bool { return f.Tag == tag })
		if i < 0 {
			return nil
		}
		at, last = e.Number(fields[i], 0), fields[i]
	}
	if x, ok := e.place(last); ok {
		return x.in(e.Bytes)
	}
	return nil
}

// Values returns the values of a field, as far as the data reaches.
func (e Data) Values(f Field) []byte {
	x, _ := e.place(f)
	return x.in(e.Bytes)
}

// Orientation returns the orientation in EXIF data. ok is false if the data has none.
func Orientation(data []byte) (o int, ok bool) {
	e, err := Open(data)
	if err != nil {
		return 0, false
	}
	at := int64(e.Order.Uint32(e.Bytes[4:]))
	if at+2 > int64(len(e.Bytes)) {
		return 0, false
	}
	// The directory may be truncated after the entry of the orientation.
	entries := e.Bytes[at+2:]
	for range e.Order.Uint16(e.Bytes[at:]) {
		if len(entries) < FieldBytes {
			break
		}
		if e.Order.Uint16(entries) == TagOrientation {
			if e.Order.Uint16(entries[2:]) == TypeLong { // against the standard, as some phones write it
				return int(e.Order.Uint32(entries[8:])), true
			}
			return int(e.Order.Uint16(entries[8:])), true
		}
		entries = entries[FieldBytes:]
	}
	return 0, false
}
