package polygons

import (
	"cmp"
	"math"
	"slices"
)

// With weights, each edge adds the area to its right to the pixels of a row, or subtracts it if the
// edge runs upwards. Outer rings turn one way and holes the other, so the covered part remains.
// Conversions to float64 prevent fused operations, which differ between hosts.

// step changes a feature's covered part of all pixels from a column on.
type step struct {
	label, x uint32
	change   float64
}

// oriented returns a copy of the rings, in which only the first is clockwise. Projected keeps these
// directions relative to each other, but not the order of rings.
func oriented(rings [][]Point) [][]Point {
	rings = slices.Clone(rings)
	for i, ring := range rings {
		if isClockwise(ring) != (i == 0) {
			rings[i] = slices.Clone(ring)
			slices.Reverse(rings[i])
		}
	}
	return rings
}

// snapped undoes the rounding that moves a corner off the border of a pixel. The sliver would count
// for the minimum and the maximum.
func snapped(v float64) float64 {
	if border := math.Round(v); math.Abs(v-border) < rounding {
		return border
	}
	return v
}

// cut adds the steps of a path's edges.
func (s *scan) cut(p path) {
	for i, b := range p.corners[1:] {
		a, sign := p.corners[i], 1.
		if a[1] > b[1] {
			a, b, sign = b, a, -1
		}
		at := func(y float64) float64 { return snapped(a[0] + (y-a[1])*(b[0]-a[0])/(b[1]-a[1])) }
		for y := within(a[1], s.Min.Y, s.Max.Y); y < s.Max.Y; y++ {
			top, bottom := max(a[1], float64(y)), min(b[1], float64(y+1))
			if top >= bottom {
				break
			}
			from, to := at(top), at(bottom)
			s.ramp(&s.steps[y-s.Min.Y], p.label, min(from, to), max(from, to), sign*(bottom-top))
		}
	}
}

// ramp adds the steps of an edge within one row.
func (s *scan) ramp(row *[]step, label uint32, left, right, height float64) {
	before := 0.
	for x := within(left, s.Min.X, s.Max.X); ; x++ {
		start, end := float64(x), float64(x+1)
		part := end - left // of the pixel's width that lies to the right of the edge, on average
		isLast := start >= right || x == s.Max.X
		if isLast {
			part = 1
		} else if left < right {
			lo, hi := max(left, start), min(right, end)
			part = (lo - left + float64((hi-lo)*(end-lo+(end-hi))/2)) / (right - left)
		}
		*row = append(*row, step{label, uint32(x), (part - before) * height})
		if isLast {
			return
		}
		before = part
	}
}

// weigh turns the steps into spans.
func (s *scan) weigh(whole float64) {
	for y, row := range s.steps {
		slices.SortFunc(row, func(a, b step) int {
			return cmp.Compare(uint64(a.label)<<32|uint64(a.x), uint64(b.label)<<32|uint64(b.x))
		})
		covered := 0.
		for i, at := range row {
			covered += at.change
			if i+1 == len(row) || row[i+1].label != at.label {
				covered = 0
			} else if weight := math.Round(min(1, math.Abs(covered)) * whole); weight > 0 {
				s.add(Span{s.Min.Y + y, int(at.x), int(row[i+1].x), at.label, uint64(weight)})
			}
		}
		s.steps[y] = row[:0]
	}
}
