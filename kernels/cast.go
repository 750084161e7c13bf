package kernels

import (
	"errors"
	"math"

	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

var _ = register(Definition{
	Name: "cast", Order: 55, Label: "Change the sample type", Group: groupLight, Border: BorderNone, KeepsDepth: true, keeps: keepsUnits,
	Short:   "TYPE",
	Summary: "convert the samples to uint8, uint16, int16 or float32",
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
	notice: lostInCast,
	Build: func(a Args, _ int) ([]Op, error) {
		kind, _ := dtype.Parse(a.Text("type"))
		from, to := a.Float("from"), a.Float("to")
		switch gain := kind.White() / (to - from); {
		case !a.stretches():
			return []Op{converted(a.Type(), kind, 1, 0)}, nil
		case math.IsInf(gain, 0):
			return nil, errors.New("from and to must differ")
		default:
			return []Op{converted(a.Type(), kind, gain, float64(-gain*from))}, nil
		}
	},
})

// stretches reports whether the arguments map a range of values to that of a type.
func (a Args) stretches() bool { return a.Float("from") != 0 || a.Float("to") != 0 }

// lostInCast returns the notices for values, labels and NaN that the new type cannot hold. Integers of more than 16 bits
// count as labels, since components and other programs write them so.
func lostInCast(a Args, in operand) (n surprise) {
	kind, _ := dtype.Parse(a.Text("type"))
	if kind.IsFloat() {
		return n
	}
	least, most := kind.Range()
	numbers := in.Type.IsFloat() && !in.labels
	if !a.stretches() {
		n.samples = &limits{least: least - 0.5, most: most + 0.5}
		n.Fact = notice.Textf("cast: values beyond %.0f to %.0f saturated in %v", least, most, kind)
		switch {
		case numbers || !in.labels && in.Type.Bytes() <= 2:
			n.Fact += "; from= and to= scale a range to the type"
		case kind == dtype.Uint16:
			n.Fact += ", so different labels became the same; leave cast out"
		default:
			n.Fact += ", so different labels became the same; use type=uint16, or leave cast out"
		}
	}
	if numbers && in.Nodata == "" {
		n.next = &surprise{samples: &limits{nan: true},
			Notice: notice.Of("cast: NaN became a valid 0; to keep it missing, add option nodata=nan")}
	}
	return n
}
