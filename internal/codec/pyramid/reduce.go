package pyramid

import "halorun/kernels/dtype"

// Filter says how a pixel is made from those that it covers in the level above.
type Filter string

// The filters.
const (
	Average Filter = "average" // by area; missing samples do not count, and colours count by their alpha
	Nearest Filter = "nearest" // the pixel under its centre
	Mode    Filter = "mode"    // the most frequent sample that is not missing
)

// Samples describes the pixels of all levels.
type Samples struct {
	Type     dtype.Type
	Channels int  // with alpha
	Alpha    bool // the last channel; colours are not multiplied by it
	Nodata   dtype.Nodata
}

// PixelBytes returns the size of a pixel.
func (s Samples) PixelBytes() int { return s.Channels * s.Type.Bytes() }

// Reducer makes the rows of a level from those of the level above. It is for one goroutine.
type Reducer struct {
	Samples
	filter   Filter
	rounding Rounding
	from     Size
}

// NewReducer returns the Reducer for the level after one of the given size.
func NewReducer(s Samples, f Filter, r Rounding, from Size) *Reducer {
	return &Reducer{s, f, r, from}
}

// Row computes row y. src has the whole rows that Rounding.Sources gives for it.
func (r *Reducer) Row(dst []byte, y int, src [][]byte) {
	for x, n := 0, r.PixelBytes(); x < len(dst); x += n {
		copy(dst[x:x+n], src[0][2*x:])
	}
}
