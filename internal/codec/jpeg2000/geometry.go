package jpeg2000

import (
	"image"
	"iter"
)

// All coordinates here are at least 0.

func times(p, q image.Point) image.Point { return image.Pt(p.X*q.X, p.Y*q.Y) }

func divide(p, q image.Point) image.Point { return image.Pt(p.X/q.X, p.Y/q.Y) }

func divideUp(p, q image.Point) image.Point { return image.Pt((p.X+q.X-1)/q.X, (p.Y+q.Y-1)/q.Y) }

// powers returns the size that has the given exponents.
func powers(exponents image.Point) image.Point { return image.Pt(1<<exponents.X, 1<<exponents.Y) }

// shrunk returns the samples in a rectangle, if there is one at each multiple of step.
func shrunk(r image.Rectangle, step image.Point) image.Rectangle {
	return image.Rectangle{divideUp(r.Min, step), divideUp(r.Max, step)}
}

// halved returns a rectangle at a resolution that is n levels lower.
func halved(r image.Rectangle, n int) image.Rectangle { return shrunk(r, image.Pt(1<<n, 1<<n)) }

// cellsUnder returns the indices of the cells that a rectangle touches, in a grid that starts at 0.
func cellsUnder(r image.Rectangle, size image.Point) image.Rectangle {
	if r.Empty() {
		return image.Rectangle{}
	}
	return image.Rectangle{divide(r.Min, size), divideUp(r.Max, size)}
}

// cell returns the rectangle of a cell of such a grid.
func cell(index, size image.Point) image.Rectangle {
	corner := times(index, size)
	return image.Rectangle{corner, corner.Add(size)}
}

// points yields the points of a rectangle, row by row.
func points(r image.Rectangle) iter.Seq[image.Point] {
	return func(yield func(image.Point) bool) {
		for y := r.Min.Y; y < r.Max.Y; y++ {
			for x := r.Min.X; x < r.Max.X; x++ {
				if !yield(image.Pt(x, y)) {
					return
				}
			}
		}
	}
}

// indexIn returns how many points of a rectangle come before p.
func indexIn(r image.Rectangle, p image.Point) int { return (p.Y-r.Min.Y)*r.Dx() + p.X - r.Min.X }

func count(r image.Rectangle) int { return r.Dx() * r.Dy() }

// bandOf returns the part of a subband that a rectangle of the next resolution holds. Bit 0 of the orientation means
// high-pass across, and bit 1 high-pass down.
func bandOf(r image.Rectangle, orientation int) image.Rectangle {
	return halved(r.Sub(image.Pt(orientation&1, orientation>>1)), 1)
}
