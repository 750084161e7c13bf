package kernels

import (
	"sync"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/convolve"
	"halorun/kernels/internal/vec"
	"halorun/kernels/orient"
	"halorun/kernels/slabs"
)

// Operations know only colours that are all valid. For an image with alpha (alpha.go) or with missing
// samples (nodata.go), layered runs their ops on one or two layers of the image:
//
//	colours ────────────────────────────► ops ────► colours ─┬─► result
//	colours × weight, weight (float32) ─► averages ──────────┘
//
// The second layer is for ops that average. The weight is alpha, or 0 for a missing sample. Where all
// that a sample depends on is opaque and valid, it comes from the first layer, so that it has the same
// bytes as in an image without alpha and nodata. If an image has both, the layers for alpha are the
// first layer for nodata.
type layered struct {
	in, out           Shape
	from, to          Pixel
	plain             Stage // computes the first layer
	averages          Stage // computes the second layer
	*convolve.Average       // nil if there is only one layer
	rule              layering
}

// layering makes the layers of an image, and joins their results.
type layering interface {
	bind(l *layered) Applier
	reference(l *layered, in Planes) Planes
}

// stageOf returns the stage of ops that are not Fitted.
func stageOf(in Shape, p Pixel, ops ...Op) Stage {
	s := Stage{In: in, Out: in, InPixel: p, OutPixel: p}
	for _, op := range ops {
		step := Step{Op: op, In: s.Out, Out: op.OutShape(s.Out)}
		s.Steps, s.Out, s.OutPixel = append(s.Steps, step), step.Out, s.OutPixel.after(op)
	}
	return s
}

// floatStage returns the stage of ops on a second layer with the given number of bands.
func floatStage(in Shape, bands int, ops ...Op) Stage {
	return stageOf(Shape{in.Width, in.Height, 4 * bands}, Pixel{Type: dtype.Float32}, ops...)
}

func (l *layered) OutShape(Shape) Shape          { return l.out }
func (l *layered) outType(dtype.Type) dtype.Type { return l.to.Type }
func (l *layered) outNodata() dtype.Nodata       { return l.to.Nodata }
func (l *layered) Border() Border                { return BorderNone } // those of the layers' ops apply
func (l *layered) Place() Placement              { return PlacementOf([]Stage{l.plain}) }
func (l *layered) Bind(Shape) Applier            { return l.rule.bind(l) }
func (l *layered) Reference(in Planes) Planes    { return l.rule.reference(l, in) }

// InRows implements Op.
func (l *layered) InRows(out Rows) Rows { return l.plain.InRows(out).hull(l.averages.InRows(out)) }

// transforms reports whether the ops of the layers are of type fourier.
func (l *layered) transforms() bool {
	own, _ := besideAll(l.plain, l.averages)
	direct, _ := besideAll(l.plain.direct(), l.averages.direct())
	return own != direct
}

// scratchBytes implements scratcher.
func (l *layered) scratchBytes(Shape) int64 {
	bytes := l.plain.Memory()
	if l.Average != nil {
		bytes += l.averages.Memory() * 3 / 2 // strips overlap
	}
	return bytes - bytes%int64(l.in.RowBytes()) // whole rows; Stage.Memory adds stepBytes for the rest
}

// samples implements sampler. Work counts bytes, and a sample of the second layer has four.
func (l *layered) samples() int {
	size := int64(l.out.Height) * int64(max(l.in.RowBytes(), l.out.RowBytes()))
	return 2 + int((l.plain.Work()+l.averages.Work()/4)/size)
}

// run returns rows of a pipeline's result, which has the given shape. It reuses their memory.
func run(p *Pipeline, out Rows, rows [][]byte, s Shape) [][]byte {
	if out.Len() > len(rows) {
		rows = makeRows(Shape{s.Width, out.Len(), (s.Channels + 3) &^ 3}) // aligned for all types of samples
		for i := range rows {
			rows[i] = rows[i][:s.RowBytes()]
		}
	}
	if err := p.Run(out, rows[:out.Len()]); err != nil {
		panic(err) // the readers return none
	}
	return rows
}

// reference applies the references of the stage's ops.
func (s Stage) reference(in Planes) Planes {
	for _, step := range s.Steps {
		in = step.Op.Reference(in)
	}
	return in
}

