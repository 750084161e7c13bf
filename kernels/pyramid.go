package kernels

import (
	"halorun/kernels/internal/resize"
	"halorun/kernels/internal/vec"
)

var (
	_ = register(Definition{
		Name: "pyrdown", Order: 70, Label: "Half size", Group: groupSize, Border: BorderReflect101, keeps: keepsUnits,
		Summary: "blur and halve the size",
		Doc:     "blurs and halves both sides (pyrDown)",
		Build: func(a Args, _ int) ([]Op, error) {
			return pyramid(a, func(side int) *resize.Axis {
				a := resize.NewAxis(side, (side+1)/2)
				a.Scale, a.Shift = 2, -0.5
				for i := range a.Out {
					a.AddMirrored(2*i-2, 1./16, 4./16, 6./16, 4./16, 1./16)
				}
				return a
			}), nil
		},
	})
	_ = register(Definition{
		Name: "pyrup", Order: 71, Label: "Double size", Group: groupSize, Border: BorderReflect101, keeps: keepsUnits,
		Summary: "double the size and blur",
		Doc:     "doubles both sides and blurs (pyrUp)",
		Build: func(a Args, _ int) ([]Op, error) {
			return pyramid(a, func(side int) *resize.Axis {
				a := resize.NewAxis(side, 2*side)
				a.Scale, a.Shift = 0.5, 0.25
				for i := range side {
					if i == side-1 { // the last sample is its own neighbour
						a.AddMirrored(i-1, 1./8, 7./8)
						a.Add(i, 1)
						break
					}
					a.AddMirrored(i-1, 1./8, 6./8, 1./8)
					a.Add(i, 4./8, 4./8)
				}
				return a
			}), nil
		},
	})
)

// pyramid returns the op that resizes both sides by weights of 1/16 or 1/8. Sums of up to 16 bits
// are exact in float32. Labels are picked instead.
func pyramid(a Args, side func(n int) *resize.Axis) []Op {
	if a.Bool(labelsKey) {
		return []Op{resizeTo(Args{"filter": {text: "nearest-exact"}}, func(w, h int) (int, int) { return side(w).Out, side(h).Out })}
	}
	t := a.Type()
	return []Op{fitted{fit: func(in Shape) ([]Op, error) {
		axes := [2]*resize.Axis{side(in.Width), side(in.Height)}
		return []Op{&resampling{
			ops:    vec.ByType(t, pyramidPasses[uint8], pyramidPasses[uint16], pyramidPasses[int16], pyramidPasses[float32])(in, axes),
			floats: func(in Shape) []Op { return pyramidPasses[float32](in, axes) },
			sides:  sidesOf(func() (own, positive [2]*resize.Axis) { return axes, axes }),
		}}, checkSize(Shape{axes[0].Out, axes[1].Out, in.Channels})
	}}}
}

// pyramidPasses returns the ops of a pyramid. They round halves up.
func pyramidPasses[T sample](in Shape, axes [2]*resize.Axis) []Op {
	bands, order := in.Channels/vec.SizeOf[T](), resize.SumOrder{}
	if !vec.IsFloat[T]() {
		order.Rounding = resize.Rounding{Bias: 0.5, Scale: 1, Floor: true}
	}
	if vec.SizeOf[T]() == 1 { // integers are weighed two at a time
		order.Bias, order.Scale = 8, 1./16
		sixteenths := func(w float32) int32 { return int32(16 * w) }
		return bothPasses(resize.WholeHorizontal[float32](axes[0], bands, sixteenths), resize.FloatVertical[T](axes[1], bands, order))
	}
	return bothPasses(resize.FloatHorizontal[T](axes[0], bands), resize.FloatVertical[T](axes[1], bands, order))
}
