package kernels

import (
	"math"

	"halorun/kernels/dtype"
)

var _ = register(Definition{
	Name: "unsharp", Order: 24, Label: "Sharpen", Group: groupSmooth, Border: BorderReflect101, keeps: keepsBands,
	Summary: "sharpen with an unsharp mask",
	Doc:     "unsharp mask: v + amount·(v − blurred) for every sample v (GaussianBlur, addWeighted)",
	Params: []Param{
		{Name: "size", Label: "Size", Kind: KindInt, Default: 5, Max: maxGaussian, Odd: true, Usual: Range{1, 51}, Step: 2, Length: true, Doc: "width and height of the blur's kernel; 0 derives it from sigma"},
		{Name: "sigma", Label: "Radius", Kind: KindFloat, Max: 1e4, Usual: Range{0, 20}, Step: 0.5, Length: true, Doc: "standard deviation of the blur in pixels; 0 derives it from the size"},
		{Name: "amount", Label: "Strength", Kind: KindFloat, Default: 1, Max: 100, Usual: Range{0, 5}, Step: 0.1, Doc: "factor for the difference"},
		{Name: "threshold", Label: "Ignored differences", Kind: KindInt, level: spanLevel, Max: 255, Usual: Range{0, 50}, Step: 1, Doc: "differences up to this value are ignored"},
	},
	Check:  checkGaussian,
	notice: func(a Args, _ operand) notice { return narrowWindow("unsharp", "", a) },
	Build: func(a Args, _ int) ([]Op, error) {
		if t := a.Type(); t != dtype.Uint8 {
			return []Op{deepUnsharp{deepGaussian(t, gaussianSize(a), a.Float("sigma")), a.Float("amount"), a.Float("threshold")}}, nil
		}
		blur, err := gaussian(gaussianSize(a), a.Float("sigma"))
		return []Op{newUnsharp(blur, a.Float("amount"), a.Int("threshold"))}, err
	},
})

// unsharp adds the difference between a picture and its blur to the picture.
type unsharp struct {
	*Convolution            // the blur
	weights      [2]float32 // of the original sample and of the blurred sample
	threshold    int
}

func newUnsharp(blur *Convolution, amount float64, threshold int) unsharp {
	return unsharp{blur, [2]float32{float32(1 + amount), float32(-amount)}, threshold}
}

// mix returns the result for a sample v whose blurred value is b. It rounds like OpenCV on
// processors with a fused multiply-add: in float32, where the product with b is rounded and the
// product with v is not.
func (u unsharp) mix(v, b float64) float64 {
	if math.Abs(v-b) <= float64(u.threshold) {
		return v
	}
	product := float32(float64(u.weights[1]) * b)
	sum := float32(math.FMA(float64(u.weights[0]), v, float64(product)))
	return min(max(math.RoundToEven(float64(sum)), 0), 255)
}

// average implements averaging.
func (u unsharp) average() *average {
	a := u.Convolution.average()
	a.finish = u.mix
	a.sharpening.own, a.sharpening.average, a.sharpening.threshold = float64(u.weights[0]), float64(u.weights[1]), float64(u.threshold)
	return a
}

// Reference implements Op.
func (u unsharp) Reference(in Planes) Planes {
	out := u.Convolution.Reference(in)
	for c, plane := range out {
		plane.Apply(func(y, x int, b float64) float64 { return u.mix(in[c].At(y, x), b) }, plane)
	}
	return out
}

// Bind returns the fast path of the blur, followed by mix in place.
func (u unsharp) Bind(in Shape) Applier {
	return &unsharpApplier{
		unsharp: u, blur: u.Convolution.Bind(in), reach: u.InRows(Rows{0, 1}).Len() / 2, mixed: u.table(),
	}
}

// table returns all results of mix, indexed by the blurred sample and then the original sample.
func (u unsharp) table() *[256][256]byte {
	var mixed [256][256]byte
	for b := range mixed {
		for v := range mixed[b] {
			mixed[b][v] = byte(u.mix(float64(v), float64(b)))
		}
	}
	return &mixed
}

