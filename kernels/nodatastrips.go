package kernels

// nodataApplier is the fast path of nodataRule. It computes the first layer, and finds the samples that are near
// missing ones, a bit for each. It computes the second layer only around those, in strips of columns.
type nodataApplier struct {
	*layered
	*nodataRule
	missing       *missingRows // of src
	target        gaps
	columns, rows footprint
	least         float64
	colours       *Pipeline
	next          int      // the row after the last ones that were computed
	src           [][]byte // the input of the current call
	first         int      // the number of its first row

	step, beside  int         // samples in a pixel of the result; the reach of ops that keep the size
	near, covered *projection // nil until they are needed
	results       sampleSet   // the colours of a row of the result
	found, spare  sampleSet   // for a row of the input
	lost, needed  sampleSet   // for a row of the result
	mended        []sampleSet // for each row of the current call, the samples that come from the second layer

	filter  *floatFilterApplier // computes the second layer of a filter; nil until that is needed
	weighed [][]byte            // memory for its input in a strip
	window  [][]byte            // that input, with the rows beyond the picture
	strips  []gapStrip          // compute the second layer of a resampling
	sums    [][]byte
}

// gapStrip computes some columns of a resampling's second layer.
type gapStrip struct {
	means *Pipeline // nil until it is needed
	shape Shape     // of its result
}

func (r *nodataRule) bind(l *layered) Applier {
	marked := l.to
	marked.Nodata = r.marks
	a := &nodataApplier{layered: l, nodataRule: r, missing: newMissingRows(l.from, l.in), target: gapsOf(marked, l.out), next: -1}
	a.columns, a.rows = r.footprints(l)
	if l.average != nil {
		a.least = r.leastWeight(l)
	}
	if r.resampling == nil {
		a.beside = r.reach(l)
	}
	a.step, a.results = l.out.Channels/l.to.Type.Bytes(), colourSet(l.to, l.out)
	a.found, a.spare = make(sampleSet, len(a.missing.colours)), make(sampleSet, len(a.missing.colours))
	a.lost, a.needed = make(sampleSet, len(a.results)), make(sampleSet, len(a.results))
	a.colours = NewPipeline(l.plain, func(y int, dst [][]byte) error {
		for i, row := range dst {
			if a.missing.rows[y-a.first+i] == nil {
				copy(row, a.src[y-a.first+i])
			} else { // a weight of 0 does not hide a NaN
				a.missing.gaps.blank(row, a.src[y-a.first+i])
			}
		}
		return nil
	})
	return a
}

// pixelsOf returns some columns of a row.
func pixelsOf(row []byte, columns Rows, s Shape) []byte {
	return row[columns.Lo*s.Channels : columns.Hi*s.Channels]
}

// Apply implements Applier.
func (a *nodataApplier) Apply(dst, src [][]byte, out Rows) {
	holes := a.advance(src, out)
	run(a.colours, out, dst, a.out)
	for i, row := range dst {
		a.target.settle(row)
		if holes {
			a.classify(i, out.Lo+i)
			a.target.erase(row, a.lost)
		}
	}
	switch {
	case !holes || a.average == nil:
	case a.resampling == nil:
		a.mendFiltered(dst, out)
	default:
		a.mendResampled(dst, out)
	}
}

// advance takes the input of a call. It reports whether that has missing samples.
func (a *nodataApplier) advance(src [][]byte, out Rows) bool {
	first := a.InRows(out).Lo
	drop := first - a.first
	if out.Lo != a.next { // another picture may begin, and rows of the latest one are in the pipelines
		drop = len(a.missing.rows)
		a.colours.forget()
		for _, s := range a.strips {
			if s.means != nil {
				s.means.forget()
			}
		}
	}
	a.src, a.first, a.next = src, first, out.Hi
	return a.missing.move(max(drop, 0), src)
}

// classify computes lost and mended[i] for row y: the samples that are missing, and the others near missing ones.
func (a *nodataApplier) classify(i, y int) {
	if i == len(a.mended) {
		a.mended = append(a.mended, make(sampleSet, len(a.results)))
	}
	near, from := a.mended[i], a.in.Channels/a.from.Type.Bytes()
	switch {
	case !a.missing.inAny(a.found, a.rows.near(y).shifted(-a.first)):
		clear(near)
	case a.resampling == nil && !a.mixes:
		copy(near, a.found)
		near.widen(a.beside, from, a.spare)
	default:
		if a.near == nil {
			a.near = newProjection(a.columns.near, a.out.Width, from, a.step, a.mixes)
		}
		a.near.apply(near, a.found)
	}
	near.intersect(a.results)
	covered := a.rows.covered(y).shifted(-a.first)
	switch {
	case a.average == nil:
		copy(a.lost, near)
	case a.resampling == nil:
		a.missing.inAll(a.lost, covered)
	default: // a sample is lost unless it covers a valid one
		if a.covered == nil {
			a.covered = newProjection(a.columns.covered, a.out.Width, from, a.step, false)
		}
		a.missing.inAll(a.found, covered)
		a.found.invert()
		a.covered.apply(a.lost, a.found)
		a.lost.invert()
		a.lost.intersect(a.results)
	}
	near.subtract(a.lost)
}

