package view

import (
	"cmp"
	"image"
	"math"

	"halorun/internal/metadata"
)

// Placing says how an image lies on a grid.
type Placing struct {
	Width, Height int                // of the grid
	Grid, Image   metadata.Placement // from the pixels of each to the same coordinates
	// Turn is how far along x a second copy of the image lies, since longitudes wrap. It is 0 if the grid needs none.
	Turn        float64  `json:",omitempty"`
	Corrections []string `json:"-"`
	stated      bool     // otherwise edge meets edge
}

// wrapped moves an image in degrees around the globe, if it then covers more of the grid.
func (p Placing) wrapped(own, grid Grid) Placing {
	degrees := cmp.Or(own.Image.Ground.Degrees, grid.Image.Ground.Degrees)
	if degrees == 0 {
		return p
	}
	covered := func(q Placing) image.Rectangle {
		return q.Area(own.Width, own.Height).Intersect(image.Rect(0, 0, p.Width, p.Height))
	}
	for _, turn := range []float64{-360 / degrees, 360 / degrees} {
		other := p.turned(turn)
		switch {
		case covered(other).In(covered(p)):
			continue
		case covered(p).Empty():
			p = other.wrapped(own, grid)
		default:
			p.Turn = turn
		}
		p.Corrections = []string{"longitudes that wrap"}
		break
	}
	return p
}

// turned returns the placing of a copy of the image that lies so far along x.
func (p Placing) turned(by float64) Placing {
	p.Image[2], p.Turn = p.Image[2]+by, 0
	return p
}

// Area returns the pixels of the grid whose centres lie on an image of a size, as if the grid had no bounds.
func (p Placing) Area(width, height int) image.Rectangle {
	back, _ := p.Relative().Inverse()
	edge := func(v float64) int { return int(math.Ceil(min(max(v, -1<<40), 1<<40) - 0.5 - 1e-9)) }
	left, top := back.At(0, 0)
	right, bottom := back.At(float64(width), float64(height))
	return image.Rect(edge(left), edge(top), edge(right), edge(bottom))
}

// Extent is Area, but an image that wraps around the grid begins at its first column.
func (p Placing) Extent(width, height int) image.Rectangle {
	area := p.Area(width, height)
	if p.Turn != 0 {
		area.Min.X, area.Max.X = 0, max(p.Width, area.Dx())
	}
	return area
}

// ReachesBeyond reports whether an image of a size reaches beyond the grid by a whole pixel of both.
func (p Placing) ReachesBeyond(width, height int) bool {
	area := p.Extent(width, height)
	slack := (area.Dx() - 1) / width
	return !area.In(image.Rect(0, 0, p.Width, p.Height).Inset(-slack))
}

// Within returns the placing on a Window of the grid.
func (p Placing) Within(area image.Rectangle) Placing {
	p.Width, p.Height = area.Dx(), area.Dy()
	p.Grid[2], p.Grid[5] = p.Grid.At(float64(area.Min.X), float64(area.Min.Y))
	return p
}

// steps returns how far a step along x and one along y on the grid lead in the image.
func (p Placing) steps() (x, y [2]float64) {
	back, _ := p.Image.Inverse()
	back[2], back[5] = 0, 0
	x[0], x[1] = back.At(p.Grid[0], p.Grid[3])
	y[0], y[1] = back.At(p.Grid[1], p.Grid[4])
	return x, y
}

// Relative returns how the grid lies on the image.
func (p Placing) Relative() metadata.Placement {
	back, _ := p.Image.Inverse()
	across, down := p.steps()
	x, y := back.At(p.Grid.At(0, 0))
	return metadata.Placement{across[0], 0, x, 0, down[1], y}
}

// level returns which of the sizes of an image gdalwarp reads: the smallest one that is about as fine as the grid.
func (p Placing) level(sizes [][2]int) (level int) {
	const margin = 0.1
	x, y := p.steps()
	ratio, best := min(math.Abs(x[0]), math.Abs(y[1])), 1.
	for i := 1; i < len(sizes) && ratio > 1+tolerance; i++ {
		if by := float64(sizes[0][0]) / float64(sizes[i][0]); by > best && by < ratio+margin {
			level, best = i, by
		}
	}
	return level
}

// reduced returns the placing of a level, whose pixels are so many times wider and higher.
func (p Placing) reduced(by [2]float64) Placing {
	m := p.Image
	p.Image = metadata.Placement{m[0] * by[0], m[1] * by[1], m[2], m[3] * by[0], m[4] * by[1], m[5]}
	return p
}
