package convolve

import (
	"cmp"
	"math"
	"sync"

	"gonum.org/v1/gonum/mat"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/fft"
	"halorun/kernels/internal/vec"
)

// Sums describes a filter as round(gain·sum + delta), for its Fourier.
type Sums struct {
	Type        dtype.Type
	Kernel      *mat.Dense
	Gain, Delta float64
	Numbers     dtype.Type // in which gain and delta are applied
	Exact       bool       // the direct sums have no rounding error
	Cost        int        // of the direct sums, in the unit of costOne
}

// Sums returns the filter's sums. It must have a Kernel.
func (f *Filter) Sums() Sums {
	cost := costOne * f.Products() * f.Numbers().Bytes() / 4
	return Sums{f.Type, f.Kernel, f.Gain, f.Delta, dtype.Float64, f.Tolerance() == 0, cost}
}

// Sums returns the sums of the scheme, which has a scaled kernel.
func (s *Scheme) Sums(scaled *mat.Dense) Sums {
	sums := Sums{dtype.Uint8, cmp.Or(s.whole, scaled), s.gain, s.delta, dtype.Float64, s.whole != nil, 4 * costOne * s.Samples() << vec.OneIf(s.Wide)}
	if sums.Exact && !s.Wide {
		sums.Numbers = dtype.Float32
	}
	return sums
}

// Fourier computes Sums by overlap-save. The result is divided into cells, from its top left corner
// on. Each band of a cell is one fft.Block, whose images are the parts of the cell with the samples
// around them.
//
// Sums in float64 are rounded to the least power of two that is more than twice their error. So a sum of 0
// stays 0, and so does each sum that is a multiple of this unit.
type Fourier struct {
	Sums
	fft.Size
	CellWidth, CellHeight int
	precision             dtype.Type
	partWidth             int
	error                 float64 // of a sum, if no sample exceeds 1

	// The transforms of the entries, of their signs, and of the magnitudes of those.
	entries, signs, support func() fft.Spectrum
}

// NewFourier returns the transform with the cheapest blocks for an image, and its cost. It uses
// float32 for 8 bits if the error then stays within a tolerance.
func NewFourier(s Sums, in vec.Shape, tolerance float64) (f *Fourier, cost int) {
	r, c := s.Kernel.Dims()
	squares := 0.0
	for _, v := range s.Kernel.RawMatrix().Data {
		squares += float64(v * v)
	}
	for height := fft.MaxSide / 2; height >= max(r, fft.Lanes); height /= 2 {
		for width := fft.MaxSide; width >= max(c, fft.Lanes); width /= 2 {
			next := Fourier{Sums: s, Width: width, Height: height, partWidth: width - c + 1, CellHeight: height - r + 1}
			roundings := next.Error() * math.Sqrt(squares)
			next.precision, next.error = dtype.Float64, 0x1p-53*roundings
			if s.Type == dtype.Uint8 && 0x1p-24*roundings*vec.White*math.Abs(s.Gain) < tolerance {
				next.precision, next.error = dtype.Float32, 0x1p-24*roundings
				next.Exact = false
			}
			next.CellWidth = next.parts() * next.partWidth
			if f == nil || next.cost(in) < cost {
				f, cost = new(next), next.cost(in)
			}
		}
	}

	spectrum := func(of func(v float64) float64) func() fft.Spectrum {
		return sync.OnceValue(func() fft.Spectrum {
			var kernel mat.Dense
			kernel.Apply(func(_, _ int, v float64) float64 { return of(v) }, s.Kernel)
			return fft.NewSpectrum(&kernel, f.Size, f.precision)
		})
	}
	f.entries = spectrum(func(v float64) float64 { return v })
	f.signs = spectrum(func(v float64) float64 { return float64(cmp.Compare(v, 0)) })
	f.support = spectrum(func(v float64) float64 { return float64(vec.OneIf(v != 0)) })
	return f, cost
}

func (f *Fourier) parts() int { return 16 / f.precision.Bytes() }

// cost is in the unit of costOne. Large blocks leave the cache, and the kernel is one more block.
func (f *Fourier) cost(in vec.Shape) int {
	blocks := ((in.Width-1)/f.CellWidth+1)*((in.Height-1)/f.CellHeight+1) + 1
	ofPoint := 1200 + 200*f.Passes() + 300*max(0, f.Passes()-15) + 100_000/f.Width
	return int(float64(blocks) * float64(f.Width*f.Height*ofPoint) / float64(in.Width*in.Height))
}

// Unit returns the unit of the sums of samples up to a magnitude. Their error is less than it.
func (f *Fourier) Unit(largest float64) float64 {
	_, exponent := math.Frexp(2 * f.error * largest)
	return math.Ldexp(1, exponent)
}

// EqualsDirect reports whether the transform provably gives the samples of the direct sums.
func (f *Fourier) EqualsDirect() bool {
	return f.Exact && f.Unit(f.Type.White()+1) <= lowestBitOf(f.Kernel.RawMatrix().Data)
}

// NewApplier returns the fast path for an image of shape in, whose first column is column left of the
// grid of cells.
func (f *Fourier) NewApplier(in vec.Shape, left int) vec.Applier {
	return vec.ByType(f.Type, newCells[uint8], newCells[uint16], newCells[int16], newCells[float32])(f, in, left)
}
