package kernels

import (
	"unsafe"

	"gonum.org/v1/gonum/mat"
)

// average describes an op whose result is a weighted sum of the samples around each pixel.
type average struct {
	terms []term  // of the weights, whose columns and rows all have the same length
	gain  float64 // the sum of the weights, more than 0
	delta float64 // added to the sum
	light *curve  // if set, samples stand for light, which is averaged
	// finish returns the result for a sample and the average around it. If it is nil, the result is
	// gain·average + delta.
	finish func(own, average float64) float64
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

// keepsRows implements rowKeeper. A strip has two rows of float64, and may be as wide as its input.
func (f floatFilter) keepsRows() int { return 4 }

// samples implements sampler.
func (f floatFilter) samples() int {
	return len(f.terms) * (len(f.terms[0].column) + len(f.terms[0].row))
}

// Bind implements Op.
func (f floatFilter) Bind(in Shape) Applier {
	bands, strip := in.Channels/4, min(max(512, 16*f.beside()), in.Width)
	a := &floatFilterApplier{floatFilter: f, in: in, strip: strip, all: make([]float64, strip*bands)}
	a.columns = make([]float64, (strip+2*f.beside())*bands)
	for i := range f.terms[0].row {
		a.shifted = append(a.shifted, a.columns[i*bands:])
	}
	return a
}

type floatFilterApplier struct {
	floatFilter
	in      Shape
	strip   int         // pixels of a row at a time, so that their input stays in the cache
	rows    [][]float32 // the input of a strip
	columns []float64   // sums of a strip's columns, with those that it needs on both sides
	shifted [][]float64 // columns, for each weight of a row
	all     []float64   // sums of the terms
}

// Apply implements Applier.
func (a *floatFilterApplier) Apply(dst, src [][]byte, _ Rows) {
	bands := a.in.Channels / 4
	for lo := 0; lo < a.in.Width; lo += a.strip {
		strip := Rows{lo, min(lo+a.strip, a.in.Width)}
		need := strip.Grow(a.beside())
		a.rows = a.rows[:0]
		for _, row := range src {
			a.rows = append(a.rows, typed[float32](row)[max(0, need.Lo)*bands:])
		}
		all := a.all[:strip.Len()*bands]
		for y, row := range dst {
			clear(all)
			for _, t := range a.terms {
				a.sumColumns(need, a.rows[y:], t.column)
				addWeighted(all, a.shifted, t.row)
			}
			out := typed[float32](row)[lo*bands:][:len(all)]
			for i, v := range all {
				out[i] = float32(v)
			}
		}
	}
}

// sumColumns adds up the columns need, which may reach out of the picture.
func (a *floatFilterApplier) sumColumns(need Rows, rows [][]float32, weights []float64) {
	bands, inside := a.in.Channels/4, need.Clamp(a.in.Width)
	from := func(x int) []float64 { return a.columns[(x-need.Lo)*bands:] }
	sums := from(inside.Lo)[:inside.Len()*bands]
	clear(sums)
	addWeighted(sums, rows, weights)
	for _, outside := range [...]Rows{{need.Lo, inside.Lo}, {inside.Hi, need.Hi}} {
		for x := outside.Lo; x < outside.Hi; x++ {
			copy(from(x)[:bands], from(BorderReflect101.At(x, a.in.Width)))
		}
	}
}

// addWeighted adds a row for each weight to the sums, in order.
func addWeighted[T float32 | float64](sums []float64, rows [][]T, weights []float64) {
	const block = 16
	done := 0
	rows = rows[:len(weights)]
	if path >= isaAVX2 {
		add := addWeighted64AVX2
		if unsafe.Sizeof(T(0)) == 4 {
			add = addWeighted32AVX2
		}
		add(&sums[0], (*byte)(unsafe.Pointer(&rows[0])), &weights[0], len(weights), len(sums)/block)
		done = len(sums) / block * block
	}
	sums = sums[done:]
	for j, w := range weights {
		if w != 0 {
			for i, v := range rows[j][done:][:len(sums)] {
				sums[i] += float64(w * float64(v))
			}
		}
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
