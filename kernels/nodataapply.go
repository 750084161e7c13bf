package kernels

import (
	"halorun/kernels/internal/convolve"
	"halorun/kernels/internal/nodata"
	"halorun/kernels/internal/vec"
)

// nodataApplier is the fast path of nodataRule. It computes the first layer, and finds the samples that are near
// missing ones, a bit for each. It computes the second layer only around those, in strips of columns.
//
// The first layer is the result of the ops on the image with 0 for missing samples. The second
// layer averages only valid samples. A sample of the result is near a missing one if the ops read
// that one for it. It is then either lost, which means missing, or averaged from the second layer.
type nodataApplier struct {
	*layered
	*nodataRule
	missing       *nodata.MissingRows // of src
	target        nodata.Editor
	columns, rows footprint
	least         float64   // the sum of weights below which valid samples do not count
	colours       *Pipeline // computes the first layer in whole rows
	coloursNext   int       // the row after its last ones
	jumped        bool      // whether another image may have begun since then
	next          int       // the row after the last ones that were computed
	src           [][]byte  // the input of the current call
	first         int       // the number of its first row

	step, beside  int                // samples in a pixel of the result; the reach of ops that keep the size
	near, covered *nodata.Projection // nil until they are needed
	results       nodata.Set         // the colours of a row of the result
	found, spare  nodata.Set         // for a row of the input
	needed        nodata.Set         // for a row of the result
	lost          []nodata.Set       // for each row of the current call, the samples that are missing
	averaged      []nodata.Set       // and those that come from the second layer

	filter  *convolve.Averager // computes the second layer of a filter; nil until that is needed
	weighed [][]byte           // memory for its input in a strip
	window  [][]byte           // that input, with the rows beyond the image
	strips  []resampledStrip   // compute the second layer of a resampling
	sums    [][]byte
}

func (r *nodataRule) bind(l *layered) Applier {
	marked := l.to
	marked.Nodata = r.marks
	a := &nodataApplier{
		layered: l, nodataRule: r, next: -1,
		missing: nodata.NewMissingRows(l.from.layout(l.in)), target: nodata.NewEditor(marked.layout(l.out)),
	}
	a.columns, a.rows = r.footprints(l)
	if l.Average != nil {
		a.least = r.leastWeight(l)
	}
	if r.resampling == nil {
		a.beside = r.reach(l)
	}
	a.step, a.results = l.out.Channels/l.to.Type.Bytes(), nodata.ColourSet(l.to.layout(l.out))
	a.found, a.spare = make(nodata.Set, len(a.missing.Colours)), make(nodata.Set, len(a.missing.Colours))
	a.needed, a.colours = make(nodata.Set, len(a.results)), a.firstLayer(l.plain, Rows{0, l.in.Width})
	return a
}

