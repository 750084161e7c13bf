package view

import (
	"image"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
)

// Windows puts some areas of each plane below each other, as one tall image. The areas may overlap. Each chunk under an
// area is a chunk of that image. The windows count on from plane to plane.
type Windows struct {
	Size   image.Point // of each window, with the unused pixels around its area
	areas  []image.Rectangle
	chunks chunkrows.Grid
}

// NewWindows returns the Windows for areas of planes that have the given chunks.
func NewWindows(areas []image.Rectangle, chunks chunkrows.Grid) Windows {
	w := Windows{areas: areas, chunks: chunks}
	for _, area := range areas {
		size := area.Max.Sub(chunks.At(area.Min).Min)
		w.Size = image.Pt(max(w.Size.X, size.X), max(w.Size.Y, size.Y))
	}
	// An unused chunk row keeps a cache from reading two windows at once.
	w.Size.Y = (w.Size.Y/chunks.Height + 2) * chunks.Height
	return w
}

// Shift returns by how much the pixels of a window are moved from their plane to the tall image.
func (w Windows) Shift(window int) image.Point {
	return image.Pt(0, window*w.Size.Y).Sub(w.chunks.At(w.areas[window%len(w.areas)].Min).Min)
}

// View returns the tall image of planes that are like a given one. Each box must lie in one window.
func (w Windows) View(like source.Source, open func(plane int) (source.Source, error)) source.Source {
	v := &windowed{source.ViewOf(like), w, newRecent(keptOpen, open)}
	v.Cost.Grid = chunkrows.Grid{Width: w.chunks.Width, Height: w.chunks.Height}
	return v
}

type windowed struct {
	source.View
	windows Windows
	planes  *recent
}

// inPlane calls use with the plane and the area that some pixels of the view stand for.
func (v *windowed) inPlane(area image.Rectangle, use func(s source.Source, moved, inside image.Rectangle) error) error {
	w := v.windows
	window := area.Min.Y / w.Size.Y
	s, done, err := v.planes.borrow(window / len(w.areas))
	if err != nil {
		return err
	}
	defer done()
	area = area.Sub(w.Shift(window))
	return use(s, area, area.Intersect(w.areas[window%len(w.areas)]))
}

func (v *windowed) Read(b source.Box) error {
	return v.inPlane(b.Rectangle, func(s source.Source, moved, inside image.Rectangle) error {
		b.Rectangle = moved
		return s.Read(b.Part(inside))
	})
}

func (v *windowed) Prefetch(area image.Rectangle, ahead *storage.Prefetch) {
	_ = v.inPlane(area, func(s source.Source, _, inside image.Rectangle) error { // Read reports errors
		s.Prefetch(inside, ahead)
		return nil
	})
}

func (v *windowed) Close() { v.planes.close() }
