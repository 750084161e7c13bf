package view

import (
	"image"
	"slices"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
	"halorun/kernels/orient"
)

// The EXIF orientation says how the stored image must be turned before it is shown:
//
//	1 not at all                    5 transposed
//	2 mirrored left to right        6 rotated clockwise by 90°
//	3 rotated by 180°               7 transposed along the other diagonal
//	4 mirrored top to bottom        8 rotated counter-clockwise by 90°

// Upright returns a plane with its orientation applied.
func Upright(from source.Source) source.Source {
	stored, cost := from.Describe(), from.Chunks()
	switch orientation := stored.Orientation; {
	case orientation <= 1:
		return from
	case source.Transposes(orientation) && cost.Any() && cost.Width < stored.Width:
		return transpose(mirror(from, [...]int{1, 4, 3, 2}[orientation-source.Transposed]))
	case source.Transposes(orientation), orientation > 2 && cost.FromTop:
		return rotate(from)
	default:
		return mirror(from, orientation)
	}
}

// turnHeader makes a header that of the plane after an orientation was applied.
func turnHeader(h *source.Header, orientation int) {
	if source.Transposes(orientation) {
		h.Width, h.Height = h.Height, h.Width
	}
	h.Levels = slices.Clone(h.Levels)
	for i, size := range h.Levels {
		h.Levels[i] = source.Upright(size, orientation)
	}
	h.Orientation, h.Downsample = 1, source.Upright(h.Downsample, orientation)
}

// mirrored is the view for the orientations 1 to 4.
type mirrored struct {
	source.View
	orientation int
}

func mirror(from source.Source, orientation int) source.Source {
	v := &mirrored{source.ViewOf(from), orientation}
	h, c := v.Header, &v.Cost
	turnHeader(h, orientation)
	c.WholeRows = c.WholeRows || c.FromTop || c.InFile != nil
	c.InFile, c.Occupied = nil, nil
	c.Share = nil
	if c.Any() && v.reversesColumns() {
		c.Left = (c.Width - (h.Width+c.Left)%c.Width) % c.Width
	}
	if c.Any() && v.reversesRows() {
		c.Top = (c.Height - (h.Height+c.Top)%c.Height) % c.Height
	}
	return v
}

func (v *mirrored) reversesColumns() bool { return v.orientation == 2 || v.orientation == 3 }
func (v *mirrored) reversesRows() bool    { return v.orientation > 2 }

// stored returns where an area lies in the source.
func (v *mirrored) stored(a image.Rectangle) image.Rectangle {
	if v.reversesColumns() {
		a.Min.X, a.Max.X = v.Header.Width-a.Max.X, v.Header.Width-a.Min.X
	}
	if v.reversesRows() {
		a.Min.Y, a.Max.Y = v.Header.Height-a.Max.Y, v.Header.Height-a.Min.Y
	}
	return a
}

func (v *mirrored) Prefetch(area image.Rectangle, to *storage.Prefetch) {
	v.Source.Prefetch(v.stored(area), to)
}

func (v *mirrored) Read(b source.Box) error {
	rows, at := slices.Clone(b.Rows()), v.stored(b.Rectangle).Min
	if v.reversesRows() {
		slices.Reverse(rows)
	}
	err := v.Source.Read(source.BoxAt(at.X, at.Y, b.PixelBytes, rows))
	for i := 0; v.reversesColumns() && i < len(rows); i++ {
		orient.Reverse(rows[i], b.PixelBytes)
	}
	return err
}

// transposed is the view of a tiled plane whose columns are stored as rows.
type transposed struct{ source.View }

func transpose(from source.Source) source.Source {
	v, stored := &transposed{source.ViewOf(from)}, from.Chunks()
	turnHeader(v.Header, source.Transposed)
	v.Cost.Grid = chunkrows.Grid{Width: stored.Height, Height: stored.Width, Left: stored.Top, Top: stored.Left}
	v.Cost.MustFit = v.Cost.WithMemory(&v.Header.Info).Memory
	v.Cost.Memory = v.Cost.MustFit.AtLeast(stored.Memory)
	return v
}

func swapAxes(a image.Rectangle) image.Rectangle {
	return image.Rect(a.Min.Y, a.Min.X, a.Max.Y, a.Max.X)
}

func (v *transposed) Prefetch(area image.Rectangle, to *storage.Prefetch) {
	v.Source.Prefetch(swapAxes(area), to)
}

func (v *transposed) Read(b source.Box) error {
	return b.Assemble(v.Cost.Grid, func(part source.Box) error {
		stored, done := source.BorrowBox(swapAxes(part.Rectangle), b.PixelBytes)
		defer done()
		err := v.Source.Read(stored)
		orient.Transpose(part.Rows(), stored.Rows(), b.PixelBytes, false, false)
		return err
	})
}
