package kernels

import (
	"slices"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/convolve"
	"halorun/kernels/internal/opacity"
	"halorun/kernels/internal/vec"
	"halorun/kernels/orient"
	"halorun/kernels/simd"
)

// This file runs ops that know nothing of alpha on images with alpha. It derives two images, called
// layers. The first layer (plain) has the colours alone, and goes through the op itself. The second
// exists only if the op averages. It has the colours times alpha, and alpha, in float32; making it
// is called weighing. An opacity.Mixer takes each result from the first layer where all pixels that
// it depends on are opaque, and elsewhere uses the averages of the second.

// StagesWithAlpha builds the chain for 8-bit images whose last channel is alpha. The result has
// alpha, too, unless it lies on an opaque canvas.
func (c Chain) StagesWithAlpha(in Shape) ([]Stage, error) { return c.StagesOf(in, Pixel{Alpha: true}) }

// colours returns the shape of an image without its alpha.
func (p Pixel) colours(s Shape) Shape {
	s.Channels = p.Bands(s) * p.Type.Bytes()
	return s
}

// opaque returns the pixel without its alpha.
func (p Pixel) opaque() Pixel {
	p.Alpha = false
	return p
}

// withAlpha returns the op for images of shape in, whose last band is alpha.
func withAlpha(in Shape, p Pixel, op Op) Op {
	l := &layered{in: in, from: p, rule: alphaRule{}}
	bands := p.Bands(in) + 2 // see opacity.Mixer.weigh
	if r, ok := op.(*resampling); ok {
		l.plain, l.Average = stageOf(p.colours(in), p.opaque(), r.ops...), &convolve.Average{Gain: 1, Light: r.light}
		l.averages = floatStage(in, bands, r.floats(Shape{in.Width, in.Height, 4 * bands})...)
	} else if l.plain, l.Average = stageOf(p.colours(in), p.opaque(), op), averageOf(op, p); l.Average != nil {
		l.averages = floatStage(in, bands, averagesOf(op, l.Terms, in))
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
		return fastPath{opacity.NewBlur(k.column, k.row, vec.Shape(l.in), vec.Path)}
	}
	return newAlphaApplier(l)
}

func newAlphaApplier(l *layered) *alphaApplier {
	a := &alphaApplier{layered: l, next: -1}
	colours := l.plain.In.Channels
	a.colours = NewPipeline(l.plain, func(y int, dst [][]byte) error {
		for i, row := range dst {
			opacity.JoinParts(row, opacity.Parts{Row: a.src[y-a.first+i], Size: colours, Step: l.in.Channels}, opacity.Parts{})
		}
		return nil
	})
	if l.from.Type != l.to.Type {
		a.before = vec.Aligned(l.in.Width * l.from.Type.Bytes())
	}
	a.alpha = vec.Aligned(l.out.Width * l.to.Type.Bytes())
	if l.Average != nil {
		l.to.Type.Set(a.alpha, 0, l.to.Type.White())
		fillPixels(a.alpha, a.alpha[:l.to.Type.Bytes()])
		a.mixer = newAlphaMixer(l, vec.Path)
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
			a.mixer.Weigh(typed[float32](row), a.src[y-a.first+i])
		}
		return nil
	})
}