// samplesOf returns the samples of some columns of the result.
func (a *nodataApplier) samplesOf(columns Rows) Rows {
	return Rows{columns.Lo * a.step, columns.Hi * a.step}
}

// mend replaces samples in some columns of row i of the call. The columns begin at a multiple of 8.
func (a *nodataApplier) mend(dst [][]byte, i int, own []byte, columns Rows, sums []float32) {
	a.target.divide(pixelsOf(dst[i], columns, a.out), own, sums, a.mended[i], columns.Lo*a.step, a.average, a.least)
}

// mendFiltered mends the rows of a filter.
func (a *nodataApplier) mendFiltered(dst [][]byte, out Rows) {
	f := floatFilter{a.terms}
	width, reads := f.strip(a.averages.In), f.InRows(out)
	if a.filter == nil {
		a.filter = f.Bind(a.averages.In).(*floatFilterApplier)
	}
	for len(a.weighed) < len(a.src) {
		a.weighed = append(a.weighed, aligned(stride(min(width+2*f.beside(), a.in.Width)*a.averages.In.Channels)))
	}
	a.window = a.window[:0]
	for y := reads.Lo; y < reads.Hi; y++ {
		a.window = append(a.window, a.weighed[f.Border().At(y, a.in.Height)-a.first])
	}
	for x := 0; x < a.out.Width; x += width {
		strip := Rows{x, min(x+width, a.out.Width)}
		in, samples := strip.Grow(f.beside()).Clamp(a.in.Width), a.samplesOf(strip)
		words, weighed := Rows{samples.Lo / 64, (samples.Hi + 63) / 64}, 0
		for i := 0; i < len(dst); i += averagedRows {
			group := Rows{i, min(i+averagedRows, len(dst))}
			clear(a.needed[words.Lo:words.Hi])
			for _, set := range a.mended[group.Lo:group.Hi] {
				a.needed[words.Lo:].unite(set[words.Lo:words.Hi])
			}
			a.needed.runs(samples, func(run Rows) {
				rows := f.InRows(group.shifted(out.Lo)).Clamp(a.in.Height)
				for weighed = max(weighed, rows.Lo); weighed < rows.Hi; weighed++ {
					a.missing.gaps.weigh(typed[float32](a.weighed[weighed-a.first]), pixelsOf(a.src[weighed-a.first], in, a.in), a.light)
				}
				const fewest = 32 // pixels that fill the blocks of the assembly
				lo := run.Lo / a.step &^ 7
				columns := Rows{lo, max(lo+fewest, ((run.Hi-1)/a.step+8)&^7)}.Intersect(strip)
				a.filter.compute(a.window[i:], in.Lo, columns, group.Len())
				for k := range group.Len() {
					a.mend(dst, i+k, pixelsOf(a.src[out.Lo+i+k-a.first], columns, a.in), columns, a.filter.result(k))
				}
			})
		}
	}
}

// mendResampled mends the rows of a resampling.
func (a *nodataApplier) mendResampled(dst [][]byte, out Rows) {
	// A strip is much wider than what it shares with its neighbours, and reads enough to pay for the calls.
	width := max(128, max(256, 2*a.columns.near(a.out.Width/2).Len())*a.out.Width/a.in.Width&^7)
	if a.strips == nil {
		a.strips = make([]gapStrip, (a.out.Width+width-1)/width)
		a.sums = [][]byte{aligned(min(width, a.out.Width) * a.averages.Out.Channels)}
	}
	for s := range a.strips {
		strip, columns := &a.strips[s], Rows{s * width, min((s+1)*width, a.out.Width)}
		for i := range dst {
			if a.mended[i].count(a.samplesOf(columns)) == 0 {
				continue
			}
			if strip.means == nil {
				*strip = a.newStrip(columns)
			}
			a.sums[0] = a.sums[0][:strip.shape.RowBytes()]
			run(strip.means, Rows{out.Lo + i, out.Lo + i + 1}, a.sums, strip.shape)
			a.mend(dst, i, nil, columns, typed[float32](a.sums[0]))
		}
	}
}

func (a *nodataApplier) newStrip(columns Rows) gapStrip {
	stage, in := a.second(a.layered, columns)
	return gapStrip{shape: stage.Out, means: NewPipeline(stage, func(y int, dst [][]byte) error {
		for i, row := range dst {
			a.missing.gaps.weigh(typed[float32](row), pixelsOf(a.src[y-a.first+i], in, a.in), a.light)
		}
		return nil
	})}
}
