package resize

import (
	"math"
	"slices"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
	"halorun/kernels/simd"
)

// floatRow computes weighted sums in float32 along rows of 16 bits or of float32, from the first
// tap to the last. Assembly computes the pixels in the span inner, and portable code those at both
// ends of the row.
//
// With up to four bands, a block is one vector of results. The routine near picks the samples of a
// tap from two adjacent vectors of the input. If they lie further apart, farGrey or farPixels reads
// them four at a time. With more bands, manyBands fills its vectors with the bands of one pixel.
type floatRow struct {
	*Axis
	bands, size int // size is that of a sample
	code        floatCode
	sums        func(dst, src []byte, pixels vec.Span) // the portable code
	inner       vec.Span
	wanted      vec.Span // the pixels that are computed
	// For blocks: their routine, number, and the pixels and taps of each;
	// where they read and write; and their weights.
	run                 blockRoutine
	count, pixels, taps int
	starts              []int32
	table               []byte
}

type blockRoutine func(rows rowGroup, starts *int32, table *byte, count, taps, step int)

// floatCode has the routines for an instruction set and a type of samples.
type floatCode struct {
	lanes                    int
	near, farGrey, farPixels blockRoutine
	manyBands                func(dst, src *byte, weights *float32, firsts, ends *int, count, bands int)
	halve                    func(dst, upper, lower *byte, index *int32, count, step, results int, pairs bool)
}

var floatCodes = map[simd.Path][dtype.Float32 + 1]floatCode{
	simd.AVX2: {
		dtype.Uint16:  {8, nearWordsAVX2, farGreyWordsAVX2, farPixelsWordsAVX2, manyBandsWordsAVX2, halveWordsAVX2},
		dtype.Int16:   {8, nearShortsAVX2, farGreyShortsAVX2, farPixelsShortsAVX2, manyBandsShortsAVX2, halveShortsAVX2},
		dtype.Float32: {8, nearFloatsAVX2, farGreyFloatsAVX2, farPixelsFloatsAVX2, manyBandsFloatsAVX2, halveFloatsAVX2},
	},
	simd.AVX512: {
		dtype.Uint16:  {16, nearWordsAVX512, farGreyWordsAVX512, farPixelsWordsAVX512, manyBandsWordsAVX2, halveWordsAVX512},
		dtype.Int16:   {16, nearShortsAVX512, farGreyShortsAVX512, farPixelsShortsAVX512, manyBandsShortsAVX2, halveShortsAVX512},
		dtype.Float32: {16, nearFloatsAVX512, farGreyFloatsAVX512, farPixelsFloatsAVX512, manyBandsFloatsAVX2, halveFloatsAVX512},
	},
}

// bothHalves turns an index of a sample into one for routines that pick 16 or 32 bits.
const bothHalves = 0x10001

func newFloatRow[T dtype.Number](by simd.Path, a *Axis, bands int) *floatRow {
	f := &floatRow{Axis: a, bands: bands, size: vec.SizeOf[T](), code: floatCodes[by][dtype.Of[T]()], wanted: vec.Span{Hi: a.Out}}
	f.sums = func(dst, src []byte, pixels vec.Span) {
		floatSums(dtype.View[float32](dst), dtype.View[T](src), a, bands, pixels)
	}
	if f.code.lanes == 0 {
		return f
	}
	for i := range a.Out {
		_, weights := a.Of(i)
		f.taps = max(f.taps, len(weights))
	}
	switch lanes := f.code.lanes; {
	case bands > 4:
		f.within(1, 8, 8)
	case f.fillNear():
	case bands == 1:
		f.run, f.taps = f.code.farGrey, (f.taps+3)/4*4
		f.within(lanes, 16/f.size-4, 0)
		f.fillWeights(1, 0, 0)
	default:
		f.run = f.code.farPixels
		f.within(lanes/4, 16/f.size-bands, lanes/4*(4-bands))
		for block := range slices.Chunk(f.fillWeights(4, 0, 1), (f.taps+1)*lanes) {
			for i := range f.pixels * bands {
				block[f.taps*lanes+i] = uint32(i/bands*4 + i%bands)
			}
		}
	}
	return f
}

// within sets inner to what the assembly can compute in blocks of the given number of pixels,
// without leaving the input row or the result row. reads and writes are the numbers of samples that
// the routine accesses beyond those that it needs.
func (f *floatRow) within(pixels, reads, writes int) {
	lo := 0
	for lo < f.Out && f.First[lo] < 0 {
		lo++
	}
	hi := lo
	for hi < f.Out && (f.First[hi]+f.taps)*f.bands+reads <= f.In*f.bands && (hi+1)*f.bands+writes <= f.Out*f.bands {
		hi++
	}
	if hi-lo < pixels {
		hi = lo
	}
	f.pixels, f.count = pixels, (hi-lo+pixels-1)/pixels
	f.inner = vec.Span{Lo: lo, Hi: hi}
}

// firstOf returns the first pixel of a block. The last block may overlap the one before.
func (f *floatRow) firstOf(block int) int { return min(f.inner.Lo+block*f.pixels, f.inner.Hi-f.pixels) }

// fillWeights makes the table, with room for some vectors before and after the weights of each block, and
// gives each pixel a start. Pixels lie step lanes apart.
func (f *floatRow) fillWeights(step, before, after int) []uint32 {
	lanes := f.code.lanes
	size := (before + f.taps + after) * lanes
	f.table, f.starts = vec.Aligned(4*f.count*size), make([]int32, f.count*(f.pixels+1))
	for b := range f.count {
		f.starts[b*(f.pixels+1)+f.pixels] = int32(f.firstOf(b) * f.bands * 4)
	}
	for i := range f.count * f.pixels {
		b := i / f.pixels
		first, weights := f.Of(f.firstOf(b) + i%f.pixels)
		f.starts[i+b] = int32(first * f.bands * f.size)
		block := dtype.View[float32](f.table)[b*size+before*lanes+i%f.pixels*step:]
		for j := range f.taps {
			var weight float32
			if j < len(weights) {
				weight = weights[j]
			} else if f.size == 4 { // 0 would not hide an infinite sample
				weight = float32(math.NaN())
			}
			for c := range f.bands {
				block[j*lanes+c] = weight
			}
		}
	}
	return dtype.View[uint32](f.table)
}

