package hevc

import "encoding/binary"

// Matrix converts samples to RGB, with the rounding of libheif 1.18.
type Matrix struct {
	// factors has black and the gain of luma, the neutral value and the gain of chroma, and the shares
	// of Cr in red, of Cb and Cr in green, and of Cb in blue.
	factors  [8]float32
	identity bool // the planes are green, blue and red
}

// NewMatrix returns the conversion for a matrix of H.273. It returns nil for the rare ones.
func NewMatrix(code int, fullRange bool, depth int) *Matrix {
	m := &Matrix{factors: [8]float32{0, 1, float32(int(1) << (depth - 1)), 1, 1.402, -0.344136, -0.714136, 1.772}}
	if !fullRange {
		m.factors[0], m.factors[1], m.factors[3] = float32(int(1)<<(depth-4)), 1.1689, 1.1429
	}
	var red, blue float32 // their shares of luma
	switch {
	case code == 0 && fullRange:
		return &Matrix{identity: true}
	case code == 1:
		red, blue = 0.2126, 0.0722
	case code == 2:
		return m
	case code == 5 || code == 6:
		red, blue = 0.299, 0.114
	case code == 9:
		red, blue = 0.2627, 0.0593
	default:
		return nil
	}
	copy(m.factors[4:], []float32{2 * (1 - red), 2 * blue * (1 - blue) / (blue + red - 1), 2 * red * (1 - red) / (blue + red - 1), 2 * (1 - blue)})
	return m
}

// Painter converts parts of pictures to RGB on one thread.
type Painter struct {
	Deep bool // samples get 16 bits, little-endian, instead of 8

	planes [3][]uint16
	rgb    []byte
}

// Paint fills rows of equal length with the pixels of a picture from x, y on. Chroma is repeated, not
// interpolated.
func (t *Painter) Paint(rows [][]byte, p *Image, m *Matrix, x, y int) {
	odd := x & p.ShiftX
	x -= odd
	pixel, convert := 3, (*Matrix).convert
	if t.Deep {
		pixel, convert = 6, (*Matrix).convertDeep
	}
	n := len(rows[0])/pixel + odd
	if room := n + 16; len(t.planes[0]) < room { // vectors read and write beyond n
		t.planes, t.rgb = [3][]uint16{make([]uint16, room), make([]uint16, room), make([]uint16, room)}, make([]byte, pixel*room)
	}
	for i, row := range rows {
		p.row(t.planes[0][:n], 0, x, y+i)
		if i == 0 || (y+i)&p.ShiftY == 0 {
			for c := 1; c < p.Planes; c++ {
				p.row(t.planes[c][:(n+p.ShiftX)>>p.ShiftX], c, x>>p.ShiftX, (y+i)>>p.ShiftY)
			}
		}
		luma := t.planes[0]
		if p.Planes == 1 {
			convert(&Matrix{identity: true}, t.rgb, luma, luma, luma, n, &p.Format)
		} else {
			convert(m, t.rgb, luma, t.planes[1], t.planes[2], n, &p.Format)
		}
		copy(row, t.rgb[pixel*odd:])
	}
}

func (m *Matrix) convert(dst []byte, luma, blue, red []uint16, n int, f *Format) {
	shift, excess, k := f.ShiftX&1, (f.Depth-8)&7, &m.factors
	switch {
	case m.identity:
		for i, v := range luma[:n] {
			*(*[3]byte)(dst[3*i:]) = [3]byte{byte(red[i>>shift] >> excess), byte(v >> excess), byte(blue[i>>shift] >> excess)}
		}
	case vectors && shift == 1:
		convertHalfAVX2(&dst[0], &luma[0], &blue[0], &red[0], (n+7)/8, &k[0], f.Depth)
	case vectors:
		convertFullAVX2(&dst[0], &luma[0], &blue[0], &red[0], (n+7)/8, &k[0], f.Depth)
	default:
		round := func(v float32) byte { return byte(clip(int(v+0.5)>>excess, 255)) }
		for i, v := range luma[:n] {
			r, g, b := m.rgb(v, blue[i>>shift], red[i>>shift])
			*(*[3]byte)(dst[3*i:]) = [3]byte{round(r), round(g), round(b)}
		}
	}
}

// convertDeep stretches the samples to 16 bits.
func (m *Matrix) convertDeep(dst []byte, luma, blue, red []uint16, n int, f *Format) {
	shift, gain := f.ShiftX&1, 65535/float32(int(1)<<f.Depth-1)
	put := func(at int, v float32) {
		binary.LittleEndian.PutUint16(dst[at:], uint16(clip(int(float32(v*gain)+0.5), 65535)))
	}
	for i, v := range luma[:n] {
		r, g, b := float32(red[i>>shift]), float32(v), float32(blue[i>>shift])
		if !m.identity {
			r, g, b = m.rgb(v, blue[i>>shift], red[i>>shift])
		}
		put(6*i, r)
		put(6*i+2, g)
		put(6*i+4, b)
	}
}

func (m *Matrix) rgb(luma, blue, red uint16) (r, g, b float32) {
	k := &m.factors
	y, cb, cr := float32((float32(luma)-k[0])*k[1]), (float32(blue)-k[2])*k[3], (float32(red)-k[2])*k[3]
	return y + float32(k[4]*cr), y + float32(k[5]*cb) + float32(k[6]*cr), y + float32(k[7]*cb)
}
