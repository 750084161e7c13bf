package kernels

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"halorun/kernels/dtype"
)

var _ = register(Definition{
	Name: "median", Order: 22, Label: "Remove specks", Group: groupSmooth, Border: BorderReplicate, ownNodata: true, keeps: keepsUnits,
	Summary: "remove specks and noise, and keep edges",
	Doc:     "median of a square: removes specks and keeps edges (medianBlur)",
	Params: []Param{
		{Name: "size", Label: "Size", Kind: KindInt, Default: 3, Min: 1, Max: 255, Odd: true, Usual: Range{3, 51}, Step: 2, Length: true, Doc: "width and height of the square; 1 only with size-z"},
		sizeZParam(255),
	},
	alongZ: hasSizeZ,
	Check: func(a Args) error {
		if a.Int("size") == 1 && !hasSizeZ(a) {
			return errors.New("size=1 changes nothing; use a size from 3 to 255, or add size-z for a median along z")
		}
		return nil
	},
	reduce: func(_ Args, r reduction) bool { return r.args.Int("size") >= 2*r.by }, // else the square is nearer to one pixel
	Build: func(a Args, _ int) ([]Op, error) {
		square := medianFilter{a.Int("size"), a.Pixel()}
		if hasSizeZ(a) {
			return []Op{cuboidMedian{square, reachZ(a.Int("size-z") / 2)}}, nil
		}
		return []Op{square}, nil
	},
})

// medianFilter returns the median of the size × size samples around each sample. −0 is less than 0,
// and a NaN among them gives NaN. With nodata, it is the median of the valid ones; of two in the middle, the
// lesser one.
type medianFilter struct {
	size  int
	pixel Pixel
}

func (m medianFilter) OutShape(in Shape) Shape { return in }
func (m medianFilter) InRows(out Rows) Rows    { return out.Grow(m.size / 2) }
func (m medianFilter) beside() int             { return m.size / 2 }
func (m medianFilter) Border() Border          { return BorderReplicate }

// samples implements sampler. Ranks have no vector instructions.
func (m medianFilter) samples() int {
	if m.size > medianLargest && (m.pixel.Nodata != "" || m.pixel.Type != dtype.Uint8) {
		return 16 * (m.size + 8)
	}
	if m.pixel.Nodata != "" {
		return 4 * (m.size + 1)
	}
	return m.size + 1
}

// scratchBytes implements scratcher.
func (m medianFilter) scratchBytes(in Shape) int64 {
	n := int64(0)
	if hasMedianNetwork(m.size) {
		n = int64(squareSpill + 2*m.size*(m.size+2*squareRows)*in.Channels)
	} else if m.pixel.Type == dtype.Uint8 {
		n = histogramBytes(m.size, in)
	}
	if n == 0 || m.pixel.Nodata != "" {
		n += int64(ranksBytes * ranksSamples(m.size, in))
	}
	return beyondStep(n)
}

// Bind chooses a sorting network for small squares if the processor has vector instructions, else
// histograms for 8 bits. Ranks do the rest. Missing samples need other networks, or ranks.
func (m medianFilter) Bind(in Shape) Applier {
	var fast Applier
	if hasMedianNetwork(m.size) {
		fast = newMedianNetwork(m.size, 1, m.pixel.Type, in)
	} else if m.pixel.Type == dtype.Uint8 {
		fast = newMedianHistograms(m.size, in)
	}
	return m.withRanks(in, 1, fast)
}

// withRanks returns the applier for the interleaved rows of depth planes. It uses ranks where fast is nil or meets holes.
func (m medianFilter) withRanks(in Shape, depth int, fast Applier) Applier {
	if fast != nil && m.pixel.Nodata == "" {
		return fast
	}
	return byType(m.pixel.Type, newMedianRanks[uint8], newMedianRanks[uint16], newMedianRanks[int16], newMedianRanks[float32])(m, in, depth, fast)
}

// Reference implements Op.
func (m medianFilter) Reference(in Planes) Planes {
	h, w := in[0].Dims()
	out := newPlanes(len(in), h, w)
	r := m.size / 2
	samples := make([]float64, 0, m.size*m.size)
	missing, isMissing := holesOf(m.pixel)
	for c, plane := range in {
		for y := range h {
			for x := range w {
				samples = samples[:0]
				for i := y - r; i <= y+r; i++ {
					for j := x - r; j <= x+r; j++ {
						samples = append(samples, plane.At(BorderReplicate.At(i, h), BorderReplicate.At(j, w)))
					}
				}
				median := missing
				if !isMissing(plane.At(y, x)) {
					median = lesserMedian(slices.DeleteFunc(samples, isMissing))
				}
				out[c].Set(y, x, median)
			}
		}
	}
	return out
}

// lesserMedian is the median for references. It sorts the samples.
func lesserMedian(samples []float64) float64 {
	slices.Sort(samples) // NaNs first
	middle := (len(samples) - 1) / 2
	switch {
	case math.IsNaN(samples[0]):
		return math.NaN()
	case samples[middle] == 0:
		slices.SortFunc(samples, func(a, b float64) int { return cmp.Or(cmp.Compare(a, b), cmp.Compare(1/a, 1/b)) })
	}
	return samples[middle]
}
