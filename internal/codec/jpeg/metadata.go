package jpeg

import (
	"bytes"
	"encoding/binary"
	"slices"

	"halorun/internal/metadata"
)

// Identifiers at the beginning of application segments.
const (
	signatureJFIF      = "JFIF\x00"
	signatureAdobe     = "Adobe"
	signatureEXIF      = "Exif\x00\x00"
	signatureXMP       = "http://ns.adobe.com/xap/1.0/\x00"
	signatureMoreXMP   = "http://ns.adobe.com/xmp/extension/\x00"
	signaturePhotoshop = "Photoshop 3.0\x00"
	signatureICC       = "ICC_PROFILE\x00"
)

// collector gathers metadata from the segments.
type collector struct {
	meta    metadata.Metadata
	icc     [][]byte
	iccBad  bool
	moreXMP bool
	gainMap bool // the segment of ISO 21496 announces one
	jfif    bool
	images  int    // in the file; 0 if it does not say
	blocks  []byte // of Photoshop
	adobe   int    // colour transform in Adobe's segment; −1: no such segment
}

// bookkeeping has the signatures of segments that say nothing about the image, or whose images get a notice of their own.
var bookkeeping = []string{
	signatureJFIF, "JFXX", "AVI1", "FPXR", "Ducky", "AROT", signatureAdobe, signatureMPF, signatureICC,
}

// take reads the body of an application segment, or lists it among the rest.
func (c *collector) take(marker byte, body []byte) {
	is := func(own byte, signature string) bool {
		return marker == own && bytes.HasPrefix(body, []byte(signature))
	}
	switch {
	case is(markerAPP0, signatureJFIF) && len(body) >= 14:
		c.jfif = true
		c.takeJFIF(body[len(signatureJFIF):])
	case is(markerAPP1, signatureEXIF) && c.meta.EXIF == nil:
		c.meta.EXIF = bytes.Clone(body[len(signatureEXIF):])
	case is(markerAPP1, signatureXMP) && c.meta.XMP == nil:
		c.meta.XMP = bytes.Clone(body[len(signatureXMP):])
	case is(markerAPP1, signatureMoreXMP):
		c.moreXMP = true
	case is(markerAPP2, "urn:iso:std:iso:ts:21496"):
		c.gainMap = true
	case is(markerAPP2, signatureMPF):
		c.images = countImages(body[len(signatureMPF):])
	case is(markerAPP2, signatureICC):
		c.takeProfile(body[len(signatureICC):])
	case is(markerAPP13, signaturePhotoshop) && len(c.blocks) < 1<<20:
		c.blocks = append(c.blocks, body[len(signaturePhotoshop):]...)
	case is(markerAPP14, signatureAdobe) && len(body) >= 12:
		c.adobe = int(body[11])
	case marker == markerCOM:
		if !c.meta.AddText(metadata.Text{Keyword: metadata.Comment, Text: metadata.AnyText(bytes.TrimRight(body, "\x00"))}) {
			c.meta.Rest.Saw("further comments")
		}
	case marker == markerAPP0+3 && len(body) > 65000: // DJI and InfiRay fill such segments, without a signature
		c.meta.Rest.Saw("the camera's raw or thermal data")
	case !slices.ContainsFunc(bookkeeping, func(signature string) bool { return is(marker, signature) }):
		c.meta.Rest.SawUnread(string(body[:min(len(body), 16)]), "JPEG segment APP%d", marker-markerAPP0)
	}
}

// endsWithMask reports whether GDAL has appended a mask. The file then ends with the size of its image.
func (in *input) endsWithMask() bool {
	b, err := in.bytes(max(0, in.size-4), 4)
	if err != nil {
		return false
	}
	end := int64(binary.LittleEndian.Uint32(b))
	if end < 4 || end > in.size-4 {
		return false
	}
	b, err = in.bytes(end-2, 2)
	return err == nil && b[0] == 0xff && b[1] == markerEOI
}

// takeProfile reads a part of an ICC profile: its number, from 1, the number of parts, and the bytes
// (ICC.1:2022, B.4).
func (c *collector) takeProfile(rest []byte) {
	if len(rest) < 2 {
		c.iccBad = true
		return
	}
	number, count := int(rest[0]), int(rest[1])
	if c.icc == nil {
		c.icc = make([][]byte, count)
	}
	if count != len(c.icc) || number < 1 || number > count || c.icc[number-1] != nil {
		c.iccBad = true
		return
	}
	c.icc[number-1] = bytes.Clone(rest[2:])
}

// profile joins the parts of the ICC profile. bad says that the profile is incomplete; then icc is
// nil.
func (c *collector) profile() (icc []byte, bad bool) {
	for _, part := range c.icc {
		if part == nil {
			return nil, true
		}
		icc = append(icc, part...)
	}
	if c.iccBad {
		return nil, true
	}
	return icc, false
}

// takeJFIF reads the resolution from a JFIF header. body begins with the version.
func (c *collector) takeJFIF(body []byte) {
	if len(body) < 7 {
		return
	}
	r := metadata.FromJFIF(body[2], binary.BigEndian.Uint16(body[3:]), binary.BigEndian.Uint16(body[5:]))
	if r != nil && (r.Unit != metadata.NoUnit || r.X != r.Y) { // otherwise it says nothing
		c.meta.Resolution = r
	}
}
