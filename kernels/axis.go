package kernels

import (
	"math"
	"sync"
)

// axis describes one side of a resized picture: sample i of the result is a weighted sum of the
// input's samples first[i], first[i]+1, … Samples outside the input are those of its edge.
//
// All weights and positions are computed as OpenCV 4.6 does it, on every processor: conversions to
// float32 and float64 round each product, so that compilers do not fuse it with a sum.
type axis struct {
	in, out int
	// Position x of the result lies at scale·x + shift of the input, both from the edge.
	scale, shift float64
	first        []int
	ends         []int // the weights of sample i are weights[ends[i]:ends[i+1]]
	weights      []float32
	prepare      func(i int) // computes the weights of sample i; nil if all are known
}

// onDemand returns a function that ensures that do has run once for a number below n. The launcher then
// computes no weights, and each rank only those of its own rows.
func onDemand(n int, do func(i int)) (ensure func(i int)) {
	done := make([]sync.Once, n)
	return func(i int) { done[i].Do(func() { do(i) }) }
}

func newAxis(in, out int) *axis {
	return &axis{in: in, out: out, scale: step(in, out), first: make([]int, 0, out), ends: append(make([]int, 0, out+1), 0)}
}

func (a *axis) add(first int, weights ...float32) {
	a.first = append(a.first, first)
	a.weights = append(a.weights, weights...)
	a.ends = append(a.ends, len(a.weights))
}

// of returns the first input sample of sample i, and its weights.
func (a *axis) of(i int) (first int, weights []float32) {
	if a.prepare != nil {
		a.prepare(i)
	}
	return a.first[i], a.weights[a.ends[i]:a.ends[i+1]]
}

// inside returns the input sample that stands for sample i, which may be outside.
func (a *axis) inside(i int) int { return min(max(i, 0), a.in-1) }

// reach returns the range of input samples of the results out.
func (a *axis) reach(out Rows) Rows {
	if out.Len() == 0 {
		return Rows{}
	}
	last := out.Hi - 1
	return Rows{a.inside(a.first[out.Lo]), a.inside(a.first[last]+a.taps(last)-1) + 1}
}

// taps returns the number of weights of sample i.
func (a *axis) taps(i int) int { return a.ends[i+1] - a.ends[i] }

// positions calls add for each sample of a result, with the input sample before its centre and the
// distance from there.
func (s scaling) positions(add func(left int, part float32)) {
	for i := range s.out {
		at := float32(min(s.at(float64(i)+0.5), float64(s.in)) - 0.5)
		left := math.Floor(float64(at))
		add(int(left), at-float32(left))
	}
}

// linearAxis weighs the two samples around the centre. Along rows, clamped, positions beyond the
// centre of an edge's sample have its value.
func linearAxis(s scaling, clamped bool) *axis {
	a := s.axis()
	s.positions(func(left int, part float32) {
		if clamped && (left < 0 || left >= s.in-1) {
			left, part = a.inside(left), 0
		}
		a.add(left, 1-part, part)
	})
	return a
}

// enlargingAxis is that of filter area if a side grows.
func enlargingAxis(in, out int, clamped bool) *axis {
	a := newAxis(in, out)
	f, inverse := step(in, out), float64(out)/float64(in)
	for i := range out {
		left := int(math.Floor(float64(i) * f))
		part := float32(float64(i+1) - float64(float64(left+1)*inverse))
		if part <= 0 || clamped && left >= in-1 {
			part = 0
		} else {
			part -= float32(math.Floor(float64(part)))
		}
		a.add(a.inside(left), 1-part, part)
	}
	return a
}

func cubicAxis(s scaling) *axis {
	a := s.axis()
	const k = -0.75
	s.positions(func(left int, t float32) {
		u, w := t+1, 1-t
		outer := float32(float32(float32(float32(k*u)-5*k)*u)+8*k) * u
		near := func(d float32) float32 {
			return float32(float32(float32(float32((k+2)*d)-(k+3))*d)*d) + 1
		}
		w0, w1, w2 := float32(outer)-4*k, near(t), near(w)
		a.add(left-1, w0, w1, w2, 1-w0-w1-w2)
	})
	return a
}

func lanczos4Axis(s scaling) *axis {
	a := s.axis()
	turns := [8][2]float64{{1, 0}, {-math.Sqrt2 / 2, -math.Sqrt2 / 2}, {0, 1}, {math.Sqrt2 / 2, -math.Sqrt2 / 2},
		{-1, 0}, {math.Sqrt2 / 2, math.Sqrt2 / 2}, {0, -1}, {-math.Sqrt2 / 2, math.Sqrt2 / 2}}
	s.positions(func(left int, t float32) {
		const quarter = math.Pi * 0.25
		sin, cos := math.Sincos(-float64(t+3) * quarter)
		var w [8]float32
		sum := float32(0)
		for j, turn := range turns {
			d := t + 3 - float32(j)
			w[j] = 1e30
			if math.Abs(float64(d)) >= 1e-6 {
				y := -float64(d) * quarter
				w[j] = float32((float64(turn[0]*sin) + float64(turn[1]*cos)) / float64(y*y))
			}
			sum += w[j]
		}
		for j := range w {
			w[j] *= 1 / sum
		}
		a.add(left-3, w[:]...)
	})
	return a
}

// cellAxis is that of filter area if both sides shrink: each sample of the result covers a cell of
// the input. Parts of up to a thousandth of a sample are left out.
func cellAxis(s scaling) *axis {
	if s.given {
		return overlapAxis(s)
	}
	a, in, f := s.axis(), s.in, s.step
	var w []float32
	for i := range s.out {
		from := float64(float64(i) * f)
		to := from + f
		size := min(f, float64(in)-from)
		last := min(int(math.Floor(to)), in-1)
		first := min(int(math.Ceil(from)), last)
		w = w[:0]
		start := first
		if float64(first)-from > 1e-3 {
			start--
			w = append(w, float32((float64(first)-from)/size))
		}
		for range last - first {
			w = append(w, float32(1/size))
		}
		if rest := to - float64(last); rest > 1e-3 {
			w = append(w, float32(min(rest, 1, size)/size))
		}
		a.add(start, w...)
	}
	return a
}

// windows is an axis in fixed point for a fast path: every sample of the result has the same number
// of weights, and all of them are for samples inside the input.
type windows struct {
	taps    int
	first   []int32
	weights []int32
}

// fixed returns the windows of an axis. round converts a weight. The weights of samples outside the
// input are added to those of its edge.
func (a *axis) fixed(round func(float32) int32) windows {
	taps := 1
	for i := range a.out {
		taps = max(taps, a.taps(i))
	}
	w := windows{taps: min(taps, a.in), first: make([]int32, a.out)}
	w.weights = make([]int32, w.taps*a.out)
	for i := range a.out {
		first, weights := a.of(i)
		start := min(max(first, 0), a.in-w.taps)
		w.first[i] = int32(start)
		for j, v := range weights {
			w.weights[i*w.taps+a.inside(first+j)-start] += round(v)
		}
	}
	return w
}

// elevenBits returns a weight in fixed point with 11 bits after the point.
func elevenBits(w float32) int32 { return int32(math.RoundToEven(float64(w * 2048))) }

// whole returns all weights in fixed point.
func (a *axis) whole(round func(float32) int32) []int32 {
	whole := make([]int32, 0, len(a.weights))
	for i := range a.out {
		_, weights := a.of(i)
		for _, w := range weights {
			whole = append(whole, round(w))
		}
	}
	return whole
}
