package view

import (
	"image"
	"math/bits"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
)

// PartBytes is about the most memory of the buffers of one call of Read, and of a cell that can have any size.
const PartBytes = 3 << 20

// Cells divides a plane into the areas that are decoded at once, and that a spill buffer keeps.
type Cells struct {
	Spill *Spill
	Key   string // of the plane in the spill buffer
	// Decode reads a box within one cell.
	Decode func(source.Box) error
	// Uses returns how many pixels of all samplers will need a cell.
	Uses   func(cell image.Rectangle) int
	Shared bool // cells must be kept even if one box needs all their pixels

	// Divide sets the rest.

	chunkrows.Grid
	Size       image.Point // of the plane
	PixelBytes int
	AnyArea    bool // an area costs no more than its share of a cell
	InOrder    bool // rows should be read from top to bottom
}

// Divide chooses the cells of a plane for a caller that reads about so many rows at a time.
func (g *Cells) Divide(s source.Source, pixelBytes, height int) {
	const leastBytes = 64 << 10 // that are worth the bookkeeping
	g.Size, g.PixelBytes = s.Describe().Bounds().Max, pixelBytes
	g.Width, g.Height = g.Size.X, max(1, PartBytes/pixelBytes/g.Size.X)
	switch c := s.Chunks(); {
	case c.InFile != nil:
		g.AnyArea = !c.WholeRows
	case c.FromTop || c.WholeRows:
		g.InOrder = true
	case !c.Any() || c.Caches:
		g.AnyArea = true
	default:
		for g.Grid = c.Grid; g.Width*g.Height*pixelBytes < leastBytes; {
			if g.Width < g.Size.X {
				g.Width *= 2
			} else if 2*g.Height <= height {
				g.Height *= 2
			} else {
				break
			}
		}
	}
	if g.AnyArea && g.Size.X*pixelBytes > PartBytes/height { // flat cells would cut an inner VRT's chunks
		g.Width, g.Height = 1<<bits.Len(uint(PartBytes/pixelBytes/height/2)), height
	}
}

// around returns what is decoded for an area within one cell.
func (g *Cells) around(area image.Rectangle) image.Rectangle {
	if g.AnyArea {
		return area
	}
	return g.At(area.Min).Intersect(image.Rectangle{Max: g.Size})
}
