package distance

import (
	"math"

	"halorun/kernels/dtype"
)

// line has for each pixel of a row the square to the nearest target in its column, and its label.
// The elements of targets are undefined.
type line struct {
	squares []float64
	labels  []uint64 // nil without Rule.Labels
}

func (r Rule) newLine(length int) line {
	l := line{squares: make([]float64, length)}
	if r.Labels {
		l.labels = make([]uint64, length)
	}
	return l
}

func (l line) part(lo, hi int) line {
	if l.labels == nil {
		return line{squares: l.squares[lo:hi]}
	}
	return line{l.squares[lo:hi], l.labels[lo:hi]}
}

// finisher takes the last axis. Only one goroutine may use it at a time.
type finisher struct {
	Rule
	envelope
}

// finish writes a row of the result. Only labels need the samples. Squares above most do not count.
func (f *finisher) finish(dst []byte, l line, own marks, samples []byte, most float64) {
	if f.Labels {
		copy(dst, samples)
	} else {
		clear(dst)
	}

	// A target hides all that lies beyond it, so each gap between two stands alone.
	for lo, hi := range gaps(own.targets(), f.Width) {
		for i := lo / 64; 64*i < hi; i++ {
			for x := range columns(i, own.targets()[i]) {
				f.markTarget(&l, samples, x)
			}
		}
		if lo > 0 {
			f.markTarget(&l, samples, lo-1)
		}
		if hi < f.Width {
			f.markTarget(&l, samples, hi)
		}
		around := l.part(max(0, lo-1), min(hi+1, f.Width))
		f.lower(around.squares, around.labels, f.Weights[0], most)

		if f.Labels {
			f.writeLabels(dst, l, own, lo, hi)
			continue
		}
		f.writeLengths(dtype.View[float32](dst)[lo:hi], l.squares[lo:hi])
	}

	if f.Labels { // their missing samples are copies
		return
	}
	for i, word := range own.missing() {
		for x := range columns(i, word) {
			dtype.View[float32](dst)[x] = math.Float32frombits(dtype.NaNBits)
		}
	}
}

func (f *finisher) markTarget(l *line, samples []byte, x int) {
	l.squares[x] = 0
	if f.Labels {
		l.labels[x] = f.labelAt(samples, x)
	}
}

func (m Metric) writeLengths(dst []float32, squares []float64) {
	for i, square := range squares {
		if square <= m.Limit {
			dst[i] = m.Length(square)
		} else {
			dst[i] = math.Float32frombits(dtype.NaNBits)
		}
	}
}

// writeLabels fills the background among the columns from lo to hi.
func (f *finisher) writeLabels(dst []byte, l line, own marks, lo, hi int) {
	size, missing := f.PixelBytes(), own.missing()
	for x := lo; x < hi; x++ {
		if l.squares[x] > 0 && l.squares[x] <= f.Limit && missing[x/64]>>(x%64)&1 == 0 {
			copy(dst[x*size:], f.sampleOf(l.labels[x]))
		}
	}
}
