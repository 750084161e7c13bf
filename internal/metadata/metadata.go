package metadata

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"halorun/internal/notice"
)

// Metadata is the foreign text that goes from the input to the output, as far as the formats support
// it. Missing parts are nil.
type Metadata struct {
	ICC        []byte                  `json:"icc,omitempty"`  // the ICC profile
	EXIF       []byte                  `json:"exif,omitempty"` // a TIFF structure, beginning with its byte order
	XMP        []byte                  `json:"xmp,omitempty"`  // the text of the packet
	Resolution *Resolution             `json:"resolution,omitempty"`
	Geo        []Tag                   `json:"geo,omitempty"` // GeoTIFF tags in ascending order
	IPTC       []byte                  `json:"iptc,omitempty"`
	Texts      []Text                  `json:"texts,omitempty"`
	Colours    []Chunk                 `json:"colours,omitempty"` // what a PNG says about its colours instead of a profile
	Rest       `json:"rest,omitempty"` // all else that the file has

	// Axes is what a format without descriptions hands to Image.Read, or gets to write. See Capacity.Axes and Capacity.Channels.
	Axes *Axes `json:"axes,omitempty"`

	// Microscopic says that Resolution is the scale of a slide, although no description says so.
	Microscopic bool `json:"microscopic,omitempty"`

	// These are not stored in files.
	Dialect    Dialect    `json:"dialect,omitempty"` // of the description; Image.Read sets it
	Derivation Derivation `json:"picture,omitzero"`
	// Varying has the items that do not hold for all planes of the stack together.
	Varying Items `json:"varying,omitempty"`

	// Ignored names what the file states and Halorun does not use. Codecs fill it. It is neither in Sum nor in any file.
	Ignored notice.List `json:"-"`
}

// Bytes returns the size of the metadata in memory.
func (m Metadata) Bytes() int64 {
	n := len(m.ICC) + len(m.EXIF) + len(m.XMP) + len(m.IPTC)
	for _, t := range m.Geo {
		n += len(t.Data)
	}
	for _, t := range m.Texts {
		n += len(t.Keyword) + len(t.Text)
	}
	for _, p := range m.Rest {
		if p.Tag != nil {
			n += len(p.Tag.Data)
		}
	}
	return int64(n)
}

// Sum returns a SHA-256 checksum of all parts but the Rest, as the key of a cache in memory.
func (m Metadata) Sum() (sum [32]byte) {
	h := sha256.New()
	part := func(b []byte) {
		_ = binary.Write(h, binary.LittleEndian, int64(len(b)))
		h.Write(b)
	}
	for _, b := range [...][]byte{m.ICC, m.EXIF, m.XMP} {
		part(b)
	}
	if m.Resolution != nil {
		fmt.Fprintf(h, "%+v ", *m.Resolution)
	}
	fmt.Fprint(h, len(m.Geo))
	for _, t := range m.Geo {
		fmt.Fprint(h, t.Number, t.Type, t.Count)
		part(t.Data)
	}
	if len(m.IPTC)+len(m.Texts)+len(m.Colours) > 0 {
		part(m.IPTC)
		fmt.Fprintf(h, "%q %q", m.Texts, m.Colours)
	}
	if m.Axes != nil {
		fmt.Fprintf(h, "%+v", *m.Axes)
	}
	h.Sum(sum[:0])
	return sum
}

// Resolution is the number of pixels per unit.
type Resolution struct {
	X    float64 `json:"x"`
	Y    float64 `json:"y"`
	Unit Unit    `json:"unit"`
}

// Unit is the unit of length of a Resolution.
type Unit int

// The units. Without a unit, a Resolution gives only the aspect ratio of a pixel.
const (
	NoUnit Unit = iota
	Inch
	Centimetre
)

// Tag is an entry of a TIFF directory, with its values in little-endian byte order.
type Tag struct {
	Number uint16 `json:"number"`
	Type   uint16 `json:"type"` // a TIFF type
	Count  uint64 `json:"count"`
	Data   []byte `json:"data"`
}

// ByNumber compares tags for the order in which a directory has them.
func ByNumber(a, b Tag) int { return cmp.Compare(a.Number, b.Number) }

// Chunk is a chunk of a PNG: gAMA, cHRM, sRGB or cICP.
type Chunk struct {
	Kind string `json:"kind"`
	Data []byte `json:"data"`
}
