package kernels

var _ = register(Definition{
	Name: "erode", Order: 30, Label: "Enlarge dark areas", Group: groupDetails, Border: BorderReplicate, ownNodata: true, keeps: keepsUnits,
	Summary: "minimum filter: enlarge dark areas",
	Doc:     "minimum of a rectangle: enlarges dark areas (erode)",
	Params:  morphologyParams,
	alongZ:  hasSizeZ,
	Build:   func(a Args, _ int) ([]Op, error) { return sequence(a, erosion), nil },
})
