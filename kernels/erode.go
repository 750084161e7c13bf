package kernels

var _ = registerMorphology(Definition{
	Name: "erode", Order: 30, Label: "Enlarge dark areas", keeps: keepsUnits,
	Summary: "minimum filter: enlarge dark areas",
	Doc:     "minimum of a window: enlarges dark areas (erode)",
	Build:   func(a Args, _ int) ([]Op, error) { return sequence(a, erosion), nil },
})
