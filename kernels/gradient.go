package kernels

var _ = registerMorphology(Definition{
	Name: "gradient", Order: 34, Label: "Outlines", keeps: keepsBands,
	Summary: "show outlines: dilation minus erosion",
	Doc:     "dilation minus erosion: shows outlines (MORPH_GRADIENT)",
	Build:   func(a Args, _ int) ([]Op, error) { return differenceOf(a, []bool{dilation}, []bool{erosion}), nil },
})
