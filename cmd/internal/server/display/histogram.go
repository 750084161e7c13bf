package display

import (
	"math"
	"slices"
	"strconv"

	"halorun/kernels/dtype"
)

// Sorted returns the finite and valid samples of some bands. Large images give a part of theirs.
func Sorted(bands ...Samples) (all []float64) {
	const most = 1 << 16 // pixels
	for _, s := range bands {
		if len(s.Rows) == 0 {
			continue
		}
		width := s.Width()
		for i := 0; i < width*len(s.Rows); i += width*len(s.Rows)/most | 1 {
			x, y := i%width, i/width
			v := s.Type.At(s.Rows[y], x*s.Count+s.Index)
			if !math.IsInf(v, 0) && !s.isMissing(x, y, v) {
				all = append(all, v)
			}
		}
	}
	slices.Sort(all)
	return all
}

// Brightest returns the pixel that has the greatest valid sample.
func (s Samples) Brightest() (atX, atY int) {
	most := math.Inf(-1)
	for y, row := range s.Rows {
		for x := range s.Width() {
			v := s.Type.At(row, x*s.Count+s.Index)
			if v > most && !s.isMissing(x, y, v) {
				most, atX, atY = v, x, y
			}
		}
	}
	return atX, atY
}

// Auto returns a range that covers nearly all samples of each sorted set.
func Auto(t dtype.Type, sets ...[]float64) Range {
	for _, share := range []float64{0.005, 0} { // the second is for a few objects on an even ground
		r := Range{math.Inf(1), math.Inf(-1)}
		for _, sorted := range sets {
			n := int(share * float64(len(sorted)))
			if len(sorted) > 0 {
				r = Range{min(r[0], sorted[n]), max(r[1], sorted[len(sorted)-1-n])}
			}
		}
		if r[0] < r[1] {
			return r
		}
	}
	return Range{0, t.White()}
}

// Short returns a range with numbers that are easy to read, and differ little.
func (r Range) Short() Range {
	round := func(v float64) float64 {
		for digits := 5; ; digits++ {
			near, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'g', digits, 64), 64) // always a number
			if math.Abs(near-v) <= (r[1]-r[0])/1e4 {
				return near
			}
		}
	}
	return Range{round(r[0]), round(r[1])}
}

// Histogram counts the samples of a band in equal bins.
type Histogram struct {
	Span   Range `json:"span"`
	Counts []int `json:"counts"`
	Auto   Range `json:"auto"`
	// Peak is a high sample, which a slider should reach even if it lies beyond Span.
	Peak *float64 `json:"peak,omitempty"`
}

// NewHistogram counts sorted samples. Far outliers fall into the outer bins, so that sliders stay usable.
func NewHistogram(t dtype.Type, sorted []float64, auto Range) Histogram {
	const bins, reach = 128, 4
	h, width := Histogram{Span: auto, Auto: auto}, auto[1]-auto[0]
	if t == dtype.Uint8 {
		h.Span = Range{0, math.MaxUint8}
	} else if len(sorted) > 0 {
		h.Span[0] = min(auto[0], max(sorted[0], auto[0]-reach*width))
		h.Span[1] = max(auto[1], min(sorted[len(sorted)-1], auto[1]+reach*width))
	}
	n, width := float64(bins), h.Span[1]-h.Span[0]
	if !t.IsFloat() { // each bin has equally many integers
		each := math.Ceil((width + 1) / bins)
		n = math.Ceil((width + 1) / each)
		width = n * each
	}
	h.Counts = make([]int, int(n))
	for _, v := range sorted {
		h.Counts[min(max(0, int((min(v, h.Span[1])-h.Span[0])/width*n)), len(h.Counts)-1)]++
	}
	return h
}
