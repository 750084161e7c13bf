package kernels

var _ = register(Definition{
	Name: "gradient", Order: 34, Label: "Outlines", Group: groupDetails, Border: BorderReplicate, ownNodata: true, keeps: keepsBands,
	Summary: "show outlines: dilation minus erosion",
	Doc:     "dilation minus erosion: shows outlines (MORPH_GRADIENT)",
	Params:  morphologyParams,
	alongZ:  hasSizeZ,
	Build:   func(a Args, _ int) ([]Op, error) { return differenceOf(a, []bool{dilation}, []bool{erosion}), nil },
})
