package compute

import (
	"image"
	"math"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/kernels"
)

// sieve finds the blocks of a Grid under which a mask is not 0, from one row of the mask after the other. After a rotation,
// a block is a parallelogram on the mask.
type sieve struct {
	grid           *kernels.Grid
	overhang       int // by which a block exceeds its cell of the grid, at its right and its bottom
	toMask, toGrid metadata.Placement
	margin         [2]float64      // of a block, in its pixels, that does not count
	area           image.Rectangle // of the mask under all blocks
	skipped        []bool
	covered        []float64 // by block: the share of it under the mask; nil without min-mask or patches
	planes         int       // of the mask, which count equally
}

// newSieve returns a sieve that skips all blocks. place says how the Grid's image lies on INPUT.
func newSieve(g *kernels.Grid, overhang int, place metadata.Placement, on raster.MaskPlane) (_ *sieve, ok bool) {
	s := &sieve{grid: g, overhang: overhang, toMask: place.On(on.Place), skipped: slices.Repeat([]bool{true}, g.Across()*g.Down())}
	if s.toGrid, ok = s.toMask.Inverse(); !ok {
		return nil, false
	}
	if g.Code.MinMask > 0 {
		s.covered, s.planes = make([]float64, len(s.skipped)), len(on.Planes)
	}
	for i := range s.margin {
		s.margin[i] = recipe.OverlapTolerance / max(1, math.Abs(s.toMask[i])+math.Abs(s.toMask[3+i]))
	}
	all := quadOf(s.toMask, 0, 0, float64(g.In.Width+overhang), float64(g.In.Height+overhang))
	rows := all.rows(1, on.Height)
	columns := all.columns(0, float64(on.Height), 1, on.Width)
	s.area = image.Rect(columns.Lo, rows.Lo, columns.Hi, rows.Hi)
	return s, true
}

// add takes row y of the mask, or a part of it.
func (s *sieve) add(y int, part raster.MaskRow) {
	g, top := s.grid, float64(y)
	line := quadOf(s.toGrid, float64(part.Lo), top, float64(part.Hi), top+1)
	rows := line.rows(g.Height, g.Down())
	earlier := ceilDiv(max(0, s.overhang), g.Width) // cells whose blocks reach into a cell
	for row := max(0, rows.Lo-earlier); row < rows.Hi; row++ {
		columns := line.columns(float64(row*g.Height), float64((row+1)*g.Height+s.overhang), g.Width, g.Across())
		for block := row*g.Across() + max(0, columns.Lo-earlier); block < row*g.Across()+columns.Hi; block++ {
			if s.covered != nil {
				s.cover(block, top, part)
			}
			if g.Code.MinMask > 0 {
				s.skipped[block] = recipe.TooLittle(s.covered[block], g)
			} else if s.skipped[block] {
				under := s.onMask(block, s.margin[0], s.margin[1]).columns(top, top+1, 1, s.area.Max.X)
				s.skipped[block] = under.Len() == 0 || !part.Any(under.Lo, under.Hi)
			}
		}
	}
}

// cover adds the share of a block that a row of the mask covers.
func (s *sieve) cover(block int, top float64, part raster.MaskRow) {
	q := s.onMask(block, 0, 0)
	whole := math.Abs(float64((q[1].x-q[0].x)*(q[3].y-q[0].y)) - float64((q[1].y-q[0].y)*(q[3].x-q[0].x)))
	under := q.columns(top, top+1, 1, s.area.Max.X)
	part.Runs(under.Lo, under.Hi, func(lo, hi int) {
		s.covered[block] += (q.areaFrom(float64(lo), top) - q.areaFrom(float64(hi), top)) / whole / float64(s.planes)
	})
}

// onMask returns where a block lies without margins of x and y.
func (s *sieve) onMask(block int, x, y float64) quad {
	a := s.grid.Area(block)
	return quadOf(s.toMask, float64(a.Columns.Lo)+x, float64(a.Rows.Lo)+y, float64(a.Columns.Hi+s.overhang)-x, float64(a.Rows.Hi+s.overhang)-y)
}

// quad has the corners of a parallelogram, in order around it.
type quad [4]struct{ x, y float64 }

// quadOf returns where a rectangle lies.
func quadOf(p metadata.Placement, left, top, right, bottom float64) (q quad) {
	q[0].x, q[0].y = p.At(left, top)
	q[1].x, q[1].y = p.At(right, top)
	q[2].x, q[2].y = p.At(right, bottom)
	q[3].x, q[3].y = p.At(left, bottom)
	return q
}

// rows returns which of so many rows of a height q touches.
func (q quad) rows(height, count int) kernels.Rows {
	return cellsOf(min(q[0].y, q[1].y, q[2].y, q[3].y), max(q[0].y, q[1].y, q[2].y, q[3].y), height, count)
}

// columns returns which of so many columns of a width q touches between top and bottom.
func (q quad) columns(top, bottom float64, width, count int) kernels.Rows {
	left, right := math.Inf(1), math.Inf(-1)
	q.edges(top, bottom, func(lo, hi, _ float64) { left, right = min(left, lo), max(right, hi) })
	return cellsOf(left, right, width, count)
}

// areaFrom returns the area of q to the right of x, between top and top+1.
func (q quad) areaFrom(x, top float64) (area float64) {
	q.edges(top, top+1, func(lo, hi, height float64) {
		if lo >= x {
			area += float64(height * (lo - x + hi - x))
		} else if hi > x {
			area += height * (hi - x) * (hi - x) / (hi - lo)
		}
	})
	return math.Abs(area) / 2
}

// edges calls do for the part of each edge between top and bottom, with its range of x and its
// height, which is negative if the edge runs upwards.
func (q quad) edges(top, bottom float64, do func(lo, hi, height float64)) {
	for i, a := range q {
		b := q[(i+1)%len(q)]
		height := min(max(b.y, top), bottom) - min(max(a.y, top), bottom)
		if a.y > b.y {
			a, b = b, a
		}
		if b.y <= top || a.y >= bottom {
			continue
		}
		first, last := a.x, b.x
		if a.y < top {
			first = a.x + (b.x-a.x)*(top-a.y)/(b.y-a.y)
		}
		if b.y > bottom {
			last = a.x + (b.x-a.x)*(bottom-a.y)/(b.y-a.y)
		}
		do(min(first, last), max(first, last), height)
	}
}

// cellsOf returns which of so many cells of a size, from 0 on, an interval touches.
func cellsOf(from, to float64, size, count int) kernels.Rows {
	inside := func(v float64) int { return int(min(max(v, 0), float64(count))) }
	lo := inside(math.Floor(from / float64(size)))
	return kernels.Rows{Lo: lo, Hi: max(lo, inside(math.Ceil(to/float64(size))))}
}
