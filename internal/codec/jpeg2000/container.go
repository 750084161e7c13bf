package jpeg2000

import (
	"image"
	"image/color"
	"slices"
)

// TileSize returns the size of a tile in pixels of level 0. It may exceed that of the image.
func (m *Image) TileSize() image.Point { return divideUp(m.firstTile.Size(), m.unit) }

// Decorrelated reports whether the codestream has its own transform of colours, which Read inverts.
func (m *Image) Decorrelated() bool { return m.defaults.colours }

// AssumeYCbCr makes Read convert three unsigned channels to RGB, as OpenJPEG and libvips do. It must be called
// before Read.
func (m *Image) AssumeYCbCr() {
	if m.Channels == 3 && !m.Signed {
		m.Space, m.toRGB = RGB, fromSYCC
	}
}

// KeepIndexes makes Read deliver the indexes of a palette as one channel, and returns their colours. It returns nil and
// changes nothing unless those are grey or RGB of up to 8 bits, perhaps with alpha. It must be called before Read.
func (m *Image) KeepIndexes() []color.NRGBA64 {
	colours, stored := m.Channels-min(m.Alpha, 1), m.components[0].depth
	direct := slices.ContainsFunc(m.channels, func(c channel) bool { return c.table == nil })
	onlyIndexes := m.Paletted && len(m.components) == 1 && !direct && !stored.signed
	plainSamples := !m.Signed && m.Bits <= 8 && m.toRGB == nil && !m.Premultiplied
	greyOrRGB := (colours == 1 || colours == 3) && (m.Alpha == 0 || m.Alpha == colours)
	if !onlyIndexes || !plainSamples || !greyOrRGB {
		return nil
	}
	palette := make([]color.NRGBA64, 1<<stored.bits)
	for i := range palette {
		of := func(index int) uint16 {
			c := m.channels[index]
			return uint16(int(c.table[min(i, len(c.table)-1)]) * 0xffff / (1<<c.bits - 1))
		}
		palette[i] = color.NRGBA64{R: of(0), G: of(1 % colours), B: of(2 % colours), A: 0xffff}
		if m.Alpha > 0 {
			palette[i].A = of(m.Alpha)
		}
	}
	m.Space = map[int]Space{1: Grey, 3: RGB}[colours]
	m.channels, m.uses, m.Order = []channel{{depth: stored}}, [][]int{{0}}, []int{0}
	m.Channels, m.Bits, m.Alpha, m.Paletted = 1, stored.bits, 0, false
	return palette
}