// firstLayer returns the pipeline of a stage that reads some columns.
func (a *nodataApplier) firstLayer(s Stage, columns Rows) *Pipeline {
	return NewPipeline(s, func(y int, dst [][]byte) error {
		for i, row := range dst {
			from := pixelsOf(a.src[y-a.first+i], columns, a.in)
			if a.missing.Rows[y-a.first+i] == nil {
				copy(row, from)
			} else { // a weight of 0 does not hide a NaN
				a.missing.Editor.ZeroMissing(row, from)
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
	if !a.computeValidRuns(dst, out) {
		a.computeRows(dst, out)
	}
	for i, row := range dst {
		a.target.MakeMissing(row, a.lost[i])
	}
	switch {
	case a.Average == nil:
	case a.sumsDirectly():
		a.averageFiltered(dst, out)
	default:
		a.averageResampled(dst, out)
	}
}

// sumsDirectly reports whether there is a second layer that is neither resampled nor transformed.
func (a *nodataApplier) sumsDirectly() bool {
	_, ok := a.averages.last().(floatFilter)
	return ok
}

// computeRows computes the first layer.
func (a *nodataApplier) computeRows(dst [][]byte, out Rows) {
	if a.jumped && out.Lo == a.coloursNext { // its ops would take the rows for those of the same image
		a.colours = a.firstLayer(a.plain, Rows{0, a.in.Width})
	}
	a.coloursNext, a.jumped = out.Hi, false
	run(a.colours, out, dst, a.out)
	for _, row := range dst {
		a.target.AvoidNodata(row)
	}
}

// computeValidRuns computes the first layer of a filter only where it is used, if that is in a few columns. Among
// scattered missing samples, a large filter has hardly any such sample. It returns false if it has computed nothing.
func (a *nodataApplier) computeValidRuns(dst [][]byte, out Rows) bool {
	const most = 4 // islands, since each needs its own pipeline
	_, narrows := besideAll(a.plain)
	if !narrows || !a.sumsDirectly() || a.from.Alpha {
		return false
	}
	clear(a.needed)
	for i := range dst {
		for j, word := range a.results {
			a.needed[j] |= word &^ (a.averaged[i][j] | a.lost[i][j])
		}
	}
	var islands []Rows
	a.needed.Runs(a.samplesOf(Rows{0, a.out.Width}), func(run vec.Span) {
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
		stage := a.plain.narrow(in)
		for i, row := range run(a.firstLayer(stage, in), out, nil, stage.Out) {
			part := pixelsOf(dst[i], island, a.out)
			copy(part, pixelsOf(row, island.shifted(-in.Lo), a.out))
			a.target.AvoidNodata(part)
		}
	}
	return true
}

// advance takes the input of a call. It reports whether that has missing samples.
func (a *nodataApplier) advance(src [][]byte, out Rows) bool {
	first := a.InRows(out).Lo
	drop := first - a.first
	if out.Lo != a.next { // another image may begin, and rows of the latest one are in the pipelines
		drop, a.jumped = len(a.missing.Rows), true
		a.colours.forget()
		for _, s := range a.strips {
			if s.means != nil {
				s.means.forget()
			}
		}
	}
	a.src, a.first, a.next = src, first, out.Hi
	return a.missing.Move(max(drop, 0), src)
}

// classify computes lost[i] and averaged[i] for row y: the samples that are missing, and the others near missing ones.
func (a *nodataApplier) classify(i, y int) {
	if i == len(a.averaged) {
		a.averaged, a.lost = append(a.averaged, make(nodata.Set, len(a.results))), append(a.lost, make(nodata.Set, len(a.results)))
	}
	near, lost, from := a.averaged[i], a.lost[i], a.in.Channels/a.from.Type.Bytes()
	switch {
	case !a.missing.InAny(a.found, a.rows.near(y).Shifted(-a.first)):
		clear(near)
	case a.resampling == nil && (!a.mixes || from == 1 && a.step == 1):
		copy(near, a.found)
		near.Widen(a.beside, from, a.spare)
	default:
		if a.near == nil {
			a.near = nodata.NewProjection(a.columns.near, a.out.Width, from, a.step, a.mixes, false)
		}
		a.near.Apply(near, a.found)
	}
	near.Intersect(a.results)
	covered := a.rows.covered(y).Shifted(-a.first)
	switch {
	case a.Average == nil:
		copy(lost, near)
	case a.resampling == nil:
		a.missing.InAll(lost, covered)
	default:
		if a.covered == nil {
			a.covered = nodata.NewProjection(a.columns.covered, a.out.Width, from, a.step, false, true)
		}
		a.missing.InAll(a.found, covered)
		a.covered.Apply(lost, a.found)
		lost.Intersect(a.results)
	}
	near.Subtract(lost)
}

// samplesOf returns the samples of some columns of the result.
func (a *nodataApplier) samplesOf(columns Rows) vec.Span {
	return vec.Span{Lo: columns.Lo * a.step, Hi: columns.Hi * a.step}
}

// The following methods compute the second layer, and replace the samples near missing ones.

// divide replaces samples in some columns of row i of the call. The columns begin at a multiple of 8.
func (a *nodataApplier) divide(dst [][]byte, i int, own []byte, columns Rows, sums []float32) {
	a.target.Divide(pixelsOf(dst[i], columns, a.out), own, sums, a.averaged[i], columns.Lo*a.step, a.Average, a.least)
}

// averageFiltered averages the valid samples near missing ones, for a filter.
func (a *nodataApplier) averageFiltered(dst [][]byte, out Rows) {
	f := floatFilter{a.Terms}
	width, reads := f.terms.Strip(vec.Shape(a.averages.In)), f.InRows(out)
	if a.filter == nil {
		a.filter = f.terms.NewApplier(vec.Shape(a.averages.In))
	}
	for len(a.weighed) < len(a.src) {
		a.weighed = append(a.weighed, vec.Aligned(vec.Stride(min(width+2*f.beside(), a.in.Width)*a.averages.In.Channels)))
	}
	a.window = a.window[:0]
	for y := reads.Lo; y < reads.Hi; y++ {
		a.window = append(a.window, a.weighed[f.Border().At(y, a.in.Height)-a.first])
	}
	for x := 0; x < a.out.Width; x += width {
		strip := Rows{x, min(x+width, a.out.Width)}
		in, samples := strip.Grow(f.beside()).Clamp(a.in.Width), a.samplesOf(strip)
		words, weighed := Rows{samples.Lo / 64, (samples.Hi + 63) / 64}, 0
		for i := 0; i < len(dst); i += convolve.AveragedRows {
			group := Rows{i, min(i+convolve.AveragedRows, len(dst))}
			clear(a.needed[words.Lo:words.Hi])
			for _, set := range a.averaged[group.Lo:group.Hi] {
				a.needed[words.Lo:].Unite(set[words.Lo:words.Hi])
			}
			a.needed.Runs(samples, func(run vec.Span) {
				rows := f.InRows(group.shifted(out.Lo)).Clamp(a.in.Height)
				for weighed = max(weighed, rows.Lo); weighed < rows.Hi; weighed++ {
					a.missing.Editor.Weigh(typed[float32](a.weighed[weighed-a.first]), pixelsOf(a.src[weighed-a.first], in, a.in), a.Light)
				}
				const fewest = 32 // pixels that fill the blocks of the assembly
				lo := run.Lo / a.step &^ 7
				columns := Rows{lo, max(lo+fewest, ((run.Hi-1)/a.step+8)&^7)}.Intersect(strip)
				a.filter.Compute(a.window[i:], in.Lo, vec.Span(columns), group.Len())
				for k := range group.Len() {
					a.divide(dst, i+k, pixelsOf(a.src[out.Lo+i+k-a.first], columns, a.in), columns, a.filter.Result(k))
				}
			})
		}
	}
}

// resampledStrip computes some columns of a resampling's second layer.
type resampledStrip struct {
	means *Pipeline // nil until it is needed
	shape Shape     // of its result
}

// averageResampled averages the valid samples near missing ones, for a resampling or a transform.
func (a *nodataApplier) averageResampled(dst [][]byte, out Rows) {
	// A strip is much wider than what it shares with its neighbours, and reads enough to pay for the calls.
	width := max(128, max(256, 2*a.columns.near(a.out.Width/2).Len())*a.out.Width/a.in.Width&^7)
	if a.resampling == nil {
		width = a.out.Width
	}
	if a.strips == nil {
		a.strips = make([]resampledStrip, (a.out.Width+width-1)/width)
		a.sums = [][]byte{vec.Aligned(min(width, a.out.Width) * a.averages.Out.Channels)}
	}
	for s := range a.strips {
		strip, columns := &a.strips[s], Rows{s * width, min((s+1)*width, a.out.Width)}
		samples := a.samplesOf(columns)
		for i := range dst {
			if a.averaged[i].First(samples) >= samples.Hi {
				continue
			}
			if strip.means == nil {
				*strip = a.newStrip(columns)
			}
			a.sums[0] = a.sums[0][:strip.shape.RowBytes()]
			run(strip.means, Rows{out.Lo + i, out.Lo + i + 1}, a.sums, strip.shape)
			a.divide(dst, i, nil, columns, typed[float32](a.sums[0]))
		}
	}
}

func (a *nodataApplier) newStrip(columns Rows) resampledStrip {
	stage, in := a.second(a.layered, columns)
	return resampledStrip{shape: stage.Out, means: NewPipeline(stage, func(y int, dst [][]byte) error {
		for i, row := range dst {
			a.missing.Editor.Weigh(typed[float32](row), pixelsOf(a.src[y-a.first+i], in, a.in), a.Light)
		}
		return nil
	})}
}
