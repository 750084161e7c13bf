package metadata

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
)

// Tags of EXIF 2.32 and TIFF 6.0 that this package reads or changes.
const (
	tagInteropIndex    = 1
	tagImageWidth      = 256
	tagImageLength     = 257
	tagDescription     = 270
	tagStripOffsets    = 273
	tagOrientation     = 274
	tagStripByteCounts = 279
	tagXResolution     = 282
	tagYResolution     = 283
	tagResolutionUnit  = 296
	tagSubIFDs         = 330
	tagThumbnail       = 513 // JPEGInterchangeFormat
	tagThumbnailBytes  = 514
	tagExifIFD         = 34665
	tagGPSIFD          = 34853
	tagColourSpace     = 40961
	tagPixelXDimension = 40962
	tagPixelYDimension = 40963
	tagInteropIFD      = 40965
)

// TIFF types.
const (
	typeShort    = 3
	typeLong     = 4
	typeRational = 5
	typeDouble   = 12
	typeIFD      = 13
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

// exif is EXIF data in memory, which has the structure of a TIFF.
type exif struct {
	b     []byte
	order binary.ByteOrder
}

// openEXIF checks the header. It skips the identifier of JPEG segments, which some programs leave
// in front.
func openEXIF(b []byte) (exif, error) {
	b = bytes.TrimPrefix(b, []byte("Exif\x00\x00"))
	e := exif{b: b}
	switch {
	case bytes.HasPrefix(b, []byte("II*\x00")):
		e.order = binary.LittleEndian
	case bytes.HasPrefix(b, []byte("MM\x00*")):
		e.order = binary.BigEndian
	default:
		return e, errors.New("it does not begin like a TIFF")
	}
	if len(b) < 8 {
		return e, errors.New("it is too short")
	}
	return e, nil
}

// field is an entry of a directory.
type field struct {
	at    uint64 // offset of the entry
	tag   uint16
	kind  uint16
	count uint64
}

const fieldBytes = 12

// first returns the offset of the first directory.
func (e exif) first() uint64 { return uint64(e.order.Uint32(e.b[4:])) }

// directory returns the fields of the directory at an offset. next is where the offset of the next
// directory is stored, or 0 if that is missing.
func (e exif) directory(at uint64) (fields []field, next uint64, ok bool) {
	size := uint64(len(e.b))
	if at < 8 || at+2 > size {
		return nil, 0, false
	}
	n := uint64(e.order.Uint16(e.b[at:]))
	if at+2+n*fieldBytes > size {
		return nil, 0, false
	}
	fields = make([]field, n)
	for i := range fields {
		p := at + 2 + uint64(i)*fieldBytes
		fields[i] = field{p, e.order.Uint16(e.b[p:]), e.order.Uint16(e.b[p+2:]), uint64(e.order.Uint32(e.b[p+4:]))}
	}
	if next = at + 2 + n*fieldBytes; next+4 > size {
		next = 0
	}
	return fields, next, true
}

// place returns the extent of the values of a field, as far as the data reaches. ok is false if
// there are none.
func (e exif) place(f field) (extent, bool) {
	n := TypeSize(f.kind) * f.count // no overflow: a count has 32 bits
	if n == 0 {
		return extent{}, false
	}
	from := f.at + 8
	if n > 4 {
		from = uint64(e.order.Uint32(e.b[f.at+8:]))
	}
	x := extent{from, from + n}.within(uint64(len(e.b)))
	return x, x.to > x.from
}

// number returns value i of an integer field, or 0 if there is none.
func (e exif) number(f field, i uint64) uint64 {
	x, ok := e.place(f)
	size := TypeSize(f.kind)
	if !ok || i >= f.count || x.from+(i+1)*size > x.to {
		return 0
	}
	b := e.b[x.from+i*size:]
	switch f.kind {
	case typeShort:
		return uint64(e.order.Uint16(b))
	case typeLong, typeIFD:
		return uint64(e.order.Uint32(b))
	}
	return 0
}

// table returns where the fields of the directory at an offset are stored.
func (e exif) table(at uint64, fields []field) extent {
	return extent{at, at + 2 + uint64(len(fields))*fieldBytes + 4}.within(uint64(len(e.b)))
}

// extents returns where the directory at an offset and its values are stored.
func (e exif) extents(at uint64, fields []field) []extent {
	all := []extent{e.table(at, fields)}
	for _, f := range fields {
		if x, ok := e.place(f); ok {
			all = append(all, x)
		}
	}
	return all
}

// value returns the bytes of a field, or nil. All tags but the last lead to its directory.
func (e exif) value(tags ...uint16) []byte {
	at, last := e.first(), field{}
	for _, tag := range tags {
		fields, _, _ := e.directory(at)
		i := slices.IndexFunc(fields, func(f field) bool { return f.tag == tag })
		if i < 0 {
			return nil
		}
		at, last = e.number(fields[i], 0), fields[i]
	}
	if x, ok := e.place(last); ok {
		return x.in(e.b)
	}
	return nil
}
