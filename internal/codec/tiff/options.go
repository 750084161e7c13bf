package tiff

import (
	"fmt"
	"math"

	"halorun/internal/codec/alpha"
	"halorun/internal/option"
)

// Options say what to read from a file, and how.
type Options struct {
	// Page is the number of the page, from 1. 0 means that the file must be a slide or have only
	// one page.
	Page int
	// At is Page.At, or 0. It saves the search for the page and its part of the description of a stack.
	At uint64
	// Level chooses among the page and its reduced copies. It gets Image.Levels and returns an index.
	// nil chooses the page itself.
	Level func(sizes [][2]int, orientation int) (int, error)
	// Bands are the one or three samples of a pixel that become grey, or red, green and blue. The
	// first sample is 1.
	Bands []int
	// Scale says how samples become 8 bits. It is required for floating-point and signed samples,
	// and for more than 16 bits.
	Scale *Scale
	// Alpha says what becomes of alpha.
	Alpha alpha.Use
	// Strict refuses damaged JPEG data, which is otherwise read as libtiff reads it.
	Strict bool
	// Whole raises the limit in bytes up to which a block is decoded at once, so that several readers can share
	// the rows of blocks. A block counts twice: as stored, and as pixels.
	Whole int64
}

// Scale maps samples linearly to 8 bits. Min and lower values become 0, Max and higher values
// become 255, and values between them become (v - Min)·255 / (Max - Min), rounded to the nearest
// integer, halves up. NaN becomes 0. The arithmetic is that of float64.
type Scale struct{ Min, Max float64 }

func (o Options) check() error {
	switch {
	case o.Page < 0:
		return fmt.Errorf("invalid page %d; the first page is 1", o.Page)
	case o.Bands != nil && len(o.Bands) != 1 && len(o.Bands) != 3:
		return option.Errorf("bands", ": use one band or three, not %d", len(o.Bands))
	case o.Scale != nil && !(o.Scale.Min < o.Scale.Max && !math.IsInf(o.Scale.Max-o.Scale.Min, 0)):
		return option.Errorf("scale", ": use MIN,MAX with MIN less than MAX")
	}
	for _, b := range o.Bands {
		if b < 1 {
			return fmt.Errorf("invalid band %d; the first band is 1", b)
		}
	}
	return nil
}
