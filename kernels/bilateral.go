package kernels

import (
	"math"

	"halorun/internal/portable"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/bilateral"
	"halorun/kernels/internal/convolve"
	"halorun/kernels/internal/vec"
)

var _ = register(Definition{
	Name: "bilateral", Order: 23, Label: "Smooth surfaces", Group: groupSmooth,
	Border: BorderReflect101, ownNodata: true, keeps: keepsUnits,
	Summary: "smooth surfaces, and keep edges",
	Doc:     "smooths but keeps edges: mean over a disc, weighted by distance and similarity (bilateralFilter, ±1 of OpenCV)",
	Params: []Param{
		{Name: "d", Label: "Size", Kind: KindInt, Default: 9, Min: 1, Max: 63, Odd: true, Usual: Range{3, 25}, Step: 2, Length: true, Doc: "diameter of the disc; 1 means 3"},
		{Name: "color", Label: "Difference of colours", Kind: KindFloat, level: spanLevel, Default: 75, Min: 0.1, Max: 1e4, Usual: Range{1, 200}, Step: 1, Doc: "standard deviation of differences, summed over red, green and blue"},
		{Name: "space", Label: "Distance", Kind: KindFloat, Default: 75, Min: 0.1, Max: 1e4, Usual: Range{1, 200}, Step: 1, Length: true, Doc: "standard deviation of distances in pixels"},
	},
	Build: func(a Args, channels int) ([]Op, error) {
		radius := max(1, a.Int("d")/2)
		p, colour, space := a.Pixel(), a.Float("color"), a.Float("space")
		switch {
		case p.Type == dtype.Uint8 && vec.IsGreyOrRGB(channels) && p.Nodata == "":
			return []Op{&byteBilateral{bilateral.NewByteFilter(radius, colour, space, channels)}}, nil
		case p.Type == dtype.Uint8 && channels == 1:
			colour /= 3 // a grey difference counts like the same difference in three bands
		}
		f := bilateral.FloatFilter{Type: p.Type, Nodata: p.Nodata, Radius: radius, Bands: channels, Colour: colour, Space: space}
		return []Op{floatBilateral{f}}, nil
	},
})

// byteBilateral is the op for grey or RGB of 8 bits without nodata.
type byteBilateral struct{ *bilateral.ByteFilter }

// samples implements sampler.
func (b *byteBilateral) samples() int { return len(b.Taps) }

func (b *byteBilateral) OutShape(in Shape) Shape { return in }
func (b *byteBilateral) InRows(out Rows) Rows    { return out.Grow(b.Radius) }
func (b *byteBilateral) beside() int             { return b.Radius }
func (b *byteBilateral) Border() Border          { return BorderReflect101 }

// Reference implements Op.
func (b *byteBilateral) Reference(in Planes) Planes {
	h, w := in[0].Dims()
	out := newPlanes(len(in), h, w)
	sums := make([]float32, len(in))
	for y := range h {
		for x := range w {
			clear(sums)
			total := float32(0)
			for _, t := range b.Taps {
				i, j := BorderReflect101.At(y+int(t.Dy), h), BorderReflect101.At(x+int(t.Dx), w)
				distance := 0.0
				for _, plane := range in {
					distance += math.Abs(plane.At(i, j) - plane.At(y, x))
				}
				weight := t.Weight * b.Colour[int(distance)]
				total += weight
				for c, plane := range in {
					sums[c] = bilateral.MultiplyAdd(float32(plane.At(i, j)), weight, sums[c])
				}
			}
			for c, sum := range sums {
				mean := sum / total
				if len(in) > 1 {
					mean = sum * (1 / total)
				}
				out[c].Set(y, x, math.RoundToEven(float64(mean)))
			}
		}
	}
	return out
}

func (b *byteBilateral) Bind(in Shape) Applier {
	return fastPath{b.NewApplier(vec.Shape(in))}
}

// floatBilateral is the op for all other images.
type floatBilateral struct{ bilateral.FloatFilter }

func (b floatBilateral) OutShape(in Shape) Shape { return in }
func (b floatBilateral) InRows(out Rows) Rows    { return out.Grow(b.Radius) }
func (b floatBilateral) beside() int             { return b.Radius }
func (b floatBilateral) Border() Border          { return BorderReflect101 }
func (b floatBilateral) samples() int            { return 1 + len(bilateral.Disc(b.Radius))/b.Type.Bytes() }

// Tolerance implements Approximate. It allows for the errors of the sums and of the weights.
func (b floatBilateral) Tolerance() float64 {
	return convolve.SumError(convolve.PrecisionOf(false), 2*len(bilateral.Disc(b.Radius))+8*b.Bands+32, 2*b.Type.White())
}

// Exact implements Approximate, for finite samples.
func (b floatBilateral) Exact(in Planes) Planes {
	h, w := in[0].Dims()
	out, taps, sums := newPlanes(len(in), h, w), bilateral.Disc(b.Radius), make([]float64, len(in))
	for y := range h {
		for x := range w {
			clear(sums)
			total := 0.0
			for _, t := range taps {
				i, j := BorderReflect101.At(y+int(t.Dy), h), BorderReflect101.At(x+int(t.Dx), w)
				difference := 0.0
				for _, plane := range in {
					difference += math.Abs(plane.At(i, j)-plane.At(y, x)) / b.Colour
				}
				weight := portable.Exp(-(difference*difference + t.Squared()/(b.Space*b.Space)) / 2)
				total += weight
				for c, plane := range in {
					sums[c] += weight * plane.At(i, j)
				}
			}
			for c, sum := range sums {
				out[c].Set(y, x, sum/total)
			}
		}
	}
	return out
}

// Reference implements Op.
func (b floatBilateral) Reference(in Planes) Planes { return changed(b.Exact(in), b.Type.Nearest) }

// scratchBytes implements scratcher.
func (b floatBilateral) scratchBytes(in Shape) int64 { return b.Memory(vec.Shape(in)) }

// Bind implements Op.
func (b floatBilateral) Bind(in Shape) Applier {
	return fastPath{b.NewApplier(vec.Shape(in))}
}
