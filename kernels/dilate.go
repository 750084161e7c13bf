package kernels

var _ = register(Definition{
	Name: "dilate", Order: 31, Label: "Enlarge bright areas", Group: groupDetails,
	Border: BorderReplicate, ownNodata: true, keeps: keepsUnits,
	Summary: "maximum filter: enlarge bright areas",
	Doc:     "maximum of a rectangle: enlarges bright areas (dilate)",
	Params:  morphologyParams,
	alongZ:  hasSizeZ,
	Build:   func(a Args, _ int) ([]Op, error) { return sequence(a, dilation), nil },
})
