package png

import (
	"encoding/binary"

	"halorun/internal/codec/alpha"
)

// transparency is the content of a tRNS chunk.
type transparency struct {
	seen    bool // there is such a chunk, which may be damaged
	given   bool
	colour  [3]uint16 // the only transparent colour; without a palette
	palette [256]byte // the alpha of each colour; with a palette
}

// readTransparency reads a tRNS chunk. Like libpng, it ignores a chunk that comes too late, has the
// wrong length or a wrong checksum, or does not suit the colour type.
func (m *Image) readTransparency(w *walker, c chunk, colours int) error {
	m.transparent.seen = true
	samples := map[byte]int64{grey: 1, rgb: 3}[m.colour]
	fits := samples > 0 && c.n == 2*samples || m.colour == palette && c.n > 0 && c.n <= int64(colours)
	if m.transparent.given || m.data > 0 || !fits {
		return nil
	}
	b, err := w.read(c)
	if err != nil {
		if _, damaged := err.(Damage); damaged {
			return nil
		}
		return err
	}
	t := &m.transparent
	t.given = true
	for i := range samples {
		t.colour[i] = binary.BigEndian.Uint16(b[2*i:]) & (1<<m.Depth - 1)
	}
	for i := range t.palette {
		t.palette[i] = 255
	}
	if m.colour == palette {
		copy(t.palette[:], b)
	}
	return nil
}

// hasAlpha reports whether pixels have an alpha, or some colour is transparent.
func (m *Image) hasAlpha() bool {
	return m.colour == greyAlpha || m.colour == rgbAlpha || m.transparent.given
}

// use applies u to a picture whose chunks were parsed.
func (m *Image) use(u alpha.Use) {
	if u.Drops() || !m.hasAlpha() {
		return
	}
	m.alpha, m.Alpha, m.Channels = u, u.Keep, u.Channels(m.Channels)
}

// colours returns how many samples of a pixel in the file are colours.
func (m *Image) colours() int {
	if m.colour == rgb || m.colour == rgbAlpha {
		return 3
	}
	return 1
}

// alphaDeliverer returns the deliverer of a picture whose alpha is not dropped.
func (m *Image) alphaDeliverer() func(dst, row []byte) {
	switch {
	case m.colour == palette || m.colour == grey && m.Depth <= 8:
		return m.tableDeliverer()
	case m.alpha.Keep && m.colour != rgb && m.Depth == 8:
		return func(dst, row []byte) { copy(dst, row) }
	case m.alpha.Keep && m.colour >= greyAlpha:
		return func(dst, row []byte) {
			for i := range dst {
				dst[i] = row[2*i]
			}
		}
	case m.colour == rgbAlpha && m.Depth == 8:
		return m.flattenRGB
	}
	return m.pixelDeliverer()
}

// tableDeliverer returns the deliverer of pixels with a single sample of at most 8 bits.
func (m *Image) tableDeliverer() func(dst, row []byte) {
	var table [256][4]byte
	for v := range 1 << m.Depth {
		colours, opaque := []uint32{uint32(v * 255 / (1<<m.Depth - 1))}, uint32(255)
		if m.colour == palette {
			c := m.palette[v]
			colours, opaque = []uint32{uint32(c[0]), uint32(c[1]), uint32(c[2])}, uint32(m.transparent.palette[v])
		} else if v == int(m.transparent.colour[0]) {
			opaque = 0
		}
		m.alpha.Pixel(table[v][:m.Channels], colours, opaque, 255, func(v uint32) byte { return byte(v) })
	}
	n, depth := m.Channels, m.Depth
	return func(dst, row []byte) {
		for x := 0; len(dst) >= n; x++ {
			at := x * depth
			v := row[at>>3] >> (8 - depth - at&7) & byte(1<<depth-1)
			copy(dst[:n], table[v][:n])
			dst = dst[n:]
		}
	}
}

// flattenRGB puts pixels of four bytes in front of the background.
func (m *Image) flattenRGB(dst, row []byte) {
	back := *m.alpha.Background
	for ; len(dst) >= 3 && len(row) >= 4; dst, row = dst[3:], row[4:] {
		switch a := row[3]; a {
		case 255:
			dst[0], dst[1], dst[2] = row[0], row[1], row[2]
		case 0:
			dst[0], dst[1], dst[2] = back[0], back[1], back[2]
		default:
			for i := range back {
				dst[i] = byte(alpha.Blend(uint32(row[i]), uint32(a), uint32(back[i]), 255))
			}
		}
	}
}

// pixelDeliverer returns a deliverer for all colour types with samples of 8 or 16 bits, except
// palettes.
func (m *Image) pixelDeliverer() func(dst, row []byte) {
	n, colours, size := m.Channels, m.colours(), m.Depth/8
	most, shift := uint32(1)<<m.Depth-1, m.Depth-8
	reduce := func(v uint32) byte { return byte(v >> shift) }
	return func(dst, row []byte) {
		var samples [4]uint32
		for ; len(dst) >= n; dst = dst[n:] {
			opaque := uint32(0)
			for i := range m.samples() {
				v := uint32(row[0])
				if size == 2 {
					v = v<<8 | uint32(row[1])
				}
				row = row[size:]
				if samples[i] = v; m.transparent.given && v != uint32(m.transparent.colour[i]) {
					opaque = most
				}
			}
			if !m.transparent.given {
				opaque = samples[colours]
			}
			m.alpha.Pixel(dst[:n], samples[:colours], opaque, most, reduce)
		}
	}
}

// Stored returns the number of samples of a pixel in the file, and whether they are indices of a palette.
func (m *Image) Stored() (samples int, indices bool) {
	return map[byte]int{grey: 1, palette: 1, greyAlpha: 2, rgb: 3, rgbAlpha: 4}[m.colour], m.colour == palette
}
