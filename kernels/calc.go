package kernels

import (
	"slices"

	"halorun/kernels/dtype"
	"halorun/kernels/formula"
)

var _ = register(Definition{
	Name: "calc", Order: 54, Label: "Calculate with bands", Group: groupLight, Border: BorderNone,
	KeepsDepth: true, ownNodata: true, quotes: true,
	Doc:     "computes float32 bands from the bands b1, b2, … of each pixel (like gdal_calc)",
	Example: "calc:expr=(b2-b1)/(b2+b1)",
	Params: []Param{
		{Name: "expr", Label: "Formula", Kind: KindText, Text: "b1", Normalise: normaliseFormula,
			Doc: `bands as b1, by name or as band("B8"), numbers, nan, + - * /, < <= > >= == !=, ` + formula.Functions + "; a semicolon separates the bands of the result"},
	},
	Build: func(a Args, bands int) ([]Op, error) {
		f, err := formula.Parse(a.Text("expr"), bands)
		if err == nil && f.NamesBands() {
			f, err = formula.Resolve(f.String(), nil)
		}
		if err != nil {
			return nil, err
		}
		nodata := a.Pixel().Nodata
		pixel := func(out, in []float64) { f.Pixel(out, in, nodata) }
		op := pointwise{channels: f.Outputs(), from: a.Type(), to: dtype.Float32, pixel: pixel}
		if nodata != "" || a.Bool(missingKey) {
			op.marks = dtype.Float32.Spare() // any number may be a valid result
		}
		return []Op{calculation{op, f, nodata}}, nil
	},
})

func normaliseFormula(text string) (string, error) {
	f, err := formula.Parse(text, formula.MaxBands)
	if err != nil {
		return "", err
	}
	return f.String(), nil
}

// Needs returns the bands of its input that the chain uses, from 1, or nil for all.
func (c Chain) Needs() []int { return c.NeedsOf(nil) }

// NeedsOf is Needs for an input whose bands have names.
func (c Chain) NeedsOf(names []string) []int {
	if len(c) == 0 || c[0].Def.Name != "calc" {
		return nil
	}
	f, err := formula.Resolve(c[0].Args.Text("expr"), names)
	if err != nil {
		return nil // Adapt reports it
	}
	return f.Bands()
}

// NamesBands reports whether any argument of Parse is a formula with the name of a band.
func NamesBands(args []string) bool {
	return slices.ContainsFunc(args, func(arg string) bool {
		if named(arg) != registry["calc"] {
			return false
		}
		call, err := parseCall(arg, false)
		return err == nil && call.formula().NamesBands()
	})
}

// NamesNaN reports whether a formula of the chain has nan.
func (c Chain) NamesNaN() bool {
	return slices.ContainsFunc(c, func(call Call) bool { return call.Def.Name == "calc" && call.formula().NamesNaN() })
}

// OnNeeded returns the chain for an input that has only the bands of Needs, which must not be nil. A chain
// that names bands must be adapted first.
func (c Chain) OnNeeded() Chain {
	first := c[0].with("expr", value{text: c[0].formula().Renumbered()})
	return append(Chain{first}, c[1:]...)
}

func (c Call) formula() *formula.Formula {
	f, _ := formula.Parse(c.Args.Text("expr"), formula.MaxBands) // it is normalised
	return f
}

// calculation is a pointwise op whose fast path has scratch memory.
type calculation struct {
	pointwise
	formula *formula.Formula
	nodata  dtype.Nodata
}

// Bind implements Op.
func (c calculation) Bind(in Shape) Applier {
	machine := c.formula.NewMachine(c.from, in.Channels/c.from.Bytes(), c.nodata)
	c.row = func(dst, src []byte) { machine.Row(typed[float32](dst), src) }
	return c.pointwise
}

// samples implements sampler.
func (c calculation) samples() int { return 1 + c.formula.Steps()/c.channels }
