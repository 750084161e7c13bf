package kernels

// This file computes the second layer for a nodataApplier, and replaces the samples near missing ones.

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

// gapStrip computes some columns of a resampling's second layer.
type gapStrip struct {
	means *Pipeline // nil until it is needed
	shape Shape     // of its result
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
		samples := a.samplesOf(columns)
		for i := range dst {
			if a.mended[i].first(samples) >= samples.Hi {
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
