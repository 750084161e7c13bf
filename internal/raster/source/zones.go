package source

import (
	"image"

	"halorun/kernels"
)

// Zones has the features that a job measures, on the pixels of an image. Pixels outside of them are
// not read, and may have any content. Other processes only learn that there are Zones, and must
// open the image to get the functions.
type Zones struct {
	// Columns returns runs of columns that include all pixels of features in some rows.
	Columns kernels.Sparse `json:"-"`
	// NewRows is nil if the partner's samples number the features. Otherwise features may share
	// pixels. Each goroutine then gets its own function, which returns the spans of a row by
	// feature and column. They are valid until its next call.
	NewRows func() func(y int) []Span `json:"-"`
	// WeightBits is 0 unless spans have weights. A whole pixel then weighs 2^WeightBits, and the
	// whole image less than 2^62.
	WeightBits int `json:",omitempty"`
}

// Span gives a feature the columns from Lo to Hi-1 of a row.
type Span struct {
	Lo, Hi, Label uint32
	Weight        uint64 // the covered part of each pixel; 0 without Zones.WeightBits
}

// Precision returns WeightBits. z may be nil.
func (z *Zones) Precision() int {
	if z == nil {
		return 0
	}
	return z.WeightBits
}

// Needed returns which pixels must be read. z may be nil.
func (z *Zones) Needed() kernels.Sparse {
	if z == nil {
		return nil
	}
	return z.Columns
}

// Hull returns the rows of an area with the columns from their first feature to their last.
func (z *Zones) Hull(area image.Rectangle) image.Rectangle {
	runs := z.Columns(kernels.Rows{Lo: area.Min.Y, Hi: area.Max.Y})
	if len(runs) == 0 {
		return image.Rectangle{}
	}
	return image.Rect(runs[0].Lo, area.Min.Y, runs[len(runs)-1].Hi, area.Max.Y)
}
