package resize

import (
	"math"
	"sync"

	"halorun/kernels/internal/vec"
)

// Axis describes one side of a resized image: sample i of the result is a weighted sum of the
// input's samples first[i], first[i]+1, … Samples outside the input are those of its edge.
//
// All weights and positions are computed as OpenCV 4.6 does it, on every processor: conversions to
// float32 and float64 round each product, so that compilers do not fuse it with a sum.
type Axis struct {
	In, Out int
	// Position x of the result lies at scale·x + shift of the input, both from the edge.
	Scale, Shift float64
	First        []int
	Ends         []int // the weights of sample i are weights[ends[i]:ends[i+1]]
	Weights      []float32
	prepare      func(i int) // computes the weights of sample i; nil if all are known
}

// onDemand returns a function that ensures that do has run once for a number below n. The launcher then
// computes no weights, and each rank only those of its own rows.
func onDemand(n int, do func(i int)) (ensure func(i int)) {
	done := make([]sync.Once, n)
	return func(i int) { done[i].Do(func() { do(i) }) }
}

// NewAxis returns an Axis from in to out samples, still without weights.
func NewAxis(in, out int) *Axis {
	return &Axis{In: in, Out: out, Scale: Step(in, out), First: make([]int, 0, out), Ends: append(make([]int, 0, out+1), 0)}
}

// Add appends a sample of the result, with the weights of the input's samples from first on.
func (a *Axis) Add(first int, weights ...float32) {
	a.First = append(a.First, first)
	a.Weights = append(a.Weights, weights...)
	a.Ends = append(a.Ends, len(a.Weights))
}

// Of returns the first input sample of sample i, and its weights.
func (a *Axis) Of(i int) (first int, weights []float32) {
	if a.prepare != nil {
		a.prepare(i)
	}
	return a.First[i], a.Weights[a.Ends[i]:a.Ends[i+1]]
}

// Inside returns the input sample that stands for sample i, which may be outside.
func (a *Axis) Inside(i int) int { return min(max(i, 0), a.In-1) }

// Reach returns the range of input samples of the results out.
func (a *Axis) Reach(out vec.Span) vec.Span {
	if out.Len() == 0 {
		return vec.Span{}
	}
	last := out.Hi - 1
	return vec.Span{Lo: a.Inside(a.First[out.Lo]), Hi: a.Inside(a.First[last]+a.Taps(last)-1) + 1}
}

// Taps returns the number of weights of sample i.
func (a *Axis) Taps(i int) int { return a.Ends[i+1] - a.Ends[i] }

// positions calls add for each sample of a result, with the input sample before its centre and the
// distance from there.
func (s Scaling) positions(add func(left int, part float32)) {
	for i := range s.Out {
		at := float32(min(s.at(float64(i)+0.5), float64(s.In)) - 0.5)
		left := math.Floor(float64(at))
		add(int(left), at-float32(left))
	}
}

// LinearAxis weighs the two samples around the centre. clamped is for the horizontal axis: a
// position beyond the centre of the first or last sample then gives that sample all the weight.
func LinearAxis(s Scaling, clamped bool) *Axis {
	a := s.Axis()
	s.positions(func(left int, part float32) {
		if clamped && (left < 0 || left >= s.In-1) {
			left, part = a.Inside(left), 0
		}
		a.Add(left, 1-part, part)
	})
	return a
}

// EnlargingAxis returns the axis of filter area if a side grows.
func EnlargingAxis(in, out int, clamped bool) *Axis {
	a := NewAxis(in, out)
	f, inverse := Step(in, out), float64(out)/float64(in)
	for i := range out {
		left := int(math.Floor(float64(i) * f))
		part := float32(float64(i+1) - float64(float64(left+1)*inverse))
		if part <= 0 || clamped && left >= in-1 {
			part = 0
		} else {
			part -= float32(math.Floor(float64(part)))
		}
		a.Add(a.Inside(left), 1-part, part)
	}
	return a
}

// CubicAxis weighs the four samples around the centre with Keys' cubic kernel.
func CubicAxis(s Scaling) *Axis {
	a := s.Axis()
	const k = -0.75
	s.positions(func(left int, t float32) {
		u, w := t+1, 1-t
		outer := float32(float32(float32(float32(k*u)-5*k)*u)+8*k) * u
		near := func(d float32) float32 {
			return float32(float32(float32(float32((k+2)*d)-(k+3))*d)*d) + 1
		}
		w0, w1, w2 := float32(outer)-4*k, near(t), near(w)
		a.Add(left-1, w0, w1, w2, 1-w0-w1-w2)
	})
	return a
}