// fillNear prepares blocks that pick from two vectors. It returns false if that is not enough.
func (f *floatRow) fillNear() bool {
	lanes := f.code.lanes
	f.within(lanes/f.bands, 0, lanes%f.bands)
	last := (f.In-f.taps+1)*f.bands - 2*lanes
	var starts []int32
	for b := range f.count {
		block := f.First[f.firstOf(b):][:f.pixels]
		start := min(slices.Min(block)*f.bands, last)
		if start < 0 || (slices.Max(block)+1)*f.bands-start > 2*lanes {
			return false
		}
		starts = append(starts, int32(start*f.size), int32(f.firstOf(b)*f.bands*4))
	}
	table := f.fillWeights(f.bands, 1, 0)
	for b := range f.count {
		for i := range f.pixels * f.bands {
			sample := f.First[f.firstOf(b)+i/f.bands]*f.bands + i%f.bands
			table[b*(1+f.taps)*lanes+i] = uint32(sample-int(starts[2*b])/f.size) * bothHalves
		}
	}
	f.run, f.starts = f.code.near, starts
	return true
}

// compute computes the rows from row y on. used says whether a row is needed; nil: all are.
func (f *floatRow) compute(dst, src [][]byte, y int, used []bool) {
	result, lo := 4*f.bands, f.inner.Lo
	size, starts := len(f.table)/max(1, f.count), len(f.starts)/max(1, f.count)
	strip := 1 + stripBytes/max(1, size)
	ends := [...]vec.Span{vec.Span{Hi: lo}.Intersect(f.wanted), vec.Span{Lo: f.inner.Hi, Hi: f.Out}.Intersect(f.wanted)}
	eachGroup(dst, src, y, used, func(dst, src [groupRows][]byte, n int) {
		for i := range n {
			_, _ = dst[i][f.Out*result-1], src[i][f.In*f.bands*f.size-1] // the assembly does not check
		}
		for b := 0; b < f.count && f.run != nil; b += strip {
			f.run(groupOf(dst[:n], src[:]), &f.starts[b*starts], &f.table[b*size], min(strip, f.count-b), f.taps, f.bands*f.size)
		}
		for i := range n {
			to, from := dst[i], src[i]
			if f.run == nil && f.count > 0 {
				f.code.manyBands(&to[lo*result], &from[0], &f.Weights[0], &f.First[lo], &f.Ends[lo], f.count, f.bands)
			}
			for _, pixels := range ends {
				if pixels.Len() > 0 {
					f.sums(to, from, pixels)
				}
			}
		}
	})
}

// part returns the floatRow for the blocks that have some pixels of the result.
func (f floatRow) part(out vec.Span) *floatRow {
	f.wanted = out
	if f.count == 0 {
		return &f
	}
	inner := out.Shifted(-f.inner.Lo).Clamp(f.inner.Len())
	lo, hi := min(inner.Lo/f.pixels, f.count), min((inner.Hi+f.pixels-1)/f.pixels, f.count)
	if inner.Len() == 0 { // the spare lanes of a block would overwrite another part
		lo = hi
	}
	size, starts := len(f.table)/f.count, len(f.starts)/f.count
	f.table, f.starts = f.table[lo*size:hi*size], f.starts[lo*starts:hi*starts]
	f.inner, f.count = vec.Span{Lo: lo * f.pixels, Hi: hi * f.pixels}.Clamp(f.inner.Len()).Shifted(f.inner.Lo), hi-lo
	return &f
}

// floatSums is the portable code for some pixels of a row.
func floatSums[T dtype.Number](dst []float32, src []T, a *Axis, bands int, pixels vec.Span) {
	for i := pixels.Lo; i < pixels.Hi; i++ {
		first, weights := a.Of(i)
		for c := range bands {
			sum := float32(0)
			for j, w := range weights {
				sum += float32(float32(src[a.Inside(first+j)*bands+c]) * w)
			}
			dst[i*bands+c] = sum
		}
	}
}

// halver computes means of 2 × 2 pixels with up to four bands of 16 bits or of float32.
type halver struct {
	floatCode
	bands, size int
	results     int // samples of a block
	index       []int32
}

func newHalver(t dtype.Type, bands int) halver {
	h := halver{floatCode: floatCodes[vec.Path][t], bands: bands, size: t.Bytes()}
	h.results = h.lanes / bands * bands
	for i := range h.lanes {
		h.index = append(h.index, int32(i/bands*2*bands+i%bands)%int32(2*h.lanes)*bothHalves)
	}
	return h
}

// begin computes the beginning of a row, and returns the number of its samples.
func (h halver) begin(dst, upper, lower []byte, pairs bool) int {
	pixel, step := h.bands*h.size, h.results*h.size
	last := len(dst) - step - pixel // where a block may begin without reading beyond the rows
	if h.results < h.lanes {
		last -= pixel
	}
	if step == 0 || last < 0 {
		return 0
	}
	h.halve(&dst[0], &upper[:2*len(dst)][0], &lower[:2*len(dst)][0], &h.index[0], last/step+1, pixel, step, pairs)
	h.halve(&dst[last], &upper[2*last], &lower[2*last], &h.index[0], 1, pixel, step, pairs)
	return (last + step) / h.size
}
