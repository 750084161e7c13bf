package png

import (
	"errors"
	"slices"

	"halorun/internal/codec/metadata"
)

// Scale makes the picture deliver f(v) for each sample v, as the file stores it. Alpha stays as it is.
func (m *Image) Scale(f func(v float64) byte) error {
	if m.colour == palette {
		return errors.New("option scale does not work with a PNG whose pixels are indices of a palette")
	}
	m.scaled = make([]byte, 1<<m.Depth)
	for v := range m.scaled {
		m.scaled[v] = f(float64(v))
	}
	m.Notices = slices.DeleteFunc(m.Notices, func(n string) bool { return n == metadata.Reduced })
	return nil
}

// scaledDeliverer returns the deliverer after Scale.
func (m *Image) scaledDeliverer() func(dst, row []byte) {
	n, colours, samples, depth := m.Channels, m.colours(), m.samples(), m.Depth
	most := uint32(1)<<depth - 1
	return func(dst, row []byte) {
		var stored, scaled [4]uint32
		for at := 0; len(dst) >= n; dst = dst[n:] {
			opaque := !m.transparent.given
			for i := range samples {
				v := uint32(row[at>>3])
				if depth == 16 {
					v = v<<8 | uint32(row[at>>3+1])
				} else {
					v = v >> (8 - depth - at&7) & most
				}
				at += depth
				stored[i], scaled[i] = v, uint32(m.scaled[v])
				opaque = opaque || v != uint32(m.transparent.colour[i])
			}
			alpha := uint32(0)
			if opaque {
				alpha = 255
			}
			if samples > colours {
				alpha = stored[colours] * 255 / most
			}
			if m.alpha.Drops() {
				for i := range n {
					dst[i] = byte(scaled[i])
				}
				continue
			}
			m.alpha.Pixel(dst[:n], scaled[:colours], alpha, 255, func(v uint32) byte { return byte(v) })
		}
	}
}
