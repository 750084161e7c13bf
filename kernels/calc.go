package kernels

import (
	"errors"
	"slices"

	"halorun/kernels/dtype"
	"halorun/kernels/formula"
)

var _ = register(Definition{
	Name: "calc", Order: 54, Label: "Calculate with bands", Group: groupLight, Border: BorderNone, Formula: true, FullRange: true,
	Summary:    "compute bands by a formula, such as NDVI",
	KeepsDepth: true, AnyType: true, ownAlpha: true, ownNodata: true, quotes: true,
	Doc:     "computes float32 bands from the bands b1, b2, … of each pixel (like gdal_calc)",
	Example: "calc:expr=(b2-b1)/(b2+b1)",
	Params: []Param{
		{Name: "expr", Label: "Formula", Kind: KindText, Text: "b1", Normalise: normaliseFormula,
			Doc: `bands as b1, by name or as band("B8"), each band in turn as b[*], partners as NAME or NAME[2], numbers, nan, + - * / %, < <= > >= == !=, and, or, not, ` +
				formula.Functions + "; a semicolon separates the bands of the result"},
		alphaParam,
	},
	Build: func(a Args, bands int) ([]Op, error) {
		if _, err := formula.Parse(a.Text("expr"), bands); err != nil {
			return nil, err
		}
		f, err := formula.Resolve(a.Text("expr"), make([]string, bands), a.partners().inputs()...)
		if err != nil {
			return nil, err
		}
		program := f.For(a.Pixel().input("", bands))
		op := pointwise{channels: program.Channels(), from: a.Type(), to: dtype.Float32, pixel: program.Pixel}
		if a.Pixel().Nodata != "" || a.Bool(missingKey) {
			op.marks = dtype.Float32.Spare() // any number may be a valid result
		}
		switch {
		case !a.Bool("alpha"):
			return []Op{calculation{op, program}}, nil
		case f.Outputs() == 1:
			return nil, errOnlyAlpha
		}
		return []Op{calculation{op, program}, newLastAsAlpha(f.Outputs(), a.Pixel().Alpha)}, nil
	},
})

var alphaParam = Param{Name: "alpha", Label: "Last band is alpha", Kind: KindBool, optional: true,
	Doc: "the result's last band is alpha: 0 is transparent, and the type's white is opaque, such as 255, or 1 for floats"}

var errOnlyAlpha = errors.New("alpha=true needs grey or colours before alpha, but the result has one band; add them, or leave out alpha")

// lastAsAlpha is the op that makes the last band of a formula alpha. What was transparent or
// missing stays hidden.
type lastAsAlpha struct{ pointwise }

func (lastAsAlpha) outPixel() Pixel { return Pixel{Type: dtype.Float32, Alpha: true} }

// newLastAsAlpha returns the op for the bands of a formula. hasAlpha says that the alpha of its
// input follows them.
func newLastAsAlpha(bands int, hasAlpha bool) lastAsAlpha {
	step := bands
	if hasAlpha {
		step++
	}
	row := func(dst, src []byte) {
		to, from := typed[float32](dst), typed[float32](src)
		for x := range len(from) / step {
			withLastAsAlpha(to[x*bands:][:bands], from[x*step:][:step])
		}
	}
	tooLarge := &watch{
		least: 0, most: 1, last: true, pixel: Pixel{Type: dtype.Float32, Alpha: hasAlpha},
		text: "calc: alpha beyond 0 to 1 saturated; divide a band of 8 bits by 255",
	}
	return lastAsAlpha{pointwise{
		channels: bands, from: dtype.Float32, to: dtype.Float32,
		row: row, pixel: withLastAsAlpha[float64], watch: tooLarge,
	}}
}

func withLastAsAlpha[T float32 | float64](out, in []T) {
	last := copy(out, in) - 1
	out[last] = min(max(out[last], 0), 1)
	if len(in) > len(out) {
		out[last] = T(float32(out[last] * in[last+1]))
	}
	if slices.ContainsFunc(out, func(v T) bool { return v != v }) {
		clear(out)
	}
}

// input describes samples for a formula.
func (p Pixel) input(name string, bands int) formula.Input {
	return formula.Input{Name: name, Type: p.Type, Nodata: p.Nodata, Bands: bands, Alpha: p.Alpha}
}

func (all Partners) inputs() (inputs []formula.Input) {
	for _, p := range all {
		inputs = append(inputs, p.input(p.Name, p.Bands))
	}
	return inputs
}

