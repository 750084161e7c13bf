package metadata

import (
	"fmt"
	"slices"
	"strings"

	"halorun/internal/lazy"
	"halorun/internal/metadata/exif"
	"halorun/internal/metadata/xmp"
	"halorun/internal/notice"
)

// The most bytes that are carried of each part, whatever the output format could hold.
const (
	MaxICC  = 4 << 20
	MaxEXIF = 1 << 20
	MaxXMP  = 4 << 20
	MaxGeo  = 1 << 20 // all tags together
)

// Capacity says which metadata a format can hold.
type Capacity struct {
	ICC, EXIF, XMP, Geo, IPTC int // the most bytes
	Colours                   bool
	Tags                      bool // the format is a TIFF, which holds those of Metadata.Rest
	Inks                      bool // the bands are marked as CMYK
	Axes                      bool // the format holds Axes instead of descriptions
	Channels                  bool // the format has a directory for each channel, and gets them as Metadata.Axes
	Descriptions              bool // it gets the names of channels as GDAL's descriptions of bands
	Resolution, Texts         int  // one of the values below, or 0
}

// How a format holds the resolution.
const (
	OwnResolution = iota + 1
	InJFIF        // and in EXIF if JFIF's numbers are too coarse
	InEXIF
)

// Which texts a format holds.
const (
	AllTexts = iota + 1
	Comments
	OneDescription // made of the comments
)

// Limited returns m without parts that are too large or invalid, and notices for the user about
// them.
func (m Metadata) Limited() (Metadata, notice.List) {
	var notices notice.List
	drop := func(part *[]byte, name string, most int) {
		if len(*part) > most {
			notices.Add(TooLarge(name, int64(len(*part)), int64(most)))
			*part = nil
		}
	}
	drop(&m.ICC, "ICC profile", MaxICC)
	drop(&m.EXIF, "EXIF", MaxEXIF)
	drop(&m.XMP, "XMP", MaxXMP)
	if len(m.ICC) > 0 && iccSpace(m.ICC) == "" {
		m.ICC = nil
		notices.AddDropped("ICC profile dropped: it is damaged")
	}
	if m.Resolution != nil && !m.Resolution.Valid() {
		m.Resolution = nil
		notices.AddDropped("resolution dropped: its numbers are invalid")
	}
	if err := checkGeo(m.Geo); err != nil {
		m.Geo = nil
		notices.AddDropped("GeoTIFF tags dropped: %v", err)
	}
	return m, notices
}

func checkGeo(tags []Tag) error {
	total, before := 0, -1
	for _, t := range tags {
		size := exif.TypeSize(t.Type)
		if size == 0 || t.Count > MaxGeo || t.Count*size != uint64(len(t.Data)) {
			return fmt.Errorf("tag %d has %d bytes for %d values of type %d", t.Number, len(t.Data), t.Count, t.Type)
		}
		if int(t.Number) <= before {
			return fmt.Errorf("tag %d comes after tag %d, but tags must be in ascending order", t.Number, before)
		}
		before = int(t.Number)
		total += len(t.Data)
		if total > MaxGeo {
			return fmt.Errorf("they have more than the limit of %d bytes", MaxGeo)
		}
	}
	return nil
}

// iccSpace returns the colour space of an ICC profile, four letters, or "" if icc is not a profile.
func iccSpace(icc []byte) string {
	if len(icc) < 128 || string(icc[36:40]) != "acsp" {
		return ""
	}
	return string(icc[16:20])
}

