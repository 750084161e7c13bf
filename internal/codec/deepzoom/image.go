package deepzoom

import (
	"fmt"

	"halorun/internal/codec/pyramid"
)

// Image is the content of a .dzi. Its level 0 is the full size.
type Image struct {
	pyramid.Layout
	Format string // the extension of the tiles
}

func newImage(size pyramid.Size, side, overlap int, format string) *Image {
	return &Image{Format: format, Layout: pyramid.Layout{
		Levels: pyramid.Up.Levels(size, 1), Rounding: pyramid.Up, Chunk: pyramid.Size{Width: side, Height: side}, Overlap: overlap, Pieces: 1,
	}}
}

// Tile returns the path of a tile within NAME_files.
func (m *Image) Tile(b pyramid.Chunk) string {
	return fmt.Sprintf("%d/%d_%d.%s", len(m.Levels)-1-b.Level, b.Column, b.Row, m.Format)
}
