package kernels

import (
	"math"
	"math/bits"
	"slices"
	"unsafe"

	"halorun/kernels/dtype"
)

// gaps works on rows with missing samples. Alpha is never missing, and is left alone.
type gaps interface {
	// find reports what a row has. Its alpha counts like other samples.
	find(row []byte) found
	// mark makes set the missing samples of a row, including those of alpha.
	mark(set sampleSet, row []byte)
	// blank copies a row, and makes missing samples 0.
	blank(dst, row []byte)
	// erase makes the samples in a set missing.
	erase(row []byte, set sampleSet)
	// settle applies dtype.Gap.Valid to all samples.
	settle(row []byte)
	// put makes sample i the valid one that is nearest to v, or missing if v is NaN.
	put(row []byte, i int, v float64)
	// weigh computes a row of the second layer: for each colour, itself times its weight, and that weight.
	weigh(dst []float32, row []byte, light *curve)
	// divide replaces the samples in a set by an average's results, given the sums of the second layer. Those
	// whose weight is at most least become missing. own is the input of a filter. The row begins at bit first, a
	// multiple of 8.
	divide(row, own []byte, sums []float32, set sampleSet, first int, a *average, least float64)
}

// found is a set of kinds of samples. The assembly depends on its bits.
type found uint8

const (
	foundMissing found = 1 << iota
	foundValid
)

// gapsOf returns the gaps for pictures of a type that computes.
func gapsOf(p Pixel, s Shape) gaps {
	return byType(p.Type, newGaps[uint8], newGaps[uint16], newGaps[int16], newGaps[float32])(p, s)
}

type gapsIn[T sample] struct {
	dtype.Gap[T]
	extent[T]
	bands   int
	alpha   bool
	lost    []T        // the missing samples for a word of a set; nil until erase needs them
	numbers [6]float64 // for the routine of divide
}

func newGaps[T sample](p Pixel, s Shape) gaps {
	g, _ := dtype.GapOf[T](p.Nodata)
	return &gapsIn[T]{Gap: g, extent: extentOf[T](), bands: p.Bands(s), alpha: p.Alpha}
}

func (g *gapsIn[T]) find(row []byte) (all found) {
	if path >= isaAVX2 && len(row) >= 32 {
		find := byType(dtype.Of[T](), findBytesAVX2, findWordsAVX2, findWordsAVX2, findFloatsAVX2)
		return found(find(&row[0], bytesAt(&g.Value), len(row)))
	}
	for _, v := range typed[T](row) {
		if g.Is(v) {
			all |= foundMissing
		} else {
			all |= foundValid
		}
	}
	return all
}

// bytesAt returns the address of a value, for routines.
func bytesAt[T any](v *T) *byte { return (*byte)(unsafe.Pointer(v)) }

func (g *gapsIn[T]) mark(set sampleSet, row []byte) {
	const block = 32
	all, done := typed[T](row), 0
	clear(set)
	if path >= isaAVX2 {
		mark := byType(dtype.Of[T](), markBytesAVX2, markWordsAVX2, markWordsAVX2, markFloatsAVX2)
		mark(&set[0], &row[0], bytesAt(&g.Value), len(all)/block)
		done = len(all) / block * block
	}
	for i, gap := done, g.Gap; i < len(all); i++ {
		if gap.Is(all[i]) {
			set.add(i)
		}
	}
}

// replaceGaps copies src to dst, but writes forValue where tested has the value, and forNaN where it has a NaN.
func replaceGaps[T sample](dst, src, tested []byte, value, forValue, forNaN T) {
	const vector = 32
	done := 0
	src, tested = src[:len(dst)], tested[:len(dst)]
	if path >= isaAVX2 && len(dst) >= vector {
		switch n := len(dst) / vector; sizeOf[T]() { // by name, since arguments of function values move to the heap
		case 1:
			replaceBytesAVX2(&dst[0], &src[0], &tested[0], bytesAt(&value), bytesAt(&forValue), bytesAt(&forNaN), n)
		case 2:
			replaceWordsAVX2(&dst[0], &src[0], &tested[0], bytesAt(&value), bytesAt(&forValue), bytesAt(&forNaN), n)
		default:
			replaceFloatsAVX2(&dst[0], &src[0], &tested[0], bytesAt(&value), bytesAt(&forValue), bytesAt(&forNaN), n)
		}
		done = len(dst) / vector * vector
	}
	to, from := typed[T](dst[done:]), typed[T](src[done:])
	for i, v := range typed[T](tested[done:]) {
		switch {
		case v == value:
			to[i] = forValue
		case v != v:
			to[i] = forNaN
		default:
			to[i] = from[i]
		}
	}
}

func (g *gapsIn[T]) blank(dst, row []byte) {
	replaceGaps(dst, row, row, g.Value, 0, 0)
	to, from := typed[T](dst), typed[T](row)
	for i := g.bands; g.alpha && i < len(to); i += g.bands + 1 {
		to[i] = from[i]
	}
}

