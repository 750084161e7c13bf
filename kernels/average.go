package kernels

import "gonum.org/v1/gonum/mat"

// average describes an op whose result is a weighted sum of the samples around each pixel.
type average struct {
	terms []term  // of the weights, whose columns and rows all have the same length
	gain  float64 // the sum of the weights, more than 0
	delta float64 // added to the sum
	light *curve  // if set, samples stand for light, which is averaged
	// finish returns the result for a sample and the average around it. If it is nil, the result is
	// gain·average + delta.
	finish func(own, average float64) float64
	// sharpening describes finish for the assembly: the factors of its arguments, unless they differ by at most threshold.
	sharpening struct{ own, average, threshold float64 }
}

// averaging is an op that may be an average. If it is none, average returns nil.
type averaging interface{ average() *average }

// averageOf returns the op's average, or nil if there is none. The weights of an average add up to
// more than 0; those of an op that finds edges do not.
func averageOf(op Op, in Pixel) *average {
	o, ok := op.(averaging)
	if !ok || in.after(op).Type != in.Type {
		return nil
	}
	a := o.average()
	if a == nil {
		return nil
	}
	for _, t := range a.terms {
		a.gain += float64(sumOf(t.column) * sumOf(t.row))
	}
	if a.gain <= 1e-9*absoluteSumOf(a.terms) {
		return nil
	}
	return a
}

// termsOf returns as many terms as the kernel's rank. They add up to the kernel.
func termsOf(kernel *mat.Dense) []term {
	const negligible = 1e-12
	rest, least := mat.DenseCopyOf(kernel), negligible*absoluteSum(kernel)
	var terms []term
	for range min(kernel.Dims()) {
		if t, ok := eliminate(rest, precisionOf(true)); ok {
			terms = append(terms, t)
		}
		if absoluteSum(rest) <= least {
			break
		}
	}
	return terms
}

// result returns the result for a sample and the average around it, before it is rounded.
func (a *average) result(own, v float64) float64 {
	switch {
	case a.light != nil:
		return float64(a.light.code(float32(v)))
	case a.finish != nil:
		return a.finish(own, v)
	}
	return float64(a.gain*v) + a.delta
}

// floatFilter is a filter for rows of float32. Its weights are the sum of all terms.
type floatFilter struct{ terms []term }

func (f floatFilter) OutShape(in Shape) Shape { return in }
func (f floatFilter) Border() Border          { return BorderReflect101 }
func (f floatFilter) InRows(out Rows) Rows    { return out.Grow(len(f.terms[0].column) / 2) }
func (f floatFilter) beside() int             { return len(f.terms[0].row) / 2 }

// averagedRows is the number of rows that a floatFilter computes at a time. They share the reads of their input.
const averagedRows = 4

// strip returns how many pixels of a row are computed at a time, so that their input stays in the cache.
func (f floatFilter) strip(in Shape) int {
	const bytes = 4096
	return min((max(bytes/in.Channels, 16*f.beside(), 1)+63)&^63, in.Width)
}

// scratchRow returns the length of a row of scratch memory. It has room for whole blocks of the assembly.
func (f floatFilter) scratchRow(in Shape) int {
	const block = 64
	return ((f.strip(in)+2*f.beside())*in.Channels/4 + 2*block) / block * block
}

// scratchBytes implements scratcher.
func (f floatFilter) scratchBytes(in Shape) int64 {
	return beyondStep(int64(averagedRows * (8 + 8 + 4) * f.scratchRow(in)))
}

// samples implements sampler.
func (f floatFilter) samples() int {
	return len(f.terms) * (len(f.terms[0].column) + len(f.terms[0].row))
}

// Bind implements Op.
func (f floatFilter) Bind(in Shape) Applier {
	n := f.scratchRow(in)
	a := &floatFilterApplier{floatFilter: f, in: in, bands: in.Channels / 4, stride: n, fused: true}
	a.columns, a.sums = typed[float64](aligned(8*averagedRows*n)), typed[float64](aligned(8*averagedRows*n))
	a.results = typed[float32](aligned(4 * averagedRows * n))
	for _, t := range f.terms {
		for _, weight := range t.column {
			a.fused = a.fused && float64(float32(weight)) == weight
		}
	}
	return a
}

// floatFilterApplier has averagedRows rows of each kind of sums. They lie stride samples apart.
type floatFilterApplier struct {
	floatFilter
	in            Shape
	bands, stride int
	fused         bool      // products with the weights of columns are exact, so fusing them changes no sum
	columns       []float64 // sums of a strip's columns, with those that it needs on both sides
	sums          []float64 // of the terms so far
	results       []float32
}

