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
	colours       *Pipeline // computes the first layer in whole rows
	coloursNext   int       // the row after its last ones
	jumped        bool      // whether another picture may have begun since then
	next          int       // the row after the last ones that were computed
	src           [][]byte  // the input of the current call
	first         int       // the number of its first row

	step, beside  int         // samples in a pixel of the result; the reach of ops that keep the size
	near, covered *projection // nil until they are needed
	results       sampleSet   // the colours of a row of the result
	found, spare  sampleSet   // for a row of the input
	needed        sampleSet   // for a row of the result
	lost          []sampleSet // for each row of the current call, the samples that are missing
	mended        []sampleSet // and those that come from the second layer

	filter  *floatFilterApplier // computes the second layer of a filter; nil until that is needed
	weighed [][]byte            // memory for its input in a strip
	window  [][]byte            // that input, with the rows beyond the picture
	strips  []gapStrip          // compute the second layer of a resampling
	sums    [][]byte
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
	a.needed, a.colours = make(sampleSet, len(a.results)), a.firstLayer(l.plain, Rows{0, l.in.Width})
	return a
}

// firstLayer returns the pipeline of a stage that reads some columns.
func (a *nodataApplier) firstLayer(s Stage, columns Rows) *Pipeline {
	return NewPipeline(s, func(y int, dst [][]byte) error {
		for i, row := range dst {
			from := pixelsOf(a.src[y-a.first+i], columns, a.in)
			if a.missing.rows[y-a.first+i] == nil {
				copy(row, from)
			} else { // a weight of 0 does not hide a NaN
				a.missing.gaps.blank(row, from)
			}
		}
		return nil
	})
}

// pixelsOf returns some columns of a row.
func pixelsOf(row []byte, columns Rows, s Shape) []byte {
	return row[columns.Lo*s.Channels : columns.Hi*s.Channels]
}

// Apply implements Applier.
func (a *nodataApplier) Apply(dst, src [][]byte, out Rows) {
	if !a.advance(src, out) {
		a.computeRows(dst, out)
		return
	}
	for i := range dst {
		a.classify(i, out.Lo+i)
	}
	if !a.computeIslands(dst, out) {
		a.computeRows(dst, out)
	}
	for i, row := range dst {
		a.target.erase(row, a.lost[i])
	}
	switch {
	case a.average == nil:
	case a.resampling == nil:
		a.mendFiltered(dst, out)
	default:
		a.mendResampled(dst, out)
	}
}

// computeRows computes the first layer.
func (a *nodataApplier) computeRows(dst [][]byte, out Rows) {
	if a.jumped && out.Lo == a.coloursNext { // its ops would take the rows for those of the same picture
		a.colours = a.firstLayer(a.plain, Rows{0, a.in.Width})
	}
	a.coloursNext, a.jumped = out.Hi, false
	run(a.colours, out, dst, a.out)
	for _, row := range dst {
		a.target.settle(row)
	}
}

// computeIslands computes the first layer of a filter only where it is used, if that is in a few columns. Among
// scattered holes, a large filter has hardly any such sample. It returns false if it has computed nothing.
func (a *nodataApplier) computeIslands(dst [][]byte, out Rows) bool {
	const most = 4 // islands, since each needs its own pipeline
	_, narrows := besideAll(a.plain)
	if !narrows || a.average == nil || a.resampling != nil || a.from.Alpha {
		return false
	}
	clear(a.needed)
	for i := range dst {
		for j, word := range a.results {
			a.needed[j] |= word &^ (a.mended[i][j] | a.lost[i][j])
		}
	}
	var islands []Rows
	a.needed.runs(a.samplesOf(Rows{0, a.out.Width}), func(run Rows) {
		islands = append(islands, Rows{run.Lo / a.step, (run.Hi-1)/a.step + 1})
	})
	around := func(island Rows) Rows { return wholeRuns(island.Grow(a.beside).Clamp(a.in.Width)).Clamp(a.in.Width) }
	columns := 0
	for _, island := range islands {
		columns += around(island).Len()
	}
	if len(islands) > most || columns > a.in.Width/4 {
		return false
	}
	for _, island := range islands {
		in := around(island)
		stage := a.plain.narrow(in.Len())
		for i, row := range run(a.firstLayer(stage, in), out, nil, stage.Out) {
			part := pixelsOf(dst[i], island, a.out)
			copy(part, pixelsOf(row, island.shifted(-in.Lo), a.out))
			a.target.settle(part)
		}
	}
	return true
}

// advance takes the input of a call. It reports whether that has missing samples.
func (a *nodataApplier) advance(src [][]byte, out Rows) bool {
	first := a.InRows(out).Lo
	drop := first - a.first
	if out.Lo != a.next { // another picture may begin, and rows of the latest one are in the pipelines
		drop, a.jumped = len(a.missing.rows), true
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

// classify computes lost[i] and mended[i] for row y: the samples that are missing, and the others near missing ones.
func (a *nodataApplier) classify(i, y int) {
	if i == len(a.mended) {
		a.mended, a.lost = append(a.mended, make(sampleSet, len(a.results))), append(a.lost, make(sampleSet, len(a.results)))
	}
	near, lost, from := a.mended[i], a.lost[i], a.in.Channels/a.from.Type.Bytes()
	switch {
	case !a.missing.inAny(a.found, a.rows.near(y).shifted(-a.first)):
		clear(near)
	case a.resampling == nil && (!a.mixes || from == 1 && a.step == 1):
		copy(near, a.found)
		near.widen(a.beside, from, a.spare)
	default:
		if a.near == nil {
			a.near = newProjection(a.columns.near, a.out.Width, from, a.step, a.mixes, false)
		}
		a.near.apply(near, a.found)
	}
	near.intersect(a.results)
	covered := a.rows.covered(y).shifted(-a.first)
	switch {
	case a.average == nil:
		copy(lost, near)
	case a.resampling == nil:
		a.missing.inAll(lost, covered)
	default:
		if a.covered == nil {
			a.covered = newProjection(a.columns.covered, a.out.Width, from, a.step, false, true)
		}
		a.missing.inAll(a.found, covered)
		a.covered.apply(lost, a.found)
		lost.intersect(a.results)
	}
	near.subtract(lost)
}

// samplesOf returns the samples of some columns of the result.
func (a *nodataApplier) samplesOf(columns Rows) Rows {
	return Rows{columns.Lo * a.step, columns.Hi * a.step}
}
