package png

import (
	"encoding/binary"

	"halorun/internal/samples"
)

// describe sets Stored from the header.
func (m *Image) describe() {
	hasAlpha := m.colour == greyAlpha || m.colour == rgbAlpha
	m.Stored = samples.Bytes(m.samples(), hasAlpha)
	m.Stored.Type, m.Stored.Bits, m.Stored.Big = samples.Unsigned(m.Depth), m.Depth, true
}

// Deliver sets the step that converts stored rows. It must be called before rows are read.
func (m *Image) Deliver(step *samples.Step) { m.step, m.Channels = step, step.PixelBytes() }

func (m *Image) deliver(dst, row []byte) { m.step.Row(dst, [][]byte{row}, 0, nil) }

// readTransparency reads a tRNS chunk, and reports whether it counts. Like libpng, it ignores a chunk that
// comes too late, has the wrong length or a wrong checksum, or does not suit the colour type.
func (m *Image) readTransparency(w *walker, c chunk) (bool, error) {
	s := &m.Stored
	fits := (m.colour == grey || m.colour == rgb) && c.n == 2*int64(s.Bands) || c.n > 0 && c.n <= int64(len(s.Palette))
	if m.data > 0 || !fits {
		return false, nil
	}
	b, err := w.read(c)
	if _, damaged := err.(Damage); damaged {
		return false, nil
	} else if err != nil {
		return false, err
	}
	for i, v := range b {
		if m.colour == palette {
			s.Palette[i].A = 257 * uint16(v)
		} else if i%2 == 0 {
			s.Key = append(s.Key, binary.BigEndian.Uint16(b[i:])&(1<<m.Depth-1))
		}
	}
	s.ClearPalette = m.colour == palette
	return true, nil
}
