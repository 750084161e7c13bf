package samples

import (
	"encoding/binary"
	"fmt"
	"math"
	"sync"

	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

type applier = func(dst, src []byte, w *work)

// each adds a stage that converts sample by sample. The nodata value is converted in the same way.
func (p *plan) each(to dtype.Type, apply applier) {
	c := &p.colours
	if p.missing.stored() {
		apply = p.missing.through(c.kind, to, apply, p.o.Scale != nil || to.Bytes() < c.kind.Bytes())
	}
	c.add(to, c.bands, apply)
}

// plain reports whether the gatherer may do the work of the next stage.
func (p *plan) plain() bool { return len(p.colours.stages) == 0 && !p.missing.stored() }

// stretches reports whether samples of fewer than 8 bits become 0 to 255.
func (p *plan) stretches() bool {
	l := p.l
	hasSmallRange := l.Type == dtype.Uint8 && (l.Bits < 8 || l.Stretched) && p.white != 255
	return hasSmallRange && p.o.Scale == nil && !p.Indexes && p.o.Policy.Depth != StoredValue && !p.Unscaled
}

// invert adds the stages that stretch samples of few bits, and make 0 black. A Scale does both by itself.
func (p *plan) invert() {
	l, white := p.l, int(p.white)
	if p.stretches() {
		if p.plain() && l.Bits < 8 && !l.Padded && 255%white == 0 {
			p.colours.from.gain = byte(255 / white)
		} else {
			half := map[bool]int{true: white / 2}[l.AsLibtiff && l.Type == dtype.Uint8]
			p.each(dtype.Uint8, byTable(l.Type, l.Type, func(v int) float64 { return float64((min(v, white)*255 + half) / white) }))
		}
		// One bit is black and white, not a number, in a fax and for an OUTPUT that holds only pictures.
		isPage := l.Inverted || p.o.Policy.Holds.Types != nil && !p.o.Policy.Holds.AnyBands
		if (white > 1 || !isPage) && (p.keeps || p.Type == dtype.Float32) {
			p.Notices.Add(notice.Stretched.Of("samples from 0 to %d became 0 to 255", white).Use("depth=stored", "{} keeps their values"))
		}
		p.white, p.Gain = 255, 0
	}
	switch {
	case !l.Inverted || p.o.Scale != nil || p.o.Policy.Depth == StoredValue:
	case l.Type.IsSigned():
		p.Notices.Addf("samples not inverted, although the file says that 0 is white")
	default:
		if white > 1 && p.keeps {
			p.Notices.Addf("samples inverted: the file says that 0 is white")
		}
		size, pattern := l.Type.Bytes(), make([]byte, 8)
		for i := range 8 / size {
			l.Type.Set(pattern, i, p.white)
		}
		p.Gain = 0
		p.each(l.Type, func(dst, src []byte, _ *work) { flip(dst, src, binary.LittleEndian.Uint64(pattern)) })
	}
}

// flip inverts the bits of a pattern in each word.
func flip(dst, src []byte, pattern uint64) {
	for ; len(dst) >= 8 && len(src) >= 8; dst, src = dst[8:], src[8:] {
		binary.LittleEndian.PutUint64(dst, binary.LittleEndian.Uint64(src)^pattern)
	}
	for i := range dst {
		dst[i] = src[i] ^ byte(pattern>>(8*i))
	}
}

// convert adds the stage that gives the Step's type.
func (p *plan) convert() {
	from, to := p.colours.kind, p.Type
	switch s := p.o.Scale; {
	case s != nil:
		p.each(to, scaled(from, to, *s, p.l.Inverted))
		p.white, p.Gain, p.Offset = to.White(), (s.Max-s.Min)/to.White(), s.Min
	case from == to:
	case to == dtype.Uint8:
		p.reduce()
	default:
		gain := 1.
		if to == dtype.Uint16 {
			gain = 257
		}
		p.each(to, func(dst, src []byte, _ *work) { dtype.Convert(dst, to, src, from, gain, 0) })
		p.white, p.Gain = p.white*gain, p.Gain/gain
	}
	if m := p.missing; m.stored() && m.moves && !to.IsFloat() {
		p.Notices.Addf("missing samples became %v; valid samples that would equal them became %v", m.value, to.Neighbour(m.value))
	}
}

// reduce adds the stage from up to 16 bits to 8.
func (p *plan) reduce() {
	if c := &p.colours; p.l.Bits == 16 && p.plain() {
		c.from.upper, c.from.size, c.kind = true, 1, dtype.Uint8
	} else {
		p.each(dtype.Uint8, shifted(p.l.Bits-8))
	}
	p.white, p.Gain = 255, 0
	p.noteReduced()
}

func (p *plan) noteReduced() {
	if bits := p.l.Bits; bits < 16 {
		p.noteLostBits(notice.Of("%d bits reduced to 8: 0 to %d became 0 to 255", bits, 1<<bits-1).Use("scale", "{} chooses another range"))
		return
	}
	reduced := notice.Of("16 bits reduced to 8: 0 to 65535 became 0 to 255")
	if white := p.l.White; white > 0 && white < math.MaxUint16 {
		p.noteLostBits(reduced.Use(fmt.Sprintf("scale=0,%.0f", white), "the white that the file states needs {}"))
	} else {
		p.noteLostBits(reduced.Use("scale=auto", "{} stretches a dark image"))
	}
}

func roundedBytes(dst, src []byte, _ *work) {
	for i, v := range dtype.View[uint16](src)[:len(dst)] {
		dst[i] = byte((uint32(v) + 128) * 0xff01 >> 24) // divides by 257
	}
}

func shifted(by int) applier {
	return func(dst, src []byte, _ *work) {
		for i, v := range dtype.View[uint16](src)[:len(dst)] {
			dst[i] = byte(v >> (by & 15))
		}
	}
}

// scaled returns the stage for a Scale. If inverted, Min becomes white.
func scaled(from, to dtype.Type, s Scale, inverted bool) applier {
	least, width, white, integers := s.Min, s.Max-s.Min, to.White(), !to.IsFloat()
	scale := func(v float64) float64 {
		v = float64((v-least)*white) / width
		if integers {
			v = math.Floor(v + 0.5)
		}
		if inverted && integers && v != v {
			return white
		} else if inverted {
			return white - v
		}
		return v
	}
	switch {
	case from.Bytes() <= 2:
		return byTable(from, to, func(v int) float64 { return scale(from.At([]byte{byte(v), byte(v >> 8)}, 0)) })
	case to == dtype.Uint8 && !inverted:
		return func(dst, src []byte, w *work) { scaleToBytes(dst, w.load(src, from), least, width) }
	}
	return func(dst, src []byte, w *work) {
		values := w.load(src, from)
		for i, v := range values {
			values[i] = scale(v)
		}
		store(dst, to, values)
	}
}

func scaleToBytes(dst []byte, values []float64, least, width float64) {
	for i, v := range values[:len(dst)] {
		switch v = float64((v-least)*255)/width + 0.5; {
		case !(v >= 1): // or NaN
			dst[i] = 0
		case v >= 255:
			dst[i] = 255
		default:
			dst[i] = byte(v)
		}
	}
}

// byTable returns a stage for samples of one or two bytes. f gets their bits. The table is made for the
// first row, since many images are opened only for their headers.
func byTable(from, to dtype.Type, f func(bits int) float64) applier {
	table := sync.OnceValue(func() []byte {
		values := make([]float64, 1<<(8*from.Bytes()))
		for v := range values {
			values[v] = f(v)
		}
		t := make([]byte, len(values)*to.Bytes())
		store(t, to, values)
		return t
	})
	look := map[int]func(dst, src, table []byte){1: lookUp[uint8, uint8], 2: lookUp[uint8, uint16], 4: lookUp[uint8, uint32]}[to.Bytes()]
	if from.Bytes() == 2 {
		look = map[int]func(dst, src, table []byte){1: lookUp[uint16, uint8], 2: lookUp[uint16, uint16], 4: lookUp[uint16, uint32]}[to.Bytes()]
	}
	return func(dst, src []byte, _ *work) { look(dst, src, table()) }
}

func lookUp[S uint8 | uint16, D uint8 | uint16 | uint32](dst, src, table []byte) {
	to, values := dtype.View[D](dst), dtype.View[D](table)[:int(^S(0))+1]
	for i, v := range dtype.View[S](src)[:len(to)] {
		to[i] = values[v]
	}
}
