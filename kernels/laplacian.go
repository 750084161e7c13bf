package kernels

import (
	"gonum.org/v1/gonum/mat"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/convolve"
)

var _ = register(Definition{
	Name: "laplacian", Order: 52, Label: "Laplacian", Group: groupEdges, Border: BorderReflect101, eachBand: true, keeps: keepsBands,
	Summary: "second derivative",
	Doc:     "converts colours to grey, then computes the absolute value of the Laplacian, saturated (Laplacian, convertScaleAbs)",
	Params: []Param{
		{Name: "size", Label: "Size", Kind: KindInt, Default: 1, Min: 1, Max: 7, Odd: true, Usual: Range{1, 7}, Step: 2, Length: true, Doc: "width and height of the kernel; 1 means the 3 × 3 kernel of sketch"},
	},
	Build: func(a Args, channels int) ([]Op, error) {
		size := a.Int("size")
		if a.Type() != dtype.Uint8 && size > 3 {
			second, smooth := derivativeWeights(size, 2), derivativeWeights(size, 0)
			f := separable(a.Type(), convolve.TermOf(convolve.Outer{Column: second, Row: smooth}, 1),
				convolve.TermOf(convolve.Outer{Column: smooth, Row: second}, 1))
			f.Abs, f.Zeros = true, true
			return inGray(a, channels, f), nil
		}
		op, err := wholeFilter(a.Type(), laplacianKernel(size), true)
		return inGray(a, channels, op), err
	},
})

// laplacianKernel returns OpenCV's kernel. From size 3 on, it is the sum of both second
// derivatives, each smoothed in the other direction.
func laplacianKernel(size int) *mat.Dense {
	if size == 1 {
		return mat.NewDense(3, 3, []float64{
			0, 1, 0,
			1, -4, 1,
			0, 1, 0,
		})
	}
	second, smooth := derivativeWeights(size, 2), derivativeWeights(size, 0)
	var sum mat.Dense
	sum.Add(convolve.Outer{Column: second, Row: smooth}, convolve.Outer{Column: smooth, Row: second})
	return &sum
}
