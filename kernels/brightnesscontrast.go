package kernels

import (
	"math"

	"halorun/internal/notice"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

var _ = register(Definition{
	Name: "brightness-contrast", Order: 7, Label: "Brightness and contrast", Group: groupLight, Aliases: []string{"bc"},
	Border: BorderNone, keeps: keepsBands,
	Summary: "multiply the samples and add an offset",
	Doc:     "|alpha·v + beta|, rounded half to even and saturated (convertScaleAbs)",
	advised: "brightness-contrast:beta=-10,negative=clip",
	Params: []Param{
		{Name: "alpha", Label: "Contrast", Kind: KindFloat, Default: 1.5, Min: -1e6, Max: 1e6, Usual: Range{0, 3}, Step: 0.05, surprises: true, Doc: "factor (contrast)"},
		{Name: "beta", Label: "Brightness", Kind: KindFloat, level: spanLevel, Default: 40, Min: -1e6, Max: 1e6, Usual: Range{-100, 100}, Step: 1, Doc: "offset after multiplication (brightness)"},
		{Name: "negative", Label: "Below black", Kind: KindChoice, Text: "abs", Choices: []string{"abs", "clip"}, optional: true, surprises: true,
			Doc: "a negative result becomes its absolute value, or 0"},
	},
	notice: brighterResults,
	Build: func(a Args, _ int) ([]Op, error) {
		if a.Text("negative") == "clip" {
			return []Op{line{gain: float32(a.Float("alpha")), offset: float32(a.Float("beta")), most: vec.Infinity32}.on(a.Type())}, nil
		}
		return []Op{brightnessContrast(a.Type(), a.Float("alpha"), a.Float("beta"))}, nil
	},
})

// brighterResults returns the notice for defaults that make an image brighter although the user wants it darker.
func brighterResults(a Args, _ operand) surprise {
	if a["alpha"].omitted && a.Float("beta") < 0 {
		return surprise{Notice: notice.Of("brightness-contrast: alpha is 1.5 by default, so parts of the image became brighter; alpha=1,negative=clip only darkens")}
	}
	if !a["negative"].omitted {
		return surprise{}
	}
	gain, offset := float64(float32(a.Float("alpha"))), float64(float32(a.Float("beta")))
	if !a.Type().IsFloat() {
		offset += 0.5 // results from -0.5 on are rounded to 0
	}
	harmless := limits{least: math.Inf(-1), most: math.Inf(1)}
	switch {
	case gain > 0:
		harmless.least = -offset / gain
	case gain < 0:
		harmless.most = -offset / gain
	case offset < 0:
		harmless.least = math.Inf(1)
	}
	return surprise{samples: &harmless,
		Notice: notice.Of("brightness-contrast: results below 0 became positive, so the darkest parts turned brighter; negative=clip makes them black")}
}

func brightnessContrast(t dtype.Type, alpha, beta float64) pointwise {
	l := line{gain: float32(alpha), offset: float32(beta), absolute: true, most: vec.Infinity32}
	return l.on(t)
}
