package raster

import (
	"errors"

	"halorun/internal/codec/metadata"
)

// Values of Options.WithFilter.
const (
	FilterNearest = "nearest"
	FilterLinear  = "linear"
	FilterArea    = "area"
)

// target is a grid onto which images are aligned.
type target struct {
	name          string // of its image, for messages
	width, height int
	image         metadata.Image // has the place of exactly these pixels
}

// targetOf returns the grid of the pixels that r delivers.
func targetOf(r *Reader) target {
	in := r.info
	by := in.Shrinkage()
	shrunk := metadata.Placement{by[0], 0, 0, 0, by[1], 0}
	return target{r.name, in.Width, in.Height, in.Image.Placed(shrunk)}
}

// alignment says how an image is read on another grid.
type alignment struct {
	name   string                           // of the image, for messages
	open   func(level int) (*Reader, error) // each call returns another Reader; closing it leaves the file open
	filter string                           // "" is FilterNearest
	budget budget
	reads  int // how often each pixel of the grid will be read, at least 1
}

// onto returns a Reader of the image on the grid, with its own type and bands. Pixels outside the image have its
// nodata value. Without one they are NaN, or else the Reader has alpha, which is 0 there.
//
// If the Reader is Direct, any area can be read, and each chunk is decoded once in whatever areas that happens.
// Reading.Chunks then says where the image's chunk rows lie on the grid, as far as they are regular. Otherwise whole rows must
// be read from top to bottom.
func (a alignment) onto(t target) (*Reader, error) {
	r, err := a.open(0)
	if err == nil && (r.info.Width != t.width || r.info.Height != t.height) {
		r.Close()
		return nil, errors.New("it has another size")
	}
	return r, err
}
