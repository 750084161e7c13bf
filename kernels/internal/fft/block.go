package fft

import (
	"math"
	"math/bits"

	"gonum.org/v1/gonum/mat"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

// Size is that of a Block. Both sides are powers of two, from Lanes to MaxSide.
type Size struct{ Width, Height int }

// Bytes returns the memory of a Block, and that of a Spectrum.
func (s Size) Bytes() int { return (s.Width + Lanes) * s.Height / Lanes * vec.SizeOf[Point]() }

// Passes returns the binary logarithm of the number of points.
func (s Size) Passes() int { return bits.TrailingZeros(uint(s.Width * s.Height)) }

// Error returns an upper limit for the error of each sum, in roundings, if neither a sample nor the
// kernel's Frobenius norm exceeds 1. It is theorem 5.1 of Percival, Rapid multiplication modulo the
// sum and difference of highly composite numbers (2003).
func (s Size) Error() float64 { return float64(14*s.Passes()) * math.Sqrt(float64(2*s.Width*s.Height)) }

// Block holds two real images as the parts of a complex one, or four in single precision.
// Each of its lines has Lanes rows.
type Block struct {
	Size
	Precision
	points, column []Point
}

func newPoints(bytes int) []Point { return dtype.View[Point](vec.Aligned(bytes)) }

// NewBlock returns a block of zeros.
func NewBlock(s Size, numbers dtype.Type) *Block {
	return &Block{s, In(numbers), newPoints(s.Bytes()), newPoints(s.Height * vec.SizeOf[Point]())}
}

// stride keeps the points of a column from competing for the same lines of the cache.
func (b *Block) stride() int { return b.Width + Lanes }

// Line returns the line that has row y, in lane y%Lanes.
func (b *Block) Line(y int) []Point { return b.points[y/Lanes*b.stride():][:b.Width] }

// Spectrum is the transform of a kernel, column by column.
type Spectrum []Point

// NewSpectrum transforms a kernel for blocks of a size.
func NewSpectrum(kernel *mat.Dense, s Size, numbers dtype.Type) Spectrum {
	rows, _ := kernel.Dims()
	b, all := NewBlock(Size{s.Width, (rows + Lanes - 1) / Lanes * Lanes}, dtype.Float64), newPoints(s.Bytes())
	for y := range rows {
		for x, v := range kernel.RawRowView(y) {
			b.Line(y)[x][0][y%Lanes] = v / float64(s.Width*s.Height)
		}
	}
	for y := 0; y < rows; y += Lanes {
		b.Forward(b.Line(y))
	}
	for x := 0; x < s.Width; x += Lanes {
		b.forwardDown(all[x/Lanes*s.Height:][:s.Height], x)
	}
	if numbers == dtype.Float32 {
		toSingle(Numbers(all))
	}
	return all
}

func (b *Block) forwardDown(column []Point, x int) {
	transpose(column, Lanes, b.points[x:], b.stride(), b.Height/Lanes)
	b.Forward(column)
}

// Correlate computes Σ kernel(i, j)·block(y+i, x+j) for the first rows, where indexes wrap around.
// load fills the line of row y, and store gets its sums while they are in the cache.
func (b *Block) Correlate(kernel Spectrum, rows int, load, store func(y int, line []Point)) {
	for y := 0; y < b.Height; y += Lanes {
		load(y, b.Line(y))
		b.Forward(b.Line(y))
	}
	for x := 0; x < b.Width; x += Lanes {
		b.forwardDown(b.column, x)
		b.multiply(&b.column[0][0][0], &kernel[x/Lanes*b.Height][0][0], b.Height)
		b.Inverse(b.column)
		transpose(b.points[x:], b.stride(), b.column, Lanes, (rows+Lanes-1)/Lanes)
	}
	for y := 0; y < rows; y += Lanes {
		b.Inverse(b.Line(y))
		store(y, b.Line(y))
	}
}
