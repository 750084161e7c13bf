package kernels

import "math"

var _ = register(Definition{
	Name: "posterize", Order: 45, Label: "Fewer colours", Group: groupLight, Border: BorderNone, anyType: true,
	Doc: "rounds each sample to one of a few levels, evenly spaced from 0 to 255 (like ImageMagick's -posterize)",
	Params: []Param{
		{Name: "levels", Label: "Levels", Kind: KindInt, Default: 4, Min: 2, Max: 256, Usual: Range{2, 16}, Step: 1, Doc: "number of levels"},
	},
	Build: func(a Args, _ int) ([]Op, error) {
		last, white := a.Float("levels")-1, a.Type().White()
		return []Op{byTable(a, func(v float64) float64 { return white * math.Round(min(max(v, 0), white)*last/white) / last })}, nil
	},
})
