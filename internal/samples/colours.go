package samples

import (
	"halorun/internal/notice"
	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// isRamp reports whether each index of 8 bits stands for the opaque grey of the same value.
func (l Layout) isRamp() bool {
	for i, c := range l.Palette {
		if int(c.R>>8) != i {
			return false
		}
	}
	return l.GreyPalette && !l.ClearPalette && len(l.Palette) == 256
}

// expand adds the stages that give colours of 8 bits for indexes, inks or another model of colours.
func (p *plan) expand() {
	l, c := p.l, &p.colours
	if !p.expands {
		return
	}
	if l.Palette == nil && l.Bits == 16 {
		p.noteReduced()
	}
	switch {
	case l.Palette != nil:
		p.LookedUp = true
		p.lookUp()
	case l.Model != nil:
		c.add(dtype.Uint8, 3, func(dst, src []byte, _ *work) { l.Model(dst, src) })
	default:
		if l.Bits == 16 {
			c.add(dtype.Uint8, 4, roundedBytes)
		}
		c.add(dtype.Uint8, 3, p.print)
	}
	p.white, p.Gain = 255, 0
}

// print converts CMYK to RGB.
func (p *plan) print(dst, src []byte, w *work) {
	if inks := p.o.Inks; inks != nil {
		black := rowbuf.Bytes(w.values[:])[:w.pixels]
		for x := range black {
			black[x] = src[4*x+3]
		}
		threeOfFour(dst, src)
		inks.Apply(dst, black, 0)
		return
	}
	for ; len(dst) >= 3 && len(src) >= 4; dst, src = dst[3:], src[4:] {
		k := uint32(^src[3])
		dst[0], dst[1], dst[2] = byte(k*uint32(^src[0])/255), byte(k*uint32(^src[1])/255), byte(k*uint32(^src[2])/255)
	}
}

// lookUp adds the stage that replaces indexes by colours. The index of missing pixels becomes white, and
// no other index gets a sample of 255.
func (p *plan) lookUp() {
	l, c, m := p.l, &p.colours, &p.missing
	table := make([][4]byte, 1<<(8*l.Type.Bytes()))
	for i, v := range l.Palette {
		table[i] = [4]byte{byte(v.R >> 8), byte(v.G >> 8), byte(v.B >> 8)}
	}
	if m.stored() {
		for i, v := range table {
			table[i] = [4]byte{min(v[0], 254), min(v[1], 254), min(v[2], 254)}
		}
		p.Notices.Add(notice.Palette.Of("the missing index %v became the colour 255; samples of 255 in other colours became 254", m.value))
		table[int(m.value)], m.value = [4]byte{255, 255, 255}, 255
	}
	switch {
	case l.GreyPalette:
		c.add(dtype.Uint8, 1, byTable(l.Type, dtype.Uint8, func(v int) float64 { return float64(table[v][0]) }))
	case l.Type == dtype.Uint8:
		c.add(dtype.Uint8, 3, func(dst, src []byte, _ *work) { coloursOf(dst, src, table) })
	default:
		c.add(dtype.Uint8, 3, func(dst, src []byte, _ *work) { coloursOf(dst, dtype.View[uint16](src), table) })
	}
}

// coloursOf writes four bytes for each pixel but the last; the next pixel replaces the fourth.
func coloursOf[T uint8 | uint16](dst []byte, indexes []T, table [][4]byte) {
	last := len(indexes) - 1
	for x, v := range indexes[:last] {
		*(*[4]byte)(dst[3*x : 3*x+4 : 3*x+4]) = table[v]
	}
	copy(dst[3*last:], table[indexes[last]][:3])
}