// row returns row y as samples of a type.
func (ps Planes) row(y int, t dtype.Type) []byte {
	_, w := ps[0].Dims()
	row := vec.Aligned(w * len(ps) * t.Bytes())
	for i := range w * len(ps) {
		t.Set(row, i, ps[i%len(ps)].At(y, i/len(ps)))
	}
	return row
}

// planesFrom returns the image whose rows fill computes.
func planesFrom(s Shape, t dtype.Type, fill func(y int, row []byte)) Planes {
	ps, row := newPlanes(s.Channels/t.Bytes(), s.Height, s.Width), vec.Aligned(s.RowBytes())
	for y := range s.Height {
		fill(y, row)
		for i := range s.Width * len(ps) {
			ps[i%len(ps)].Set(y, i/len(ps), t.At(row, i))
		}
	}
	return ps
}

// averaging is an op that may be an average. If it is none, average returns nil.
type averaging interface{ average() *convolve.Average }

// averageOf returns the op's average, or nil if there is none. The weights of an average add up to
// more than 0; those of an op that finds edges do not.
func averageOf(op Op, in Pixel) *convolve.Average {
	o, ok := op.(averaging)
	if !ok || in.after(op).Type != in.Type {
		return nil
	}
	a := o.average()
	if a == nil {
		return nil
	}
	for _, t := range a.Terms {
		a.Gain += float64(vec.SumOf(t.Column) * vec.SumOf(t.Row))
	}
	if a.Gain <= 1e-9*convolve.AbsoluteSumOf(a.Terms) {
		return nil
	}
	return a
}

// floatFilter is a filter for rows of float32. Its weights are the sum of all terms.
type floatFilter struct{ terms convolve.Terms }

func (f floatFilter) OutShape(in Shape) Shape { return in }
func (f floatFilter) Border() Border          { return BorderReflect101 }
func (f floatFilter) InRows(out Rows) Rows    { return out.Grow(len(f.terms[0].Column) / 2) }
func (f floatFilter) beside() int             { return f.terms.Reach() }

// scratchBytes implements scratcher.
func (f floatFilter) scratchBytes(in Shape) int64 {
	return beyondStep(int64(convolve.AveragedRows * (8 + 8 + 4) * f.terms.ScratchRow(vec.Shape(in))))
}

// samples implements sampler.
func (f floatFilter) samples() int {
	return len(f.terms) * (len(f.terms[0].Column) + len(f.terms[0].Row))
}

// Bind implements Op.
func (f floatFilter) Bind(in Shape) Applier {
	return fastPath{f.terms.NewApplier(vec.Shape(in))}
}

// Reference implements Op.
func (f floatFilter) Reference(in Planes) Planes {
	h, w := in[0].Dims()
	return eachSample(in, func(c, y, x int) float64 {
		all := 0.0
		for _, t := range f.terms {
			for j, v := range t.Row {
				column := 0.0
				for i, u := range t.Column {
					column += float64(u * in[c].At(BorderReflect101.At(y+i-len(t.Column)/2, h), BorderReflect101.At(x+j-len(t.Row)/2, w)))
				}
				all += float64(v * column)
			}
		}
		return float64(float32(all))
	})
}

// layeredGlobal is a Global for images with alpha or missing samples. Its decision is about the first layer.
type layeredGlobal struct {
	*layered
	parted
}

// parted makes the decision of a Global about a part of each row, and keeps the rest beside it.
type parted struct {
	global Global
	parts  parting
}

// parting divides rows into what a Global decides about, and a rest.
type parting interface {
	// sizes returns the bytes of a pixel in both parts.
	sizes() (plain, rest int)
	split(plain, rest, row []byte)
	// join is the inverse of split. final says that plain is decided.
	join(row, plain, rest []byte, final bool)
}

// tailParts is the parting whose rest is the end of each pixel: alpha or partners. It has the bytes of a pixel and of
// that end.
type tailParts struct{ pixel, tail int }

func (p tailParts) sizes() (int, int) { return p.pixel - p.tail, p.tail }

func (p tailParts) split(plain, rest, row []byte) {
	size, n := p.pixel-p.tail, len(row)/p.pixel
	orient.CopyParts(plain, size, row, p.pixel, size, n)
	orient.CopyParts(rest, p.tail, row[size:], p.pixel, p.tail, n)
}

