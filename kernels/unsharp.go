package kernels

import (
	"math"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/convolve"
	"halorun/kernels/internal/vec"
)

var _ = register(Definition{
	Name: "unsharp", Order: 24, Label: "Sharpen", Group: groupSmooth, Border: BorderReflect101, keeps: keepsBands,
	Summary: "sharpen a photograph with an unsharp mask",
	Doc:     "unsharp mask: v + amount·(v − blurred) for every sample v (GaussianBlur, addWeighted)",
	advised: "unsharp:sigma=1,amount=0.7",
	Params: []Param{
		{Name: "size", Label: "Size", Kind: KindInt, Default: 5, Max: maxGaussian, Odd: true, Usual: Range{1, 51}, Step: 2, Length: true, Doc: "width and height of the blur's kernel; 0, the default with sigma, derives it from that"},
		{Name: "sigma", Label: "Radius", Kind: KindFloat, Max: 1e4, Usual: Range{0, 20}, Step: 0.5, Length: true, Doc: "standard deviation of the blur in pixels; 0 derives it from the size"},
		{Name: "amount", Label: "Strength", Kind: KindFloat, Default: 1, Max: 100, Usual: Range{0, 5}, Step: 0.1, Doc: "factor for the difference"},
		{Name: "threshold", Label: "Ignored differences", Kind: KindInt, level: spanLevel, Max: 255, Usual: Range{0, 50}, Step: 1, Doc: "differences up to this value are ignored"},
	},
	defaults: sizeFromSigma,
	Check:    checkGaussian,
	notice:   func(a Args, _ operand) surprise { return narrowWindow("unsharp", "", a) },
	Build: func(a Args, _ int) ([]Op, error) {
		if t := a.Type(); t != dtype.Uint8 {
			return []Op{deepUnsharp{deepGaussian(t, gaussianSize(a), a.Float("sigma")), a.Float("amount"), a.Float("threshold")}}, nil
		}
		blur, err := gaussian(gaussianSize(a), a.Float("sigma"))
		return []Op{unsharp{blur, convolve.NewUnsharpMask(a.Float("amount"), a.Int("threshold"))}}, err
	},
})

// unsharp adds the difference between an image and its blur to the image.
type unsharp struct {
	*Convolution // the blur
	convolve.UnsharpMask
}

// average implements averaging.
func (u unsharp) average() *convolve.Average {
	a := u.Convolution.average()
	a.Finish = u.Mix
	a.Sharpening.Own, a.Sharpening.Average, a.Sharpening.Threshold = float64(u.Weights[0]), float64(u.Weights[1]), float64(u.Threshold)
	return a
}

// Reference implements Op.
func (u unsharp) Reference(in Planes) Planes {
	out := u.Convolution.Reference(in)
	for c, plane := range out {
		plane.Apply(func(y, x int, b float64) float64 { return u.Mix(in[c].At(y, x), b) }, plane)
	}
	return out
}

// Bind returns the fast path of the blur, followed by mix in place.
func (u unsharp) Bind(in Shape) Applier {
	return &unsharpApplier{
		blur: u.Convolution.Bind(in), reach: u.InRows(Rows{0, 1}).Len() / 2, table: u.Table(),
	}
}

type unsharpApplier struct {
	blur  Applier
	reach int // number of input rows above a row of the result
	table convolve.UnsharpTable
}

// Apply implements Applier.
func (a *unsharpApplier) Apply(dst, src [][]byte, out Rows) {
	a.blur.Apply(dst, src, out)
	for y, row := range dst {
		a.table.MixRow(row, src[y+a.reach])
	}
}

// deepUnsharp is the unsharp mask for 16 bits and float32.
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
func (u deepUnsharp) average() *convolve.Average {
	a := u.kernelFilter.average()
	a.Finish = u.mix
	a.Sharpening.Own, a.Sharpening.Average, a.Sharpening.Threshold = 1+u.amount, -u.amount, u.threshold
	return a
}

// mixError returns an upper limit for the error of mix in float32.
func (u deepUnsharp) mixError() float64 {
	return convolve.SumError(convolve.PrecisionOf(false), 4, (1+2*u.amount)*u.Largest())
}

// Tolerance implements Approximate. A blurred integer that is off by 1 may cross the threshold.
func (u deepUnsharp) Tolerance() float64 {
	blur := u.kernelFilter.Tolerance()
	if blur > 0 && !u.Type.IsFloat() {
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
func (u deepUnsharp) Reference(in Planes) Planes { return changed(u.Exact(in), u.Type.Nearest) }

// scratchBytes implements scratcher. The blurred strip needs one more buffer.
func (u deepUnsharp) scratchBytes(in Shape) int64 {
	s, _ := u.Strips(vec.Shape(in))
	return u.kernelFilter.scratchBytes(in) + int64(s.BufferBytes())
}

// Bind returns the fast path of the blur, which mixes each strip while it is in the cache.
func (u deepUnsharp) Bind(in Shape) Applier {
	numbers := dtype.Float32
	if u.mixError() > convolve.MaxDeepTolerance {
		numbers = dtype.Float64
	}
	return fastPath{u.NewApplier(vec.Shape(in)).Sharpening(numbers, u.amount, u.threshold)}
}
