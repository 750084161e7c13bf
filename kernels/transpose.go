package kernels

var _ = register(Definition{
	Name: "transpose", Order: 66, Label: "Swap rows and columns", Group: groupSize, Border: BorderNone, keeps: keepsUnits,
	Summary: "swap rows and columns",
	Doc:     "makes rows of columns (transpose)",
	Build: func(Args, int) ([]Op, error) {
		return []Op{moved(func(in Shape) ([]Op, error) { return []Op{newTurn(in, true, false, false)}, nil })}, nil
	},
})
