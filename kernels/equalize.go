package kernels

import "halorun/kernels/dtype"

var _ = register(Definition{
	Name: "equalize", Order: 40, Label: "Equalize", Group: groupLight,
	Border: BorderNone, eachBand: true, Global: true, ownNodata: true, keeps: keepsBands, FullRange: true, Histogram: true,
	Summary: "equalize the histogram, in grey",
	Doc:     "converts colours to grey, then equalizes the histogram (equalizeHist)",
	Params:  []Param{overParam},
	alongZ:  overVolume,
	Build:   func(a Args, channels int) ([]Op, error) { return []Op{newGrayLevels(a, channels, equalizing)}, nil },
})

// equalizing returns OpenCV's function. It maps a sample to the share of pixels in the bins up to its own,
// without the pixels of the lowest level.
func equalizing(h *histogram) pointwise {
	t, lowest := h.sample, 0
	for h.counts[lowest] == 0 {
		lowest++
	}
	rest := h.total() - h.counts[lowest]
	if rest == 0 {
		return identity
	}
	results, sum := make([]float32, len(h.counts)), int64(0)
	for bin := lowest + 1; bin < len(results); bin++ {
		sum += h.counts[bin]
		v := t.White() * float64(sum) / float64(rest)
		if t == dtype.Uint8 { // OpenCV computes in float32
			v = float64(float32(float32(sum) * (255 / float32(rest))))
		}
		results[bin] = float32(t.Nearest(v))
	}
	return byFunction(t, "", func(v float64) float64 {
		if v != v {
			return v
		}
		return float64(results[h.bin(v)])
	})
}
