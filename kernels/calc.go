package kernels

import (
	"math"

	"halorun/kernels/dtype"
	"halorun/kernels/formula"
)

var _ = register(Definition{
	Name: "calc", Order: 54, Label: "Calculate with bands", Group: groupLight, Border: BorderNone,
	KeepsDepth: true, ownNodata: true,
	Doc:     "computes float32 bands from the bands b1, b2, … of each pixel (like gdal_calc)",
	Example: "calc:expr=(b2-b1)/(b2+b1)",
	Params: []Param{
		{Name: "expr", Label: "Formula", Kind: KindText, Text: "b1", Normalise: normaliseFormula,
			Doc: "bands, numbers, nan, + - * /, < <= > >= == !=, " + formula.Functions + "; a semicolon separates the bands of the result"},
	},
	Build: func(a Args, bands int) ([]Op, error) {
		f, err := formula.Parse(a.Text("expr"), bands)
		if err != nil {
			return nil, err
		}
		nodata := a.Pixel().Nodata
		pixel := func(out, in []float64) { f.Pixel(out, in, nodata) }
		return []Op{calculation{pointwise{channels: f.Outputs(), from: a.Type(), to: dtype.Float32, pixel: pixel}, f, nodata}}, nil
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
func (c Chain) Needs() []int {
	if len(c) == 0 || c[0].Def.Name != "calc" {
		return nil
	}
	return c[0].formula().Bands()
}

// OnNeeded returns the chain for an input that has only the bands of Needs, which must not be nil.
func (c Chain) OnNeeded() Chain {
	first := Call{c[0].Def, Args{"expr": {text: c[0].formula().Renumbered()}}}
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

// outNodata implements remarking: any number may be a valid result.
func (calculation) outNodata() dtype.Nodata { return dtype.NodataOf(math.NaN()) }
