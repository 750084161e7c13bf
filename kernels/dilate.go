package kernels

var _ = registerMorphology(Definition{
	Name: "dilate", Order: 31, Label: "Enlarge bright areas", keeps: keepsUnits,
	Summary: "maximum filter: enlarge bright areas",
	Doc:     "maximum of a window: enlarges bright areas (dilate)",
	Build:   func(a Args, _ int) ([]Op, error) { return sequence(a, dilation), nil },
})
