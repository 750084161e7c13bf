package jpeg

import "halorun/internal/rowbuf"

// margin is the number of bytes to the left of a row of samples. The last of them is a copy of the
// first sample.
const margin = 32

// plane holds some rows of a component: one row of MCUs, or two if interpolation needs the rows
// above and below.
type plane struct {
	*component
	method  method
	hx, vx  int // size of the image divided by that of the component
	rows    int // of samples, per row of MCUs
	ring    int // number of rows of MCUs in samples
	stride  int
	samples []byte
	line    []byte // buffer for a row at the width of the image
	quant   [64]int16
	latched bool
}

// planes converts the samples of the components to rows of the image.
type planes struct {
	m        *Image
	comps    []plane
	vertical bool // interpolation needs the rows above and below
	fused    bool // convertBoth makes the rows
	rows     int  // of the image, per row of MCUs
}

// newPlanes takes over the memory of unused planes.
func newPlanes(m *Image, unused []plane) *planes {
	f := m.frame
	p := &planes{m: m, rows: f.side * f.v, comps: make([]plane, 0, len(f.comps))}
	for i := range f.comps {
		p.vertical = p.vertical || methodOf(&f.comps[i], f).vertical()
	}
	for i := range f.comps {
		c := &f.comps[i]
		l := plane{component: c, method: methodOf(c, f), rows: c.side * c.v, ring: 1}
		l.hx, l.vx = f.times(c)
		if p.vertical {
			l.ring = 2
		}
		l.stride = l.size(f)
		if i < len(unused) {
			l.samples, l.line = unused[i].samples, unused[i].line
		}
		l.samples = rowbuf.Zeroed(l.samples, l.ring*l.rows*l.stride)
		if l.method != whole {
			l.line = rowbuf.Zeroed(l.line, lineSize(f))
		}
		p.comps = append(p.comps, l)
	}
	is420 := m.colour == yCbCr && p.comps[0].method == whole && p.comps[1].method == both && p.comps[2].method == both
	p.fused = wideVectors && is420 && m.Width >= 64 && m.Width%2 == 0
	return p
}

// size returns the length of a row: the blocks of all MCUs and one more, because blocks are
// transformed in pairs.
func (l *plane) size(f *frame) int { return margin + (l.side*f.mcusX*l.h+8+31)&^31 + margin }

func lineSize(f *frame) int { return f.side*f.mcusX*f.h + 2*margin }

// start returns the index of row y in samples.
func (l *plane) start(y int) int {
	n := l.ring * l.rows
	if n&(n-1) == 0 { // nearly always; a division is slow for the short rows of tiles
		return y&(n-1)*l.stride + margin
	}
	return y%n*l.stride + margin
}

// row returns row y from its first sample on. Outside the component it returns the nearest row.
func (l *plane) row(y int) []byte { return l.samples[l.start(min(max(y, 0), l.height-1)):] }

// wants reports whether a row of blocks has samples of the image.
func (l *plane) wants(blocks int) bool { return l.side*blocks < l.height }

// bands returns the rows of MCUs that the rows y0 to y1-1 need.
func (p *planes) bands(y0, y1 int) (from, to int) {
	if p.vertical {
		y0, y1 = max(y0-p.m.frame.v, 0), min(y1+p.m.frame.v, p.m.Height)
	}
	return y0 / p.rows, ceil(y1, p.rows)
}

// widen copies the first and last samples of each row outwards, for interpolation at the edges.
func (p *planes) widen(band int) {
	for i := range p.comps {
		l := &p.comps[i]
		if l.method != wider && l.method != both {
			continue
		}
		for y := band * l.rows; y < min((band+1)*l.rows, l.height); y++ {
			at := l.start(y)
			l.samples[at-1] = l.samples[at]
			l.samples[at+l.width] = l.samples[at+l.width-1]
		}
	}
}

// between returns the indexes of the nearer and the further row of samples for row y of an image of twice the height.
// Interpolation uses the row above for the upper half of a sample, and the row below for the lower half.
func (l *plane) between(y int) (near, far int) {
	return l.start(y >> 1), l.start(min(max(y>>1-1+2*(y&1), 0), l.height-1))
}

// full returns row y at the full resolution of the image.
func (l *plane) full(y, width int) []byte {
	switch l.method {
	case whole:
		return l.row(y)
	case wider:
		upsampleWider(l.line, l.samples, l.start(y), l.width)
	case taller:
		near, far := l.between(y)
		upsampleTaller(l.line, l.samples[near:], l.samples[far:], l.width, 1+y&1)
	case both:
		near, far := l.between(y)
		upsampleBoth(l.line, l.samples, near, far, l.width)
	case repeated:
		near := y / l.vx
		if l.hx == 1 {
			return l.row(near)
		}
		repeat(l.line[:width], l.row(near), l.hx)
	}
	return l.line
}

// emit writes row y of the image to dst.
func (p *planes) emit(y int, dst []byte) {
	if p.fused {
		near, far := p.comps[1].between(y)
		convertBoth(dst[:3*p.m.Width], p.comps[0].row(y), p.comps[1].samples, p.comps[2].samples, near, far)
		return
	}
	var rows [4][]byte
	for i := range p.comps {
		rows[i] = p.comps[i].full(y, p.m.Width)
	}
	switch dst = dst[:p.m.Width*p.m.Channels]; p.m.colour {
	case grey:
		copy(dst, rows[0])
	case yCbCr:
		convert(dst, rows[0], rows[1], rows[2])
	case rgb:
		interleave(dst, rows[0], rows[1], rows[2])
	case ycck:
		convert(dst, rows[0], rows[1], rows[2])
		invert(dst)
		p.m.applyBlack(dst, rows[3])
	case cmyk:
		interleave(dst, rows[0], rows[1], rows[2])
		p.m.applyBlack(dst, rows[3])
	case rawComponents:
		n := p.m.Channels
		for i, row := range rows[:n] {
			for x := range p.m.Width {
				dst[n*x+i] = row[x]
			}
		}
	}
}
