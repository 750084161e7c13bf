package raster

import (
	"cmp"
	"strconv"

	"halorun/internal/codec/pyramid"
	"halorun/internal/option"
	"halorun/internal/raster/cascade"
	"halorun/kernels/dtype"
)

// InBlocks reports whether the picture is written by a Container.
func (o Output) InBlocks() bool {
	w := o.writes()
	return w.container != nil && (w.encoder == nil || o.Block > 0 || o.Pyramid || o.lossyTiles())
}

// Blocks describes a picture that is written InBlocks. Check must have accepted it.
func (o Output) Blocks() cascade.Pyramid {
	c, err := o.writes().container(o)
	if err != nil {
		panic(err)
	}
	filter := cmp.Or(o.Filter, UsualFilter(o.Type, o.Palette != nil))
	return cascade.Pyramid{Container: c, Shape: cascade.Shape{Layout: c.Layout(), Disjoint: o.FromCode}, Samples: o.blockSamples(), Filter: filter}
}

func (o Output) blockSamples() pyramid.Samples {
	return pyramid.Samples{Type: o.Type, Channels: o.Channels, Alpha: o.Alpha, Nodata: o.Nodata}
}

// The limits keep a block, and the sizes of all blocks, within the memory of a process.
const mostBlockBytes, mostPieces = 128 << 20, 1 << 24

func (o Output) checkBlocks() error {
	if _, err := ParseBlock(strconv.Itoa(cmp.Or(o.Block, DefaultBlock))); err != nil {
		return err
	}
	if _, err := o.writes().container(o); err != nil {
		return err
	}
	switch p := o.Blocks(); {
	case p.BlockBytes() > mostBlockBytes:
		return option.Errorf("block", ": a block of this picture would have %d MiB, and the limit is %d MiB; choose a smaller one", p.BlockBytes()>>20, mostBlockBytes>>20)
	case p.Bands(0) > mostPieces/p.Pieces/p.Across(0):
		return option.Errorf("block", ": the picture would have more than %d million blocks; choose larger ones", mostPieces/1_000_000)
	}
	return nil
}

// UsualFilter returns how levels are made unless the user chooses. The average of two classes would be a third
// one, and integers of 32 bits or more are taken for classes.
func UsualFilter(t dtype.Type, classes bool) pyramid.Filter {
	if classes || !t.IsFloat() && t.Bytes() >= 4 {
		return pyramid.Nearest
	}
	return pyramid.Average
}
