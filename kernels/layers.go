package kernels

import "halorun/kernels/dtype"

// Operations know only colours that are all valid. For a picture with alpha (alpha.go) or with missing
// samples (nodata.go), layered runs their ops on one or two layers of the picture:
//
//	colours ────────────────────────────► ops ────► colours ─┬─► result
//	colours × weight, weight (float32) ─► averages ──────────┘
//
// The second layer is for ops that average. The weight is alpha, or 0 for a missing sample. Where all
// that a sample depends on is opaque and valid, it comes from the first layer, so that it has the same
// bytes as in a picture without alpha and nodata. If a picture has both, the layers for alpha are the
// first layer for nodata.
type layered struct {
	in, out  Shape
	from, to Pixel
	plain    Stage // computes the first layer
	averages Stage // computes the second layer
	*average       // nil if there is only one layer
	rule     layering
}

// layering makes the layers of a picture, and joins their results.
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

// floatStage is stageOf for a second layer with the given number of bands.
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

// hull returns the rows from the first of r and o to their last.
func (r Rows) hull(o Rows) Rows { return Rows{min(r.Lo, o.Lo), max(r.Hi, o.Hi)} }

// keepsRows implements rowKeeper.
func (l *layered) keepsRows() int {
	bytes := l.plain.Memory()
	if l.average != nil {
		bytes += l.averages.Memory() * 3 / 2 // strips overlap
	}
	return int(bytes / int64(l.in.RowBytes()))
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
	row := aligned(w * len(ps) * t.Bytes())
	for i := range w * len(ps) {
		t.Set(row, i, ps[i%len(ps)].At(y, i/len(ps)))
	}
	return row
}

// planesFrom returns the picture whose rows fill computes.
func planesFrom(s Shape, t dtype.Type, fill func(y int, row []byte)) Planes {
	ps, row := newPlanes(s.Channels/t.Bytes(), s.Height, s.Width), aligned(s.RowBytes())
	for y := range s.Height {
		fill(y, row)
		for i := range s.Width * len(ps) {
			ps[i%len(ps)].Set(y, i/len(ps), t.At(row, i))
		}
	}
	return ps
}
