package kernels

var _ = registerMorphology(Definition{
	Name: "tophat", Order: 35, Label: "Bright details", keeps: keepsBands,
	Summary: "keep small bright details; subtract the background",
	Doc:     "the image minus its opening: shows bright details smaller than the window (MORPH_TOPHAT)",
	Build:   func(a Args, _ int) ([]Op, error) { return differenceOf(a, nil, []bool{erosion, dilation}), nil },
})
