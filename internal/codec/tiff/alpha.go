package tiff

import (
	"encoding/binary"
	"math"
	"sync"

	"halorun/internal/codec/alpha"
)

// mixer converts pixels with alpha that is kept or flattened. It works with 16 bits if the samples
// have them and are not scaled, and with 8 bits otherwise.
type mixer struct {
	alpha.Use
	colours    []source
	palette    [][3]byte // of the colour in the only source; nil: there is none
	alpha      source
	associated bool   // the colours were multiplied by alpha
	inverted   bool   // 0 is white
	most       uint32 // white and opaque: 255 or 65535
	reduce     func(uint32) byte
	colour     wideReader
	opacity    wideReader
}

// wideReader reads samples first, first+step, … of a row. It may use buf, which is as long as dst.
type wideReader func(dst []uint32, buf, row []byte, first, step int)

// alphaBand returns the sample that holds alpha, from 0. Only ExtraSamples says which one does.
// Those samples are the last ones of a pixel.
func (l layout) alphaBand(o Options) (band int, associated, ok bool) {
	if o.Bands == nil && (l.photometric == colourInks || l.lab() || l.photometric == colourYCbCr && l.compression != compressJPEG || !l.alpha()) {
		return 0, false, false
	}
	if o.Bands == nil {
		return l.samples - 1, l.extra[0] == 1, l.samples == 2 || l.samples == 4
	}
	for i, kind := range l.extra {
		if band = l.samples - len(l.extra) + i; band >= 0 && (kind == 1 || kind == 2) {
			return band, kind == 1, true
		}
	}
	return 0, false, false
}

// keepAlpha makes c use alpha as the options say, if the picture has alpha.
func (c *converter) keepAlpha(l layout, o Options, order binary.ByteOrder) {
	band, associated, ok := l.alphaBand(o)
	if o.Alpha.Drops() || !ok {
		return
	}
	at := source{first: band}
	if l.planar {
		at = source{plane: band}
	}
	m := &mixer{Use: o.Alpha, colours: c.sources[:min(len(c.sources), 3)], alpha: at, associated: associated, inverted: c.inverted, most: 255}
	m.reduce = func(v uint32) byte { return byte(v) }
	eight := func(take func(dst, row []byte, first, step int)) wideReader {
		return func(dst []uint32, buf, row []byte, first, step int) {
			take(buf, row, first, step)
			for i, v := range buf {
				dst[i] = uint32(v)
			}
		}
	}
	m.colour = eight(c.take)
	m.opacity = m.colour
	wide := func(dst []uint32, _, row []byte, first, step int) {
		for i := range dst {
			dst[i] = uint32(order.Uint16(row[2*first:]))
			first += step
		}
	}
	switch {
	case c.palette != nil:
		m.palette = c.palette
		m.opacity = eight(scaler(l, l.opaqueScale(), order))
		if l.bits == 16 {
			m.colour = wide
		}
	case o.Scale != nil:
		m.opacity = eight(scaler(l, l.opaqueScale(), order))
	case l.bits == 16:
		m.most = math.MaxUint16
		m.colour = wide
		m.opacity = m.colour
		m.reduce = func(v uint32) byte { return byte(v >> 8) } // as sampleReader does
		if len(m.colours) > 1 {
			m.reduce = func(v uint32) byte { return byte((v + 128) / 257) }
		}
	}
	c.multiply, c.mixer = false, m
	c.channels = m.Channels(c.channels)
}

// opaqueScale returns the range of alpha, which does not depend on that of the colours.
func (l layout) opaqueScale() Scale {
	switch l.format {
	case sampleFloat:
		return Scale{0, 1}
	case sampleSigned:
		return Scale{0, math.Ldexp(1, l.bits-1) - 1}
	}
	return Scale{0, math.Ldexp(1, l.bits) - 1}
}

// mixedPixels is how many pixels are converted at a time.
const mixedPixels = 256

type mixedSamples struct {
	colours [3][mixedPixels]uint32
	opacity [mixedPixels]uint32
	bytes   [mixedPixels]byte
}

var mixedBuffers = sync.Pool{New: func() any { return new(mixedSamples) }}

// row converts the first n pixels of a row.
func (m *mixer) row(dst []byte, planes [][]byte, n, step, channels int) {
	b := mixedBuffers.Get().(*mixedSamples)
	defer mixedBuffers.Put(b)
	for x := 0; x < n; x += mixedPixels {
		some := min(mixedPixels, n-x)
		for i, s := range m.colours {
			m.colour(b.colours[i][:some], b.bytes[:some], planes[s.plane], s.first+x*step, step)
		}
		m.opacity(b.opacity[:some], b.bytes[:some], planes[m.alpha.plane], m.alpha.first+x*step, step)
		for i := range some {
			pixel, some := [3]uint32{b.colours[0][i], b.colours[1][i], b.colours[2][i]}, len(m.colours)
			if m.palette != nil {
				p := m.palette[pixel[0]]
				pixel, some = [3]uint32{uint32(p[0]), uint32(p[1]), uint32(p[2])}, 3
			}
			m.pixel(dst[:channels], pixel[:some], b.opacity[i])
			dst = dst[channels:]
		}
	}
}

func (m *mixer) pixel(dst []byte, colours []uint32, opacity uint32) {
	if m.inverted {
		for i := range colours {
			colours[i] = m.most - colours[i]
		}
	}
	switch {
	case !m.associated:
	case m.Background != nil: // the colours are already multiplied
		for i := range dst {
			back := alpha.Blend(0, opacity, uint32(m.Background[i])*(m.most/255), m.most)
			dst[i] = m.reduce(min(colours[min(i, len(colours)-1)]+back, m.most))
		}
		return
	case m.reduce(opacity) < 255: // otherwise, colours keep the bytes that they have without alpha
		for i, c := range colours {
			if colours[i] = 0; opacity > 0 {
				colours[i] = min((c*m.most+opacity/2)/opacity, m.most)
			}
		}
	}
	m.Pixel(dst, colours, opacity, m.most, m.reduce)
}
