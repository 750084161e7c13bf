package kernels

import (
	"errors"
	"math"

	"halorun/kernels/dtype"
)

var _ = register(Definition{
	Name: "cast", Order: 55, Label: "Change the sample type", Group: groupLight, Border: BorderNone, KeepsDepth: true,
	Doc:     "gives the samples another type; integers are rounded and saturated (convertTo)",
	Example: "cast:type=uint8,from=40,to=200",
	Params: []Param{
		{Name: "type", Label: "Type", Kind: KindChoice, Text: "uint8", Choices: []string{"uint8", "uint16", "int16", "float32"}, Doc: "type of the result"},
		{Name: "from", Label: "Black", Kind: KindFloat, level: spanLevel, Min: -1e9, Max: 1e9, Usual: Range{0, 255}, Step: 1, Doc: "the value that becomes 0"},
		{Name: "to", Label: "White", Kind: KindFloat, level: spanLevel, Min: -1e9, Max: 1e9, Usual: Range{0, 255}, Step: 1,
			Doc: "the value that becomes 255, 65535, 32767 or 1.0; if from and to are 0, values are kept"},
	},
	Check: func(a Args) error {
		if a["to"].omitted && a.Float("from") != 0 {
			return errors.New("from needs to, the value that becomes white")
		}
		return nil
	},
	Build: func(a Args, _ int) ([]Op, error) {
		kind, _ := dtype.Parse(a.Text("type"))
		from, to := a.Float("from"), a.Float("to")
		switch gain := kind.White() / (to - from); {
		case from == 0 && to == 0:
			return []Op{converted(a.Type(), kind, 1, 0)}, nil
		case math.IsInf(gain, 0):
			return nil, errors.New("from and to must differ")
		default:
			return []Op{converted(a.Type(), kind, gain, float64(-gain*from))}, nil
		}
	},
})
