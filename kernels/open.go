package kernels

var _ = registerMorphology(Definition{
	Name: "open", Order: 32, Label: "Remove bright details", keeps: keepsUnits,
	Summary: "remove small bright details",
	Doc:     "erode, then dilate: removes bright details smaller than the window (MORPH_OPEN)",
	Build:   func(a Args, _ int) ([]Op, error) { return sequence(a, erosion, dilation), nil },
})
