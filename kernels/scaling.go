package kernels

import "math"

// scaling describes one side of a resized picture.
type scaling struct {
	in, out int
	step    float64 // input samples for each sample of the result
	// given says that the user has chosen step. The last sample may then end before or after the input does.
	given bool
	shift float64 // where the result begins on the input; 0 unless given
}

// scalingOf returns the scaling whose result covers exactly the input.
func scalingOf(in, out int) scaling { return scaling{in: in, out: out, step: step(in, out)} }

// scalingsOf returns those of the columns and of the rows for a call that resizes.
func scalingsOf(a Args, in, out Shape) [2]scaling {
	sides := [2]scaling{scalingOf(in.Width, out.Width), scalingOf(in.Height, out.Height)}
	for i, s := range sides {
		step := a.Float(stepKeys[i])
		sides[i].given, sides[i].shift = step > 0, a.Float(shiftKeys[i])
		if step > 0 && math.Abs(step/s.step-1) > 1e-13 { // otherwise they differ by rounding
			sides[i].step = step
		}
	}
	return sides
}

// placeOf returns how a resized picture lies on its input.
func placeOf(s [2]scaling) Placement {
	return Placement{s[0].step, 0, s[0].shift, 0, s[1].step, s[1].shift}
}

// step returns the number of input samples for each sample of the result.
func step(in, out int) float64 { return 1 / (float64(out) / float64(in)) }

// fits reports whether the result covers exactly the input.
func (s scaling) fits() bool { return s.step == step(s.in, s.out) && s.shift == 0 }

// at returns where a position of the result lies on the input, both from the edge.
func (s scaling) at(x float64) float64 { return float64(x*s.step) + s.shift }

// stays reports whether the result is the input.
func (s scaling) stays() bool { return s.in == s.out && s.fits() }

// whole returns step if it is a whole number, as exactly as OpenCV sees it, and the result fits. Otherwise it returns 0.
func (s scaling) whole() int {
	if n := math.RoundToEven(s.step); n >= 1 && math.Abs(s.step-n) < 0x1p-52 && s.fits() {
		return int(n)
	}
	return 0
}

// axis returns an axis without weights.
func (s scaling) axis() *axis {
	a := newAxis(s.in, s.out)
	a.scale, a.shift = s.step, s.shift
	return a
}

// samplesAt returns for each sample of the result that of the input under a point of it, from 0 to 1.
func (s scaling) samplesAt(point float64) []int {
	const noise = 1e-7 // a point on an edge belongs to the next sample, however step was rounded
	at := make([]int, s.out)
	for i := range at {
		at[i] = int(min(s.at(float64(i)+point)+noise, float64(s.in-1)))
	}
	return at
}

// overlapAxis is that of filter area for a given step. Unlike cellAxis, it leaves out no slivers, so that its weights add
// up to 1. A side that grows is interpolated.
func overlapAxis(s scaling) *axis {
	if s.step < 1 {
		return linearAxis(s, true)
	}
	const noise = 1e-7
	a := s.axis()
	var weights []float32
	for i := range s.out {
		from := min(s.at(float64(i)), float64(s.in-1))
		from, to := max(from, 0), min(from+s.step, float64(s.in))
		first := int(from + noise)
		weights = weights[:0]
		for j := float64(first); j < to-noise; j++ {
			weights = append(weights, float32((min(to, j+1)-max(from, j))/(to-from)))
		}
		a.add(first, weights...)
	}
	return a
}
