package kernels

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/rank"
	"halorun/kernels/internal/vec"
)

// In this file, "ranks" are not processes. They are the general fast path, rank.NewMedianRanks,
// which works with the positions of samples in sorted order.

var _ = register(Definition{
	Name: "median", Order: 22, Label: "Remove specks", Group: groupSmooth, Border: BorderReplicate, ownNodata: true, keeps: keepsUnits,
	Short:   "SIZE",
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
	if m.size > rank.MedianLargest && (m.pixel.Nodata != "" || m.pixel.Type != dtype.Uint8) {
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
	if rank.HasMedianNetwork(m.size) {
		n = int64(rank.SquareSpill + 2*m.size*(m.size+2*rank.SquareRows)*in.Channels)
	} else if m.pixel.Type == dtype.Uint8 {
		n = rank.HistogramBytes(m.size, vec.Shape(in))
	}
	if n == 0 || m.pixel.Nodata != "" {
		n += int64(rank.RanksBytes * rank.RanksSamples(m.size, vec.Shape(in)))
	}
	return beyondStep(n)
}

// Bind chooses a sorting network for small squares if the processor has vector instructions, else
// histograms for 8 bits. Ranks do the rest. Missing samples need other networks, or ranks.
func (m medianFilter) Bind(in Shape) Applier {
	var fast vec.Applier
	if rank.HasMedianNetwork(m.size) {
		fast = rank.NewMedianNetwork(m.size, 1, m.pixel.Type, vec.Shape(in))
	} else if m.pixel.Type == dtype.Uint8 {
		fast = rank.NewMedianHistograms(m.size, vec.Shape(in))
	}
	return m.withRanks(in, 1, fast)
}

// withRanks returns the applier for the interleaved rows of depth planes. It uses ranks where fast is nil or meets
// missing samples.
func (m medianFilter) withRanks(in Shape, depth int, fast vec.Applier) Applier {
	if fast != nil && m.pixel.Nodata == "" {
		return fastPath{fast}
	}
	newRanks := vec.ByType(m.pixel.Type,
		rank.NewMedianRanks[uint8], rank.NewMedianRanks[uint16], rank.NewMedianRanks[int16], rank.NewMedianRanks[float32])
	return fastPath{newRanks(m.size, m.pixel.Nodata, vec.Shape(in), depth, fast)}
}

// Reference implements Op.
func (m medianFilter) Reference(in Planes) Planes {
	h, w := in[0].Dims()
	r := m.size / 2
	samples := make([]float64, 0, m.size*m.size)
	missing, isMissing := nodataOf(m.pixel)
	return eachSample(in, func(c, y, x int) float64 {
		samples = samples[:0]
		for i := y - r; i <= y+r; i++ {
			for j := x - r; j <= x+r; j++ {
				samples = append(samples, in[c].At(BorderReplicate.At(i, h), BorderReplicate.At(j, w)))
			}
		}
		median := missing
		if !isMissing(in[c].At(y, x)) {
			median = lesserMedian(slices.DeleteFunc(samples, isMissing))
		}
		return median
	})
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

// cuboidMedian is the median of a window of several planes. Its fast paths are those of medianFilter. They get the rows
// of all planes interleaved, so a window is a rectangle that moves down by one row of each plane at a time.
type cuboidMedian struct {
	medianFilter
	reachZ
}

func (m cuboidMedian) Bind(in Shape) Applier      { return onePlane{m, in} }
func (m cuboidMedian) Reference(in Planes) Planes { return m.ReferencePlanes([]Planes{in})[0] }

// hasNetwork reports whether windows without missing samples are sorted with vector instructions.
func (m cuboidMedian) hasNetwork() bool {
	return m.size == 1 && rank.SortsFaster(m.pixel.Type, m.depth()) || m.size == 3 && m.depth() == 3 && rank.HasMedianNetwork(3)
}

// samples implements sampler.
func (m cuboidMedian) samples() int {
	if m.hasNetwork() && m.pixel.Nodata == "" {
		return 2 * m.size * m.depth()
	}
	return 16 * (m.size + 8) * m.depth()
}

// planesBytes implements planeKeeper.
func (m cuboidMedian) planesBytes(in Shape, rows, _ int) int64 {
	n := int64(m.depth()) * int64(rows*vec.SizeOf[[]byte]()+rank.SortedBytes+32*in.Channels)
	if !m.hasNetwork() || m.pixel.Nodata != "" {
		n += int64(m.depth()) * int64(rank.RanksBytes*rank.RanksSamples(m.size, vec.Shape(in)))
	}
	return n + stepBytes
}

// BindPlanes implements Volumetric.
func (m cuboidMedian) BindPlanes(in Shape, _ int) PlanesApplier {
	var fast vec.Applier
	switch {
	case m.hasNetwork() && m.size == 1:
		fast = &rank.MedianAlongZ{Type: m.pixel.Type, Buffers: makeRows(Shape{rank.SortedBytes, m.depth() + 1, 1})}
	case m.hasNetwork():
		fast = rank.NewMedianNetwork(m.size, m.depth(), m.pixel.Type, vec.Shape(in))
	}
	return &interleaver{Applier: m.withRanks(in, m.depth(), fast), pixel: m.pixel, in: in}
}

// ReferencePlanes implements Volumetric.
func (m cuboidMedian) ReferencePlanes(in []Planes) []Planes {
	square := rank.Rectangle{Width: m.size, Height: m.size}
	return referenceOfPicks(in, rank.Window{Rectangle: square}, m.reachZ, m.pixel, lesserMedian)
}

// interleaver gives an Applier the first row of each plane, then the second, and so on. Alpha stays as it is.
type interleaver struct {
	Applier
	pixel Pixel
	in    Shape
	rows  [][]byte
}

// ApplyPlanes implements PlanesApplier.
func (a *interleaver) ApplyPlanes(dst [][]byte, src [][][]byte, _ int, out Rows) {
	a.rows = a.rows[:0]
	for y := range src[0] {
		for _, plane := range src {
			a.rows = append(a.rows, plane[y])
		}
	}
	a.Apply(dst, a.rows, out)
	own := src[len(src)/2][(len(src[0])-len(dst))/2:]
	for y, row := range dst {
		a.pixel.copyAlpha(row, own[y], a.in)
	}
}
