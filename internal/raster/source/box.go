package source

import (
	"image"
	"math/bits"
	"slices"
	"sync"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/rowbuf"
	"halorun/internal/samples"
)

// Box is an area of some planes, with the memory for its pixels.
type Box struct {
	image.Rectangle
	PixelBytes int
	// Planes has the rows for each plane of a Source. Those of a plane that is not wanted are nil.
	Planes [][][]byte
}

// BoxAt returns the box whose top left pixel is at x and y, and that the rows of some planes fill.
func BoxAt(x, y, pixelBytes int, planes ...[][]byte) Box {
	b := Box{PixelBytes: pixelBytes, Planes: planes}
	for _, rows := range planes {
		if len(rows) > 0 {
			b.Rectangle = image.Rect(x, y, x+len(rows[0])/pixelBytes, y+len(rows))
		}
	}
	return b
}

// BorrowBox returns a box of one plane with any content, which is valid until done is called.
func BorrowBox(area image.Rectangle, pixelBytes int) (_ Box, done func()) {
	held := Borrow(area.Dx() * area.Dy() * pixelBytes)
	return BoxIn(held, area, pixelBytes), func() { Recycle(held) }
}

// BoxIn returns a box of one plane at the beginning of some memory.
func BoxIn(memory []byte, area image.Rectangle, pixelBytes int) Box {
	return Box{area, pixelBytes, [][][]byte{rowbuf.In(memory, area.Dy(), area.Dx()*pixelBytes)}}
}

// Rows returns the rows of the first plane.
func (b Box) Rows() [][]byte { return b.Planes[0] }

// Part returns an area within the box. It shares its memory.
func (b Box) Part(area image.Rectangle) Box {
	if area == b.Rectangle {
		return b
	}
	part, own := Box{area, b.PixelBytes, make([][][]byte, len(b.Planes))}, area.Sub(b.Min)
	for i, rows := range b.Planes {
		if rows == nil {
			continue
		}
		part.Planes[i] = make([][]byte, own.Dy())
		for y, row := range rows[own.Min.Y:own.Max.Y] {
			part.Planes[i][y] = row[own.Min.X*b.PixelBytes : own.Max.X*b.PixelBytes]
		}
	}
	return part
}

// Assemble fills the box from the cells of a grid: it calls fill for the part of the box in each cell, row by row.
func (b Box) Assemble(cells chunkrows.Grid, fill func(part Box) error) error {
	for area := range cells.Parts(b.Rectangle) {
		if err := fill(b.Part(area)); err != nil {
			return err
		}
	}
	return nil
}

// CopyFrom fills the first plane from a box that contains its area.
func (b Box) CopyFrom(whole Box) {
	at := b.Min.Sub(whole.Min)
	for y, row := range b.Rows() {
		copy(row, whole.Rows()[at.Y+y][at.X*b.PixelBytes:])
	}
}

// Fill sets all pixels of the first plane.
func (b Box) Fill(pixel []byte) {
	rows := b.Rows()
	samples.Repeat(rows[0], pixel)
	for _, row := range rows[1:] {
		copy(row, rows[0])
	}
}

// Without returns the parts of some areas that lie outside another.
func Without(areas []image.Rectangle, hole image.Rectangle) (rest []image.Rectangle) {
	for _, a := range areas {
		in := a.Intersect(hole)
		if in.Empty() {
			rest = append(rest, a)
			continue
		}
		rest = append(rest, image.Rect(a.Min.X, a.Min.Y, in.Min.X, a.Max.Y), image.Rect(in.Max.X, a.Min.Y, a.Max.X, a.Max.Y),
			image.Rect(in.Min.X, a.Min.Y, in.Max.X, in.Min.Y), image.Rect(in.Min.X, in.Max.Y, in.Max.X, a.Max.Y))
	}
	return slices.DeleteFunc(rest, image.Rectangle.Empty)
}

// buffers has unused memory, by the logarithm of its size.
var buffers [bits.UintSize]sync.Pool

// Borrow returns n bytes with any content.
func Borrow(n int) []byte {
	if b, ok := buffers[bits.Len(uint(n))].Get().(*[]byte); ok && cap(*b) >= n {
		return (*b)[:n]
	}
	return make([]byte, n)
}

// Recycle takes back the result of Borrow, or nil.
func Recycle(b []byte) {
	if b != nil {
		buffers[bits.Len(uint(cap(b)))].Put(&b)
	}
}
