package chunkrows

import (
	"image"
	"iter"
)

// Grid says where the chunks of an image lie. The zero value means that there are none.
type Grid struct {
	Width, Height int // of a chunk
	Left, Top     int // how far the first chunks reach out of the image
}

// Any reports whether there are chunks.
func (g Grid) Any() bool { return g.Height > 0 }

// Around extends rows to whole chunk rows, which may reach out of the image.
func (g Grid) Around(rows Span) Span {
	h := max(1, g.Height)
	return Span{rows.Lo - (rows.Lo+g.Top)%h, rows.Hi + (h-(rows.Hi+g.Top)%h)%h}
}

// At returns the chunk that has a pixel. It may reach out of the image.
func (g Grid) At(p image.Point) image.Rectangle {
	x, y := p.X-(p.X+g.Left)%g.Width, p.Y-(p.Y+g.Top)%g.Height
	return image.Rect(x, y, x+g.Width, y+g.Height)
}

// Parts yields the parts of an area that lie in one chunk each, row by row.
func (g Grid) Parts(area image.Rectangle) iter.Seq[image.Rectangle] {
	return func(yield func(image.Rectangle) bool) {
		for at := area.Min; at.In(area); {
			part := g.At(at).Intersect(area)
			if !yield(part) {
				return
			}
			at.X = part.Max.X
			if at.X == area.Max.X {
				at = image.Pt(area.Min.X, part.Max.Y)
			}
		}
	}
}
