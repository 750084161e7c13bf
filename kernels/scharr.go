package kernels

var _ = register(Definition{
	Name: "scharr", Order: 51, Label: "Scharr", Group: groupEdges, Border: BorderReflect101, eachBand: true, keeps: keepsBands,
	Summary: "first derivative along x or y (Scharr)",
	Doc:     "converts colours to grey, then computes the absolute value of Scharr's 3 × 3 derivative, saturated (Scharr, convertScaleAbs)",
	Params:  []Param{derivativeAxis},
	Build: func(a Args, channels int) ([]Op, error) {
		return derivative(a, channels, []int{-1, 0, 1}, []int{3, 10, 3})
	},
})