type unsharpApplier struct {
	unsharp
	blur  Applier
	reach int // number of input rows above a row of the result
	mixed *[256][256]byte
}

// Apply implements Applier.
func (a *unsharpApplier) Apply(dst, src [][]byte, out Rows) {
	a.blur.Apply(dst, src, out)
	for y, row := range dst {
		a.mixRow(row, src[y+a.reach])
	}
}

// mixRow replaces blurred samples by the results of mix with the original samples of the row.
func (a *unsharpApplier) mixRow(blurred, own []byte) {
	const block = 32
	done := 0
	switch {
	case path >= isaAVX512 && len(blurred) > 0:
		unsharpAVX512(&blurred[0], &own[0], &a.weights, a.threshold, len(blurred))
		return
	case path >= isaAVX2 && len(blurred) >= block:
		done = len(blurred) / block * block
		unsharpAVX2(&blurred[0], &own[0], &a.weights, a.threshold, done)
	}
	a.mixSamples(blurred[done:], own[done:])
}

// mixSamples is the portable mixRow.
func (a *unsharpApplier) mixSamples(blurred, own []byte) {
	own = own[:len(blurred)]
	for i, b := range blurred {
		blurred[i] = a.mixed[b][own[i]]
	}
}

// deepUnsharp is unsharp beyond 8 bits.
type deepUnsharp struct {
	*kernelFilter     // the blur
	amount, threshold float64
}

// mix returns the result for a sample v whose blurred value is b, before rounding.
func (u deepUnsharp) mix(v, b float64) float64 {
	if math.Abs(v-b) <= u.threshold {
		return v
	}
	return float64((1+u.amount)*v) - float64(u.amount*b)
}

// average implements averaging.
func (u deepUnsharp) average() *average {
	a := u.kernelFilter.average()
	a.finish = u.mix
	a.sharpening.own, a.sharpening.average, a.sharpening.threshold = 1+u.amount, -u.amount, u.threshold
	return a
}

// mixError returns an upper limit for the error of mix in float32.
func (u deepUnsharp) mixError() float64 {
	return sumError(precisionOf(false), 4, (1+2*u.amount)*u.largest())
}

// Tolerance implements Approximate. A blurred integer that is off by 1 may cross the threshold.
func (u deepUnsharp) Tolerance() float64 {
	blur := u.kernelFilter.Tolerance()
	if blur > 0 && !u.t.IsFloat() {
		blur = 1 + u.threshold
	}
	return u.amount*blur + u.mixError()
}

// Exact implements Approximate.
func (u deepUnsharp) Exact(in Planes) Planes {
	out := u.kernelFilter.Reference(in)
	for c, plane := range out {
		plane.Apply(func(y, x int, b float64) float64 { return u.mix(in[c].At(y, x), b) }, plane)
	}
	return out
}

// Reference implements Op.
func (u deepUnsharp) Reference(in Planes) Planes { return changed(u.Exact(in), u.t.Nearest) }

// scratchBytes implements scratcher. The blurred strip needs one more buffer.
func (u deepUnsharp) scratchBytes(in Shape) int64 {
	s, _ := u.strips(in)
	return u.kernelFilter.scratchBytes(in) + int64(s.bufferBytes())
}

// Bind returns the fast path of the blur, which mixes each strip while it is in the cache.
func (u deepUnsharp) Bind(in Shape) Applier {
	numbers := dtype.Float32
	if u.mixError() > maxDeepTolerance {
		numbers = dtype.Float64
	}
	mix := finalSums(u.t, numbers, u.t, 1, 0, sumKeeps)
	mix.threshold = numberOf(u.threshold)
	mix.add(0, 0, 1+u.amount)
	mix.add(1, 0, -u.amount)
	a := u.kernelFilter.Bind(in).(*kernelApplier)
	a.mix, a.mixed[1] = mix, a.buffers(1)[0]
	return a
}
