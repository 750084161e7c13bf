package kernels

import (
	"slices"
	"sync"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/resize"
	"halorun/kernels/internal/srgb"
	"halorun/kernels/internal/vec"
)

// resampling stands for the ops that change an image's size by averages. It also has what is needed
// to resize a second layer: a float32 copy whose samples are weighted by alpha, or by 0 if missing.
type resampling struct {
	Op
	ops    []Op
	floats func(in Shape) []Op // returns the ops for float32 with any number of bands
	light  *srgb.Curve         // if set, samples stand for light, which is averaged
	sides  func() [2]side      // columns and rows
}

// Fit implements Fitted.
func (r *resampling) Fit(Shape) ([]Op, error) { return r.ops, nil }

// side describes columns or rows of a resampling for images with missing samples.
type side struct {
	near    *resize.Axis // the input samples and the weights that the ops use
	weights *resize.Axis // replaces near around missing samples; no weight is negative
}

// sidesOf returns a function for resampling.sides. axes returns, for columns and rows, the axis of the
// ops and one without negative weights.
func sidesOf(axes func() (own, positive [2]*resize.Axis)) func() [2]side {
	return sync.OnceValue(func() [2]side {
		own, positive := axes()
		return [2]side{{own[0], positive[0].Covering()}, {own[1], positive[1].Covering()}}
	})
}

// inLight returns ops for samples of type T that apply ops for float32 to their light.
func inLight[T sample](c *srgb.Curve, ops []Op) []Op {
	to := pointwise{from: c.Kind, to: dtype.Float32, row: func(dst, src []byte) {
		lights := typed[float32](dst)
		for i, v := range typed[T](src) {
			if vec.SizeOf[T]() == 1 {
				lights[i] = c.Lights[int(v)]
			} else {
				lights[i] = c.Of(float32(v))
			}
		}
	}, pixel: func(out, in []float64) {
		for i, v := range in {
			out[i] = float64(c.Of(float32(v)))
		}
	}}
	e := vec.ExtentOf[T]()
	back := pointwise{from: dtype.Float32, to: c.Kind, row: func(dst, src []byte) {
		samples := typed[T](dst)
		for i, v := range typed[float32](src) {
			samples[i] = e.Nearest(float64(c.Code(v)))
		}
	}, pixel: func(out, in []float64) {
		for i, v := range in {
			out[i] = c.Kind.Nearest(float64(c.Code(float32(v))))
		}
	}}
	return slices.Concat([]Op{to}, ops, []Op{back})
}
