package kernels

import (
	"slices"
	"sync"

	"halorun/internal/portable"
	"halorun/kernels/dtype"
)

// curve says which light the samples of a type stand for, as in sRGB: their white is 1. Negative samples
// mirror positive ones.
type curve struct {
	kind dtype.Type
	// For integers: the light of each sample from 0 on, and between them the limits from which the next
	// sample is nearer.
	lights, limits []float32
}

// curves has the curve of each type that computes.
var curves = func() (all [dtype.Float32 + 1]func() *curve) {
	for i := range all {
		all[i] = sync.OnceValue(func() *curve {
			c := &curve{kind: dtype.Type(i)}
			least, most := c.kind.Range()
			for v := 0.0; !c.kind.IsFloat() && v <= max(most, -least); v++ {
				c.lights, c.limits = append(c.lights, lightOf(v/most)), append(c.limits, lightOf((v+0.5)/most))
			}
			return c
		})
	}
	return all
}()

// lightOf returns the light for a share of white that is not negative.
func lightOf(v float64) float32 {
	if v <= 0.04045 {
		return float32(v / 12.92)
	}
	return float32(portable.Pow((v+0.055)/1.055, 2.4))
}

// of returns the light of a sample.
func (c *curve) of(v float32) float32 {
	switch {
	case v < 0:
		return -c.of(-v)
	case c.lights != nil:
		return c.lights[int(v)]
	}
	return lightOf(float64(v))
}

// code returns the sample for an amount of light. It may lie outside the type's range.
func (c *curve) code(v float32) float32 {
	switch {
	case v < 0:
		return -c.code(-v)
	case c.limits != nil:
		n, _ := slices.BinarySearch(c.limits, v)
		return float32(n)
	case v <= 0.04045/12.92:
		return v * 12.92
	}
	return float32(float64(1.055*portable.Pow(float64(v), 1/2.4)) - 0.055)
}

// inLight returns ops for samples of type T that apply ops for float32 to their light.
func inLight[T sample](c *curve, ops []Op) []Op {
	to := pointwise{from: c.kind, to: dtype.Float32, row: func(dst, src []byte) {
		lights := typed[float32](dst)
		for i, v := range typed[T](src) {
			if sizeOf[T]() == 1 {
				lights[i] = c.lights[int(v)]
			} else {
				lights[i] = c.of(float32(v))
			}
		}
	}, pixel: func(out, in []float64) {
		for i, v := range in {
			out[i] = float64(c.of(float32(v)))
		}
	}}
	e := extentOf[T]()
	back := pointwise{from: dtype.Float32, to: c.kind, row: func(dst, src []byte) {
		samples := typed[T](dst)
		for i, v := range typed[float32](src) {
			samples[i] = e.nearest(float64(c.code(v)))
		}
	}, pixel: func(out, in []float64) {
		for i, v := range in {
			out[i] = c.kind.Nearest(float64(c.code(float32(v))))
		}
	}}
	return slices.Concat([]Op{to}, ops, []Op{back})
}

// mapped returns the picture whose samples are f of those of the input.
func mapped(in Planes, f func(float64) float64) Planes {
	h, w := in[0].Dims()
	out := newPlanes(len(in), h, w)
	for c, plane := range out {
		plane.Apply(func(_, _ int, v float64) float64 { return f(v) }, in[c])
	}
	return out
}
