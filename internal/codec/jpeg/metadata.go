package jpeg

import (
	"bytes"
	"encoding/binary"

	"halorun/internal/codec/metadata"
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
	jfif    bool
	images  int    // in the file; 0 if it does not say
	blocks  []byte // of Photoshop
	adobe   int    // colour transform in Adobe's segment; −1: no such segment
}

// take reads the body of an application segment.
func (c *collector) take(marker byte, body []byte) {
	switch marker {
	case markerAPP0:
		if rest, ok := bytes.CutPrefix(body, []byte(signatureJFIF)); ok && len(body) >= 14 {
			c.jfif = true
			c.takeJFIF(rest)
		}
	case markerAPP1:
		c.takeAPP1(body)
	case markerAPP2:
		if index, ok := bytes.CutPrefix(body, []byte(signatureMPF)); ok {
			c.images = countImages(index)
		}
		c.takeAPP2(body)
	case markerCOM:
		c.meta.AddText(metadata.Text{Keyword: metadata.Comment, Text: metadata.AnyText(bytes.TrimRight(body, "\x00"))})
	case markerAPP13:
		if rest, ok := bytes.CutPrefix(body, []byte(signaturePhotoshop)); ok && len(c.blocks) < 1<<20 {
			c.blocks = append(c.blocks, rest...)
			c.meta.IPTC = metadata.IPTCIn(c.blocks)
		}
	case markerAPP14:
		if bytes.HasPrefix(body, []byte(signatureAdobe)) && len(body) >= 12 {
			c.adobe = int(body[11])
		}
	}
}

func (c *collector) takeAPP1(body []byte) {
	if rest, ok := bytes.CutPrefix(body, []byte(signatureEXIF)); ok {
		if c.meta.EXIF == nil {
			c.meta.EXIF = bytes.Clone(rest)
		}
	} else if rest, ok := bytes.CutPrefix(body, []byte(signatureXMP)); ok && c.meta.XMP == nil {
		c.meta.XMP = bytes.Clone(rest)
	} else if bytes.HasPrefix(body, []byte(signatureMoreXMP)) {
		c.moreXMP = true
	}
}

// takeAPP2 reads a part of an ICC profile: its number, from 1, the number of parts, and the bytes
// (ICC.1:2022, B.4).
func (c *collector) takeAPP2(body []byte) {
	rest, ok := bytes.CutPrefix(body, []byte(signatureICC))
	if !ok {
		return
	}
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
