package kernels

import (
	"math"
	"slices"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/convolve"
	"halorun/kernels/internal/vec"
)

var _ = register(Definition{
	Name: "box", Order: 21, Label: "Box blur", Group: groupSmooth, Border: BorderReflect101, keeps: keepsUnits,
	Short:   "SIZE",
	Summary: "blur with the mean of a square",
	Doc:     "mean of a square; the time does not depend on its size (blur)",
	Params: []Param{
		{Name: "size", Label: "Size", Kind: KindInt, Default: 5, Min: 1, Max: 1023, Odd: true, Usual: Range{1, 101}, Step: 2, Length: true, Doc: "width and height of the square"},
		sizeZParam(1023),
	},
	alongZ: hasSizeZ,
	Build: func(a Args, bands int) ([]Op, error) {
		size := a.Int("size")
		if hasSizeZ(a) {
			square := boxFor(dtype.Float32, bands, size)
			return []Op{newCuboidMean(a.Pixel(), square, equalWeights(size), equalWeights(a.Int("size-z")))}, nil
		}
		return []Op{boxFor(a.Type(), bands, size)}, nil
	},
})

// equalWeights returns n weights that add up to 1.
func equalWeights(n int) []float64 { return slices.Repeat([]float64{1 / float64(n)}, n) }

// boxFor returns the fastest op for the mean of squares.
func boxFor(t dtype.Type, bands, size int) Op {
	const (
		small  = 7   // up to this size, adding up all samples is fastest
		alike  = 127 // up to this size, float32 and float64 round means of 8 bits alike
		fits32 = 181 // up to this size, sums of 16-bit samples fit into an int32
	)
	running, side := boxFilter{size, t}, slices.Repeat([]float64{1}, size)
	f := separable(t, convolve.Term{Column: side, Row: side})
	f.Gain, f.Mean = running.scale(), true
	switch {
	case t == dtype.Uint8 && (vec.IsGreyOrRGB(bands) || (bands <= 4 && size <= alike)),
		t.Bytes() == 2 && bands <= 4 && small <= size && size <= fits32:
		return running
	case size <= small:
		return f
	}
	return largeBox{f, size}
}

// boxFilter returns the mean of the size × size samples around each sample. Their sum fits into 32
// bits. As in OpenCV 4.6, the division uses float32, except for the remaining samples of a row
// after groups of eight, which use float64 if they have 8 bits.
type boxFilter struct {
	size int
	t    dtype.Type
}

func (b boxFilter) OutShape(in Shape) Shape { return in }
func (b boxFilter) InRows(out Rows) Rows    { return out.Grow(b.size / 2) }
func (b boxFilter) beside() int             { return b.size / 2 }
func (b boxFilter) Border() Border          { return BorderReflect101 }
func (b boxFilter) keepsRows() int          { return 4 + 1 } // of column sums with 32 bits, and one row of zeros

// average implements averaging.
func (b boxFilter) average() *convolve.Average {
	side := equalWeights(b.size)
	return &convolve.Average{Terms: []convolve.Term{{Column: side, Row: side}}}
}

// scale returns the factor that turns a sum into a mean.
func (b boxFilter) scale() float64 { return 1 / float64(b.size*b.size) }

// Reference implements Op.
func (b boxFilter) Reference(in Planes) Planes {
	h, w := in[0].Dims()
	r := b.size / 2
	return eachSample(in, func(c, y, x int) float64 {
		sum := 0.0
		for i := y - r; i <= y+r; i++ {
			for j := x - r; j <= x+r; j++ {
				sum += in[c].At(BorderReflect101.At(i, h), BorderReflect101.At(j, w))
			}
		}
		mean := sum * b.scale()
		if b.t != dtype.Uint8 || x*len(in)+c < convolve.BoxEighths(w*len(in)) {
			mean = float64(float32(sum) * float32(b.scale()))
		}
		return math.RoundToEven(mean)
	})
}

func (b boxFilter) Bind(in Shape) Applier {
	return fastPath{vec.ByType(b.t, convolve.NewBox[uint8], convolve.NewBox[uint16], convolve.NewBox[int16], nil)(b.size, vec.Shape(in))}
}

// largeBox is a mean of squares whose time hardly depends on their size.
type largeBox struct {
	*kernelFilter
	size int
}

// numbers returns the type in which the sums of columns of integers are exact.
func (b largeBox) numbers() dtype.Type {
	if b.size > 255 {
		return dtype.Float64
	}
	return dtype.Float32
}

// samples implements sampler.
func (b largeBox) samples() int { return 8 + b.size/convolve.LargeBoxRows }

// Tolerance implements Approximate.
func (b largeBox) Tolerance() float64 {
	return convolve.SumError(convolve.PrecisionOf(false), convolve.BoxRoundings+b.size*vec.OneIf(b.Type.IsFloat()), b.Largest())
}

// levels returns the number of levels of partial sums. The first has the sums of columns, and each
// further level adds up convolve.BoxRadix sums of the level before it.
func (b largeBox) levels() int {
	n := 1
	for count := b.size; count >= 2*convolve.BoxRadix; count /= convolve.BoxRadix {
		n++
	}
	return n
}

// ends returns the number of buffers for the ends of groups: one for each row of a block.
func (b largeBox) ends() int {
	return min(b.size, max(convolve.LargeBoxRows, b.size/8)) * vec.OneIf(b.Type.IsFloat())
}

func (b largeBox) strips(in Shape) convolve.Strips {
	return convolve.NewStrips(vec.Shape(in), b.Type, b.numbers(), b.size/2, convolve.StripNumbers, 4*b.size)
}

// scratchBytes implements scratcher.
func (b largeBox) scratchBytes(in Shape) int64 {
	s := b.strips(in)
	return int64(b.ends()+1+b.levels()) * int64(s.BufferBytes())
}

// Bind implements Op.
func (b largeBox) Bind(in Shape) Applier {
	return fastPath{convolve.NewLargeBox(b.strips(in), b.size, b.ends(), b.levels(), b.Gain)}
}
