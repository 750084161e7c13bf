package kernels

import (
	"math"
	"sync"
)

// resampling stands for the ops that change a picture's size by averages. It also knows how to do so
// with second layers.
type resampling struct {
	Op
	ops    []Op
	floats func(in Shape) []Op // the same for float32 with any number of bands
	light  *curve              // if set, samples stand for light, which is averaged
	sides  func() [2]side      // columns and rows
}

// Fit implements Fitted.
func (r *resampling) Fit(Shape) ([]Op, error) { return r.ops, nil }

// side describes columns or rows of a resampling for pictures with missing samples.
type side struct {
	near    *axis // that of the ops
	weights *axis // replaces it near missing samples
}

// sidesOf returns a function for resampling.sides. axes returns, for columns and rows, the axis of the
// ops and one without negative weights.
func sidesOf(axes func() (own, positive [2]*axis)) func() [2]side {
	return sync.OnceValue(func() [2]side {
		own, positive := axes()
		return [2]side{{own[0], positive[0].covering()}, {own[1], positive[1].covering()}}
	})
}

// covered returns the input samples on which sample i lies, or the one at its middle if it is smaller.
func (a *axis) covered(i int) Rows {
	const sliver = 1e-3 // as in cellAxis
	from := float64(a.scale*float64(i)) + a.shift
	if a.scale < 1 {
		at := a.inside(int(math.Floor(from + a.scale/2 - float64(sliver*a.scale))))
		return Rows{at, at + 1}
	}
	return Rows{a.inside(int(math.Floor(from + sliver))), a.inside(int(math.Ceil(from+a.scale-sliver))-1) + 1}
}

// covering returns the axis with a tiny weight more for all that a sample covers. So a result has a value
// if only those samples are valid that the axis skips.
func (a *axis) covering() *axis {
	const tiny = 0x1p-30
	wide := newAxis(a.in, a.out)
	var all []float32
	for i := range a.out {
		covered := a.covered(i)
		reach := a.reach(Rows{i, i + 1}).hull(covered)
		all = append(all[:0], make([]float32, reach.Len())...)
		first, weights := a.of(i)
		for j, w := range weights {
			all[a.inside(first+j)-reach.Lo] += w
		}
		for j := covered.Lo; j < covered.Hi; j++ {
			all[j-reach.Lo] = max(all[j-reach.Lo], tiny)
		}
		wide.add(reach.Lo, all...)
	}
	return wide
}

// part returns the axis for some samples of the result, and the input samples from which it counts.
func (a *axis) part(out Rows) (*axis, Rows) {
	in := a.reach(out)
	part := newAxis(in.Len(), out.Len())
	for i := out.Lo; i < out.Hi; i++ {
		first, weights := a.of(i)
		part.add(first-in.Lo, weights...)
	}
	return part, in
}
