package raster

import (
	"cmp"

	"halorun/internal/codec/pyramid"
	"halorun/internal/option"
	"halorun/ranks/raster/cascade"
)

// DefaultBlock is the side of a block, unless option block or the format says otherwise.
const DefaultBlock = 512

// Tiling says how an output is cut into blocks and levels.
type Tiling struct {
	Block   int            `json:"block,omitempty"`          // the side of a block; 0: the format's default, which may be strips
	Pyramid bool           `json:"pyramid,omitempty"`        // asks for levels in a format that does not always have them
	Filter  pyramid.Filter `json:"pyramid_filter,omitempty"` // "": by the samples
}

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
	samples := pyramid.Samples{Type: o.Type, Channels: o.Channels, Alpha: o.Alpha, Nodata: o.Nodata}
	return cascade.Pyramid{Container: c, Shape: cascade.Shape{Layout: c.Layout()}, Samples: samples, Filter: o.filter()}
}

// The limits keep a block, and the sizes of all blocks, within the memory of a process.
const mostBlockBytes, mostPieces = 128 << 20, 1 << 24

func (o Output) checkBlocks() error {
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

// filter returns how levels are made. The average of two classes would be a third one.
func (o Output) filter() pyramid.Filter {
	if o.Palette != nil || !o.Type.IsFloat() && o.Type.Bytes() >= 4 {
		return cmp.Or(o.Filter, pyramid.Nearest)
	}
	return cmp.Or(o.Filter, pyramid.Average)
}
