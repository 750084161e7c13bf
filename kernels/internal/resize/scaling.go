package resize

import (
	"math"

	"halorun/kernels/internal/vec"
)

// Scaling describes one side of a resized image.
type Scaling struct {
	In, Out int
	Step    float64 // input samples for each sample of the result
	// Given says that the user has chosen step. The last sample may then end before or after the input does.
	Given bool
	Shift float64 // where the result begins on the input; 0 unless given
}

// ScalingOf returns the scaling whose result covers exactly the input.
func ScalingOf(in, out int) Scaling { return Scaling{In: in, Out: out, Step: Step(in, out)} }

// Step returns the number of input samples for each sample of the result.
func Step(in, out int) float64 { return 1 / (float64(out) / float64(in)) }

// fits reports whether the result covers exactly the input.
func (s Scaling) fits() bool { return s.Step == Step(s.In, s.Out) && s.Shift == 0 }

// at returns where a position of the result lies on the input, both from the edge.
func (s Scaling) at(x float64) float64 { return float64(x*s.Step) + s.Shift }

// Stays reports whether the result is the input.
func (s Scaling) Stays() bool { return s.In == s.Out && s.fits() }

// Whole returns step if it is a whole number, as exactly as OpenCV sees it, and the result fits. Otherwise it returns 0.
func (s Scaling) Whole() int {
	if n := math.RoundToEven(s.Step); n >= 1 && math.Abs(s.Step-n) < 0x1p-52 && s.fits() {
		return int(n)
	}
	return 0
}

// Axis returns an axis without weights.
func (s Scaling) Axis() *Axis {
	a := NewAxis(s.In, s.Out)
	a.Scale, a.Shift = s.Step, s.Shift
	return a
}

// samplesAt returns for each result pixel the index of the input pixel under a point of it. point
// is 0 for the result pixel's leading edge, and 0.5 for its centre.
func (s Scaling) samplesAt(point float64) []int {
	const noise = 1e-7 // a point on an edge belongs to the next sample, however step was rounded
	at := make([]int, s.Out)
	for i := range at {
		at[i] = int(min(s.at(float64(i)+point)+noise, float64(s.In-1)))
	}
	return at
}

// overlapAxis returns the axis of filter area for a given step. Unlike CellAxis, it leaves out no slivers, so that its weights add
// up to 1. A side that grows is interpolated.
func overlapAxis(s Scaling) *Axis {
	if s.Step < 1 {
		return LinearAxis(s, true)
	}
	const noise = 1e-7
	a := s.Axis()
	var weights []float32
	for i := range s.Out {
		from := min(s.at(float64(i)), float64(s.In-1))
		from, to := max(from, 0), min(from+s.Step, float64(s.In))
		first := int(from + noise)
		weights = weights[:0]
		for j := float64(first); j < to-noise; j++ {
			weights = append(weights, float32((min(to, j+1)-max(from, j))/(to-from)))
		}
		a.Add(first, weights...)
	}
	return a
}

// Centres returns for each result pixel the input pixels whose centres it covers. If it covers no
// centre, it gets the input pixel under its own centre.
func (s Scaling) Centres() (all []vec.Span) {
	const noise = 1e-7 // keeps the rounding of Step from moving a centre across an edge
	edge := func(i int) int { return min(s.In, int(math.Ceil(max(0, s.at(float64(i)))-0.5-noise))) }
	for i, middle := range s.samplesAt(0.5) {
		all = append(all, vec.Span{Lo: min(edge(i), middle), Hi: max(edge(i+1), middle+1)})
	}
	return all
}
