package deepzoom

import (
	"cmp"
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

// DZI is the Scheme of Deep Zoom.
type DZI struct{}

// DZI uses these names for NAME.dzi and NAME_files.
const Description, TileFolder = "picture.dzi", "files"

func (DZI) layout(o Output) pyramid.Layout {
	return newImage(o.Size, cmp.Or(o.Block, 254), 1, "").Layout
}

func (DZI) name(w *Writer, b pyramid.Chunk) string {
	return TileFolder + "/" + (&Image{w.layout, w.extension("jpeg")}).Tile(b)
}

func (DZI) metadata(w *Writer, _ pyramid.ReadFile) ([]pyramid.Entry, error) {
	return []pyramid.Entry{{Name: Description, Content: fmt.Appendf(nil, `<?xml version="1.0" encoding="UTF-8"?>
<Image xmlns="http://schemas.microsoft.com/deepzoom/2008"
  Format="%s"
  Overlap="%d"
  TileSize="%d"
  >
  <Size %s    Height="%d"
    Width="%d"
  />
</Image>
`, w.extension("jpeg"), w.layout.Overlap, w.layout.Chunk.Width, "\n", w.Height, w.Width)}}, nil
}
