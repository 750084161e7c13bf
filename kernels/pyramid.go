package kernels

var (
	_ = register(Definition{
		Name: "pyrdown", Order: 70, Label: "Half size", Group: groupSize, Border: BorderReflect101, keeps: keepsUnits,
		Summary: "blur and halve the size",
		Doc:     "blurs and halves both sides (pyrDown)",
		Build: func(a Args, _ int) ([]Op, error) {
			return pyramid(a, func(side int) *axis {
				a := newAxis(side, (side+1)/2)
				a.scale, a.shift = 2, -0.5
				for i := range a.out {
					a.addMirrored(2*i-2, 1./16, 4./16, 6./16, 4./16, 1./16)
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
			return pyramid(a, func(side int) *axis {
				a := newAxis(side, 2*side)
				a.scale, a.shift = 0.5, 0.25
				for i := range side {
					if i == side-1 { // the last sample is its own neighbour
						a.addMirrored(i-1, 1./8, 7./8)
						a.add(i, 1)
						break
					}
					a.addMirrored(i-1, 1./8, 6./8, 1./8)
					a.add(i, 4./8, 4./8)
				}
				return a
			}), nil
		},
	})
)

// addMirrored is add for samples from first on that are mirrored at both edges.
func (a *axis) addMirrored(first int, weights ...float32) {
	from, to := a.in, 0
	for j := range weights {
		i := BorderReflect101.At(first+j, a.in)
		from, to = min(from, i), max(to, i+1)
	}
	folded := make([]float32, to-from)
	for j, w := range weights {
		folded[BorderReflect101.At(first+j, a.in)-from] += w
	}
	a.add(from, folded...)
}

// pyramid returns the op that resizes both sides by weights of 1/16 or 1/8. Sums of up to 16 bits
// are exact in float32. Labels are picked instead.
func pyramid(a Args, side func(n int) *axis) []Op {
	if a.Bool(labelsKey) {
		return []Op{resizeTo(Args{"filter": {text: "nearest-exact"}}, func(in Shape) (int, int) { return side(in.Width).out, side(in.Height).out })}
	}
	t := a.Type()
	return []Op{fitted{fit: func(in Shape) ([]Op, error) {
		axes := [2]*axis{side(in.Width), side(in.Height)}
		return []Op{&resampling{
			ops:    byType(t, pyramidPasses[uint8], pyramidPasses[uint16], pyramidPasses[int16], pyramidPasses[float32])(in, axes),
			floats: func(in Shape) []Op { return pyramidPasses[float32](in, axes) },
			sides:  sidesOf(func() (own, positive [2]*axis) { return axes, axes }),
		}}, checkSize(Shape{axes[0].out, axes[1].out, in.Channels})
	}}}
}

// pyramidPasses returns the ops of a pyramid. They round halves up.
func pyramidPasses[T sample](in Shape, axes [2]*axis) []Op {
	bands, order := in.Channels/sizeOf[T](), sumOrder{}
	if !isFloat[T]() {
		order.rounding = rounding{bias: 0.5, scale: 1, floor: true}
	}
	return []Op{newFloatAcross[T](axes[0], bands), newFloatDown[T](axes[1], bands, order)}
}
