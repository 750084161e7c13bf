package raster

import (
	"cmp"
	"fmt"
	"math"
	"strconv"

	"halorun/internal/codec/pyramid"
	"halorun/internal/option"
	"halorun/internal/raster/cascade"
	"halorun/kernels/dtype"
)

// InChunks reports whether the image is written by a Container.
func (o Output) InChunks() bool {
	w := o.Writes()
	onlyPlanes := w.Plane != nil && w.Header == nil && w.Encoder == nil
	inStack := (o.Stacked || o.Stack != nil) && w.Stacks()
	return o.OutputKind().Pieces != nil || o.Tiled() || onlyPlanes || inStack || o.Reorders()
}

// Tiled reports whether the image alone would be written InChunks, too.
func (o Output) Tiled() bool {
	w := o.Writes()
	return w.Container != nil && (w.Encoder == nil || o.Tiling.Asked() || o.compression().OnlyTiles)
}

func (o Output) container() (pyramid.Container, error) {
	if pieces := o.OutputKind().Pieces; pieces != nil {
		return pieces(o)
	}
	if o.Tiled() {
		return o.Writes().Container(o)
	}
	if o.isLone() && o.Width > math.MaxInt32/o.PixelBytes() {
		return nil, fmt.Errorf("the rows of %d pixels are too long for a plane of a stack; the limit is 2 GiB", o.Width)
	}
	if o.isLone() {
		return o.PlainRows(), nil
	}
	return o.Writes().Plane(o)
}

// PlainRows returns the container whose pieces are the rows of a plane as they are.
func (o Output) PlainRows() pyramid.Rows {
	return pyramid.Rows{Width: o.Width, Height: o.Height, Bands: o.Channels, Type: o.Type}
}

// Chunks describes an image that is written InChunks. Check must have accepted it.
func (o Output) Chunks() cascade.Pyramid {
	c, err := o.container()
	if err != nil {
		panic(err)
	}
	filter := cmp.Or(o.Filter, UsualFilter(o.Type, o.Palette != nil))
	shape := cascade.Shape{Layout: c.Layout(), Disjoint: o.FromCode && o.BlockZ == 0, Section: o.Section, Grain: o.ChunkSamples().Grain()}
	return cascade.Pyramid{Container: c, Shape: shape, Samples: o.ChunkSamples(), Filter: filter}
}

// InSections returns the Output with a Section. A stack must have one form.
func (o Output) InSections(width int) Output {
	o.Section = width
	if o.Stack != nil {
		stack := *o.Stack
		stack.Forms = []Output{stack.Forms[0].InSections(width)}
		o.Stack = &stack
	}
	return o
}

// ChunkSamples describes the pixels that a Container gets.
func (o Output) ChunkSamples() pyramid.Samples {
	return pyramid.Samples{Type: o.Type, Channels: o.Channels, Alpha: o.Alpha, Nodata: o.Nodata}
}

// The limits keep a chunk, and the sizes of all chunks, within the memory of a process.
const mostChunkBytes, mostPieces = 128 << 20, 1 << 24

func (o Output) checkChunks() error {
	if _, err := ParseBlock(strconv.Itoa(cmp.Or(o.Block, DefaultBlock))); err != nil {
		return err
	}
	if _, err := o.container(); err != nil || !o.Tiled() {
		return err
	}
	switch p := o.Chunks(); {
	case p.ChunkBytes() > mostChunkBytes && p.Thick > 1:
		return option.Errorf("block-z", ": a block of this volume would have %d MiB, and the limit is %d MiB; choose fewer planes, or a smaller option block",
			p.ChunkBytes()>>20, mostChunkBytes>>20)
	case p.ChunkBytes() > mostChunkBytes:
		return option.Errorf("block", ": a block of this image would have %d MiB, and the limit is %d MiB; choose a smaller one", p.ChunkBytes()>>20, mostChunkBytes>>20)
	case p.ChunkRows(0) > mostPieces/p.Pieces/p.Across(0):
		return option.Errorf("block", ": the image would have more than %d million blocks; choose larger ones", mostPieces/1_000_000)
	}
	return nil
}

// AveragesByDefault reports whether the image gets levels of averages, although the user has chosen no filter.
func (o Output) AveragesByDefault() bool {
	if !o.Tiled() || o.Filter != "" {
		return false
	}
	c, err := o.container()
	return err == nil && len(c.Layout().Levels) > 1 && UsualFilter(o.Type, o.Palette != nil) == pyramid.Average
}

// UsualFilter returns how levels are made unless the user chooses. The average of two classes would be a third
// one, and integers of 32 bits or more are taken for classes.
func UsualFilter(t dtype.Type, classes bool) pyramid.Filter {
	if classes || !t.IsFloat() && t.Bytes() >= 4 {
		return pyramid.Nearest
	}
	return pyramid.Average
}
