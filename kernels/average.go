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
	light bool    // samples stand for light, which is averaged
	// finish returns the result for a sample and the average around it. If it is nil, the result is
	// gain·average + delta.
	finish func(own, average float64) float64
}

// averaging is an op that may be an average. If it is none, average returns nil.
type averaging interface{ average() *average }

// averageOf returns the op's average, or nil if there is none. The weights of an average add up to
// more than 0; those of an op that finds edges do not.
func averageOf(op Op) *average {
	o, ok := op.(averaging)
	if !ok {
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

// weighed returns the shape of the second layer for a picture of shape in. Like all ops on float32,
// those of this layer count the channels in bytes.
func weighed(in Shape) Shape { return Shape{in.Width, in.Height, 4 * (in.Channels + 1)} }

// weigh computes a row of the second layer: each colour times alpha, alpha, and a mark that is 0 if
// the pixel is opaque. The mark depends on the colours, too. So marks cannot cancel each other out
// where an op has negative weights, unless the colours do so, too: a sum of 0 means that the average
// is the same as without alpha.
func (a *average) weigh(dst []float32, src []byte, channels int) {
	factors := [...]float32{0x1.2p-3, 0x1.7p-2, 0x1.dp-5}
	for ; len(src) >= channels; dst, src = dst[channels+1:], src[channels:] {
		alpha, mark := float32(src[channels-1]), float32(1)
		for c, v := range src[:channels-1] {
			value := float32(v)
			mark += float32(value * factors[c])
			if a.light {
				value = light.of[v]
			}
			dst[c] = value * alpha
		}
		dst[channels-1], dst[channels] = alpha, float32(mark*(white-alpha))
	}
}

// mix computes a row of the result from the results of both layers. own is the row of the input at
// the same place, which only finish needs.
func (a *average) mix(dst, plain []byte, sums []float32, own []byte, channels int) {
	colours := channels - 1
	for x := 0; len(dst) >= channels; x++ {
		alpha, mark := float64(sums[colours]), sums[channels]
		opacity := byte(white)
		if mark != 0 {
			opacity = a.opacity(alpha, own, x*channels+colours)
		}
		dst[colours] = opacity
		if mark == 0 || opacity == 0 {
			copy(dst[:colours], plain)
		} else {
			for c := range colours {
				dst[c] = a.colour(float64(sums[c])/alpha, own, x*channels+c)
			}
		}
		dst, plain, sums = dst[channels:], plain[colours:], sums[channels+1:]
	}
}

// opacity returns the result's alpha for a sum of weighted alpha.
func (a *average) opacity(sum float64, own []byte, i int) byte {
	v := sum / a.gain
	if a.finish != nil {
		v = a.finish(float64(own[i]), v)
	}
	return nearest8(v)
}

// colour returns the result for an average of colours.
func (a *average) colour(v float64, own []byte, i int) byte {
	switch {
	case a.light:
		return code(float32(v))
	case a.finish != nil:
		return nearest8(a.finish(float64(own[i]), v))
	}
	return nearest8(float64(a.gain*v) + a.delta)
}

// nearest8 rounds v to the nearest sample of 8 bits, and halves up.
func nearest8(v float64) byte {
	switch v += 0.5; {
	case v >= white:
		return white
	case v >= 1:
		return byte(v)
	}
	return 0
}

// floatFilter is a filter for rows of float32. Its weights are the sum of all terms.
type floatFilter struct{ terms []term }

func (f floatFilter) OutShape(in Shape) Shape { return in }
func (f floatFilter) Border() Border          { return BorderReflect101 }
func (f floatFilter) InRows(out Rows) Rows    { return out.Grow(len(f.terms[0].column) / 2) }
func (f floatFilter) beside() int             { return len(f.terms[0].row) / 2 }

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
	if rows = rows[:len(weights)]; path >= isaAVX2 {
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
				sum := 0.0
				for j, v := range t.row {
					column := 0.0
					for i, u := range t.column {
						column += float64(u * in[c].At(BorderReflect101.At(y+i-len(t.column)/2, h), BorderReflect101.At(x+j-len(t.row)/2, w)))
					}
					sum += float64(v * column)
				}
				all += sum
			}
			return float64(float32(all))
		}, plane)
	}
	return out
}