// Carried returns the parts of m that an output file can hold, and notices for the user about the
// rest. format is its name for people, and channels does not count alpha.
func (can Capacity) Carried(format string, channels int, m Metadata) (Metadata, notice.List) {
	var notices notice.List
	var lost []string
	part := func(b *[]byte, name string, most int) {
		switch {
		case len(*b) == 0 || len(*b) <= most:
			return
		case most > 0:
			notices.AddDropped("%s dropped: it has %d bytes, and %s can hold only %d", name, len(*b), format, most)
		default:
			lost = append(lost, name)
		}
		*b = nil
	}
	if space := iccSpace(m.ICC); len(m.ICC) > 0 && space != can.spaceOf(channels) {
		// No notice is needed if an image was converted to grey: its colour profile cannot apply.
		if can.ICC > 0 && (channels != 1 || space != "RGB ") {
			notices.AddDropped("ICC profile dropped: it is for %s, and the result is %s", strings.TrimSpace(space), strings.TrimSpace(can.spaceOf(channels)))
		}
		m.ICC = nil
	}
	part(&m.ICC, "ICC profile", can.ICC)
	if can.Channels && !can.Axes {
		notices.Add(m.OMENotices()...)
	}
	names := m.exifNames()
	if can.EXIF == 0 {
		m.EXIF, lost = nil, append(lost, names...)
	} else if len(names) > 0 {
		part(&m.EXIF, notice.Enumerate(names), can.EXIF)
	} else {
		part(&m.EXIF, "description", can.EXIF)
	}
	if short := xmp.Shortened(m.XMP, can.XMP); short != nil {
		notices.AddDropped("XMP shortened, keeping any copyright: it has %d bytes, and %s can hold only %d", len(m.XMP), format, can.XMP)
		m.XMP = short
	}
	part(&m.XMP, "XMP", can.XMP)
	part(&m.IPTC, "IPTC caption", can.IPTC)
	var texts []string
	m.Texts, texts = carriedTexts(m.Texts, func(t Text) bool { return can.Texts == AllTexts || can.Texts != 0 && isComment(t) })
	lost = append(lost, texts...)
	if can.Texts == OneDescription && len(m.Texts) > 0 {
		var changed notice.List
		m.Texts, changed = m.asDescription()
		notices.Add(changed...)
	}
	if r := m.Resolution; r.Valid() && (can.Resolution == InEXIF || can.Resolution == InJFIF && !r.fitsJFIF()) {
		if exif := r.into(m.EXIF); len(exif) <= can.EXIF {
			m.EXIF = exif
		}
	}
	if !can.Colours {
		lost = append(lost, unusualColours(m.Colours)...)
		m.Colours = nil
	}
	if len(m.Geo) > 0 && !can.holdsGeo(m) {
		lost = append(lost, geoNames(m.Geo)...)
		m.Geo = nil
	} else if can.Axes && m.geoTag(tagGDALNoData).Data != nil { // the writer marks only the samples that were heeded
		m, lost = m.WithoutNoData(), append(lost, gdalNames[tagGDALNoData])
	}
	if r := m.Resolution; r != nil && can.Resolution == 0 {
		if r.Unit != NoUnit || r.X != r.Y { // otherwise it says nothing
			lost = append(lost, "resolution")
		}
		m.Resolution = nil
	}
	rest, private := can.takeRest(&m)
	if private != nil {
		notices.Add(notice.Detail.Listing(private, " dropped: private data of a camera or a program"))
	}
	switch {
	case len(rest) > 0:
		notices.Add(notice.Dropped.Listing(append(lost, rest...), " dropped: Halorun cannot carry such metadata into this %s", format))
	case len(lost) > 0:
		notices.Add(notice.Dropped.Listing(lost, " dropped: %s cannot hold such metadata", format))
	}
	return m, notices
}

// tiffTags names the tags of a TIFF that are carried as EXIF. Those without a name are not worth a notice.
var tiffTags = map[uint16]string{
	269: "document name", exif.TagDescription: "description", 271: "camera", 272: "camera", 305: "", 306: "date", 315: "artist", 316: "", 33432: "copyright",
}

// onlyShape matches the descriptions in which tifffile says nothing but the shape of the array.
var onlyShape = lazy.Regexp(`^(shape=\([\d, ]*\)|\{"shape": *\[[\d, ]*\](, *"axes": *"\w*")?\})$`)

// exifNames returns what the user knows the content of m.EXIF as. A TIFF or Zarr without EXIF has its tags or axes
// there, too.
func (m Metadata) exifNames() (names []string) {
	if len(m.EXIF) == 0 {
		return nil
	}
	var fields []exif.Field
	if e, err := exif.Open(m.EXIF); err == nil {
		fields, _, _ = e.Directory(e.First())
	}
	if len(fields) == 0 {
		return []string{"EXIF"}
	}
	for _, f := range fields {
		name, known := tiffTags[f.Tag]
		switch {
		case !known:
			return []string{"EXIF"}
		case f.Tag == exif.TagDescription && m.IsPlane():
			names = append(names, "description of the axes")
		case f.Tag == exif.TagDescription && onlyShape().Match(m.description()):
		case name != "":
			names = append(names, name)
		}
	}
	return slices.Compact(names)
}

// spaceOf returns the name of the colour space in ICC profiles for so many channels. A fourth one is extra.
func (can Capacity) spaceOf(channels int) string {
	switch {
	case can.Inks:
		return "CMYK"
	case channels == 1:
		return "GRAY"
	case channels == 3, channels == 4:
		return "RGB "
	}
	return fmt.Sprintf("of %d bands", channels)
}

// unusualColours names the chunks that say that the colours are not sRGB. A gamma of 1/2.2 is close
// enough.
func unusualColours(chunks []Chunk) (names []string) {
	for _, c := range chunks {
		if c.Kind == "sRGB" {
			return nil
		}
	}
	usual := map[string]string{
		"gAMA": "\x00\x00\xb1\x8f",
		"cICP": "\x01\x0d\x00\x01",
		"cHRM": "\x00\x00\x7a\x26\x00\x00\x80\x84\x00\x00\xfa\x00\x00\x00\x80\xe8" +
			"\x00\x00\x75\x30\x00\x00\xea\x60\x00\x00\x3a\x98\x00\x00\x17\x70",
	}
	for _, c := range chunks {
		if string(c.Data) != usual[c.Kind] {
			names = append(names, c.Kind)
		}
	}
	return names
}
