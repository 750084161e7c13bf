package convolve

import (
	"halorun/kernels/dtype"
	"halorun/kernels/internal/srgb"
	"halorun/kernels/internal/vec"
)

// Average describes an op whose result is a weighted sum of the samples around each pixel.
type Average struct {
	Terms []Term      // of the weights, whose columns and rows all have the same length
	Gain  float64     // the sum of the weights, more than 0
	Delta float64     // added to the sum
	Light *srgb.Curve // if set, samples stand for light, which is averaged
	// Finish returns the result for a sample and the average around it. If it is nil, the result is
	// gain·average + delta.
	Finish func(own, average float64) float64
	// Sharpening describes Finish for the assembly: the factors of its arguments, unless they differ by at most threshold.
	Sharpening struct{ Own, Average, Threshold float64 }
}

// Result returns the result for a sample and the average around it, before it is rounded.
func (a *Average) Result(own, v float64) float64 {
	switch {
	case a.Light != nil:
		return float64(a.Light.Code(float32(v)))
	case a.Finish != nil:
		return a.Finish(own, v)
	}
	return float64(a.Gain*v) + a.Delta
}

// Terms is a kernel as the sum of terms of the same size.
type Terms []Term

// Reach returns how many pixels the kernel reads on each side.
func (f Terms) Reach() int { return len(f[0].Row) / 2 }

// Strip returns how many pixels of a row are computed at a time, so that their input stays in the cache.
func (f Terms) Strip(in vec.Shape) int {
	const bytes = 4096
	return min((max(bytes/in.Channels, 16*f.Reach(), 1)+63)&^63, in.Width)
}

// ScratchRow returns the length of a row of scratch memory. It has room for whole blocks of the assembly.
func (f Terms) ScratchRow(in vec.Shape) int {
	const block = 64
	return ((f.Strip(in)+2*f.Reach())*in.Channels/4 + 2*block) / block * block
}

// NewApplier returns the filter for rows of float32. It adds up in float64.
func (f Terms) NewApplier(in vec.Shape) *Averager {
	n := f.ScratchRow(in)
	a := &Averager{terms: f, in: in, bands: in.Channels / 4, stride: n, fused: true}
	a.columns, a.sums = dtype.View[float64](vec.Aligned(8*AveragedRows*n)), dtype.View[float64](vec.Aligned(8*AveragedRows*n))
	a.results = dtype.View[float32](vec.Aligned(4 * AveragedRows * n))
	for _, t := range f {
		for _, weight := range t.Column {
			a.fused = a.fused && float64(float32(weight)) == weight
		}
	}
	return a
}

// AveragedRows is the number of rows that a Averager computes at a time. They share the reads of their input.
const AveragedRows = 4

// Averager has AveragedRows rows of each kind of sums. They lie stride samples apart.
type Averager struct {
	terms         Terms
	in            vec.Shape
	bands, stride int
	fused         bool      // products with the weights of columns are exact, so fusing them changes no sum
	columns       []float64 // sums of a strip's columns, with those that it needs on both sides
	sums          []float64 // of the terms so far
	results       []float32
}

// Apply implements vec.Applier.
func (a *Averager) Apply(dst, src [][]byte, _ vec.Span) {
	for lo, width := 0, a.terms.Strip(a.in); lo < a.in.Width; lo += width {
		strip := vec.Span{Lo: lo, Hi: min(lo+width, a.in.Width)}
		for y := 0; y < len(dst); y += AveragedRows {
			rows := dst[y:min(y+AveragedRows, len(dst))]
			a.Compute(src[y:], 0, strip, len(rows))
			for k, row := range rows {
				copy(dtype.View[float32](vec.PixelsOf(row, strip, a.in)), a.Result(k))
			}
		}
	}
}

// Result returns row k of the latest call of compute.
func (a *Averager) Result(k int) []float32 { return a.results[k*a.stride:] }

// Compute computes at most a strip of columns in at most AveragedRows rows. The rows src begin with column origin.
func (a *Averager) Compute(src [][]byte, origin int, columns vec.Span, rows int) {
	need := columns.Grow(a.terms.Reach())
	inside := need.Clamp(a.in.Width)
	from := func(k, x int) []float64 { return a.columns[k*a.stride+(x-need.Lo)*a.bands:] }
	for i, t := range a.terms {
		a.sumDown(from(0, inside.Lo), src[:rows+len(t.Column)-1], (inside.Lo-origin)*a.bands, inside.Len()*a.bands, t.Column)
		for k := range rows {
			for _, outside := range [...]vec.Span{{Lo: need.Lo, Hi: inside.Lo}, {Lo: inside.Hi, Hi: need.Hi}} {
				for x := outside.Lo; x < outside.Hi; x++ {
					copy(from(k, x)[:a.bands], from(k, vec.Reflect(x, a.in.Width)))
				}
			}
			a.sumAlong(k, columns.Len()*a.bands, t.Row, i == 0, i == len(a.terms)-1)
		}
	}
}

// sumDown adds up n columns from sample first on, for all rows of results that src allows.
func (a *Averager) sumDown(sums []float64, src [][]byte, first, n int, weights []float64) {
	const block = 64
	rows := len(src) - len(weights) + 1
	if !vec.HasAVX2() || n < block {
		for k := range rows {
			to := sums[k*a.stride:][:n]
			clear(to)
			for j, weight := range weights {
				addWeighted(to, dtype.View[float32](src[k+j])[first:], weight)
			}
		}
		return
	}
	routine, each := vec.OfPath(averageDownAVX2, averageDownAVX512), 1
	if rows == AveragedRows && len(weights) >= rows-1 {
		routine, each = vec.OfPath(averageFourDownAVX2, averageFourDownAVX512), rows
		if a.fused {
			routine = vec.OfPath(averageFourFusedDownAVX2, averageFourFusedDownAVX512)
		}
	}
	_ = src[0][4*(first+n)-1] // the assembly does not check
	for k := 0; k < rows; k += each {
		for i := 0; i < n; i += averagedAtOnce {
			at := min(i, n-block)
			routine(&sums[k*a.stride+at], 8*a.stride, vec.FirstByte(src[k:]), first+at, &weights[0], len(weights), min(averagedAtOnce, n-at))
		}
	}
}

// sumAlong adds a term to n samples of row k. The last term makes them results.
func (a *Averager) sumAlong(k, n int, weights []float64, first, last bool) {
	results, sums, columns := a.Result(k), a.sums[k*a.stride:][:n], a.columns[k*a.stride:]
	if vec.HasAVX2() {
		routine := vec.OfPath(averageAlongAVX2, averageAlongAVX512)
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

// averagedAtOnce limits the samples of a call of the assembly, which cannot be preempted.
const averagedAtOnce = 1280

func addWeighted[T float32 | float64](sums []float64, row []T, weight float64) {
	for i, v := range row[:len(sums)] {
		sums[i] += float64(weight * float64(v))
	}
}
