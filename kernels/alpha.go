package kernels

import (
	"math"

	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// StagesWithAlpha is Stages for pictures whose last channel is alpha. The result has alpha, too.
func (c Chain) StagesWithAlpha(in Shape) ([]Stage, error) { return c.StagesOf(in, Pixel{Alpha: true}) }

// colours returns the shape of a picture without its alpha.
func (p Pixel) colours(s Shape) Shape {
	s.Channels = p.Bands(s) * p.Type.Bytes()
	return s
}

// opaque returns the pixel without its alpha.
func (p Pixel) opaque() Pixel {
	p.Alpha = false
	return p
}

// withAlpha returns the op for pictures of shape in, whose last band is alpha.
func withAlpha(in Shape, p Pixel, op Op) Op {
	l := &layered{in: in, from: p, rule: alphaRule{}}
	bands := p.Bands(in) + 2 // see alphaMixer.weigh
	if r, ok := op.(*resampling); ok {
		l.plain, l.average = stageOf(p.colours(in), p.opaque(), r.ops...), &average{gain: 1, light: r.light}
		l.averages = floatStage(in, bands, r.floats(Shape{in.Width, in.Height, 4 * bands})...)
	} else if l.plain, l.average = stageOf(p.colours(in), p.opaque(), op), averageOf(op, p); l.average != nil {
		l.averages = floatStage(in, bands, floatFilter{l.terms})
	}
	l.out, l.to = l.plain.Out, l.plain.OutPixel
	l.out.Channels, l.to.Alpha = l.out.Channels+l.to.Type.Bytes(), true
	if g, ok := op.(Global); ok {
		return layeredGlobal{l, parted{g, tailParts{l.out.Channels, l.to.Type.Bytes()}}}
	}
	return l
}

// alphaRule is the layering for alpha. Ops that average do so with alpha, too. Otherwise it stays as
// it is, as a share of the type's white.
type alphaRule struct{}

func (alphaRule) bind(l *layered) Applier {
	if k := alphaBlurOf(l); k != nil {
		return newAlphaBlur(k.column, k.row, l.in, path)
	}
	return newAlphaApplier(l)
}

func newAlphaApplier(l *layered) *alphaApplier {
	a := &alphaApplier{layered: l, next: -1}
	colours := l.plain.In.Channels
	a.colours = NewPipeline(l.plain, func(y int, dst [][]byte) error {
		for i, row := range dst {
			joinParts(row, pixelParts{a.src[y-a.first+i], colours, l.in.Channels}, pixelParts{})
		}
		return nil
	})
	if l.from.Type != l.to.Type {
		a.before = aligned(l.in.Width * l.from.Type.Bytes())
	}
	a.alpha = aligned(l.out.Width * l.to.Type.Bytes())
	if l.average != nil {
		l.to.Type.Set(a.alpha, 0, l.to.Type.White())
		fillPixels(a.alpha, a.alpha[:l.to.Type.Bytes()])
		a.mixer = newAlphaMixer(l, path)
		f, isFilter := l.averages.Steps[0].Op.(floatFilter)
		if isFilter {
			a.tiles = newAlphaFilter(a, f)
		} else {
			a.means = a.secondLayer()
		}
	}
	return a
}

// secondLayer returns the pipeline that weighs the input of the current call, and averages it.
func (a *alphaApplier) secondLayer() *Pipeline {
	fused, ok := withWeighing(a.layered)
	if ok {
		return NewPipelineOver(fused, func(y int) []byte { return a.src[y-a.first] })
	}
	return NewPipeline(a.averages, func(y int, dst [][]byte) error {
		for i, row := range dst {
			a.mixer.weigh(typed[float32](row), a.src[y-a.first+i])
		}
		return nil
	})
}

type alphaApplier struct {
	*layered
	mixer          alphaMixer
	colours, means *Pipeline
	tiles          *alphaFilter // replaces means for a filter
	next           int          // the row after the last ones that were computed
	src            [][]byte     // the input of the current call
	first          int          // the number of its first row
	plain, sums    [][]byte     // the results of both layers
	before, alpha  []byte       // the alpha of a row, in the types of the input and of the result
}

// Apply implements Applier.
func (a *alphaApplier) Apply(dst, src [][]byte, out Rows) {
	if out.Lo != a.next { // another picture may begin, and rows of the latest one are in the pipelines
		a.colours.forget()
		if a.means != nil {
			a.means.forget()
		}
	}
	a.src, a.first, a.next = src, a.InRows(out).Lo, out.Hi
	a.plain = run(a.colours, out, a.plain, a.layered.plain.Out)
	if a.tiles != nil {
		a.tiles.apply(dst, out)
		return
	}
	if a.average != nil && !a.mixer.isOpaque(src) {
		a.sums = run(a.means, out, a.sums, a.averages.Out)
		for i, row := range dst {
			a.mixer.mix(row, a.plain[i], typed[float32](a.sums[i]), nil)
		}
		return
	}
	from, to, colours := a.from.Type, a.to.Type, a.layered.plain.Out.Channels
	for i, row := range dst {
		alpha, step := a.alpha, to.Bytes()
		if a.average == nil {
			alpha, step = src[out.Lo+i-a.first][a.in.Channels-from.Bytes():], a.in.Channels
		}
		if from != to {
			rowbuf.CopyParts(a.before, from.Bytes(), alpha, step, from.Bytes(), a.in.Width)
			dtype.Convert(a.alpha, to, a.before, from, to.White()/from.White(), 0)
			alpha, step = a.alpha, to.Bytes()
		}
		joinParts(row[:a.out.RowBytes()], pixelParts{a.plain[i], colours, colours}, pixelParts{alpha, to.Bytes(), step})
	}
}

func (alphaRule) reference(l *layered, in Planes) Planes {
	from, to, last := l.from.Type, l.to.Type, len(in)-1
	plain := l.plain.reference(in[:last])
	if l.average == nil {
		return append(plain, mapped(in[last:], func(v float64) float64 { return to.Nearest(to.White() / from.White() * v) })...)
	}
	m := newAlphaMixer(l, isaGo)
	sums := l.averages.reference(planesFrom(l.averages.In, dtype.Float32, func(y int, row []byte) { m.weigh(typed[float32](row), in.row(y, from)) }))
	return planesFrom(l.out, to, func(y int, row []byte) {
		var own []byte
		if l.finish != nil {
			own = in.row(y, from)
		}
		m.mix(row, plain.row(y, to), typed[float32](sums.row(y, dtype.Float32)), own)
	})
}

// extent has the limits of a type of samples, for loops.
type extent[T sample] struct {
	least, most float64
	white       T
}

func extentOf[T sample]() extent[T] {
	least, most := dtype.Of[T]().Range()
	return extent[T]{least, most, T(dtype.Of[T]().White())}
}

// isFloat reports whether T is float32. The compiler knows the result.
func isFloat[T sample]() bool { return sizeOf[T]() == 4 }

// nearest returns the sample that is nearest to v. Halves are rounded up.
func (e *extent[T]) nearest(v float64) T {
	if isFloat[T]() {
		return T(oneNaN(float32(v)))
	}
	switch v += 0.5; {
	case v >= e.most:
		return e.white
	case v >= 0:
		return T(v)
	case v > e.least:
		return T(math.Floor(v))
	}
	return T(e.least)
}

// weight returns alpha, or 0 if it is negative or NaN. Floating point has no upper limit: gdalwarp writes 255
// for opaque.
func (e *extent[T]) weight(alpha T) T {
	if alpha > 0 {
		return alpha
	}
	return 0
}
