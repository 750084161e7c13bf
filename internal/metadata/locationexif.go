package metadata

import (
	"bytes"
	"slices"

	"halorun/internal/metadata/exif"
	"halorun/internal/metadata/xmltext"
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
	unmissedTags = tagRanges{{exif.TagGPSIFD, exif.TagGPSIFD}, {50341, 50341}, {59932, 59933}}
)

// exif writes new EXIF data from the values that may stay. Editors leave old values between the
// directories, so removing entries is not enough.
func (f *placeFilter) exif(data []byte) []byte {
	e, err := exif.Open(data)
	if err != nil {
		return nil
	}
	head := slices.Clone(e.Bytes[:8])
	e.Order.PutUint32(head[4:], 8)
	return f.appendDirectory(head, e, e.First(), exif.TagExifIFD, exif.TagInteropIFD)
}

// appendDirectory appends the filtered directory at an offset of e. below has the tag that leads to
// each deeper level.
func (f *placeFilter) appendDirectory(out []byte, e exif.Data, at uint64, below ...uint16) []byte {
	fields, _, _ := e.Directory(at)
	var kept []exif.Field
	values := make(map[uint16][]byte)
	room := 2 * len(e.Bytes) // values may overlap
	for _, x := range fields {
		value := e.Values(x)
		if values[x.Tag] != nil || uint64(len(value)) != x.Count*exif.TypeSize(x.Kind) || len(value) > room || len(value) == 0 {
			continue
		}
		room -= len(value)
		if len(below) > 0 && x.Tag == below[0] {
			x.Kind, value = exif.TypeLong, make([]byte, 4)
		} else if x.Kind, value = f.exifValue(x, value); len(value) == 0 {
			continue
		}
		kept, values[x.Tag] = append(kept, x), value
	}
	table := len(out)
	out = append(out, make([]byte, 2+len(kept)*exif.FieldBytes+4)...)
	e.Order.PutUint16(out[table:], uint16(len(kept)))
	for i, x := range kept {
		entry, value := out[table+2+i*exif.FieldBytes:], values[x.Tag]
		e.Order.PutUint16(entry, x.Tag)
		e.Order.PutUint16(entry[2:], x.Kind)
		e.Order.PutUint32(entry[4:], uint32(uint64(len(value))/exif.TypeSize(x.Kind)))
		switch {
		case len(below) > 0 && x.Tag == below[0]:
			e.Order.PutUint32(entry[8:], uint32(len(out)))
			out = f.appendDirectory(out, e, e.Number(x, 0), below[1:]...)
		case len(value) > 4:
			e.Order.PutUint32(entry[8:], uint32(len(out)))
			out = append(append(out, value...), make([]byte, len(value)%2)...)
		default:
			copy(entry[8:], value)
		}
	}
	return out
}

// exifValue returns the type and the value that a field keeps. An empty value drops the field.
func (f *placeFilter) exifValue(x exif.Field, value []byte) (kind uint16, kept []byte) {
	switch {
	case x.Tag == tagXMP && exif.TypeSize(x.Kind) == 1:
		kept = f.markup(value, "XMP")
	case x.Tag == tagIPTC:
		return typeUndefined, f.iptc(InFileOrder(Tag{Data: value}))
	case x.Tag == tagPhotoshop:
		f.lose("embedded data")
		if iptc := f.iptc(IPTCIn(value)); iptc != nil {
			return typeUndefined, PhotoshopIPTC(iptc)
		}
	case x.Tag == tagICC && iccSpace(value) != "", x.Tag <= exif.TagInteropIndex+1 && len(value) <= 4:
		kept = value
	case x.Tag == tagMakerNote:
		f.lose("maker notes")
	case unmissedTags.has(x.Tag):
	case !harmlessTags.has(x.Tag):
		f.lose("unknown EXIF tags")
	case exif.TypeSize(x.Kind) > 1 || binaryTags.has(x.Tag):
		kept = value
	case x.Tag >= tagXPTitle && x.Tag <= tagXPSubject, x.Tag == tagUserComment && bytes.HasPrefix(value, []byte("UNICODE\x00")):
		// Programs disagree on the byte order. Without their high bytes, digits read the same in both.
		text := bytes.Clone(bytes.TrimPrefix(value, []byte("UNICODE")))
		if !f.drops(slices.DeleteFunc(text, func(c byte) bool { return c < ' ' && !xmltext.IsSpace(c) })) {
			kept = value
		}
	case x.Tag == tagUserComment:
		if !f.drops(bytes.TrimPrefix(value, []byte("ASCII"))) {
			kept = value
		}
	default:
		kept = f.text(value)
	}
	return x.Kind, kept
}
