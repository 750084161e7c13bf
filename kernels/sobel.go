package kernels

import (
	"gonum.org/v1/gonum/mat"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/convolve"
)

var _ = register(Definition{
	Name: "sobel", Order: 50, Label: "Sobel", Group: groupEdges, Border: BorderReflect101, eachBand: true, keeps: keepsBands,
	Summary: "first derivative along x or y (Sobel)",
	Doc:     "converts colours to grey, then computes the absolute value of Sobel's derivative, saturated (Sobel, convertScaleAbs)",
	Params: []Param{
		derivativeAxis,
		{Name: "size", Label: "Size", Kind: KindInt, Default: 3, Min: 3, Max: 7, Odd: true, Usual: Range{3, 7}, Step: 2, Length: true, Doc: "width and height of the kernel"},
	},
	Build: func(a Args, channels int) ([]Op, error) {
		size := a.Int("size")
		return derivative(a, channels, derivativeWeights(size, 1), derivativeWeights(size, 0))
	},
})

var derivativeAxis = Param{
	Name: "axis", Label: "Direction", Kind: KindChoice, Text: "x", Choices: []string{"x", "y"}, Doc: "x shows vertical edges, y shows horizontal edges",
}

// derivative returns the op that convolves a grey image with the weights along the axis and
// across it, and takes the absolute value.
func derivative(a Args, channels int, along, across []int) ([]Op, error) {
	kernel := convolve.Outer{Column: across, Row: along}
	if a.Text("axis") == "y" {
		kernel = convolve.Outer{Column: along, Row: across}
	}
	if a.Type() != dtype.Uint8 {
		f := separable(a.Type(), convolve.TermOf(kernel, 1))
		f.Abs, f.Zeros = true, len(along) > 5 && a.Text("axis") == "x"
		return inGray(a, channels, f), nil
	}
	op, err := NewConvolution(mat.DenseCopyOf(kernel), 0, true)
	return inGray(a, channels, op), err
}

// derivativeWeights returns the kernel that smooths (order 0) or takes the derivative of the given
// order, as OpenCV's getDerivKernels does. For order 0 these are the binomial coefficients.
func derivativeWeights(size, order int) []int {
	weights := []int{1}
	for len(weights) < size {
		next := make([]int, len(weights)+1)
		sign := 1
		if len(weights) >= size-order {
			sign = -1
		}
		for i, w := range weights {
			next[i] += w * sign
			next[i+1] += w
		}
		weights = next
	}
	return weights
}
