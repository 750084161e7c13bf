package kernels

import (
	"math"

	"halorun/kernels/dtype"
	"halorun/kernels/formula"
)

var _ = register(Definition{
	Name: "calc", Order: 54, Label: "Calculate with bands", Group: groupLight, Border: BorderNone,
	KeepsDepth: true, anyType: true, ownNodata: true,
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
