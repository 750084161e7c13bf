package metadata

import (
	"bytes"
	"encoding/binary"
)

// Photoshop keeps its data in blocks: a type, an ID, a name, and content.
const (
	photoshopType = "8BIM"
	photoshopIPTC = 0x0404
)

// ReadPhotoshop takes the caption and other IPTC data from Photoshop's blocks. Apart from paths, the other blocks are
// settings of that program.
func (m *Metadata) ReadPhotoshop(blocks []byte) {
	const firstPath, clippingPath = 2000, 2999
	for len(blocks) >= 12 && string(blocks[:4]) == photoshopType {
		id, name := binary.BigEndian.Uint16(blocks[4:]), int(blocks[6])
		at := 6 + (name+2)&^1
		if at+4 > len(blocks) {
			return
		}
		n := int(binary.BigEndian.Uint32(blocks[at:]))
		at += 4
		if id >= firstPath && id <= clippingPath {
			m.Rest.Saw("Photoshop's clipping paths")
		}
		if n < 0 || n > len(blocks)-at {
			return
		}
		if id == photoshopIPTC && m.IPTC == nil {
			m.IPTC = blocks[at : at+n]
		}
		blocks = blocks[min(at+(n+1)&^1, len(blocks)):]
	}
}

// PhotoshopIPTC returns Photoshop's block for IPTC data.
func PhotoshopIPTC(iptc []byte) []byte {
	b := append([]byte(photoshopType), photoshopIPTC>>8, photoshopIPTC&255, 0, 0)
	b = append(binary.BigEndian.AppendUint32(b, uint32(len(iptc))), iptc...)
	return append(b, make([]byte, len(iptc)&1)...)
}

// iptcMark begins each record of IPTC data.
const iptcMark = 0x1c

// InFileOrder returns the IPTC data in a tag of a TIFF. Some programs write the bytes as numbers of 32
// bits, which are then in the wrong order.
func InFileOrder(t Tag) []byte {
	b := bytes.Clone(t.Data)
	if len(b) >= 4 && b[0] != iptcMark && b[3] == iptcMark {
		for i := 0; i+3 < len(b); i += 4 {
			b[i], b[i+1], b[i+2], b[i+3] = b[i+3], b[i+2], b[i+1], b[i]
		}
	}
	end := 0 // the last dataset may end in zeros that are not padding
	for n := datasetBytes(b); n > 0; n = datasetBytes(b[end:]) {
		end += n
	}
	return b[:max(end, len(bytes.TrimRight(b, "\x00")))]
}

// datasetBytes returns the size of the first dataset, or 0 if there is none. A dataset has a mark, a
// record, a number, a length, and data.
func datasetBytes(b []byte) int {
	if len(b) < 5 || b[0] != iptcMark {
		return 0
	}
	head, n := 5, int(binary.BigEndian.Uint16(b[3:]))
	if n >= 1<<15 { // the other bits say how many bytes the length has
		head += n - 1<<15
		if head > min(9, len(b)) {
			return 0
		}
		n = 0
		for _, c := range b[5:head] {
			n = n<<8 | int(c)
		}
	}
	if head+n > len(b) {
		return 0
	}
	return head + n
}

// IPTCIn returns the IPTC data in Photoshop's blocks, or nil.
func IPTCIn(blocks []byte) []byte {
	var m Metadata
	m.ReadPhotoshop(blocks)
	return m.IPTC
}
