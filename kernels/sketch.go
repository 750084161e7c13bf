package kernels

import "gonum.org/v1/gonum/mat"

var _ = register(Definition{
	Name: "sketch", Order: 5, Label: "Sketch", Group: groupFilters, Aliases: []string{"sk"}, Border: BorderReflect101, eachBand: true,
	Summary: "draw outlines like a pencil sketch",
	Doc:     "converts colours to grey, then computes the absolute value of the Laplacian, saturated",
	Build: func(a Args, channels int) ([]Op, error) {
		laplacian, err := wholeFilter(a.Type(), mat.NewDense(3, 3, []float64{
			0, 1, 0,
			1, -4, 1,
			0, 1, 0,
		}), true)
		return inGray(a, channels, laplacian), err
	},
})
