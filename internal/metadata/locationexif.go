package metadata

import (
	"bytes"
	"slices"
)

// Tags that hold other containers, or text in UTF-16.
const (
	tagXMP         = 700
	tagIPTC        = 33723
	tagPhotoshop   = 34377
	tagICC         = 34675
	tagMakerNote   = 37500
	tagUserComment = 37510
	tagXPTitle     = 40091
	tagXPSubject   = 40095
)

const typeUndefined = 7

// tagRanges lists ranges of tags, each with its first and last tag.
type tagRanges [][2]uint16

func (r tagRanges) has(tag uint16) bool {
	return slices.ContainsFunc(r, func(x [2]uint16) bool { return x[0] <= tag && tag <= x[1] })
}

var (
	// harmlessTags describe the image, the camera, the exposure, the time and the author, in TIFF
	// 6.0, TIFF/EP, EXIF 3.0, DNG and Windows. None holds an offset.
	harmlessTags = tagRanges{
		{254, 272}, {274, 274}, {277, 277}, {282, 285}, {296, 297}, {301, 301}, {305, 306}, {315, 319},
		{529, 532}, {4096, 4098}, {18246, 18249}, {20752, 20754}, {33421, 33423}, {33432, 33437},
		{34850, 34852}, {34855, 34869}, {36864, 36868}, {36880, 36882}, {37121, 37122}, {37377, 37399},
		{37510, 37510}, {37520, 37522}, {37888, 37893}, {40091, 40095}, {40960, 40964}, {41483, 41495},
		{41728, 41730}, {41985, 41996}, {42016, 42016}, {42032, 42044}, {42080, 42082}, {42240, 42240},
		{50708, 50709}, {50735, 50736},
	}
	// binaryTags are harmless tags whose bytes are not text: patterns of colour filters, and times of
	// exposures.
	binaryTags = tagRanges{{33422, 33422}, {41730, 41730}, {42082, 42082}}
	// unmissedTags need no notice: GPS, settings for printers, and padding.
	unmissedTags = tagRanges{{tagGPSIFD, tagGPSIFD}, {50341, 50341}, {59932, 59933}}
)

// exif writes new EXIF data from the values that may stay. Editors leave old values between the
// directories, so removing entries is not enough.
func (f *placeFilter) exif(data []byte) []byte {
	e, err := openEXIF(data)
	if err != nil {
		return nil
	}
	head := slices.Clone(e.b[:8])
	e.order.PutUint32(head[4:], 8)
	return f.appendDirectory(head, e, e.first(), tagExifIFD, tagInteropIFD)
}

// appendDirectory appends the filtered directory at an offset of e. below has the tag that leads to
// each deeper level.
func (f *placeFilter) appendDirectory(out []byte, e exif, at uint64, below ...uint16) []byte {
	fields, _, _ := e.directory(at)
	var kept []field
	values := make(map[uint16][]byte)
	room := 2 * len(e.b) // values may overlap
	for _, x := range fields {
		place, _ := e.place(x)
		value := place.in(e.b)
		if values[x.tag] != nil || uint64(len(value)) != x.count*TypeSize(x.kind) || len(value) > room || len(value) == 0 {
			continue
		}
		room -= len(value)
		if len(below) > 0 && x.tag == below[0] {
			x.kind, value = typeLong, make([]byte, 4)
		} else if x.kind, value = f.exifValue(x, value); len(value) == 0 {
			continue
		}
		kept, values[x.tag] = append(kept, x), value
	}
	table := len(out)
	out = append(out, make([]byte, 2+len(kept)*fieldBytes+4)...)
	e.order.PutUint16(out[table:], uint16(len(kept)))
	for i, x := range kept {
		entry, value := out[table+2+i*fieldBytes:], values[x.tag]
		e.order.PutUint16(entry, x.tag)
		e.order.PutUint16(entry[2:], x.kind)
		e.order.PutUint32(entry[4:], uint32(uint64(len(value))/TypeSize(x.kind)))
		switch {
		case len(below) > 0 && x.tag == below[0]:
			e.order.PutUint32(entry[8:], uint32(len(out)))
			out = f.appendDirectory(out, e, e.number(x, 0), below[1:]...)
		case len(value) > 4:
			e.order.PutUint32(entry[8:], uint32(len(out)))
			out = append(append(out, value...), make([]byte, len(value)%2)...)
		default:
			copy(entry[8:], value)
		}
	}
	return out
}

// exifValue returns the type and the value that a field keeps. An empty value drops the field.
func (f *placeFilter) exifValue(x field, value []byte) (kind uint16, kept []byte) {
	switch {
	case x.tag == tagXMP && TypeSize(x.kind) == 1:
		kept = f.markup(value, "XMP")
	case x.tag == tagIPTC:
		return typeUndefined, f.iptc(InFileOrder(Tag{Data: value}))
	case x.tag == tagPhotoshop:
		f.lose("embedded data")
		if iptc := f.iptc(IPTCIn(value)); iptc != nil {
			return typeUndefined, PhotoshopIPTC(iptc)
		}
	case x.tag == tagICC && iccSpace(value) != "", x.tag <= tagInteropIndex+1 && len(value) <= 4:
		kept = value
	case x.tag == tagMakerNote:
		f.lose("maker notes")
	case unmissedTags.has(x.tag):
	case !harmlessTags.has(x.tag):
		f.lose("unknown EXIF tags")
	case TypeSize(x.kind) > 1 || binaryTags.has(x.tag):
		kept = value
	case x.tag >= tagXPTitle && x.tag <= tagXPSubject, x.tag == tagUserComment && bytes.HasPrefix(value, []byte("UNICODE\x00")):
		// Programs disagree on the byte order. Without their high bytes, digits read the same in both.
		text := bytes.Clone(bytes.TrimPrefix(value, []byte("UNICODE")))
		if !f.drops(slices.DeleteFunc(text, func(c byte) bool { return c < ' ' && !isSpace(c) })) {
			kept = value
		}
	case x.tag == tagUserComment:
		if !f.drops(bytes.TrimPrefix(value, []byte("ASCII"))) {
			kept = value
		}
	default:
		kept = f.text(value)
	}
	return x.kind, kept
}
