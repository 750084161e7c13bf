package kernels

var _ = registerMorphology(Definition{
	Name: "close", Order: 33, Label: "Remove dark details", keeps: keepsUnits,
	Summary: "remove small dark details, and fill small holes",
	Doc:     "dilate, then erode: removes dark details smaller than the window (MORPH_CLOSE)",
	Build:   func(a Args, _ int) ([]Op, error) { return sequence(a, dilation, erosion), nil },
})
