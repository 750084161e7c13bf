package kernels

var _ = register(Definition{
	Name: "otsu", Order: 42, Label: "Automatic black and white", Group: groupLight,
	Border: BorderNone, eachBand: true, Global: true, ownNodata: true, Histogram: true,
	Summary: "threshold at a level that is chosen automatically",
	Doc:     "converts colours to grey, then applies a threshold that is chosen automatically (threshold, THRESH_OTSU)",
	Params:  []Param{thresholdMax, thresholdType, overParam},
	alongZ:  overVolume,
	Build: func(a Args, channels int) ([]Op, error) {
		op := newGrayLevels(a, channels, func(h *histogram) pointwise { return thresholding(a, otsu(h)) })
		op.marks = thresholdMarks(a)
		return []Op{op}, nil
	},
})

// otsu returns the threshold with the greatest variance between the two classes (N. Otsu, A
// threshold selection method from gray-level histograms, 1979). It returns the first of several
// equal ones, and the first bin if there is only one level. Sums and products are rounded as in OpenCV. The
// float64 conversions prevent compilers from fusing them.
func otsu(h *histogram) float64 {
	const epsilon = 1.0 / (1 << 23)
	scale := 1 / float64(h.total())
	_, threshold := h.values(0)
	mean, origin, greatest := 0.0, threshold, 0.0
	whole := !h.sample.IsFloat() && h.shift == 0
	level := func(bin int) float64 {
		if whole {
			return float64(h.lowest + bin)
		}
		_, v := h.values(bin)
		return v
	}
	for bin, n := range h.counts {
		if n > 0 {
			v := level(bin)
			mean += float64((v - origin) * float64(n))
		}
	}
	mean = float64(mean * scale)
	weight1, mean1 := 0.0, 0.0 // of the class with levels up to v
	for bin, n := range h.counts {
		if n == 0 && h.sample.IsFloat() { // empty bins only change the rounding
			continue
		}
		v := level(bin)
		p := float64(float64(n) * scale)
		moment := float64(mean1 * weight1)
		weight1 += p
		weight2 := 1 - weight1
		if weight1 < epsilon || weight2 < epsilon || weight1 > 1-epsilon || weight2 > 1-epsilon {
			mean1 = moment
			continue
		}
		mean1 = (moment + float64((v-origin)*p)) / weight1
		mean2 := (mean - float64(weight1*mean1)) / weight2
		if variance := weight1 * weight2 * (mean1 - mean2) * (mean1 - mean2); variance > greatest {
			threshold, greatest = v, variance
		}
	}
	return threshold
}
