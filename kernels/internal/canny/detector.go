package canny

import (
	"math"
	"unsafe"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

// The labels that a Detector gives to pixels.
const (
	None = iota
	Candidate
	Strong
)

// Tan225 is tan 22.5° in 15-bit fixed point.
const Tan225 = 13573

// Detector is the local part of Canny's edge detector on a grey image: Sobel gradients with the
// border rule replicate, then non-maximum suppression, where gradients outside the image are 0.
// Its result has a label of 8 bits for each pixel, from which the hysteresis decides. There is no
// gradient at a NaN or beside it.
type Detector struct {
	kind      dtype.Type
	Low, High float64 // not negative, since a magnitude of 0 is never a peak; squared if l2 is set
	l2        bool
}

// Magnitude returns the size of a gradient, in the unit of the thresholds. The squares of float32
// numbers are exact.
func (c Detector) Magnitude(dx, dy float64) float64 {
	m := math.Abs(dx) + math.Abs(dy)
	if c.l2 {
		m = dx*dx + dy*dy
	}
	if m != m {
		return 0
	}
	return m
}

// NewApplier returns the fast path for images of shape in. It reads two rows above and below a result.
func (c Detector) NewApplier(in vec.Shape) vec.Applier {
	if c.kind != dtype.Uint8 {
		return newFloatApplier(c, in)
	}
	a := &cannyApplier{in: in, last: (in.Width - 1) / blockPixels, next: -1}
	a.l2, a.size = c.l2, 2
	most := 2.0 * 4 * 255
	if c.l2 {
		a.size = 4
		most = 2 * (4 * 255) * (4 * 255)
	}
	// Magnitudes lie between 0 and most.
	a.low, a.high = int32(min(c.Low, most)), int32(min(c.High, most))
	// All planes share one slab. Its strides keep them apart modulo the page size, so that they do
	// not compete for the same cache sets.
	blocks := a.last + 1
	plane := blocks * blockPixels / 2 * a.size
	step := vec.Stride(plane + 2*planePad)
	parts := vec.Stride(blocks * partBytes)
	slab := make([]byte, len(a.ring)*(2*step+parts))
	take := func(n, step int) (b []byte) {
		b, slab = slab[:n:n], slab[step:]
		return b
	}
	for i := range a.ring {
		a.ring[i] = gradients{
			even: take(plane+2*planePad, step), odd: take(plane+2*planePad, step),
			parts: take(blocks*partBytes, parts), active: make([]byte, blocks),
		}
	}
	return a
}

// NewDetector returns the Detector for two thresholds in any order. l2 selects Euclidean
// magnitudes.
func NewDetector(kind dtype.Type, low, high float64, l2 bool) Detector {
	low, high = max(0, min(low, high)), max(0, low, high)
	if l2 {
		low, high = low*low, high*high
	}
	return Detector{kind, low, high, l2}
}

// blockPixels is the number of pixels that the fast path computes at a time.
const blockPixels = 64

// gradients holds the gradients of one row, as little-endian samples. The magnitudes of pixels 2i
// and 2i+1 are at index i of even and odd. So both neighbours of a pixel in its row are in the
// other plane, at the same index or beside it, and need no shuffling. Magnitudes beyond the ends of
// the row are 0.
type gradients struct {
	even, odd []byte // magnitudes of cannySetup.size bytes each, with padding on both sides
	parts     []byte // for each block, 16 bits each: dx of its even pixels, dx of its odd pixels, then dy; set only where there may be peaks
	active    []byte // for each block: 1 if a magnitude exceeds the lower threshold
}

const (
	planePad  = 64                  // padding in bytes on each side of a plane's magnitudes
	partBytes = 2 * 2 * blockPixels // bytes of parts in each block
)

// cannySetup holds the settings that are the same for all rows.
type cannySetup struct {
	low, high int32 // thresholds, not negative; squared if l2 is set
	l2        bool
	size      int // bytes of a magnitude
}

// cannyApplier computes the gradients of each row once if rows are requested in order. It labels a
// row as soon as the gradients of the next row are known.
type cannyApplier struct {
	cannySetup
	in   vec.Shape
	last int          // index of the last block in a row
	ring [3]gradients // row y is at index (y+1) mod 3
	// next is the row after the last result. The gradients of this row and of the one above it are
	// still in the ring.
	next int

	margin [3][blockPixels + 2]byte // a block of samples with one more pixel on each side
	labels [blockPixels]byte
}

// Apply implements vec.Applier.
func (a *cannyApplier) Apply(dst, src [][]byte, out vec.Span) {
	from := out.Lo - 1
	if out.Lo == a.next {
		from = out.Lo + 1
	}
	for y := from; y <= out.Hi; y++ {
		g := a.gradientsOf(y)
		if y < 0 || y >= a.in.Height {
			clear(g.even)
			clear(g.odd)
		} else {
			i := y - out.Lo + 1
			a.differentiate(g, src[i], src[i+1], src[i+2])
		}
		if y > out.Lo {
			a.suppress(dst[y-1-out.Lo], y-1)
		}
	}
	a.next = out.Hi
}

func (a *cannyApplier) gradientsOf(y int) *gradients { return &a.ring[(y+1)%3] }

// differentiate computes the gradients of a row. The first and the last block are copied first,
// with the samples that the border rule puts beyond the ends of the row.
func (a *cannyApplier) differentiate(g *gradients, above, here, below []byte) {
	rows := [3][]byte{above, here, below}
	w := a.in.Width
	if a.last > 0 {
		for i, row := range rows {
			a.margin[i][0] = row[0]
			copy(a.margin[i][1:], row[:blockPixels+1])
		}
		a.differentiateMargin(g, 0)
		if n := a.last - 1; n > 0 {
			const left = blockPixels - 1
			bytes := n*blockPixels + 2
			a.differentiateBlocks(g, 1, n, vec.At(above, left, bytes), vec.At(here, left, bytes), vec.At(below, left, bytes))
		}
	}
	for i, row := range rows {
		m := &a.margin[i]
		m[0] = row[max(0, a.last*blockPixels-1)]
		n := copy(m[1:], row[a.last*blockPixels:w])
		m[1+n] = row[w-1]
	}
	a.differentiateMargin(g, a.last)
	// Clear the magnitudes that were computed beyond the end of the row.
	clear(g.even[planePad+(w+1)/2*a.size:])
	clear(g.odd[planePad+w/2*a.size:])
}

// differentiateMargin computes the gradients of one block from the samples in margin.
func (a *cannyApplier) differentiateMargin(g *gradients, block int) {
	a.differentiateBlocks(g, block, 1, &a.margin[0][0], &a.margin[1][0], &a.margin[2][0])
}

// suppress labels row y. Only pixels with a larger gradient than both neighbours across the edge
// can be part of an edge.
func (a *cannyApplier) suppress(dst []byte, y int) {
	above, here, below := a.gradientsOf(y-1), a.gradientsOf(y), a.gradientsOf(y+1)
	whole := len(dst) / blockPixels
	if whole > 0 {
		a.labelBlocks(vec.At(dst, 0, whole*blockPixels), above, here, below, 0, whole)
	}
	if rest := dst[whole*blockPixels:]; len(rest) > 0 {
		a.labelBlocks(unsafe.SliceData(a.labels[:]), above, here, below, whole, 1)
		copy(rest, a.labels[:])
	}
}
