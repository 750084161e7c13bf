package kernels

import "halorun/kernels/orient"

var _ = register(Definition{
	Name: "flip", Order: 65, Label: "Mirror", Group: groupSize, Aliases: []string{"mirror"}, Border: BorderNone, keeps: keepsUnits,
	Short:   "AXIS",
	Summary: "mirror left and right, or top and bottom",
	Doc:     "swaps left and right, or top and bottom (flip)",
	Params: []Param{
		{Name: "axis", Label: "Direction", Kind: KindChoice, Text: "x", Choices: []string{"x", "y", "z"}, Doc: "x swaps left and right, y top and bottom, z the first and last planes of a volume"},
	},
	alongZ: func(a Args) bool { return a.Text("axis") == "z" },
	Build: func(a Args, _ int) ([]Op, error) {
		if a.Text("axis") == "z" {
			return []Op{planeFrame{flips: true, reorders: true}}, nil
		}
		return []Op{moved(func(in Shape) ([]Op, error) {
			if a.Text("axis") == "y" {
				return []Op{newTurn(in, false, false, true)}, nil
			}
			return []Op{flipped{in}}, nil
		})}, nil
	},
})

// flipped is the op that swaps left and right.
type flipped struct{ in Shape }

func (m flipped) OutShape(in Shape) Shape { return in }
func (m flipped) InRows(out Rows) Rows    { return out }
func (m flipped) Border() Border          { return BorderNone }
func (m flipped) Bind(Shape) Applier      { return m }
func (m flipped) Place() Placement        { return Placement{-1, 0, float64(m.in.Width), 0, 1, 0} }

// Apply implements Applier.
func (m flipped) Apply(dst, src [][]byte, _ Rows) {
	for i, row := range dst {
		orient.Mirror(row, src[i], m.in.Channels)
	}
}

// Reference implements Op.
func (m flipped) Reference(in Planes) Planes {
	return picked(in, m.in, func(y, x int) (int, int) { return y, m.in.Width - 1 - x })
}
