package index

import (
	"cmp"
	"math"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage"
)

// Samples are the options with which all images of an index were read.
type Samples struct {
	Bands     []int         `json:"bands,omitempty"`
	BandNames []string      `json:"band_names,omitempty"`
	Scale     *raster.Scale `json:"scale,omitempty"`
}

// Fill returns o with the bands and the scale of s, unless o has its own.
func (s Samples) Fill(o raster.Options) raster.Options {
	if o.Bands == nil {
		o.Bands, o.BandNames = s.Bands, s.BandNames
	}
	if o.Scale == nil {
		o.Scale = s.Scale
	}
	return o
}

// ForQuery adds the bands and the scale of s to o, unless o has its own. It adds only what suits
// the image in f: bands that it has, and the scale if it has more than 8 bits or is unreadable
// otherwise. It reads only the header.
func (s Samples) ForQuery(f storage.File, o raster.Options) raster.Options {
	if s.Bands == nil && s.Scale == nil {
		return o
	}
	for _, bands := range [][]int{s.Bands, nil} {
		plain, scaled := Samples{bands, s.BandNames, nil}.Fill(o), Samples{bands, s.BandNames, s.Scale}.Fill(o)
		switch readable, bits := depth(f, plain) > 0, depth(f, scaled); {
		case bits > 8, bits > 0 && !readable:
			return scaled
		case readable:
			return plain
		}
	}
	return o
}

// depth returns the bits per sample of the image in f, or 0 if it cannot be read with o.
func depth(f storage.File, o raster.Options) int {
	o.MaxPixels = cmp.Or(o.MaxPixels, math.MaxInt64)
	in, err := raster.Open(f, "", recipe.ForFeatures(o).Reading().Unmeasured()) // closing it would close f
	if err != nil {
		return 0
	}
	return in.Info().Depth
}
