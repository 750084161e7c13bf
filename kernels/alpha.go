package kernels

// Operations know only colours. For a picture with alpha, which is its last channel, layered runs
// their ops on one or two layers of the picture:
//
//	colours ──────────────────────────► ops ────► colours ─┬─► result
//	colours × alpha, alpha (float32) ─► averages ──────────┘
//
// The second layer is for ops that average. Where all that a pixel depends on is opaque, its colours
// come from the first layer, so that they have the same bytes as without alpha.

// StagesWithAlpha is Stages for pictures whose last channel is alpha. The result has alpha, too.
func (c Chain) StagesWithAlpha(in Shape) ([]Stage, error) { return c.StagesOf(in, Pixel{Alpha: true}) }

// colours returns the shape without its last channel.
func (s Shape) colours() Shape { return Shape{s.Width, s.Height, s.Channels - 1} }

// withAlpha returns the ops for pictures with alpha.
func withAlpha(ops []Op) []Op {
	all := make([]Op, len(ops))
	for i, op := range ops {
		all[i] = overAlpha{op}
	}
	return all
}

// overAlpha is the Fitted of an op for pictures with alpha.
type overAlpha struct{ Op }

// Fit implements Fitted.
func (o overAlpha) Fit(in Shape) ([]Op, error) {
	f, ok := o.Op.(fitted)
	switch {
	case !ok:
		l := newLayered(in, []Op{o.Op}, nil, averageOf(o.Op))
		if g, ok := o.Op.(Global); ok {
			return []Op{layeredGlobal{l, g}}, nil
		}
		return []Op{l}, nil
	case f.alpha != nil:
		return f.alpha(in)
	}
	plain, err := f.bytes(in.colours())
	if err != nil || len(plain) == 0 {
		return nil, err
	}
	averages, err := f.floats(weighed(in))
	return []Op{newLayered(in, plain, averages, &average{gain: 1, light: f.light})}, err
}

// layered is an op for pictures with alpha.
type layered struct {
	in, out  Shape
	plain    Stage // computes the colours
	averages Stage // computes the second layer
	*average       // nil if there is only one layer; alpha then stays as it is
}

// newLayered returns the op for pictures of shape in. averages are the ops for the second layer;
// nil stands for those that a describes.
func newLayered(in Shape, plain, averages []Op, a *average) *layered {
	l := &layered{in: in, plain: stageOf(in.colours(), plain), average: a}
	l.out = l.plain.Out
	l.out.Channels++
	if a != nil {
		if averages == nil {
			averages = []Op{floatFilter{a.terms}}
		}
		l.averages = stageOf(weighed(in), averages)
	}
	return l
}

func stageOf(in Shape, ops []Op) Stage {
	s := Stage{In: in, Out: in}
	for _, op := range ops {
		step := Step{Op: op, In: s.Out, Out: op.OutShape(s.Out)}
		s.Steps, s.Out = append(s.Steps, step), step.Out
	}
	return s
}

func (l *layered) OutShape(Shape) Shape { return l.out }
func (l *layered) Border() Border       { return BorderNone } // those of the layers' ops apply
func (l *layered) Place() Placement     { return PlacementOf([]Stage{l.plain}) }

// InRows implements Op.
func (l *layered) InRows(out Rows) Rows {
	rows, also := l.plain.InRows(out), out // alpha
	if l.average != nil {
		also = l.averages.InRows(out)
	}
	return Rows{min(rows.Lo, also.Lo), max(rows.Hi, also.Hi)}
}

// keepsRows implements rowKeeper.
func (l *layered) keepsRows() int {
	bytes := l.plain.Memory()
	if l.average != nil {
		bytes += l.averages.Memory()
	}
	return int(bytes / int64(l.in.RowBytes()))
}

// samples implements sampler. The second layer has no vector instructions.
func (l *layered) samples() int {
	size := int64(l.out.Height) * int64(max(l.in.RowBytes(), l.out.RowBytes()))
	return 2 + int((l.plain.Work()+4*l.averages.Work())/size)
}