// Lanczos4Axis weighs the eight samples around the centre with a Lanczos window.
func Lanczos4Axis(s Scaling) *Axis {
	a := s.Axis()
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
		a.Add(left-3, w[:]...)
	})
	return a
}

// CellAxis returns the axis of filter area if both sides shrink: each sample of the result covers a cell of
// the input. Parts of up to a thousandth of a sample are left out.
func CellAxis(s Scaling) *Axis {
	if s.Given {
		return overlapAxis(s)
	}
	a, in, f := s.Axis(), s.In, s.Step
	var w []float32
	for i := range s.Out {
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
		a.Add(start, w...)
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
func (a *Axis) fixed(round func(float32) int32) windows {
	taps := 1
	for i := range a.Out {
		taps = max(taps, a.Taps(i))
	}
	w := windows{taps: min(taps, a.In), first: make([]int32, a.Out)}
	w.weights = make([]int32, w.taps*a.Out)
	for i := range a.Out {
		first, weights := a.Of(i)
		start := min(max(first, 0), a.In-w.taps)
		w.first[i] = int32(start)
		for j, v := range weights {
			w.weights[i*w.taps+a.Inside(first+j)-start] += round(v)
		}
	}
	return w
}

// ElevenBits returns a weight in fixed point with 11 bits after the point.
func ElevenBits(w float32) int32 { return int32(math.RoundToEven(float64(w * 2048))) }

// whole returns all weights in fixed point.
func (a *Axis) whole(round func(float32) int32) []int32 {
	whole := make([]int32, 0, len(a.Weights))
	for i := range a.Out {
		_, weights := a.Of(i)
		for _, w := range weights {
			whole = append(whole, round(w))
		}
	}
	return whole
}

// AddMirrored appends a sample of the result. Input samples beyond an edge are mirrored.
func (a *Axis) AddMirrored(first int, weights ...float32) {
	from, to := a.In, 0
	for j := range weights {
		i := vec.Reflect(first+j, a.In)
		from, to = min(from, i), max(to, i+1)
	}
	folded := make([]float32, to-from)
	for j, w := range weights {
		folded[vec.Reflect(first+j, a.In)-from] += w
	}
	a.Add(from, folded...)
}

// Covered returns the input samples on which sample i lies, or the one at its middle if it is smaller.
func (a *Axis) Covered(i int) vec.Span {
	const sliver = 1e-3 // smaller parts of a sample do not count
	from := float64(a.Scale*float64(i)) + a.Shift
	if a.Scale < 1 {
		at := a.Inside(int(math.Floor(from + a.Scale/2 - float64(sliver*a.Scale))))
		return vec.Span{Lo: at, Hi: at + 1}
	}
	return vec.Span{Lo: a.Inside(int(math.Floor(from + sliver))), Hi: a.Inside(int(math.Ceil(from+a.Scale-sliver))-1) + 1}
}

// Covering returns a copy of the axis in which every input sample that a result covers has at least
// a tiny weight. A shrinking filter may skip some of these samples. With the copy, a result still
// gets a value if the skipped samples are the only valid ones.
func (a *Axis) Covering() *Axis {
	const tiny = 0x1p-30
	wide := NewAxis(a.In, a.Out)
	var all []float32
	for i := range a.Out {
		covered := a.Covered(i)
		reach := a.Reach(vec.Span{Lo: i, Hi: i + 1}).Hull(covered)
		all = append(all[:0], make([]float32, reach.Len())...)
		first, weights := a.Of(i)
		for j, w := range weights {
			all[a.Inside(first+j)-reach.Lo] += w
		}
		for j := covered.Lo; j < covered.Hi; j++ {
			all[j-reach.Lo] = max(all[j-reach.Lo], tiny)
		}
		wide.Add(reach.Lo, all...)
	}
	return wide
}

// Part returns the axis for some samples of the result, and the input samples from which it counts.
func (a *Axis) Part(out vec.Span) (*Axis, vec.Span) {
	in := a.Reach(out)
	part := NewAxis(in.Len(), out.Len())
	for i := out.Lo; i < out.Hi; i++ {
		first, weights := a.Of(i)
		part.Add(first-in.Lo, weights...)
	}
	return part, in
}
