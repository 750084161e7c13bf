package raster

import (
	"image"
	"iter"
	"math"
	"math/bits"

	"halorun/internal/raster/resample"
	"halorun/internal/rowbuf"
)

// cellSource is a file at one level, whose cells a spill buffer keeps.
type cellSource interface {
	cells() *cellGrid
	// decode reads an area within one cell.
	decode(area image.Rectangle, dst [][]byte) error
	// uses returns the sum of the uses for which a cell will be taken.
	uses(cell image.Rectangle) int
}

// cellGrid divides a file into the areas that are decoded at once.
type cellGrid struct {
	key        string // in the spill buffer
	pixelBytes int
	size, cell image.Point
	origin     image.Point // how far the first cells reach out of the file
	anyArea    bool        // costs no more than its share of a cell
	inOrder    bool        // rows should be read from top to bottom
}

func (g *cellGrid) cells() *cellGrid { return g }

// divide chooses the cells of a file for a caller that reads about so many rows at a time.
func (g *cellGrid) divide(r *Reader, pixelBytes, height int) {
	const leastBytes = 64 << 10 // that are worth the bookkeeping
	g.size, g.pixelBytes = image.Pt(r.info.Width, r.info.Height), pixelBytes
	g.cell = image.Pt(g.size.X, max(1, partBytes/pixelBytes/g.size.X))
	switch a := r.access; {
	case a.place != nil:
		g.anyArea = a.place.convert == nil || a.place.convert.pixels == 1
	case a.chunks == nil || a.chunks.inOrder:
		g.inOrder = true
	case !a.chunks.Any() || r.keepsCells():
		g.anyArea = true
	default:
		for g.cell = image.Pt(a.chunks.Width, a.chunks.Height); g.cell.X*g.cell.Y*pixelBytes < leastBytes; {
			if g.cell.X < g.size.X {
				g.cell.X *= 2
			} else if 2*g.cell.Y <= height {
				g.cell.Y *= 2
			} else {
				break
			}
		}
	}
	if g.anyArea && g.size.X*pixelBytes > partBytes/height { // flat cells would cut an inner VRT's chunks
		g.cell.Y = height
		g.cell.X = 1 << bits.Len(uint(partBytes/pixelBytes/g.cell.Y/2))
	}
}

// cellAround returns what is decoded for an area within one cell.
func (g *cellGrid) cellAround(area image.Rectangle) image.Rectangle {
	if g.anyArea {
		return area
	}
	at := area.Min.Add(g.origin)
	at = area.Min.Sub(image.Pt(at.X%g.cell.X, at.Y%g.cell.Y))
	return image.Rectangle{at, at.Add(g.cell)}.Intersect(image.Rectangle{Max: g.size})
}

// pieces yields the parts of an area that lie in one cell each, row by row.
func (g *cellGrid) pieces(area image.Rectangle) iter.Seq[image.Rectangle] {
	return func(yield func(image.Rectangle) bool) {
		for cell := range cellsOf(area.Add(g.origin), g.cell) {
			if piece := cell.Sub(g.origin).Intersect(area); !piece.Empty() && !yield(piece) {
				return
			}
		}
	}
}

// resample fills the rows of an area of a plan's result. Each of its pixels uses each cell that it touches once.
func (s *spill) resample(from cellSource, plan *resample.Plan, area image.Rectangle, dst [][]byte) error {
	g, under, sum := from.cells(), plan.Under(area), plan.Begin(dst, area)
	height, stride := min(g.cell.Y, under.Dy()), under.Dx()*g.pixelBytes
	held := cellBuffer(height * stride)
	defer recycleCell(held)
	rows := rowbuf.In(held, height, stride)
	for piece := range g.pieces(under) {
		uses := plan.Touching(area, piece).Size()
		src, done, err := s.take(from, g.cellAround(piece), piece, uses.X*uses.Y)
		if err != nil {
			return err
		}
		for i, row := range src {
			copy(rows[i][(piece.Min.X-under.Min.X)*g.pixelBytes:], row)
		}
		done()
		for i := 0; piece.Max.X == under.Max.X && i < piece.Dy(); i++ {
			sum.Add(rows[i])
		}
	}
	return nil
}

// columnsFor returns how many columns of a plan's result are best resampled at once.
func (g *cellGrid) columnsFor(plan *resample.Plan) int {
	const most = 1024 // for the processor's caches
	step := math.Abs(plan.X.Step)
	columns := min(float64(max(g.cell.X, partBytes/g.pixelBytes/g.cell.Y))/step, most)
	if step >= 1 { // many rows of cells would wait for their other columns
		columns = max(columns, float64(g.cell.X)/step)
	}
	return int(columns) + 2
}
