package resample

import (
	"math"
	"sort"
)

// Filter gives the weights, and decides when a result is missing. Filters widen when the result is coarser
// than the source.
type Filter uint8

const (
	// Area weighs each pixel by the part of it that is covered; pixels at the source's edge also get the part
	// beyond it. A result is missing if it covers no valid sample. This is "average" in gdalwarp
	// and in a VRT's ComplexSource.
	Area Filter = iota + 1
	// WarpLinear is "bilinear" in gdalwarp. A result is missing if the sample at its centre is.
	WarpLinear
	// Linear is "bilinear" in a VRT. Each axis shares out the weight of missing samples on its own. A result is
	// missing if no valid sample has weight.
	Linear
	// Cubic is "cubic" in a VRT (Keys 1981, a = -0.5). It is like Linear, but each axis also needs half of its
	// samples to be valid and adjacent.
	Cubic
	// Mean gives the same weight to all pixels that Axis.Covers names. A result is missing if none is valid.
	Mean
)

// Axis places the columns or rows of the result on those of the source, whose pixel k reaches from k to k+1.
type Axis struct {
	// Pixel Origin+i of the result reaches from Start+i·Step to Start+(i+1)·Step. Step may be negative, but not 0.
	Start, Step float64
	Origin      int
	First, End  int  // the source has the pixels from First to End-1
	Extends     bool // with Area, results beyond the source repeat its edge instead of being missing
	// Covers returns the whole pixels from lo to hi-1 that make pixel i with Mean. Both must be monotonic in i.
	Covers func(i int) (lo, hi float64)
}

// axis is an Axis with its Filter.
type axis struct {
	Axis
	filter Filter
}

func (a axis) place(i float64) float64 { return float64((i-float64(a.Origin))*a.Step) + a.Start }

// edges returns the lesser and the greater end of pixel i in the source.
func (a axis) edges(i int) (lo, hi float64) {
	lo, hi = a.place(float64(i)), a.place(float64(i+1))
	return min(lo, hi), max(lo, hi)
}

// centre returns the pixel of the source under the centre of pixel i. It may lie outside the source.
func (a axis) centre(i int) float64 {
	const tie = 1e-10 // decides for the later pixel, as in GDAL
	return math.Floor(a.place(float64(i)+0.5) + tie)
}

// width returns how many pixels of the source make one unit of the filter.
func (a axis) width() float64 { return max(1, math.Abs(a.Step)) }

// taps returns the pixels of the source that make pixel i: those from lo to hi-1. Both are monotonic in i,
// also where there are none.
func (a axis) taps(i int) (lo, hi int) {
	const sliver = 1e-8 // of a pixel, which GDAL takes for an error of rounding
	var from, to float64
	switch centre := a.centre(i); {
	case a.filter == Area:
		from, to = a.edges(i)
		from = math.Floor(from + sliver)
		to = max(math.Ceil(to-sliver), from+1)
		if a.Extends {
			from, to = min(from, float64(a.End-1)), max(to, float64(a.First+1))
		}
	case a.filter == Mean:
		from, to = a.Covers(i)
	case a.filter == WarpLinear && (centre < float64(a.First) || centre >= float64(a.End)):
		from, to = centre, centre
	default:
		at, radius := a.place(float64(i)+0.5), a.width()
		if a.filter == Cubic {
			radius += radius
		}
		from, to = math.Floor(at-radius+0.5), math.Floor(at+radius+0.5)
	}
	cut := func(v float64) int { return int(min(max(v, float64(a.First)), float64(a.End))) }
	return cut(from), cut(to)
}

// touching returns which of the pixels from lo to hi-1 have taps among the source's pixels from first to end-1.
func (a axis) touching(lo, hi, first, end int) (int, int) {
	first, end = max(first, a.First), min(end, a.End)
	if first >= end {
		return lo, lo
	}
	reaches := func(i int) bool { _, to := a.taps(lo + i); return to > first }
	passes := func(i int) bool { from, _ := a.taps(lo + i); return from >= end }
	if a.Step > 0 {
		return lo + sort.Search(hi-lo, reaches), lo + sort.Search(hi-lo, passes)
	}
	return lo + sort.Search(hi-lo, func(i int) bool { return !passes(i) }), lo + sort.Search(hi-lo, func(i int) bool { return !reaches(i) })
}

// under returns the range of the taps of the pixels from lo to hi-1, all of which have some.
func (a axis) under(lo, hi int) (first, end int) {
	first, end = a.taps(lo)
	from, to := a.taps(hi - 1)
	return min(first, from), max(end, to)
}

// weight returns the weight of the source's pixel k for pixel i, before the weights are scaled to the sum 1.
func (a axis) weight(i, k, lo, hi int) float64 {
	if a.filter == Mean || a.filter == Area && hi-lo == 1 {
		return 1
	}
	if a.filter == Area {
		from, to := a.edges(i)
		switch k {
		case lo:
			return float64(k+1) - from
		case hi - 1:
			return to - float64(k)
		}
		return 1
	}
	switch x := math.Abs(float64(k)+0.5-a.place(float64(i)+0.5)) / a.width(); {
	case a.filter != Cubic:
		return max(0, 1-x)
	case x <= 1:
		return float64(float64(x*x)*(float64(1.5*x)-2.5)) + 1
	case x < 2:
		return float64(float64(x*x)*(2.5-float64(0.5*x))) - float64(4*x) + 2
	}
	return 0
}

// tap holds the weights of one column or row of the result.
type tap struct {
	first, centre int // pixels of the source, counted from the first one under the area
	weights       []float64
	sum           float64 // of the weights, which is about 1
}

// weights returns the taps of the pixels from lo to hi-1, all of which have some.
func (a axis) weights(lo, hi int) []tap {
	origin, _ := a.under(lo, hi)
	taps, n := make([]tap, hi-lo), 0
	for i := lo; i < hi; i++ {
		from, to := a.taps(i)
		n += to - from
	}
	all := make([]float64, n)
	for i := lo; i < hi; i++ {
		from, to := a.taps(i)
		t := tap{first: from - origin, centre: int(a.centre(i)) - origin, weights: all[:to-from]}
		all = all[to-from:]
		total := 0.
		for k := range t.weights {
			t.weights[k] = a.weight(i, from+k, from, to)
			total += t.weights[k]
		}
		for k := range t.weights {
			if total != 0 {
				t.weights[k] /= total
			}
			t.sum += t.weights[k]
		}
		taps[i-lo] = t
	}
	return taps
}
