package kernels

import (
	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

var _ = register(Definition{
	Name: "brightness-contrast", Order: 7, Label: "Brightness and contrast", Group: groupLight, Aliases: []string{"bc"},
	Border: BorderNone, keeps: keepsBands,
	Summary: "multiply the samples and add an offset",
	Doc:     "alpha·v + beta, rounded half to even and saturated (with negative=abs, convertScaleAbs)",
	Params: []Param{
		{Name: "alpha", Label: "Contrast", Kind: KindFloat, Default: 1.5, Min: -1e6, Max: 1e6, Usual: Range{0, 3}, Step: 0.05, Doc: "factor (contrast); 1 if only other parameters are given"},
		{Name: "beta", Label: "Brightness", Kind: KindFloat, level: spanLevel, Default: 40, Min: -1e6, Max: 1e6, Usual: Range{-100, 100}, Step: 1, Doc: "offset after multiplication (brightness); 0 if only other parameters are given"},
		{Name: "negative", Label: "Below black", Kind: KindChoice, Text: "clip", Choices: []string{"abs", "clip"},
			Doc: "a negative result becomes its absolute value, or 0"},
	},
	bareDiffers: true,
	defaults: func(a Args) {
		for name, neutral := range map[string]float64{"alpha": 1, "beta": 0} {
			if a[name].omitted {
				a[name] = value{number: neutral}
			}
		}
	},
	Build: func(a Args, _ int) ([]Op, error) {
		if a.Text("negative") == "clip" {
			return []Op{line{gain: float32(a.Float("alpha")), offset: float32(a.Float("beta")), most: vec.Infinity32}.on(a.Type())}, nil
		}
		return []Op{brightnessContrast(a.Type(), a.Float("alpha"), a.Float("beta"))}, nil
	},
})

func brightnessContrast(t dtype.Type, alpha, beta float64) pointwise {
	l := line{gain: float32(alpha), offset: float32(beta), absolute: true, most: vec.Infinity32}
	return l.on(t)
}
