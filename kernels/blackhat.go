package kernels

var _ = register(Definition{
	Name: "blackhat", Order: 36, Label: "Dark details", Group: groupDetails, Border: BorderReplicate, ownNodata: true, keeps: keepsBands,
	Summary: "keep small dark details",
	Doc:     "closing minus the image: shows dark details smaller than the rectangle (MORPH_BLACKHAT)",
	Params:  morphologyParams,
	alongZ:  hasSizeZ,
	Build:   func(a Args, _ int) ([]Op, error) { return differenceOf(a, []bool{dilation, erosion}, nil), nil },
})
