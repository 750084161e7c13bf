package recipe

import (
	"fmt"
	"slices"

	"halorun/internal/colour"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/kernels/features"
)

// ForFeatures returns the recipe whose result is a Reduced. Indexed images and queries must be reduced
// in the same way.
func ForFeatures(o raster.Options) Recipe {
	o.Page, o.Strip, o.GreyOrRGB = max(1, o.Page), true, true
	o.Alpha, o.Background = raster.AlphaKeep, &colour.White
	return Recipe{Read: o, Ops: []string{fmt.Sprintf("thumbnail:fit=%dx%[1]d", features.Side)}, Format: "raw"}
}

// isForFeatures reports whether ForFeatures has made the recipe.
func (r Recipe) isForFeatures() bool {
	return r.Format == "raw" && r.Read.Strip && r.Read.Background != nil && slices.Equal(r.Ops, ForFeatures(r.Read).Ops)
}

// FeatureNotices returns the notices about an input that matter for its features: those about lost
// samples. Features never have metadata, and always describe the first frame, upright.
func FeatureNotices(all notice.List) notice.List {
	return all.Without(notice.Dropped, notice.Tags, notice.AlphaDropped, notice.MaskDropped,
		notice.Colours, notice.Turned, notice.Frames, notice.Hint, notice.Idle, notice.Detail)
}

// Reduced is an image as an index sees it: small and upright.
type Reduced struct {
	Width, Height int
	Channels      int // 1 or 3, and one more with alpha
	Samples       []byte
}

// NewReduced returns room for the result of ForFeatures.
func NewReduced(o raster.Output) *Reduced {
	return &Reduced{o.Width, o.Height, o.Channels, make([]byte, o.Width*o.Height*o.Channels)}
}

// WriteRows takes the rows from y on.
func (r *Reduced) WriteRows(y int, rows [][]byte) error {
	for i, row := range rows {
		copy(r.Samples[(y+i)*r.Width*r.Channels:], row)
	}
	return nil
}

// Features describes the image.
func (r *Reduced) Features() *features.Features {
	r = r.Opaque()
	return features.Extract(r.Width, r.Height, r.Channels, r.Samples)
}
