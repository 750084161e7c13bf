package kernels

var _ = register(Definition{
	Name: "threshold", Order: 41, Label: "Black and white", Group: groupLight, Border: BorderNone,
	Doc: "converts to grey, then separates levels above a value from all others (threshold)",
	Params: []Param{
		{Name: "value", Label: "Threshold", Kind: KindInt, level: sampleLevel, Default: 128, Min: 0, Max: 255, Usual: Range{0, 255}, Step: 1, Doc: "only greater levels are above the threshold"},
		thresholdMax, thresholdType,
	},
	Build: func(a Args, channels int) ([]Op, error) {
		return inGray(a, channels, byTable(thresholding(a, a.Int("value")))), nil
	},
})

// The parameters that all threshold operations share.
var (
	thresholdMax  = Param{Name: "max", Label: "White level", Kind: KindInt, level: sampleLevel, Default: 255, Min: 0, Max: 255, Usual: Range{0, 255}, Step: 1, Doc: "level that binary and binary-inv set"}
	thresholdType = Param{
		Name: "type", Label: "Kind", Kind: KindChoice, Text: "binary", Choices: []string{"binary", "binary-inv", "trunc", "tozero", "tozero-inv"},
		Doc: "binary sets levels above the value to max and all others to 0; trunc limits levels to the value; tozero sets levels up to the value to 0; -inv swaps both cases",
	}
)

// thresholding returns OpenCV's threshold as a function of the level.
func thresholding(a Args, value int) func(v float64) float64 {
	most, kind := a.Float("max"), a.Text("type")
	return func(v float64) float64 {
		above := v > float64(value)
		switch {
		case kind == "binary" && above, kind == "binary-inv" && !above:
			return most
		case kind == "trunc" && above:
			return float64(value)
		case kind == "trunc", kind == "tozero" && above, kind == "tozero-inv" && !above:
			return v
		}
		return 0
	}
}
