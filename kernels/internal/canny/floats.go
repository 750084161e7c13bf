package canny

import (
	"math"
	"unsafe"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

// floatApplier is the fast path of a Detector for 16 bits and float32. Derivatives are float32 and magnitudes
// float64, so both are exact for integers. Rows have one more column on each side, and room for whole
// vectors.
type floatApplier struct {
	Detector
	in         vec.Shape
	samples    [4][]float32 // row y is at index (y+2) mod 4
	magnitudes [3][]float64 // row y is at index (y+1) mod 3; 0 outside the image
	labels     []byte
	next       int // the row after the last result
}

// floatChunk is the largest number of pixels for one call of assembly, which cannot be preempted.
const floatChunk = 1 << 16

func newFloatApplier(c Detector, in vec.Shape) *floatApplier {
	padded := in.Width + 2 + 8
	a := &floatApplier{Detector: c, in: in, labels: make([]byte, padded), next: -1}
	for i := range a.samples {
		a.samples[i] = make([]float32, padded)
	}
	for i := range a.magnitudes {
		a.magnitudes[i] = dtype.View[float64](vec.Aligned(8 * (padded + 7)))[7:] // so that the first pixel is aligned
	}
	return a
}

// Apply implements vec.Applier. It converts each row once if rows are requested in order.
func (a *floatApplier) Apply(dst, src [][]byte, out vec.Span) {
	from := out.Lo - 2
	if out.Lo == a.next {
		from = out.Lo + 2
	}
	for y, w := from, a.in.Width; y < out.Hi+2; y++ {
		row := a.samples[(y+2)%4]
		dtype.Convert(unsafe.Slice(vec.BytesAt(&row[1]), 4*w), dtype.Float32, src[y-out.Lo+2], a.kind, 1, 0)
		row[0], row[w+1] = row[1], row[w]
		if y >= out.Lo {
			a.differentiate(y - 1)
		}
		if y >= out.Lo+2 {
			a.suppress(y - 2)
			copy(dst[y-2-out.Lo], a.labels)
		}
	}
	a.next = out.Hi
}

// around returns the samples of row y and its neighbours.
func (a *floatApplier) around(y int) (above, here, below []float32) {
	return a.samples[(y+1)%4], a.samples[(y+2)%4], a.samples[(y+3)%4]
}

// sobelAt returns the derivatives at pixel x. They are NaN if one of the nine samples is.
func sobelAt(above, here, below []float32, x int) (dx, dy float64) {
	a, h, b := above[x:x+3], here[x:x+3], below[x:x+3]
	across, down := h[2]-h[0], b[1]-a[1]
	return float64((a[2] - a[0]) + (b[2] - b[0]) + (across + across) + (h[1] - h[1])), float64((b[0] - a[0]) + (b[2] - a[2]) + (down + down))
}

// differentiate computes the magnitudes of row y.
func (a *floatApplier) differentiate(y int) {
	m, w := a.magnitudes[(y+1)%3][1:], a.in.Width
	if y < 0 || y >= a.in.Height {
		clear(m)
		return
	}
	above, here, below := a.around(y)
	if !vec.HasAVX2() {
		for x := range w {
			m[x] = a.Magnitude(sobelAt(above, here, below, x))
		}
		return
	}
	compute := vec.OfPath(cannyMagnitudesAVX2, cannyMagnitudesAVX512)
	if a.l2 {
		compute = vec.OfPath(cannyMagnitudesL2AVX2, cannyMagnitudesL2AVX512)
	}
	for x := 0; x < w; x += floatChunk {
		compute(&m[x], &above[x], &here[x], &below[x], min(floatChunk, w-x))
	}
	m[w] = 0
}

// suppress computes the labels of row y.
func (a *floatApplier) suppress(y int) {
	upper, middle, lower := a.magnitudes[y%3], a.magnitudes[(y+1)%3], a.magnitudes[(y+2)%3]
	above, here, below := a.around(y)
	w := a.in.Width
	if vec.HasAVX2() {
		for x := 0; x < w; x += floatChunk {
			vec.OfPath(cannyPeaksAVX2, cannyPeaksAVX512)(&a.labels[x], &above[x], &here[x], &below[x],
				&upper[x], &middle[x], &lower[x], a.Low, a.High, min(floatChunk, w-x))
		}
		return
	}
	clear(a.labels)
	for x, m := range middle[1 : w+1] {
		if m <= a.Low {
			continue
		}
		var peak bool
		switch dx, dy := sobelAt(above, here, below, x); {
		case math.Abs(dy)*(1<<15) < math.Abs(dx)*Tan225:
			peak = m > middle[x] && m >= middle[x+2]
		case math.Abs(dy)*(1<<15) > math.Abs(dx)*(Tan225+1<<16):
			peak = m > upper[x+1] && m >= lower[x+1]
		case (dx < 0) != (dy < 0):
			peak = m > upper[x+2] && m > lower[x]
		default:
			peak = m > upper[x] && m > lower[x+2]
		}
		if peak && m > a.High {
			a.labels[x] = Strong
		} else if peak {
			a.labels[x] = Candidate
		}
	}
}
