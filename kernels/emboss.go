package kernels

import "gonum.org/v1/gonum/mat"

var _ = register(Definition{
	Name: "emboss", Order: 25, Label: "Emboss", Group: groupSmooth, Border: BorderReflect101,
	Summary: "make a relief, lit from the upper left",
	Doc:     "relief with light from the upper left: the kernel −2 −1 0, −1 1 1, 0 1 2 (filter2D)",
	Build: func(a Args, _ int) ([]Op, error) {
		op, err := wholeFilter(a.Type(), mat.NewDense(3, 3, []float64{
			-2, -1, 0,
			-1, 1, 1,
			0, 1, 2,
		}), false)
		return []Op{op}, err
	},
})