// Apply implements Applier.
func (a *floatFilterApplier) Apply(dst, src [][]byte, _ Rows) {
	for lo, width := 0, a.strip(a.in); lo < a.in.Width; lo += width {
		strip := Rows{lo, min(lo+width, a.in.Width)}
		for y := 0; y < len(dst); y += averagedRows {
			rows := dst[y:min(y+averagedRows, len(dst))]
			a.compute(src[y:], 0, strip, len(rows))
			for k, row := range rows {
				copy(typed[float32](pixelsOf(row, strip, a.in)), a.result(k))
			}
		}
	}
}

// result returns row k of the latest call of compute.
func (a *floatFilterApplier) result(k int) []float32 { return a.results[k*a.stride:] }

// compute computes at most a strip of columns in at most averagedRows rows. The rows src begin with column origin.
func (a *floatFilterApplier) compute(src [][]byte, origin int, columns Rows, rows int) {
	need := columns.Grow(a.beside())
	inside := need.Clamp(a.in.Width)
	from := func(k, x int) []float64 { return a.columns[k*a.stride+(x-need.Lo)*a.bands:] }
	for i, t := range a.terms {
		a.sumDown(from(0, inside.Lo), src[:rows+len(t.column)-1], (inside.Lo-origin)*a.bands, inside.Len()*a.bands, t.column)
		for k := range rows {
			for _, outside := range [...]Rows{{need.Lo, inside.Lo}, {inside.Hi, need.Hi}} {
				for x := outside.Lo; x < outside.Hi; x++ {
					copy(from(k, x)[:a.bands], from(k, BorderReflect101.At(x, a.in.Width)))
				}
			}
			a.sumAlong(k, columns.Len()*a.bands, t.row, i == 0, i == len(a.terms)-1)
		}
	}
}

// averagedAtOnce limits the samples of a call of the assembly, which cannot be preempted.
const averagedAtOnce = 1280

// sumDown adds up n columns from sample first on, for all rows of results that src allows.
func (a *floatFilterApplier) sumDown(sums []float64, src [][]byte, first, n int, weights []float64) {
	const block = 64
	rows := len(src) - len(weights) + 1
	if path < isaAVX2 || n < block {
		for k := range rows {
			to := sums[k*a.stride:][:n]
			clear(to)
			for j, weight := range weights {
				addWeighted(to, typed[float32](src[k+j])[first:], weight)
			}
		}
		return
	}
	routine, each := ofPath(averageDownAVX2, averageDownAVX512), 1
	if rows == averagedRows && len(weights) >= rows-1 {
		routine, each = ofPath(averageFourDownAVX2, averageFourDownAVX512), rows
		if a.fused {
			routine = ofPath(averageFourFusedDownAVX2, averageFourFusedDownAVX512)
		}
	}
	_ = src[0][4*(first+n)-1] // the assembly does not check
	for k := 0; k < rows; k += each {
		for i := 0; i < n; i += averagedAtOnce {
			at := min(i, n-block)
			routine(&sums[k*a.stride+at], 8*a.stride, slicesOf(src[k:]), first+at, &weights[0], len(weights), min(averagedAtOnce, n-at))
		}
	}
}

// sumAlong adds a term to n samples of row k. The last term makes them results.
func (a *floatFilterApplier) sumAlong(k, n int, weights []float64, first, last bool) {
	results, sums, columns := a.result(k), a.sums[k*a.stride:][:n], a.columns[k*a.stride:]
	if path >= isaAVX2 {
		routine := ofPath(averageAlongAVX2, averageAlongAVX512)
		for i := 0; i < n; i += averagedAtOnce {
			routine(&results[i], &sums[i], &columns[i], &weights[0], len(weights), 8*a.bands, min(averagedAtOnce, n-i), first, last)
		}
		return
	}
	if first {
		clear(sums)
	}
	for j, weight := range weights {
		addWeighted(sums, columns[j*a.bands:], weight)
	}
	if last {
		for i, v := range sums {
			results[i] = float32(v)
		}
	}
}

func addWeighted[T float32 | float64](sums []float64, row []T, weight float64) {
	for i, v := range row[:len(sums)] {
		sums[i] += float64(weight * float64(v))
	}
}

// Reference implements Op.
func (f floatFilter) Reference(in Planes) Planes {
	h, w := in[0].Dims()
	out := newPlanes(len(in), h, w)
	for c, plane := range out {
		plane.Apply(func(y, x int, _ float64) float64 {
			all := 0.0
			for _, t := range f.terms {
				for j, v := range t.row {
					column := 0.0
					for i, u := range t.column {
						column += float64(u * in[c].At(BorderReflect101.At(y+i-len(t.column)/2, h), BorderReflect101.At(x+j-len(t.row)/2, w)))
					}
					all += float64(v * column)
				}
			}
			return float64(float32(all))
		}, plane)
	}
	return out
}
