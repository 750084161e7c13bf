package kernels

import "halorun/kernels/dtype"

var _ = register(Definition{
	Name: "brightness-contrast", Order: 7, Label: "Brightness and contrast", Group: groupFilters, Aliases: []string{"bc"}, Border: BorderNone,
	Doc: "|alpha·v + beta|, rounded half to even and saturated (convertScaleAbs)",
	Params: []Param{
		{Name: "alpha", Label: "Contrast", Kind: KindFloat, Default: 1.5, Min: -1e6, Max: 1e6, Usual: Range{0, 3}, Step: 0.05, Doc: "factor (contrast)"},
		{Name: "beta", Label: "Brightness", Kind: KindFloat, level: spanLevel, Default: 40, Min: -1e6, Max: 1e6, Usual: Range{-100, 100}, Step: 1, Doc: "offset after multiplication (brightness)"},
	},
	Build: func(a Args, _ int) ([]Op, error) {
		return []Op{brightnessContrast(a.Type(), a.Float("alpha"), a.Float("beta"))}, nil
	},
})

func brightnessContrast(t dtype.Type, alpha, beta float64) pointwise {
	l := line{gain: float32(alpha), offset: float32(beta), absolute: true, most: infinity32}
	op := l.on(t)
	if t != dtype.Uint8 || path != isaAVX2 {
		return op
	}
	return op.writing(func(dst, src []byte, uncached bool) { // AVX2 has too few registers for a table
		if n := len(dst); n >= 32 {
			linearAVX2(&dst[0], &src[0], n, uncached, l.gain, l.offset)
			return
		}
		op.row(dst, src)
	})
}
