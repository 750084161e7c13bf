package view

import (
	"slices"

	"halorun/internal/metadata"
	"halorun/kernels/dtype"
)

// ChannelFiles describes files of one band each, which are the channels of an image.
type ChannelFiles struct {
	Items  []string       // metadata.BandItems of each file
	Nodata []dtype.Nodata // of each channel, or OnlyMask
	Floats bool           // some file has OnlyMask, and float32 holds all samples
	// Differing has the items that are not the same in all files.
	Differing metadata.Items `json:",omitempty"`
	// NoScales says that the files of a channel differ in their scales or units, so that all lose
	// them.
	NoScales bool `json:",omitempty"`
}

// OnlyMask stands for the nodata value of a file that has a mask instead, or that covers only a part of the grid.
const OnlyMask = "mask"

// nodata returns the value of each band, when the files are read with the given type.
func (l *ChannelFiles) nodata(t dtype.Type) []dtype.Nodata {
	values := slices.Clone(l.Nodata)
	for i, n := range values {
		if n == OnlyMask {
			values[i] = t.Spare()
		}
	}
	return values
}
