package kernels

import (
	"errors"
	"math"
	"slices"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/canny"
	"halorun/kernels/internal/convolve"
	"halorun/kernels/internal/nodata"
	"halorun/kernels/internal/resize"
	"halorun/kernels/internal/vec"
)

// nodataRule runs ops that know nothing of nodata on images with missing samples. It derives two
// images, called layers. The first (plain) is the image with 0 for missing samples. The second
// exists only for averages. It has each sample times a weight, and that weight, which is 0 for a
// missing sample.
//
// An input sample is near a result if the ops read it for that result. The result covers the
// samples at its own place, which for a filter is one. A result with no missing sample near it
// comes from the first layer. Otherwise an average comes from the second layer, and is missing if
// all that it covers is missing. The results of other ops are missing near a missing sample.
type nodataRule struct {
	resampling *resampling  // nil for ops that keep the size
	mixes      bool         // each band of the result depends on all bands of the input
	marks      dtype.Nodata // what Apply writes for missing samples
}

var errNodata = errors.New("cannot leave out missing samples")

// withNodata returns an op for images with missing samples. It replaces the first n of a definition's
// ops, as many as possible: a sample between two of them may have the value for nodata by chance.
func withNodata(in Shape, p Pixel, def *Definition, ownAlpha bool, ops []Op) (op Op, n int, err error) {
	l, rule := &layered{in: in, from: p}, &nodataRule{}
	l.rule = rule
	if r, ok := ops[0].(*resampling); ok {
		rule.resampling, l.Average = r, &convolve.Average{Gain: 1, Light: r.light}
	} else if len(ops) == 1 {
		l.Average = positiveAverageOf(ops[0], p)
	}
	for n = 1; l.Average == nil && n < len(ops) && !isGlobal(ops[n-1]); n++ {
		if _, fits := ops[n].(Fitted); fits {
			break
		}
	}
	g, global := ops[n-1].(Global)
	switch {
	case global && def.Name != "edges":
		return nil, 0, errNodata
	case global: // a decision knows only colours
		l.in, l.from = p.colours(in), p.opaque()
		l.plain = stageOf(l.in, l.from, ops[:n]...)
	case p.Alpha && !ownAlpha:
		l.plain = stageOf(in, p)
		var all []Op
		for _, op := range ops[:n] {
			all = append(all, withAlpha(l.plain.Out, l.plain.OutPixel, op))
			l.plain = stageOf(in, p, all...)
		}
	case rule.resampling != nil:
		l.plain = stageOf(in, p, rule.resampling.ops...)
	default:
		l.plain = stageOf(in, p, ops[:n]...)
	}
	l.out, l.to = l.plain.Out, l.plain.OutPixel
	bands := p.Bands(in)
	rule.marks, rule.mixes = l.to.Nodata, (def.colours || def.eachBand) && !ownAlpha || l.to.Bands(l.out) != bands
	if l.Average != nil && rule.resampling == nil {
		l.averages = floatStage(in, 2*bands, averagesOf(ops[0], l.Terms, in))
	} else if l.Average != nil {
		l.averages, _ = rule.second(l, Rows{0, l.out.Width})
	}
	if !global {
		return l, n, nil
	}
	if l.to.Type != p.Type || p.nodataBeside(vec.White) != "" { // edges needs 0 and white
		l.to.Nodata = "128"
	}
	final, _ := dtype.GapOf[uint8](l.to.Nodata)
	rule.marks = dtype.NodataOf(labelMissing)
	op = layeredGlobal{l, parted{g, labelParts{final}}}
	if p.Alpha {
		op = withAlpha(in, p, op)
	}
	return op, n, nil
}

func isGlobal(op Op) bool {
	_, ok := op.(Global)
	return ok
}

// positiveAverageOf returns the op's average, or nil if there is none or a weight is negative.
func positiveAverageOf(op Op, p Pixel) *convolve.Average {
	a := averageOf(op, p)
	if a == nil || len(a.Terms) == 1 && slices.Min(a.Terms[0].Column) >= 0 && slices.Min(a.Terms[0].Row) >= 0 {
		return a
	}
	noise := 1e-10 * convolve.AbsoluteSumOf(a.Terms)
	for i := range a.Terms[0].Column {
		for j := range a.Terms[0].Row {
			entry := 0.0
			for _, t := range a.Terms {
				entry += float64(t.Column[i] * t.Row[j])
			}
			if entry < -noise {
				return nil
			}
		}
	}
	return a
}

// second returns the stage that computes some columns of the second layer, and the columns that it reads.
// For a filter, these must be all. See nodata.Editor.Weigh for its bands.
func (r *nodataRule) second(l *layered, out Rows) (s Stage, in Rows) {
	bands := 2 * l.from.Bands(l.in)
	if r.resampling == nil {
		return l.averages, out
	}
	sides := r.resampling.sides()
	columns, read := sides[0].weights.Part(vec.Span(out))
	in = Rows(read)
	ops := bothPasses(resize.FloatHorizontal[float32](columns, bands), resize.FloatVertical[float32](sides[1].weights, bands, resize.SumOrder{}))
	return floatStage(Shape{Width: in.Len(), Height: l.in.Height}, bands, ops...), in
}

// footprint gives, for a column or row of the result, those of the input that are near it, and those
// that it covers.
type footprint struct{ near, covered func(i int) vec.Span }

