package kernels

var _ = registerMorphology(Definition{
	Name: "blackhat", Order: 36, Label: "Dark details", keeps: keepsBands,
	Summary: "keep small dark details",
	Doc:     "closing minus the image: shows dark details smaller than the window (MORPH_BLACKHAT)",
	Build:   func(a Args, _ int) ([]Op, error) { return differenceOf(a, []bool{dilation, erosion}, nil), nil },
})