func normaliseFormula(text string) (string, error) {
	f, err := formula.Parse(text, formula.MaxBands)
	if err != nil {
		return "", err
	}
	return f.String(), nil
}

// awaitsOperand reports whether an argument of Parse is calc with a formula that cannot end there.
func awaitsOperand(arg string) bool {
	return named(arg) == registry["calc"] && formula.NeedsOperand(arg)
}

// Uses returns the bands that a leading formula has. It is nil if the chain begins otherwise, or if the formula has
// neither bands nor names.
func (c Chain) Uses(partners ...string) *formula.Uses {
	if len(c) == 0 || !c[0].Def.Formula {
		return nil
	}
	switch f := c[0].formula(); {
	case f.HasEveryBand():
		return new(formula.Uses)
	case len(f.Bands())+len(f.Names()) > 0:
		return &formula.Uses{Bands: f.Bands(), Names: f.Names(partners...)}
	}
	return nil
}

// NamesBands reports whether a formula of the chain has the name of a band. Any name counts, except those of the given
// partners. So does b[*].
func (c Chain) NamesBands(partners ...string) bool {
	return c.ReadsByName(partners...) || c.hasFormula((*formula.Formula).HasEveryBand)
}

// ReadsByName reports whether a formula of the chain finds a band by its name. Unlike for
// NamesBands, b[*] does not count.
func (c Chain) ReadsByName(partners ...string) bool {
	return c.hasFormula(func(f *formula.Formula) bool { return len(f.Names(partners...)) > 0 })
}

// hasFormula reports whether a formula of the chain satisfies a condition.
func (c Chain) hasFormula(condition func(*formula.Formula) bool) bool {
	return slices.ContainsFunc(c, func(call Call) bool { return call.Def.Formula && condition(call.formula()) })
}

// DecidesMissing reports whether a formula of the chain has nan, valid or first.
func (c Chain) DecidesMissing() bool {
	return c.hasFormula(func(f *formula.Formula) bool { return f.NamesNaN() || f.HasGuards() })
}

// TakesBits reports whether a formula of the chain has bit.
func (c Chain) TakesBits() bool { return c.hasFormula((*formula.Formula).TakesBits) }

// NeedsUnmixed reports whether a formula of the chain takes the samples of a partner for flags or classes.
func (c Chain) NeedsUnmixed(name string) bool {
	return c.hasFormula(func(f *formula.Formula) bool { return f.TakesBitsOf(name) || f.OnlyEquates(name) })
}

// NamesPartner reports whether a formula of the chain has the name of a partner.
func (c Chain) NamesPartner(name string) bool {
	return c.hasFormula(func(f *formula.Formula) bool { return slices.Contains(f.Words(), name) })
}

// JoinsPartner reports whether a formula of the chain has both the named partner and a band of the
// image. partners are the names of all.
func (c Chain) JoinsPartner(name string, partners ...string) bool {
	return c.hasFormula(func(f *formula.Formula) bool {
		hasBand := f.HasEveryBand() || len(f.Bands()) > 0 || len(f.Names(partners...)) > 0
		return hasBand && slices.Contains(f.Words(), name)
	})
}

// Calculated returns the bands of its input, from 1, with whose values an adapted call computes as with physical
// quantities.
func (c Call) Calculated() []int {
	switch c.Def.Name {
	case "calc":
		return c.formula().Numbers(0)
	case "slope", "hillshade":
		return []int{1}
	}
	return nil
}

// OnNeeded returns the chain for an input that has only the bands that it Uses, which must not be nil. A chain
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
	program *formula.Program
}

// noteRounding is for a calculation, which makes samples float32 by itself. It returns the watch input,
// extended by one for each part of a pixel whose samples may be rounded.
func (l stageList) noteRounding(ops []Op, with Partners, input *watch) *watch {
	for _, op := range ops {
		c, ok := op.(calculation)
		if !ok {
			continue
		}
		rounded := c.program.Rounds()
		for _, of := range partsOf(l.out(), l.pixel(), with) {
			if of.InPixel.Type == rounded {
				input = roundingWatch(of, input)
			}
		}
	}
	return input
}

// Bind implements Op.
func (c calculation) Bind(Shape) Applier {
	machine := c.program.NewMachine()
	c.row = func(dst, src []byte) { machine.Row(typed[float32](dst), src) }
	return c.pointwise
}

// samples implements sampler.
func (c calculation) samples() int { return 1 + c.program.Steps()/c.channels }
