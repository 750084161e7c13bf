package kernels

var _ = register(Definition{
	Name: "open", Order: 32, Label: "Remove bright details", Group: groupDetails,
	Border: BorderReplicate, ownNodata: true, keeps: keepsUnits,
	Summary: "remove small bright details",
	Doc:     "erode, then dilate: removes bright details smaller than the rectangle (MORPH_OPEN)",
	Params:  morphologyParams,
	alongZ:  hasSizeZ,
	Build:   func(a Args, _ int) ([]Op, error) { return sequence(a, erosion, dilation), nil },
})
