package icc

import (
	"cmp"
	"math"
	"slices"
)

// Between returns the function that gives a colour of one space the samples of another. It is nil if both
// are sRGB. Colours that the second space lacks are clipped.
func Between(from, to Space) (func([3]byte) [3]byte, error) {
	a, errFrom := from.ToSRGB()
	b, errTo := to.ToSRGB()
	if err := cmp.Or(errFrom, errTo); err != nil || a == nil && b == nil {
		return nil, err
	}
	curve := sampled(srgbLight)
	srgb := &Conversion{curves: [3][256]float32{curve, curve, curve}, matrix: [9]float32{0: 1, 4: 1, 8: 1}}
	forth, back := cmp.Or(a, srgb).toLight(), cmp.Or(b, srgb).fromLight()
	return func(c [3]byte) [3]byte { return back(forth(c)) }, nil
}

func (c *Conversion) wideMatrix() (m matrix) {
	for i, v := range c.matrix {
		m[i] = float64(v)
	}
	return m
}

// toLight returns the function from samples to linear sRGB, which it does not clip.
func (c *Conversion) toLight() func([3]byte) [3]float64 {
	m := c.wideMatrix()
	wide := func(v [3]float32) [3]float64 { return [3]float64{float64(v[0]), float64(v[1]), float64(v[2])} }
	return func(p [3]byte) [3]float64 {
		switch {
		case c.grey:
			return wide([3]float32{c.curves[0][p[0]], c.curves[0][p[1]], c.curves[0][p[2]]})
		case c.grid != nil:
			return wide(c.grid.at(p))
		}
		return m.times(wide([3]float32{c.curves[0][p[0]], c.curves[1][p[1]], c.curves[2][p[2]]}))
	}
}

// fromLight returns the inverse of toLight.
func (c *Conversion) fromLight() func([3]float64) [3]byte {
	asGrey := func(v [3]float64) [3]byte {
		return [3]byte{c.nearest(0, v[0]), c.nearest(0, v[1]), c.nearest(0, v[2])}
	}
	switch light := c.toLight(); {
	case c.grey:
		return asGrey
	case c.grid != nil:
		return func(v [3]float64) [3]byte { return search(light, v, asGrey(v)) }
	}
	var inverse matrix
	for i, column := range [3][3]float64{{0: 1}, {1: 1}, {2: 1}} {
		v := c.wideMatrix().solve(column)
		inverse[i], inverse[3+i], inverse[6+i] = v[0], v[1], v[2]
	}
	return func(v [3]float64) [3]byte {
		v = inverse.times(v)
		return [3]byte{c.nearest(0, v[0]), c.nearest(1, v[1]), c.nearest(2, v[2])}
	}
}

// nearest returns the sample of a channel whose light is closest to the given one.
func (c *Conversion) nearest(channel int, light float64) byte {
	curve, v := &c.curves[channel], float32(unit(light))
	i, _ := slices.BinarySearch(curve[:255], v)
	if i > 0 && v-curve[i-1] < curve[i]-v {
		i--
	}
	return byte(i)
}

// search finds the samples for a colour by Newton's method, beginning at p. Scanners' profiles have no
// tables for this direction.
func search(light func([3]byte) [3]float64, want [3]float64, p [3]byte) [3]byte {
	const rounds, reach, longestStep = 16, 4, 48
	best, least := p, math.Inf(1)
	for range rounds {
		var slopes matrix
		miss, distance := light(p), 0.0
		for i := range p {
			miss[i] = want[i] - miss[i]
			distance += math.Abs(miss[i])
			lo, hi := p, p
			lo[i], hi[i] = max(p[i], reach)-reach, min(p[i], 255-reach)+reach
			below, above := light(lo), light(hi)
			for k := range below {
				slopes[3*k+i] = (above[k] - below[k]) / float64(hi[i]-lo[i])
			}
		}
		if distance < least {
			best, least = p, distance
		}
		before := p
		for i, step := range slopes.solve(miss) {
			if !math.IsNaN(step) {
				p[i] = byte(min(max(float64(p[i])+min(max(step, -longestStep), longestStep), 0), 255) + 0.5)
			}
		}
		if p == before {
			return p
		}
	}
	return best
}
