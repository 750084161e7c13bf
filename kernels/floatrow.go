package kernels

import (
	"math"
	"slices"

	"halorun/kernels/dtype"
)

// floatRow computes weighted sums along rows of float32, from the first sample to the last. Assembly
// computes the pixels inner, in one of three ways. If pixels are small, a block is a vector of results,
// whose samples are picked from two vectors or, if they lie further apart, gathered. Otherwise vectors
// take the bands of one pixel.
type floatRow struct {
	*axis
	bands int
	inner Rows
	// For blocks: their routine, the pixels and taps of each, the first sample that each reads, and their table.
	run          func(dst, src *float32, starts *int32, table *byte, count, taps, step, results, next int)
	pixels, taps int
	starts       []int32
	table        []byte
}

func newFloatRow(by isa, a *axis, bands int) *floatRow {
	f := &floatRow{axis: a, bands: bands}
	if by < isaAVX2 {
		return f
	}
	for i := range a.out {
		_, weights := a.of(i)
		f.taps = max(f.taps, len(weights))
	}
	lanes, near, far := 8, floatsNearAVX2, floatsFarAVX2
	if by == isaAVX512 {
		lanes, near, far = 16, floatsNearAVX512, floatsFarAVX512
	}
	// Vectors must stay within both rows.
	for f.inner.Lo < a.out && a.first[f.inner.Lo] < 0 {
		f.inner.Lo++
	}
	for f.inner.Hi = f.inner.Lo; f.inner.Hi < a.out && a.first[f.inner.Hi]+f.taps <= a.in; {
		f.inner.Hi++
	}
	switch {
	case bands <= 4 && f.fill(lanes, 2*lanes):
		f.run = near
	case bands <= 2 && f.fill(lanes, 0):
		f.run = far
	default:
		spare := (7 + bands - 1) / bands
		for f.inner.Len() > 0 && (f.inner.Hi+spare > a.out || a.first[f.inner.Hi-1]+f.taps+spare > a.in) {
			f.inner.Hi--
		}
	}
	return f
}

// fill computes the table for blocks that pick from reach samples; 0 means from all. It returns false
// if that is not enough.
func (f *floatRow) fill(lanes, reach int) bool {
	f.pixels = lanes / f.bands
	count := min(f.inner.Len(), f.out-f.inner.Lo-min(1, lanes%f.bands)) / f.pixels
	last := (f.in-f.taps+1)*f.bands - reach
	if count <= 0 || last < 0 {
		return false
	}
	f.starts = make([]int32, count)
	for b := range f.starts {
		first := f.first[f.inner.Lo+b*f.pixels:][:f.pixels]
		start := min(slices.Min(first)*f.bands, last)
		if f.starts[b] = int32(start); reach > 0 && (slices.Max(first)+1)*f.bands-start > reach {
			return false
		}
	}
	f.table, f.inner.Hi = aligned(count*(1+f.taps)*lanes*4), f.inner.Lo+count*f.pixels
	for i := range f.inner.Len() {
		first, weights := f.of(f.inner.Lo + i)
		b := i / f.pixels
		block := f.table[b*(1+f.taps)*lanes*4:]
		for c := range f.bands {
			lane := i%f.pixels*f.bands + c
			typed[int32](block)[lane] = int32(first*f.bands+c) - f.starts[b]
			for j := range f.taps {
				weight := float32(math.NaN())
				if j < len(weights) {
					weight = weights[j]
				}
				typed[float32](block)[(1+j)*lanes+lane] = weight
			}
		}
	}
	return true
}

// compute computes a row. The row that comes next starts next bytes after src.
func (f *floatRow) compute(dst, src []float32, next int) {
	_, _ = dst[f.out*f.bands-1], src[f.in*f.bands-1] // the assembly does not check
	switch lo, step := f.inner.Lo, 4*f.bands; {
	case f.inner.Len() == 0:
	case f.run != nil:
		f.run(&dst[lo*f.bands], &src[0], &f.starts[0], &f.table[0], len(f.starts), f.taps, step, f.pixels*step, next)
	case f.bands <= 4:
		fourFloatsAVX2(&dst[lo*f.bands], &src[0], &f.weights[0], &f.first[lo], &f.ends[lo], f.inner.Len(), step, next)
	default:
		eightFloatsAVX2(&dst[lo*f.bands], &src[0], &f.weights[0], &f.first[lo], &f.ends[lo], f.inner.Len(), step, next)
	}
	floatSums(dst, src, f.axis, f.bands, Rows{0, f.inner.Lo})
	floatSums(dst, src, f.axis, f.bands, Rows{f.inner.Hi, f.out})
}

// floatSums is the portable code for some pixels of a row.
func floatSums[T sample](dst []float32, src []T, a *axis, bands int, pixels Rows) {
	for i := pixels.Lo; i < pixels.Hi; i++ {
		first, weights := a.of(i)
		for c := range bands {
			sum := float32(0)
			for j, w := range weights {
				sum += float32(float32(src[a.inside(first+j)*bands+c]) * w)
			}
			dst[i*bands+c] = sum
		}
	}
}

// floatRowsOf returns a function that computes rows from samples of type T. It has its own scratch memory.
func floatRowsOf[T sample](f *floatRow) func(dst, src []byte, next int) {
	n := f.in * f.bands
	switch {
	case isFloat[T]():
		return func(dst, src []byte, next int) { f.compute(typed[float32](dst), typed[float32](src), next) }
	case f.inner.Len() == 0 || n < 64:
		return func(dst, src []byte, _ int) {
			floatSums(typed[float32](dst), typed[T](src), f.axis, f.bands, Rows{0, f.out})
		}
	}
	convert := [2]func(dst *float32, src *byte, n, next int){wordsAsFloatsAVX2, shortsAsFloatsAVX2}
	if path == isaAVX512 {
		convert[0], convert[1] = wordsAsFloatsAVX512, shortsAsFloatsAVX512
	}
	floats, widen := typed[float32](aligned(4*n)), convert[dtype.Of[T]()-dtype.Uint16]
	return func(dst, src []byte, next int) {
		widen(&floats[0], &src[:2*n][0], n, next)
		f.compute(typed[float32](dst), floats, 0)
	}
}