// footprints returns the footprints of columns and of rows.
func (r *nodataRule) footprints(l *layered) (columns, rows footprint) {
	one := func(i int) vec.Span { return vec.Span{Lo: i, Hi: i + 1} }
	if r.resampling != nil {
		of := func(s side) footprint {
			return footprint{func(i int) vec.Span { return s.near.Reach(one(i)) }, s.near.Covered}
		}
		return of(r.resampling.sides()[0]), of(r.resampling.sides()[1])
	}
	reach, plain := r.reach(l), l.plain.direct()
	return footprint{func(x int) vec.Span { return one(x).Grow(reach).Clamp(l.in.Width) }, one},
		footprint{func(y int) vec.Span { return vec.Span(plain.InRows(Rows{y, y + 1})) }, one}
}

// reach returns how many columns on each side are near a pixel, for ops that keep the size.
func (r *nodataRule) reach(l *layered) (reach int) {
	for _, step := range l.plain.direct().Steps {
		n, ok := besideOf(step.Op)
		if !ok {
			n = step.reads(1) / 2
		}
		reach += n
	}
	return reach
}

// leastWeight is the share of all weights below which valid samples do not count. The terms of a kernel
// add up to its zeros only approximately.
func (r *nodataRule) leastWeight(l *layered) float64 {
	if len(l.Terms) > 1 {
		return 1e-10 * convolve.AbsoluteSumOf(l.Terms)
	}
	return 0
}

func (r *nodataRule) reference(l *layered, in Planes) Planes {
	from, to := nodata.NewEditor(l.from.layout(l.in)), nodata.NewEditor(l.to.layout(l.out))
	bands, t := l.from.Bands(l.in), l.from.Type
	columns, rows := r.footprints(l)
	count := func(xs, ys vec.Span, bands Planes) (missing int) {
		for _, band := range bands {
			for y := ys.Lo; y < ys.Hi; y++ {
				for _, v := range band.RawRowView(y)[xs.Lo:xs.Hi] {
					if value, _ := l.from.Nodata.In(t); v == value || v != v {
						missing++
					}
				}
			}
		}
		return missing
	}
	// This is too generous for edges: it lets the rim of a missing area make weak edges count.
	plain := l.plain.reference(planesFrom(l.in, t, func(y int, row []byte) {
		from.ZeroMissing(row, in.row(y, t))
	}))
	var sums Planes
	if l.Average != nil {
		used := Rows{Hi: l.averages.In.Width} // resize:pixel may leave out the last columns
		sums = l.averages.reference(planesFrom(l.averages.In, dtype.Float32, func(y int, row []byte) {
			from.Weigh(typed[float32](row), pixelsOf(in.row(y, t), used, l.in), l.Light)
		}))
	}
	return planesFrom(l.out, l.to.Type, func(y int, row []byte) {
		copy(row, plain.row(y, l.to.Type))
		for x := range l.out.Width {
			for c := range l.to.Bands(l.out) {
				sources := in[:bands]
				if !r.mixes {
					sources = in[c : c+1]
				}
				v, xs, ys := math.NaN(), columns.covered(x), rows.covered(y)
				switch {
				case l.Average != nil && count(xs, ys, in[c:c+1]) == xs.Len()*ys.Len():
				case count(columns.near(x), rows.near(y), sources) == 0:
					v = plain[c].At(y, x)
				case l.Average != nil && sums[2*c+1].At(y, x) > r.leastWeight(l):
					v = l.Result(in[c].At(ys.Lo, xs.Lo), sums[2*c].At(y, x)/sums[2*c+1].At(y, x))
				}
				to.Put(row, x*len(plain)+c, v)
			}
		}
	})
}

// labelMissing is the label of a pixel that has no gradient, because a neighbour is missing.
const labelMissing = 255

// labelParts is the parting for edges. Missing pixels connect no edges.
type labelParts struct{ marker dtype.Gap[uint8] }

func (labelParts) sizes() (int, int) { return 1, 1 }

func (labelParts) split(labels, missing, row []byte) {
	for x, v := range row {
		labels[x], missing[x] = v, 0
		if v == labelMissing {
			labels[x], missing[x] = canny.None, 1
		}
	}
}

func (p labelParts) join(row, labels, missing []byte, final bool) {
	marker := dtype.Gap[uint8]{Value: labelMissing}
	if final {
		marker = p.marker
	}
	for x, v := range labels {
		row[x] = marker.Valid(v)
		if missing[x] != 0 {
			row[x] = marker.Value
		}
	}
}

// layout describes the rows of an image of shape s for package nodata.
func (p Pixel) layout(s Shape) nodata.Layout {
	return nodata.Layout{Type: p.Type, Nodata: p.Nodata, Width: s.Width, Bands: p.Bands(s), Alpha: p.Alpha}
}

// nodataOf returns the value of missing samples for the reference, and the function that recognises them.
func nodataOf(p Pixel) (missing float64, isMissing func(v float64) bool) {
	missing, ok := p.Nodata.In(p.Type)
	return missing, func(v float64) bool { return ok && (v == missing || v != v) }
}

// validResult returns v, or the nearest other value if v is nodata. References use it.
func validResult[T sample](n dtype.Nodata, v float64) float64 {
	if marker, ok := dtype.GapOf[T](n); ok {
		return float64(marker.Valid(T(v)))
	}
	return v
}