// Bind implements Op.
func (l *layered) Bind(Shape) Applier {
	a := &layeredApplier{layered: l, next: -1}
	a.colours = NewPipeline(l.plain, func(y int, dst [][]byte) error {
		for i, row := range dst {
			takeColours(row, a.src[y-a.first+i])
		}
		return nil
	})
	if l.average != nil {
		a.means = NewPipeline(l.averages, func(y int, dst [][]byte) error {
			for i, row := range dst {
				l.weigh(typed[float32](row), a.src[y-a.first+i], l.in.Channels)
			}
			return nil
		})
	}
	return a
}

type layeredApplier struct {
	*layered
	colours, means *Pipeline
	next           int      // the row after the last ones that were computed
	src            [][]byte // the input of the current call
	first          int      // the number of its first row
	plain, sums    [][]byte // the results of both layers
}

// Apply implements Applier.
func (a *layeredApplier) Apply(dst, src [][]byte, out Rows) {
	if out.Lo != a.next { // another picture may begin, and rows of the latest one are in the pipelines
		a.colours.forget()
		if a.means != nil {
			a.means.forget()
		}
	}
	a.src, a.first, a.next = src, a.InRows(out).Lo, out.Hi
	a.plain = run(a.colours, out, a.plain, a.layered.plain.Out)
	if a.average != nil && !isOpaque(src, a.in.Channels) {
		a.sums = run(a.means, out, a.sums, a.averages.Out)
		for i, row := range dst {
			var own []byte
			if a.finish != nil {
				own = src[out.Lo+i-a.first]
			}
			a.mix(row, a.plain[i], typed[float32](a.sums[i]), own, a.out.Channels)
		}
		return
	}
	for i, row := range dst {
		putColours(row, a.plain[i])
		n := a.out.Channels
		if a.average != nil {
			for x := n - 1; x < len(row); x += n {
				row[x] = white
			}
			continue
		}
		m, from := a.in.Channels, src[out.Lo+i-a.first]
		for x, y := n-1, m-1; x < len(row); x, y = x+n, y+m {
			row[x] = from[y]
		}
	}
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

// isOpaque reports whether all pixels of the rows are opaque.
func isOpaque(rows [][]byte, channels int) bool {
	for _, row := range rows {
		for i := channels - 1; i < len(row); i += channels {
			if row[i] != white {
				return false
			}
		}
	}
	return true
}

// takeColours copies a row without its alpha.
func takeColours(dst, src []byte) {
	if len(src) == 2*len(dst) {
		for i := range dst {
			dst[i] = src[2*i]
		}
		return
	}
	for ; len(dst) >= 3 && len(src) >= 4; dst, src = dst[3:], src[4:] {
		dst[0], dst[1], dst[2] = src[0], src[1], src[2]
	}
}

// putColours writes a row without its alpha.
func putColours(dst, src []byte) {
	if len(dst) == 2*len(src) {
		for i, v := range src {
			dst[2*i] = v
		}
		return
	}
	for ; len(dst) >= 4 && len(src) >= 3; dst, src = dst[4:], src[3:] {
		dst[0], dst[1], dst[2] = src[0], src[1], src[2]
	}
}

// Reference implements Op.
func (l *layered) Reference(in Planes) Planes {
	out := append(l.plain.reference(in[:len(in)-1]), in[len(in)-1])
	if l.average == nil {
		return out
	}
	h, w := in[0].Dims()
	second := newPlanes(len(in)+1, h, w)
	own, sums := make([]byte, len(in)), make([]float32, len(in)+1)
	for y := range h {
		for x := range w {
			in.pixel(x, y, own)
			l.weigh(sums, own, len(in))
			for c, v := range sums {
				second[c].Set(y, x, float64(v))
			}
		}
	}
	second = l.averages.reference(second)
	h, w = second[0].Dims()
	out[len(out)-1] = newPlanes(1, h, w)[0]
	plain, pixel := make([]byte, len(out)-1), make([]byte, len(out))
	for y := range h {
		for x := range w {
			out.pixel(x, y, plain)
			for c, plane := range second {
				sums[c] = float32(plane.At(y, x))
			}
			if l.finish != nil {
				in.pixel(x, y, own)
			}
			l.mix(pixel, plain, sums, own, len(pixel))
			out.setPixel(x, y, pixel)
		}
	}
	return out
}

// reference applies the references of the stage's ops.
func (s Stage) reference(in Planes) Planes {
	for _, step := range s.Steps {
		in = step.Op.Reference(in)
	}
	return in
}
