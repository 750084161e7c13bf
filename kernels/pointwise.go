package kernels

import (
	"cmp"

	"gonum.org/v1/gonum/mat"

	"halorun/kernels/dtype"
)

// pointwise is an op that computes each pixel only from the same pixel of its input.
type pointwise struct {
	channels int                     // bands of the result; 0 means the same as the input
	from, to dtype.Type              // needed if the type or the number of bands changes
	marks    dtype.Nodata            // see remarking
	row      func(dst, src []byte)   // the fast path, on whole rows
	uncached func(dst, src []byte)   // row for results that are not read soon: it writes past the cache; nil if that is not faster
	pixel    func(out, in []float64) // the reference, on a pixel's channels
	watch    *watch                  // for the input; may be nil
}

// writing returns p with a fast path that can write through the cache or past it.
func (p pointwise) writing(row func(dst, src []byte, uncached bool)) pointwise {
	p.row = func(dst, src []byte) { row(dst, src, false) }
	p.uncached = func(dst, src []byte) { row(dst, src, true) }
	return p
}

func (p pointwise) OutShape(in Shape) Shape {
	in.Channels = cmp.Or(p.channels, in.Channels/p.from.Bytes()) * p.to.Bytes()
	return in
}

// outType implements retyping.
func (p pointwise) outType(in dtype.Type) dtype.Type {
	if p.from == p.to {
		return in
	}
	return p.to
}

func (p pointwise) outNodata() dtype.Nodata { return p.marks }
func (p pointwise) InRows(out Rows) Rows    { return out }
func (p pointwise) beside() int             { return 0 }
func (p pointwise) Border() Border          { return BorderNone }
func (p pointwise) Bind(Shape) Applier      { return p }

// Apply implements Applier.
func (p pointwise) Apply(dst, src [][]byte, _ Rows) {
	if to, from := joined(dst), joined(src); to != nil && from != nil {
		p.row(to, from)
		return
	}
	for i, d := range dst {
		p.row(d, src[i])
	}
}

func (p pointwise) Reference(in Planes) Planes {
	h, w := in[0].Dims()
	n := p.channels
	if n == 0 {
		n = len(in)
	}
	out := newPlanes(n, h, w)
	a, b := make([]float64, len(in)), make([]float64, n)
	for y := range h {
		for x := range w {
			for c := range in {
				a[c] = in[c].At(y, x)
			}
			p.pixel(b, a)
			for c := range out {
				out[c].Set(y, x, b[c])
			}
		}
	}
	return out
}

func newPlanes(n, h, w int) Planes {
	ps := make(Planes, n)
	for i := range ps {
		ps[i] = mat.NewDense(h, w, nil)
	}
	return ps
}

// pixel copies the samples at (x, y) from the first planes to dst.
func (ps Planes) pixel(x, y int, dst []byte) {
	for c := range dst {
		dst[c] = byte(ps[c].At(y, x))
	}
}

// grayToColour returns the op that copies a grey band to three bands.
func grayToColour(t dtype.Type) pointwise {
	return pointwise{
		channels: 3, from: t, to: t,
		row:   byType(t, triple[uint8], triple[uint16], triple[uint16], triple[uint32]),
		pixel: func(out, in []float64) { out[0], out[1], out[2] = in[0], in[0], in[0] },
	}
}

func triple[T uint8 | uint16 | uint32](to, from []byte) {
	dst := typed[T](to)
	for i, v := range typed[T](from) {
		d := dst[3*i : 3*i+3 : 3*i+3]
		d[0], d[1], d[2] = v, v, v
	}
}

// inColour returns ops for a picture with the given number of channels. A grey picture is first
// converted to three channels.
func inColour(a Args, channels int, ops ...Op) []Op {
	if channels == 1 {
		return append([]Op{grayToColour(a.Type())}, ops...)
	}
	return ops
}

// inGray returns ops for a picture with the given number of channels. A colour picture is first
// converted to grey.
func inGray(a Args, channels int, ops ...Op) []Op {
	if channels == 3 {
		return append([]Op{grayFor(a.Type())}, ops...)
	}
	return ops
}
