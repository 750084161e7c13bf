package kernels

import (
	"halorun/kernels/dtype"
	"halorun/kernels/internal/perpixel"
	"halorun/kernels/internal/vec"
)

var _ = register(Definition{
	Name: "invert", Order: 6, Label: "Invert colours", Group: groupFilters, Aliases: []string{"iv"}, Doc: "255 − v for every sample v (bitwise_not)",
	Border: BorderNone, keeps: keepsBands,
	Summary: "make the negative",
	Build:   func(a Args, _ int) ([]Op, error) { return []Op{invertFor(a.Type())}, nil },
})

// invertFor returns the op that gives 1 − v for floats, and flips all bits of integers.
func invertFor(t dtype.Type) pointwise {
	if t.IsFloat() {
		return line{gain: -1, offset: 1, least: -vec.Infinity32, most: vec.Infinity32}.on(t)
	}
	op := invert
	op.pixel = func(out, in []float64) {
		least, most := t.Range()
		for i, v := range in {
			out[i] = least + most - v
		}
	}
	return op
}

var invert = pointwise{}.writing(perpixel.InvertRow)
