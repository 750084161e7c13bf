package preview

import (
	"math"

	"halorun/kernels"
)

// Rect is a rectangle in pixels.
type Rect struct{ X, Y, Width, Height float64 }

// Empty reports whether the rectangle has no pixels.
func (r Rect) Empty() bool { return !(r.Width > 0 && r.Height > 0) }

// within returns the part of r inside an image.
func (r Rect) within(s kernels.Shape) Rect {
	x, y := max(0, r.X), max(0, r.Y)
	return Rect{x, y, min(r.X+r.Width, float64(s.Width)) - x, min(r.Y+r.Height, float64(s.Height)) - y}
}

func rectOf(a kernels.Area) Rect {
	return Rect{float64(a.Columns.Lo), float64(a.Rows.Lo), float64(a.Columns.Len()), float64(a.Rows.Len())}
}

// scaled returns the rectangle on a copy of the image with another size.
func (r Rect) scaled(from, to kernels.Shape) Rect {
	x, y := float64(to.Width)/float64(from.Width), float64(to.Height)/float64(from.Height)
	return Rect{r.X * x, r.Y * y, r.Width * x, r.Height * y}
}

// on returns the pixels of a copy that show the rectangle.
func (r Rect) on(from, to kernels.Shape) kernels.Area {
	const noise = 1e-6 // of a pixel, from rounding
	s := r.scaled(from, to)
	side := func(at, length float64, most int) kernels.Rows {
		lo := min(max(0, int(math.Floor(at+noise))), most-1)
		return kernels.Rows{Lo: lo, Hi: min(max(lo+1, int(math.Ceil(at+length-noise))), most)}
	}
	return kernels.Area{Rows: side(s.Y, s.Height, to.Height), Columns: side(s.X, s.Width, to.Width)}
}

// placed returns the smallest rectangle of the input around one of the result.
func placed(r Rect, p kernels.Placement) Rect {
	least, most := [2]float64{math.Inf(1), math.Inf(1)}, [2]float64{math.Inf(-1), math.Inf(-1)}
	for _, x := range []float64{r.X, r.X + r.Width} {
		for _, y := range []float64{r.Y, r.Y + r.Height} {
			for i, v := range []float64{p[0]*x + p[1]*y + p[2], p[3]*x + p[4]*y + p[5]} {
				least[i], most[i] = min(least[i], v), max(most[i], v)
			}
		}
	}
	return Rect{least[0], least[1], most[0] - least[0], most[1] - least[1]}
}
