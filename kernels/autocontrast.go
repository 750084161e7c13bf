package kernels

import (
	"math"

	"halorun/kernels/dtype"
)

var _ = register(Definition{
	Name: "autocontrast", Order: 43, Label: "Automatic contrast", Group: groupLight,
	Border: BorderNone, Global: true, ownNodata: true, keeps: keepsBands, FullRange: true, Histogram: true,
	Summary: "stretch the levels to the full range",
	Doc:     "stretches the levels so that the lowest becomes 0 and the highest 255 (normalize, NORM_MINMAX)",
	Params: []Param{
		{Name: "cutoff", Label: "Ignored extremes", Kind: KindFloat, Max: 49.9, Usual: Range{0, 5}, Step: 0.1, Doc: "percentage of samples at each end that may saturate"},
		overParam,
		eachBandParam,
	},
	alongZ: overVolume,
	Build: func(a Args, _ int) ([]Op, error) {
		cutoff := a.Float("cutoff")
		op := newLevels(a, func(h *histogram) pointwise {
			lowest, highest := h.within(cutoff)
			if !h.sample.IsFloat() && lowest == 0 && highest == h.sample.White() && cutoff == 0 { // as in most photographs
				return identity
			}
			return stretching(h.sample, lowest, highest).on(h.sample)
		})
		op.extremes = cutoff == 0
		return []Op{op}, nil
	},
})

// within returns the lowest and the highest level after removing up to cutoff per cent of all
// samples at each end. cutoff must be less than 50.
func (h *histogram) within(cutoff float64) (lowest, highest float64) {
	spare := float64(h.total()) * cutoff / 100
	first, last := 0, len(h.counts)-1
	for above := h.counts[last]; float64(above) <= spare; above += h.counts[last] {
		last--
	}
	for below := h.counts[first]; float64(below) <= spare; below += h.counts[first] {
		first++
	}
	lowest, _ = h.values(first)
	_, highest = h.values(last)
	return lowest, highest
}

// stretching returns the line through (lowest, 0) and (highest, white), or 0 if lowest equals
// highest. Its factors are rounded as in OpenCV.
func stretching(t dtype.Type, lowest, highest float64) line {
	scale := 0.0
	if highest > lowest {
		scale = min(t.White()*(1/(highest-lowest)), math.MaxFloat32)
	}
	if t.IsFloat() {
		scale = float64(float32(scale))
	}
	return line{gain: float32(scale), offset: float32(0 - float64(lowest*scale)), most: float32(t.White())}
}
