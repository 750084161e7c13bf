package kernels

var (
	_ = register(Definition{
		Name: "pyrdown", Order: 70, Label: "Half size", Group: groupSize, Border: BorderReflect101, anyType: true,
		Doc: "blurs and halves both sides (pyrDown)",
		Build: func(Args, int) ([]Op, error) {
			return pyramid(func(side int) *axis {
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
		Name: "pyrup", Order: 71, Label: "Double size", Group: groupSize, Border: BorderReflect101, anyType: true,
		Doc: "doubles both sides and blurs (pyrUp)",
		Build: func(Args, int) ([]Op, error) {
			return pyramid(func(side int) *axis {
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
// are exact in float32.
func pyramid(side func(n int) *axis) []Op {
	return []Op{fitted{bytes: newPyramid[uint8](side), words: newPyramid[uint16](side), floats: newPyramid[float32](side)}}
}

func newPyramid[T sample](side func(n int) *axis) func(in Shape) ([]Op, error) {
	return func(in Shape) ([]Op, error) {
		columns, rows, bands := side(in.Width), side(in.Height), in.Channels/sizeOf[T]()
		return []Op{newFloatAcross[T](columns, bands), newHalfUpDown[T](rows, bands)}, checkSize(Shape{columns.out, rows.out, in.Channels})
	}
}

// newHalfUpDown is newFloatDown for an op that rounds halves up.
func newHalfUpDown[T sample](a *axis, bands int) *down {
	half := float32(0.5)
	if sizeOf[T]() == 4 {
		half = 0
	}
	return &down{
		axis: a, bands: bands, bytes: sizeOf[T](),
		mix: func(dst []byte, src [][]byte, i int) {
			_, weights := a.of(i)
			for i := range typed[T](dst) {
				sum := half
				for j, row := range src {
					sum += float32(typed[float32](row)[i] * weights[j])
				}
				typed[T](dst)[i] = T(sum)
			}
		},
		plain: func(in []float64, weights []float32, _, _ int) float64 { return float64(T(addUp(in, weights) + half)) },
	}
}