type alphaApplier struct {
	*layered
	mixer          opacity.Mixer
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
	if out.Lo != a.next { // another image may begin, and rows of the latest one are in the pipelines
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
	if a.Average != nil && !a.mixer.IsOpaque(src) {
		a.sums = run(a.means, out, a.sums, a.averages.Out)
		for i, row := range dst {
			a.mixer.Mix(row, a.plain[i], typed[float32](a.sums[i]), nil)
		}
		return
	}
	from, to, colours := a.from.Type, a.to.Type, a.layered.plain.Out.Channels
	for i, row := range dst {
		alpha, step := a.alpha, to.Bytes()
		if a.Average == nil {
			alpha, step = src[out.Lo+i-a.first][a.in.Channels-from.Bytes():], a.in.Channels
		}
		if from != to {
			orient.CopyParts(a.before, from.Bytes(), alpha, step, from.Bytes(), a.in.Width)
			dtype.Convert(a.alpha, to, a.before, from, to.White()/from.White(), 0)
			alpha, step = a.alpha, to.Bytes()
		}
		opacity.JoinParts(row[:a.out.RowBytes()], opacity.Parts{Row: a.plain[i], Size: colours, Step: colours},
			opacity.Parts{Row: alpha, Size: to.Bytes(), Step: step})
	}
}

func (alphaRule) reference(l *layered, in Planes) Planes {
	from, to, last := l.from.Type, l.to.Type, len(in)-1
	plain := l.plain.reference(in[:last])
	if l.Average == nil {
		alpha := func(_, y, x int) float64 { return to.Nearest(to.White() / from.White() * in[last].At(y, x)) }
		return append(plain, eachSample(in[last:], alpha)...)
	}
	m := newAlphaMixer(l, simd.Go)
	sums := l.averages.reference(planesFrom(l.averages.In, dtype.Float32, func(y int, row []byte) { m.Weigh(typed[float32](row), in.row(y, from)) }))
	return planesFrom(l.out, to, func(y int, row []byte) {
		var own []byte
		if l.Finish != nil {
			own = in.row(y, from)
		}
		m.Mix(row, plain.row(y, to), typed[float32](sums.row(y, dtype.Float32)), own)
	})
}

func newAlphaMixer(l *layered, by simd.Path) opacity.Mixer {
	newMixer := vec.ByType(l.from.Type, opacity.NewMixer[uint8], opacity.NewMixer[uint16], opacity.NewMixer[int16], opacity.NewMixer[float32])
	return newMixer(l.Average, l.from.Bands(l.in), by)
}

// alphaBlurOf returns the blur of l if opacity.Blur can compute it, else nil.
func alphaBlurOf(l *layered) *Convolution {
	if !vec.HasAVX2() || l.Average == nil || l.from.Type != dtype.Uint8 || !vec.IsGreyOrRGB(l.plain.In.Channels) || len(l.plain.Steps) != 1 {
		return nil
	}
	fits := func(weights []int) bool { return convolve.Total(weights) == 256 && slices.Max(weights) < 256 }
	k, ok := l.plain.Steps[0].Op.(*Convolution)
	if !ok || !k.isBlur() || !fits(k.column) || !fits(k.row) {
		return nil
	}
	return k
}

// weighedPass weighs grey or RGB by alpha and resizes the rows, so that the second layer never exists at the size of
// the input.
type weighedPass struct {
	*horizontalPass
	t dtype.Type
}

// withWeighing returns a stage that computes the second layer of l from the input of l. ok is false if there is none.
func withWeighing(l *layered) (s Stage, ok bool) {
	s = l.averages
	first, ok := s.Steps[0].Op.(*horizontalPass)
	if !ok || !vec.HasAVX2() || l.Light != nil || !vec.IsGreyOrRGB(l.from.Bands(l.in)) || l.in.Width < opacity.FewestColumns {
		return s, false
	}
	s.In, s.InPixel, s.Steps = l.in, l.from, slices.Clone(s.Steps)
	s.Steps[0].Op, s.Steps[0].In = weighedPass{first, l.from.Type}, l.in
	return s, true
}

// Bind implements Op.
func (w weighedPass) Bind(in Shape) Applier {
	return fastPath{opacity.NewResizer(w.Horizontal, w.t, vec.Shape(in))}
}

// alphaFilter computes the second layer of a filter in tiles, and mixes it with the first. So weighed rows stay in the
// cache, and tiles that are all opaque or all transparent cost nothing.
type alphaFilter struct {
	*alphaApplier
	op     floatFilter
	filter *convolve.Averager
	// positive says that no weight is negative. Otherwise the marks of transparent pixels may cancel each other out.
	positive         bool
	hidden           []byte   // a row of transparent alpha
	rows, tile, area [][]byte // the input with its border; that of a tile; and the latter weighed
}

func newAlphaFilter(a *alphaApplier, f floatFilter) *alphaFilter {
	t := f.terms[0]
	return &alphaFilter{
		alphaApplier: a, op: f, filter: f.terms.NewApplier(vec.Shape(a.averages.In)), hidden: vec.Aligned(len(a.alpha)),
		positive: len(f.terms) == 1 && slices.Min(t.Column) >= 0 && slices.Min(t.Row) >= 0,
	}
}

// apply computes the rows out of the current call.
func (a *alphaFilter) apply(dst [][]byte, out Rows) {
	const tileRows = 32
	a.rows = opacity.MirroredRows(a.rows, a.src, a.first, vec.Span(a.op.InRows(out)), a.in.Height)
	strip := a.op.terms.Strip(vec.Shape(a.averages.In))
	for y := 0; y < len(dst); y += tileRows {
		for x := 0; x < a.in.Width; x += strip {
			a.applyTile(dst, Area{Rows{y, min(y+tileRows, len(dst))}, Rows{x, min(x+strip, a.in.Width)}}, strip)
		}
	}
}

// applyTile computes a tile, whose rows count from the first of dst.
func (a *alphaFilter) applyTile(dst [][]byte, tile Area, strip int) {
	reach, colours, size := (len(a.rows)-len(dst))/2, a.layered.plain.Out, a.to.Type.Bytes()
	need := tile.Columns.Grow(a.op.beside()).Clamp(a.in.Width)
	a.tile = columnsOf(a.tile, a.rows[tile.Rows.Lo:tile.Rows.Hi+2*reach], need, a.in)
	var even []byte
	if a.mixer.IsOpaque(a.tile) {
		even = a.alpha
	} else if a.positive && a.mixer.IsHidden(a.tile) {
		even = a.hidden
	}
	if even != nil {
		for y := tile.Rows.Lo; y < tile.Rows.Hi; y++ {
			plain := opacity.Parts{Row: pixelsOf(a.plain[y], tile.Columns, colours), Size: colours.Channels, Step: colours.Channels}
			opacity.JoinParts(pixelsOf(dst[y], tile.Columns, a.out), plain, opacity.Parts{Row: even, Size: size, Step: size})
		}
		return
	}
	for len(a.area) < len(a.tile) {
		a.area = append(a.area, vec.Aligned(min(strip+2*a.op.beside(), a.in.Width)*a.averages.In.Channels))
	}
	for i, row := range a.tile {
		a.mixer.Weigh(typed[float32](a.area[i]), row)
	}
	for top := tile.Rows.Lo; top < tile.Rows.Hi; top += convolve.AveragedRows {
		n := min(convolve.AveragedRows, tile.Rows.Hi-top)
		a.filter.Compute(a.area[top-tile.Rows.Lo:], need.Lo, vec.Span(tile.Columns), n)
		for y := top; y < top+n; y++ {
			plain, own := pixelsOf(a.plain[y], tile.Columns, colours), pixelsOf(a.rows[y+reach], tile.Columns, a.in)
			a.mixer.Mix(pixelsOf(dst[y], tile.Columns, a.out), plain, a.filter.Result(y-top), own)
		}
	}
}