func (p tailParts) join(row, plain, rest []byte, _ bool) {
	size, n := p.pixel-p.tail, len(row)/p.pixel
	orient.CopyParts(row, p.pixel, plain, size, size, n)
	orient.CopyParts(row[size:], p.pixel, rest, p.tail, p.tail, n)
}

// shapes returns the shapes of both parts of an image.
func (g parted) shapes(in Shape) (plain, rest Shape) {
	plain, rest = in, in
	plain.Channels, rest.Channels = g.parts.sizes()
	return plain, rest
}

// DecisionBytes implements Global.
func (g parted) DecisionBytes(in Shape) int64 {
	plain, rest := g.shapes(in)
	return g.global.DecisionBytes(plain) + keep{}.DecisionBytes(rest)
}

// Decide implements Global.
func (g parted) Decide(in Shape, runs []Rows, room Room) (Decision, error) {
	return g.DecideVolume(in, slabs.Layout{}, runs, room)
}

// DecideVolume implements VolumeGlobal. The layout may be zero.
func (g parted) DecideVolume(in Shape, layout slabs.Layout, runs []Rows, room Room) (Decision, error) {
	if layout.IsVolume() {
		in.Height = layout.Len()
	}
	plain, rest := g.shapes(in)
	kept, err := keep{}.Decide(rest, runs, room)
	if err != nil {
		return nil, err
	}
	room.Bytes = max(0, room.Bytes-kept.Bytes())
	inner, err := emptyDecision(g.global, plain, layout, runs, room)
	if err != nil {
		kept.Close()
		return nil, err
	}
	d := newLayeredDecision(in, inner, kept, g.parts)
	if labels, ok := inner.(Labelled); ok {
		return layeredLabels{d, labels}, nil
	}
	return d, nil
}

// layeredLabels is a layeredDecision that is Labelled.
type layeredLabels struct {
	*layeredDecision
	labels Labelled
}

func (l layeredLabels) Count() uint32                           { return l.labels.Count() }
func (l layeredLabels) Spans(y int, dst []Span) ([]Span, error) { return l.labels.Spans(y, dst) }

// layeredDecision is the decision of parted.
type layeredDecision struct {
	Decision
	rest    Decision
	parts   parting
	buffers sync.Pool // of *layeredRow
}

func newLayeredDecision(in Shape, inner, rest Decision, parts parting) *layeredDecision {
	d := &layeredDecision{Decision: inner, rest: rest, parts: parts}
	plainBytes, restBytes := parts.sizes()
	d.buffers.New = func() any { return &layeredRow{vec.Aligned(in.Width * plainBytes), vec.Aligned(in.Width * restBytes)} }
	return d
}

// layeredRow is a row in its parts.
type layeredRow struct{ plain, rest []byte }

// Put implements Decision.
func (d *layeredDecision) Put(y int, row []byte) error {
	b := d.buffers.Get().(*layeredRow)
	defer d.buffers.Put(b)
	d.parts.split(b.plain, b.rest, row)
	if err := d.rest.Put(y, b.rest); err != nil {
		return err
	}
	return d.Decision.Put(y, b.plain)
}

// Local implements Decision.
func (d *layeredDecision) Local(y int, dst []byte) error {
	return d.join(y, dst, d.Decision.Local, false)
}

// Row implements Decision.
func (d *layeredDecision) Row(y int, dst []byte) error { return d.join(y, dst, d.Decision.Row, true) }

// join writes row y with the first layer that read supplies.
func (d *layeredDecision) join(y int, dst []byte, read func(y int, dst []byte) error, final bool) error {
	b := d.buffers.Get().(*layeredRow)
	defer d.buffers.Put(b)
	if err := read(y, b.plain); err != nil {
		return err
	}
	err := d.rest.Row(y, b.rest)
	d.parts.join(dst, b.plain, b.rest, final)
	return err
}

// Bytes implements Decision.
func (d *layeredDecision) Bytes() int64 { return d.Decision.Bytes() + d.rest.Bytes() }

// Close implements Decision.
func (d *layeredDecision) Close() {
	d.Decision.Close()
	d.rest.Close()
}
