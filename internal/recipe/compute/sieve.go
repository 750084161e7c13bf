package compute

import (
	"image"
	"math"
	"slices"

	"halorun/internal/codec/metadata"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/kernels"
)

// sieve finds the blocks of a Grid under which a mask is not 0, from one row of the mask after the other. After a rotation,
// a block is a parallelogram on the mask.
type sieve struct {
	grid           *kernels.Grid
	toMask, toGrid metadata.Placement
	margin         [2]float64      // of a block, in its pixels, that does not count
	area           image.Rectangle // of the mask under all blocks
	skipped        []bool
}

// newSieve returns a sieve that skips all blocks. place says how the Grid's image lies on INPUT.
func newSieve(g *kernels.Grid, place metadata.Placement, on raster.MaskPlane) (_ *sieve, ok bool) {
	s := &sieve{grid: g, toMask: place.On(on.Place), skipped: slices.Repeat([]bool{true}, g.Across()*g.Down())}
	if s.toGrid, ok = s.toMask.Inverse(); !ok {
		return nil, false
	}
	for i := range s.margin {
		s.margin[i] = recipe.OverlapTolerance / max(1, math.Abs(s.toMask[i])+math.Abs(s.toMask[3+i]))
	}
	all := quadOf(s.toMask, 0, 0, float64(g.In.Width), float64(g.In.Height))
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
	for row := rows.Lo; row < rows.Hi; row++ {
		columns := line.columns(float64(row*g.Height), float64((row+1)*g.Height), g.Width, g.Across())
		for block := row*g.Across() + columns.Lo; block < row*g.Across()+columns.Hi; block++ {
			if !s.skipped[block] {
				continue
			}
			under := s.onMask(block).columns(top, top+1, 1, s.area.Max.X)
			s.skipped[block] = under.Len() == 0 || !part.Any(under.Lo, under.Hi)
		}
	}
}

func (s *sieve) onMask(block int) quad {
	a, x, y := s.grid.Area(block), s.margin[0], s.margin[1]
	return quadOf(s.toMask, float64(a.Columns.Lo)+x, float64(a.Rows.Lo)+y, float64(a.Columns.Hi)-x, float64(a.Rows.Hi)-y)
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
	for i, a := range q {
		b := q[(i+1)%len(q)]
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
		left, right = min(left, first, last), max(right, first, last)
	}
	return cellsOf(left, right, width, count)
}

// cellsOf returns which of so many cells of a size, from 0 on, an interval touches.
func cellsOf(from, to float64, size, count int) kernels.Rows {
	inside := func(v float64) int { return int(min(max(v, 0), float64(count))) }
	lo := inside(math.Floor(from / float64(size)))
	return kernels.Rows{Lo: lo, Hi: max(lo, inside(math.Ceil(to/float64(size))))}
}