func (g *gapsIn[T]) erase(row []byte, set sampleSet) {
	all, value := typed[T](row), g.Value
	if g.lost == nil {
		g.lost = slices.Repeat([]T{value}, 64)
	}
	for i, word := range set {
		if word == math.MaxUint64 {
			copy(all[64*i:], g.lost)
			continue
		}
		for ; word != 0; word &= word - 1 {
			all[64*i+bits.TrailingZeros64(word)] = value
		}
	}
}

func (g *gapsIn[T]) settle(row []byte) {
	if g.find(row)&foundMissing == 0 {
		return
	}
	if !g.alpha {
		replaceGaps(row, row, row, g.Value, g.Other, g.Value)
		return
	}
	for all, gap := typed[T](row), g.Gap; len(all) > 0; all = all[g.bands+1:] {
		for c, v := range all[:g.bands] {
			all[c] = gap.Valid(v)
		}
	}
}

func (g *gapsIn[T]) put(row []byte, i int, v float64) {
	sample := g.Value
	if v == v {
		sample = g.Valid(g.nearest(v))
	}
	typed[T](row)[i] = sample
}

func (g *gapsIn[T]) weigh(dst []float32, row []byte, light *curve) {
	src := typed[T](row)
	const block = 8
	if path >= isaAVX2 && !g.alpha && light == nil && len(src) >= block {
		weigh := byType(dtype.Of[T](), weighValidBytesAVX2, weighValidWordsAVX2, weighValidShortsAVX2, weighValidFloatsAVX2)
		last := len(src) - block // the last block overlaps the one before
		weigh(&dst[:2*len(src)][0], &row[0], float32(g.Value), len(src)/block)
		weigh(&dst[2*last], bytesAt(&src[last]), float32(g.Value), 1)
		return
	}
	for gap := g.Gap; len(src) > 0; dst = dst[2*g.bands:] {
		colours, weight := src[:g.bands], float32(1)
		src = src[g.bands:]
		if g.alpha { // the colours of transparent pixels count only if there are no others
			weight, src = max(float32(g.weight(src[0]))/float32(g.white), 0x1p-40), src[1:]
		}
		for c, v := range colours {
			value := float32(v)
			if gap.Is(v) {
				dst[2*c], dst[2*c+1] = 0, 0
				continue
			} else if light != nil {
				value = light.of(value)
			}
			dst[2*c], dst[2*c+1] = value*weight, weight
		}
	}
}

func (g *gapsIn[T]) divide(row, own []byte, sums []float32, set sampleSet, first int, a *average, least float64) {
	const block = 8
	n, done := len(row)/sizeOf[T](), 0
	if path >= isaAVX2 && !g.alpha && a.light == nil && a.finish == nil && n >= block {
		divide := byType(dtype.Of[T](), divideBytesAVX2, divideWordsAVX2, divideShortsAVX2, divideFloatsAVX2)
		g.numbers = [...]float64{least, a.gain, a.delta, 0.5, g.least, g.most}
		done = n / block * block
		divide(&row[0], &sums[:2*done][0], set.byteAt(first), done/block, &g.numbers, float32(g.Value), float32(g.Other))
	}
	for ; done < n; done += 64 {
		for word := set.window(first+done) & lowBits(n-done); word != 0; word &= word - 1 {
			i := done + bits.TrailingZeros64(word)
			at, v, mine := i, math.NaN(), 0.0
			if g.alpha {
				at -= i / (g.bands + 1)
			}
			if a.finish != nil {
				mine = float64(typed[T](own)[i])
			}
			if weight := float64(sums[2*at+1]); weight > least {
				v = a.result(mine, float64(sums[2*at])/weight)
			}
			g.put(row, i, v)
		}
	}
}

// computable returns the op that converts samples of a type that does not compute to float32. Missing
// ones stay so, and valid ones too, although many of them are rounded to the same float32.
func computable(p Pixel) pointwise {
	op := converted(p.Type, dtype.Float32, 1, 0)
	value, ok := p.Nodata.In(p.Type)
	if !ok {
		return op
	}
	gap, _ := dtype.GapOf[float32](p.Nodata.For(dtype.Float32))
	convert := func(v float64) float32 {
		if v == value {
			v = math.NaN()
		}
		return gap.Valid(float32(v))
	}
	op.uncached = nil
	op.row = func(dst, src []byte) {
		to := typed[float32](dst)
		for i := range to {
			to[i] = convert(p.Type.At(src, i))
		}
	}
	op.pixel = func(out, in []float64) {
		for i, v := range in {
			out[i] = float64(convert(v))
		}
	}
	return op
}

// restored returns the inverse of computable.
func restored(p Pixel) pointwise {
	op := converted(dtype.Float32, p.Type, 1, 0)
	value, ok := p.Nodata.In(p.Type)
	if !ok {
		return op
	}
	gap, _ := dtype.GapOf[float32](p.Nodata.For(dtype.Float32))
	convert := func(v float32) float64 {
		if gap.Is(v) {
			return value
		}
		return p.Type.Nearest(float64(v))
	}
	op.marks = p.Nodata
	op.row = func(dst, src []byte) {
		for i, v := range typed[float32](src) {
			p.Type.Set(dst, i, convert(v))
		}
	}
	op.pixel = func(out, in []float64) {
		for i, v := range in {
			out[i] = convert(float32(v))
		}
	}
	return op
}
