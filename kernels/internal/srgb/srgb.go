package srgb

import (
	"slices"
	"sync"

	"halorun/internal/portable"
	"halorun/kernels/dtype"
)

// Curve says which light the samples of a type stand for, as in sRGB: their white is 1. Negative samples
// mirror positive ones.
type Curve struct {
	Kind dtype.Type
	// For integers: the light of each sample from 0 on, and between them the limits from which the next
	// sample is nearer.
	Lights, limits []float32
}

// Of returns the light of a sample.
func (c *Curve) Of(v float32) float32 {
	switch {
	case v < 0:
		return -c.Of(-v)
	case c.Lights != nil:
		return c.Lights[int(v)]
	}
	return lightOf(float64(v))
}

// Code returns the sample for an amount of light. It may lie outside the type's range.
func (c *Curve) Code(v float32) float32 {
	switch {
	case v < 0:
		return -c.Code(-v)
	case c.limits != nil:
		n, _ := slices.BinarySearch(c.limits, v)
		return float32(n)
	case v <= 0.04045/12.92:
		return v * 12.92
	}
	return float32(float64(1.055*portable.Pow(float64(v), 1/2.4)) - 0.055)
}

// Curves has the curve of each type that computes.
var Curves = func() (all [dtype.Float32 + 1]func() *Curve) {
	for i := range all {
		all[i] = sync.OnceValue(func() *Curve {
			c := &Curve{Kind: dtype.Type(i)}
			least, most := c.Kind.Range()
			for v := 0.0; !c.Kind.IsFloat() && v <= max(most, -least); v++ {
				c.Lights, c.limits = append(c.Lights, lightOf(v/most)), append(c.limits, lightOf((v+0.5)/most))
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
