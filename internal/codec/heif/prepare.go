package heif

import (
	"encoding/binary"
	"fmt"
)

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

// AnimatedAlpha reports whether the image has alpha and belongs to an animated AVIF.
func (m *Image) AnimatedAlpha() bool {
	return m.Alpha && m.Codec == "avif" && (m.brand == "avis" || m.brand == "msf1")
}

// shown returns the number of the item with alpha if alpha is set, and otherwise that of the main
// item.
func (m *Image) shown(alpha bool) int {
	if alpha {
		return m.opacity()
	}
	return m.items.main
}

// ModuleMemory returns how many bytes the decoder may use. It needs the file, two copies of the image
// as RGBA, and the planes of the image and of one tile.
func (m *Image) ModuleMemory() int64 {
	fixed, pixels := 32<<20+m.size, int64(m.Width)*int64(m.Height)
	if m.Codec == "avif" {
		for _, it := range m.items.all {
			if b := it.trait("av1C"); len(b) > 2 && b[2]&av1Deep != 0 {
				return fixed + 44*pixels // film grain and loop restoration each copy the planes
			}
		}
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

// Flags in the third byte of the box av1C.
const av1Deep, av1Grey, av1HalfWidth, av1HalfHeight = 64, 16, 8, 4

// maxFrameBytes is libaom's limit for the planes of one frame in a 32-bit module.
const maxFrameBytes = 256 << 20

// CheckFrames returns an error if an AV1 frame is too large for the decoder.
func (m *Image) CheckFrames() error {
	for _, it := range m.items.all {
		config, size := it.trait("av1C"), fields{b: it.trait("ispe")}
		if len(config) < 3 {
			continue
		}
		size.version()
		const borders = 2 * 64
		luma := (float64(size.u32()) + borders) * (float64(size.u32()) + borders)
		if config[2]&av1Deep != 0 {
			luma *= 2
		}
		chroma := 2 * luma
		switch {
		case config[2]&av1Grey != 0:
			chroma = 0
		case config[2]&av1HalfHeight != 0:
			chroma /= 4
		case config[2]&av1HalfWidth != 0:
			chroma /= 2
		}
		if luma+chroma > maxFrameBytes {
			return fmt.Errorf("unsupported AVIF with a frame of more than %d MiB; "+
				"make a PNG of it with avifdec, or encode it with 'avifenc --grid'", maxFrameBytes>>20)
		}
	}
	return nil
}

// Seconds returns how long decoding may take on one processor.
func (m *Image) Seconds() uint64 { return 60 + uint64(m.Width)*uint64(m.Height)/100_000 }
