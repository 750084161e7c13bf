package heif

import "encoding/binary"

// Prepare changes the bytes of an AVIF so that the decoder reads what is wanted: the colours without
// alpha, or alpha alone.
func (m *Image) Prepare(b []byte, alpha bool) {
	put := func(at int64, value []byte) {
		if at >= 0 && at+int64(len(value)) <= int64(len(b)) {
			copy(b[at:], value)
		}
	}
	if m.AnimatedAlpha() { // otherwise the decoder reads the tracks and ignores the items
		put(8, []byte("avif"))
	}
	if !alpha { // otherwise colours are multiplied by alpha
		for _, at := range m.items.links {
			put(at, []byte("free"))
		}
	}
	number := binary.BigEndian.AppendUint32(nil, uint32(m.shown(alpha)))
	if !m.items.wide {
		number = number[2:]
	}
	put(m.items.mainAt, number)
	m.items.replaceDraftLevels(b)
}

// AnimatedAlpha reports whether the picture has alpha and belongs to an animated AVIF.
func (m *Image) AnimatedAlpha() bool {
	return m.Alpha && m.Codec == "avif" && (m.brand == "avis" || m.brand == "msf1")
}

// shown returns the number of the item with the colours or with alpha.
func (m *Image) shown(alpha bool) int {
	if alpha {
		return m.opacity()
	}
	return m.items.main
}

// ModuleMemory returns how many bytes the decoder may use. It needs the file, two copies of the picture
// as RGBA, and the planes of the picture and of one tile.
func (m *Image) ModuleMemory() int64 {
	fixed, pixels := 32<<20+m.size, int64(m.Width)*int64(m.Height)
	if m.Codec == "avif" {
		return fixed + 32*pixels
	}
	planes := int64(8) // bytes a pixel
	for _, it := range m.items.all {
		if b := it.trait("hvcC"); len(b) > 17 && b[17]&7 > 0 { // bits of luma beyond 8
			planes = 16
		}
	}
	tiles := int64(max(1, len(m.items.all[m.items.main].tiles)))
	return fixed + 8*pixels + planes*(pixels+pixels/tiles)
}

// Seconds returns how long decoding may take on one processor.
func (m *Image) Seconds() uint64 { return 60 + uint64(m.Width)*uint64(m.Height)/100_000 }
