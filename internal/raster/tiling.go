package raster

import (
	"slices"
	"strconv"

	"halorun/internal/codec/pyramid"
	"halorun/internal/option"
	"halorun/internal/readable"
)

// DefaultBlock is the side of a chunk, unless option block or the format says otherwise.
const DefaultBlock = 512

// Tiling says how an output is cut into chunks and levels.
type Tiling struct {
	Block   int            `json:"block,omitempty"`          // the side of a chunk; 0: the format's default, which may be strips
	BlockZ  int            `json:"block_z,omitempty"`        // the planes of a chunk; 0: each plane has its own chunks and levels
	Pyramid bool           `json:"pyramid,omitempty"`        // asks for levels in a format that does not always have them
	Filter  pyramid.Filter `json:"pyramid_filter,omitempty"` // "": by the samples
}

// The limits of Tiling.Block.
const MinBlock, MaxBlock = 16, 8192

// MaxBlockZ is the limit of Tiling.BlockZ.
const MaxBlockZ = 8192

// Filters lists the values of Tiling.Filter.
var Filters = []string{string(pyramid.Average), string(pyramid.Nearest), string(pyramid.Mode)}

// ParseBlock parses the side of a chunk.
func ParseBlock(s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil || n < MinBlock || n > MaxBlock || n%2 != 0 {
		return 0, option.Errorf("block", " %.20q: use an even number of pixels from %d to %d, such as %d", s, MinBlock, MaxBlock, DefaultBlock)
	}
	return n, nil
}

// ParseBlockZ parses the planes of a chunk.
func ParseBlockZ(s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 || n > MaxBlockZ {
		return 0, option.Errorf("block-z", " %.20q: use a number of planes from 1 to %d, such as 64", s, MaxBlockZ)
	}
	return n, nil
}

// Asked reports whether the user asks for chunks.
func (t Tiling) Asked() bool { return t.Block > 0 || t.Pyramid }

// SetFilter parses the value of option pyramid-filter.
func (t *Tiling) SetFilter(s string) error {
	if !slices.Contains(Filters, s) {
		return option.Errorf("pyramid-filter", " %.20q: use %s", s, readable.List(Filters, "or"))
	}
	t.Filter = pyramid.Filter(s)
	return nil
}

// CheckFor returns an error if an option would have no effect on a format.
func (t Tiling) CheckFor(format string) error {
	f, name := Named(format), "pyramid-filter"
	if t.Pyramid {
		name = "pyramid"
	} else if t.Block > 0 {
		name = "block"
	}
	switch {
	case t.BlockZ > 0 && !f.Writes.Meta.Axes:
		return option.Errorf("block-z", " does not work with %s, which has no blocks of several planes; write OME-Zarr", f.Title)
	case t != Tiling{} && f.Writes.Container == nil:
		return option.Errorf(name, " does not work with %s, which has no blocks or levels; write %s", f.Title,
			Titles("or", func(f *Format) bool { return f.Writes.Container != nil }))
	case t.Filter != "" && !t.Pyramid && f.Writes.Levels == LevelsOnRequest:
		return option.Errorf("pyramid-filter", ": this %s has no levels; add option pyramid", f.Title)
	}
	return nil
}
