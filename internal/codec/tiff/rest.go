package tiff

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"halorun/internal/lazy"
	"halorun/internal/metadata"
)

const (
	tagMaxSample       = 281
	tagChromaticities  = 319
	tagPhotoshopLayers = 37724
)

// vendorTags have offsets within their file, or would make other programs expect the format of their vendor.
var vendorTags = []struct {
	first, last uint16
	name        string
}{
	{33471, 33471, "Olympus's tags"}, {33560, 33560, "Olympus's tags"}, {34361, 34362, "Olympus's tags"},
	{33628, 33631, "MetaMorph's tags"}, {tagLSM, tagLSM, "the tags of LSM"}, {37706, 37706, "the tags of TVIPS"},
	{tagPhotoshopLayers, tagPhotoshopLayers, "Photoshop's layers"}, {50706, 50834, "the tags of DNG"},
	{tagImageJCounts, tagImageJ, metadata.ImageJTags + "metadata"}, {65420, 65480, "the tags of NDPI"},
}

// imageJContents names the types of items in ImageJ's tags.
var imageJContents = map[string]string{
	"labl": "slice labels", "info": "image info", "rang": "display ranges", "luts": "lookup tables",
	"roi ": "selection (ROI)", "over": "overlays", "plot": "plot",
}

// mostRestBytes limits the tags of a page that are kept without being known.
const mostRestBytes = 1 << 20

// onlyShape matches what tifffile writes beside the user's description.
var onlyShape = lazy.Regexp(`^\{"shape": \[[0-9, ]*\](, "axes": "\w*")?\}`)

// listRest adds to m.Rest all tags that nothing else reads.
func (d *directory) listRest(m *metadata.Metadata) {
	read := slices.Concat(geoTags, describing, []uint16{tagICC, tagXMP, tagIPTC, tagPhotoshop})
	if d.has(tagICC) || d.hasColoursOfSRGB() {
		read = append(read, tagWhitePoint, tagChromaticities)
	}
	if d.again != nil {
		if text, _ := d.bytes(*d.again, mostRestBytes); !onlyShape().Match(text) {
			m.Rest.Saw("a second description")
		}
	}
	for _, kind := range d.imageJKinds() {
		read = append(read, tagImageJCounts, tagImageJ)
		if name := imageJContents[kind]; name != "" {
			m.Rest.Saw("%s", metadata.ImageJTags+name)
		} else {
			m.Rest.SawUnread("", metadata.ImageJTags+"settings")
		}
	}

	room := int64(mostRestBytes)
tags:
	for _, number := range slices.Sorted(maps.Keys(d.entries)) {
		if metadata.IsBookkeeping(number) || slices.Contains(read, number) {
			continue
		}
		for _, v := range vendorTags {
			if number >= v.first && number <= v.last {
				m.Rest.Saw("%s", v.name)
				continue tags
			}
		}
		part := metadata.Part{Name: fmt.Sprint("TIFF tag ", number)}
		if _, size, err := d.place(d.entries[number]); err == nil && size <= room {
			if t, _, err := d.tag(number); err == nil && isPlain(t) {
				part.Tag, room = &t, room-size
			}
		}
		m.Rest = append(m.Rest, part)
	}
}

// imageJKinds returns the types that imageJGroups yields, but reads only their header.
func (d *directory) imageJKinds() (kinds []string) {
	at, size, err := d.place(d.entries[tagImageJ])
	header := make([]byte, min(uint64(size), d.peek(tagImageJCounts, 0), 1<<10))
	if err != nil || d.readAt(header, at) != nil {
		return nil
	}
	for i := 4; i+8 <= len(header); i += 8 {
		kinds = append(kinds, string(binary.BigEndian.AppendUint32(nil, d.order.Uint32(header[i:]))))
	}
	return kinds
}

// isPlain reports whether a tag has numbers or text, and does not depend on how samples are stored.
func isPlain(t metadata.Tag) bool {
	const pageName, yPosition = 285, 287
	switch {
	case t.Count == 0, t.Type >= typeIFD:
		return false
	case t.Number <= tagXMP:
		return t.Number >= pageName && t.Number <= yPosition
	case t.Type == typeOpaque: // anything but text may have offsets, or numbers in the file's byte order
		return !bytes.ContainsFunc(bytes.TrimRight(t.Data, "\x00"), func(r rune) bool { return r < '\t' })
	}
	return true
}

// hasColoursOfSRGB reports whether the red primary is that of sRGB, which ImageMagick states for any image.
func (d *directory) hasColoursOfSRGB() bool {
	t, ok, _ := d.tag(tagChromaticities)
	return !ok || math.Abs(rational(t)-0.64) < 0.01
}

// white returns the greatest sample that the tag MaxSampleValue allows, if that is the one of some bits, or else 0.
func (d *directory) white() float64 {
	if most := d.peek(tagMaxSample, 0); most&(most+1) == 0 {
		return float64(most)
	}
	return 0
}
