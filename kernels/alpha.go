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
		a.means = a.secondLayer()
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
	next           int      // the row after the last ones that were computed
	src            [][]byte // the input of the current call
	first          int      // the number of its first row
	plain, sums    [][]byte // the results of both layers
	before, alpha  []byte   // the alpha of a row, in the types of the input and of the result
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
	if a.average != nil && !a.mixer.isOpaque(src) {
		a.sums = run(a.means, out, a.sums, a.averages.Out)
		for i, row := range dst {
			var own []byte
			if a.finish != nil {
				own = src[out.Lo+i-a.first]
			}
			a.mixer.mix(row, a.plain[i], typed[float32](a.sums[i]), own)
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

// alphaMixer works on rows of one type of samples.
type alphaMixer interface {
	// isOpaque reports whether all pixels of the rows have white as alpha.
	isOpaque(rows [][]byte) bool
	// weigh computes a row of the second layer: each colour times alpha, alpha, and a mark that is 0 if
	// the pixel is opaque. The mark depends on the colours, too. So marks cannot cancel each other out
	// where an op has negative weights, unless the colours do so, too: a sum of 0 means that the average
	// is the same as without alpha.
	weigh(dst []float32, src []byte)
	// mix computes a row of the result from the results of both layers. own is the row of the input at
	// the same place, which only finish needs.
	mix(dst, plain []byte, sums []float32, own []byte)
}

func newAlphaMixer(l *layered, by isa) alphaMixer {
	return byType(l.from.Type, mixerOf[uint8], mixerOf[uint16], mixerOf[int16], mixerOf[float32])(l.average, l.from.Bands(l.in), by)
}

type mixer[T sample] struct {
	*average
	extent[T]
	colours int
	vectors bool          // whether there is assembly for such pixels
	numbers [5][4]float64 // see mixAlphaAVX2
}

func mixerOf[T sample](a *average, colours int, by isa) alphaMixer {
	m := &mixer[T]{average: a, extent: extentOf[T](), colours: colours, vectors: by >= isaAVX2 && isGreyOrRGB(colours)}
	for c := range m.numbers[0] {
		band := [...]float64{a.gain, a.gain, a.delta, m.least, m.most}
		if c == colours {
			band = [...]float64{a.gain, 1, 0, 0, m.most}
		}
		for i, v := range band {
			m.numbers[i][c] = v
		}
	}
	return m
}

// whiteBits returns the bits of opaque alpha.
func (m *mixer[T]) whiteBits() uint32 {
	if isFloat[T]() {
		return math.Float32bits(float32(m.white))
	}
	return uint32(m.white)
}

func (m *mixer[T]) isOpaque(rows [][]byte) bool {
	opaque, step := m.white, m.colours+1
	for _, row := range rows {
		if m.vectors && len(row) > shortRow {
			limits := noByteLimits()
			limits.add(row)
			for i := range sizeOf[T]() {
				least, most := limits.of(m.colours*sizeOf[T]()+i, step*sizeOf[T]())
				if least != most || least != byte(m.whiteBits()>>(8*i)) {
					return false
				}
			}
			continue
		}
		row := typed[T](row)
		for i := m.colours; i < len(row); i += step {
			if row[i] != opaque {
				return false
			}
		}
	}
	return true
}

// markFactors has the shares of the colours in a mark.
var markFactors = [...]float32{0x1.2p-3, 0x1.7p-2, 0x1.dp-5, 0x1.5p-4}

func (m *mixer[T]) weigh(dst []float32, row []byte) {
	const block = 8
	src, n := typed[T](row), m.colours
	blocks := (len(src)/(n+1) - 1) / block
	if m.vectors && m.light == nil && blocks > 0 {
		weighAlphaAVX2(&dst[:blocks*block*(n+2)+1][0], &row[0], blocks, int(dtype.Of[T]()), n, &markFactors, float32(m.white))
		dst, src = dst[blocks*block*(n+2):], src[blocks*block*(n+1):]
	}
	for ; len(src) > n; dst, src = dst[n+2:], src[n+1:] {
		alpha, mark := float32(m.weight(src[n])), float32(1)
		for c, v := range src[:n] {
			value := float32(v)
			if isFloat[T]() && value-value != 0 {
				mark++
			} else if v < 0 {
				mark -= float32(value * markFactors[c&3])
			} else {
				mark += float32(value * markFactors[c&3])
			}
			if m.light != nil {
				value = m.light.of(value)
			}
			dst[c] = value * alpha
			if isFloat[T]() && alpha == 0 { // also for a NaN
				dst[c] = 0
			}
		}
		dst[n], dst[n+1] = alpha, float32(mark*float32(math.Abs(float64(float32(m.white)-alpha))))
	}
}

func (m *mixer[T]) mix(row, plainRow []byte, sums []float32, ownRow []byte) {
	dst, plain, own, n := typed[T](row), typed[T](plainRow), typed[T](ownRow), m.colours
	done := 0
	if m.vectors && m.light == nil && m.finish == nil {
		done = max(0, len(dst)/(n+1)-16/(n*sizeOf[T]())) // the assembly reads 16 bytes of each plain pixel
	}
	if done > 0 {
		mixAlphaAVX2(&row[0], &plainRow[0], &sums[0], done, int(dtype.Of[T]()), n, &m.numbers, m.whiteBits())
		plain, sums = plain[done*n:], sums[done*(n+2):]
	}
	for i := done * (n + 1); i < len(dst); i, plain, sums = i+n+1, plain[n:], sums[n+2:] {
		alpha, mark, opacity := float64(sums[n]), sums[n+1], m.white
		if mark != 0 {
			v := alpha / m.gain
			if m.finish != nil {
				v = m.finish(float64(own[i+n]), v)
			}
			opacity = m.weight(m.nearest(v))
		}
		dst[i+n] = opacity
		if mark == 0 || opacity == 0 || alpha == 0 && isFloat[T]() {
			copy(dst[i:i+n], plain)
			continue
		}
		for c := range n {
			mine := 0.0
			if m.finish != nil {
				mine = float64(own[i+c])
			}
			dst[i+c] = m.nearest(m.result(mine, float64(sums[c])/alpha))
		}
	}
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
