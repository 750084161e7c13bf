package formula

import (
	"math"
	"slices"

	"halorun/kernels/dtype"
)

var nan = math.Float32frombits(dtype.NaNBits)

// Input describes the part of a pixel that belongs to the image or to a partner.
type Input struct {
	Name   string // of a partner
	Type   dtype.Type
	Nodata dtype.Nodata
	Bands  int  // without alpha
	Alpha  bool // follows the bands
}

// samples returns the number of bands with alpha.
func (in Input) samples() int {
	if in.Alpha {
		return in.Bands + 1
	}
	return in.Bands
}

// Program is a formula for pixels that have the samples of an image, and then those of the formula's partners.
//
// A sample of the image is missing if the image has nodata, and the sample has that value or is NaN. A sample
// of a partner is missing if it is NaN or its nodata, or if its alpha is 0.
//
// The result has the image's alpha, from 0 to 1. If the formula HasGuards, transparent samples are missing, and their
// pixel becomes opaque if any of its results is a number.
type Program struct {
	*Formula
	inputs []input
	stride int // bytes in a pixel
}

// input is an Input at its place in a pixel.
type input struct {
	Input
	offset, index int                // of its first sample, in bytes and in samples
	masks         bool               // samples can be missing
	hides         bool               // samples are missing where alpha is 0
	missing       float64            // the nodata value, or NaN if there is none
	marker        dtype.Gap[float32] // keeps valid samples from being rounded to nodata
}

// For returns the Program for an image, which must have the formula's Bands.
func (f *Formula) For(image Input) *Program {
	p, index := &Program{Formula: f}, 0
	for i, given := range append([]Input{image}, f.partners...) {
		in := input{Input: given, offset: p.stride, index: index, missing: math.NaN(), marker: dtype.Gap[float32]{Value: nan}}
		in.hides = in.Alpha && (i > 0 || f.HasGuards())
		in.masks = in.hides || i > 0 && in.Type.IsFloat()
		if v, ok := in.Nodata.In(in.Type); ok {
			in.masks, in.missing = true, v
		}
		if in.missing == in.missing && !in.Type.Computes() {
			in.marker, _ = dtype.GapOf[float32](in.Nodata.For(dtype.Float32))
		}
		p.inputs = append(p.inputs, in)
		p.stride, index = p.stride+in.samples()*in.Type.Bytes(), index+in.samples()
	}
	return p
}

// rounded returns a sample as float32, or NaN if it is nodata. A valid sample is never rounded to nodata.
func (in *input) rounded(v float64) float32 {
	switch {
	case v == in.missing:
		return nan
	case float32(v) == in.marker.Value:
		return in.marker.Other
	}
	return float32(v)
}

// Channels returns the number of samples in a pixel of the result, with alpha.
func (p *Program) Channels() int {
	return Input{Bands: len(p.outputs), Alpha: p.inputs[0].Alpha}.samples()
}

// Rounds returns the first type of samples that the program makes float32, and that operations do not compute with.
// It returns 0 if there is none.
func (p *Program) Rounds() dtype.Type {
	for _, s := range slices.Concat(p.outputs...) {
		if t := p.inputs[s.input].Type; s.band >= 0 && !s.exact && !t.Computes() {
			return t
		}
	}
	return 0
}

// Pixel computes one pixel of an image without alpha and partners, as simply as possible. Missing
// results are NaN.
func (f *Formula) Pixel(out, in []float64, nodata dtype.Nodata) {
	f.For(Input{Type: dtype.Float32, Nodata: nodata, Bands: len(in)}).Pixel(out, in)
}

// Pixel computes one pixel as simply as possible. Missing results are NaN.
func (p *Program) Pixel(out, in []float64) {
	anyNumber := false
	for c, steps := range p.outputs {
		var stack []value
		for _, s := range steps {
			v := value{number: float64(s.number)}
			if s.band >= 0 {
				v = p.inputs[s.input].value(in, s)
			} else if s.function != nil {
				rest := len(stack) - s.function.arguments
				v, stack = s.function.of(stack[rest:]), stack[:rest]
			}
			stack = append(stack, v)
		}
		out[c] = stack[0].orNaN()
		anyNumber = anyNumber || out[c] == out[c]
	}
	if image := &p.inputs[0]; image.Alpha {
		out[len(p.outputs)] = float64(image.opacity(in[image.Bands], anyNumber))
	}
}

// opacity returns the alpha of a result for that of the image. anyNumber says that not all its bands are NaN.
func (in *input) opacity(alpha float64, anyNumber bool) float32 {
	if in.hides && anyNumber && float32(alpha) == 0 {
		return 1
	}
	return float32(1 / in.Type.White() * alpha)
}

// value is a result in Program.Pixel.
type value struct {
	number  float64
	missing bool
}

func (v value) orNaN() float64 {
	if v.missing {
		return math.NaN()
	}
	return v.number
}

// value returns the band of a step among the samples of a pixel.
func (in *input) value(pixel []float64, s step) value {
	sample := pixel[in.index+s.band]
	v := value{number: float64(in.rounded(sample))}
	v.missing = in.masks && v.number != v.number || in.hides && float32(pixel[in.index+in.Bands]) == 0
	if s.exact {
		v.number = sample
	}
	return v
}

// of returns the result of the function.
func (f *function) of(arguments []value) (v value) {
	var a [3]float64
	for i, argument := range arguments {
		a[i], v.missing = argument.orNaN(), v.missing || argument.missing
	}
	v.number = float64(float32(f.one(a[0], a[1], a[2])))
	if f.guard {
		v.missing = v.number != v.number
	}
	return v
}
