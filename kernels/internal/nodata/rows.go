package nodata

import (
	"math"
	"math/bits"
	"slices"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/convolve"
	"halorun/kernels/internal/srgb"
	"halorun/kernels/internal/vec"
)

// Layout describes the rows of an image.
type Layout struct {
	Type         dtype.Type
	Nodata       dtype.Nodata
	Width, Bands int // Bands does not count alpha
	Alpha        bool
}

// Editor works on rows with missing samples. Alpha is never missing, and is left alone.
type Editor interface {
	// Find reports whether a row has missing samples, valid samples, or both. It treats alpha like
	// any other sample.
	Find(row []byte) found
	// mark fills set with the samples of a row that are nodata or NaN, including those of alpha.
	mark(set Set, row []byte)
	// ZeroMissing copies a row, and makes missing samples 0.
	ZeroMissing(dst, row []byte)
	// MakeMissing makes the samples in a set missing.
	MakeMissing(row []byte, set Set)
	// AvoidNodata replaces each sample that equals nodata by the nearest other value, and NaN by nodata.
	AvoidNodata(row []byte)
	// Put makes sample i the valid one that is nearest to v, or missing if v is NaN.
	Put(row []byte, i int, v float64)
	// Weigh computes a row of the second layer: for each colour, itself times its weight, and that weight.
	Weigh(dst []float32, row []byte, light *srgb.Curve)
	// Divide replaces the samples in a set by an average's results, given the sums of the second layer. Those
	// whose weight is at most least become missing. own is the input of a filter. The row begins at bit first, a
	// multiple of 8.
	Divide(row, own []byte, sums []float32, set Set, first int, a *convolve.Average, least float64)
}

// found is a set of kinds of samples. The assembly depends on its bits.
type found uint8

const (
	FoundMissing found = 1 << iota
	foundValid
)

// NewEditor returns the Editor for images of a type that computes.
func NewEditor(p Layout) Editor {
	return vec.ByType(p.Type, newEditor[uint8], newEditor[uint16], newEditor[int16], newEditor[float32])(p)
}

type editor[T dtype.Number] struct {
	dtype.Gap[T]
	vec.Extent[T]
	bands   int
	alpha   bool
	lost    []T        // the missing samples for a word of a set; nil until MakeMissing needs them
	numbers [6]float64 // for the routine of Divide
}

func newEditor[T dtype.Number](p Layout) Editor {
	g, _ := dtype.GapOf[T](p.Nodata)
	return &editor[T]{Gap: g, Extent: vec.ExtentOf[T](), bands: p.Bands, alpha: p.Alpha}
}

func (g *editor[T]) Find(row []byte) (all found) {
	if vec.HasAVX2() && len(row) >= 32 {
		find := vec.ByType(dtype.Of[T](), findBytesAVX2, findWordsAVX2, findWordsAVX2, findFloatsAVX2)
		return found(find(&row[0], vec.BytesAt(&g.Value), len(row)))
	}
	for _, v := range dtype.View[T](row) {
		if g.Is(v) {
			all |= FoundMissing
		} else {
			all |= foundValid
		}
	}
	return all
}

func (g *editor[T]) mark(set Set, row []byte) {
	const block = 32
	all, done := dtype.View[T](row), 0
	clear(set)
	if vec.HasAVX2() {
		mark := vec.ByType(dtype.Of[T](), markBytesAVX2, markWordsAVX2, markWordsAVX2, markFloatsAVX2)
		mark(&set[0], &row[0], vec.BytesAt(&g.Value), len(all)/block)
		done = len(all) / block * block
	}
	for i, marker := done, g.Gap; i < len(all); i++ {
		if marker.Is(all[i]) {
			set.add(i)
		}
	}
}

// Replace copies src to dst, but writes forValue where tested has the value, and forNaN where it has a NaN.
func Replace[T dtype.Number](dst, src, tested []byte, value, forValue, forNaN T) {
	const vector = 32
	done := 0
	src, tested = src[:len(dst)], tested[:len(dst)]
	if vec.HasAVX2() && len(dst) >= vector {
		switch n := len(dst) / vector; vec.SizeOf[T]() { // by name, since arguments of function values move to the heap
		case 1:
			replaceBytesAVX2(&dst[0], &src[0], &tested[0], vec.BytesAt(&value), vec.BytesAt(&forValue), vec.BytesAt(&forNaN), n)
		case 2:
			replaceWordsAVX2(&dst[0], &src[0], &tested[0], vec.BytesAt(&value), vec.BytesAt(&forValue), vec.BytesAt(&forNaN), n)
		default:
			replaceFloatsAVX2(&dst[0], &src[0], &tested[0], vec.BytesAt(&value), vec.BytesAt(&forValue), vec.BytesAt(&forNaN), n)
		}
		done = len(dst) / vector * vector
	}
	to, from := dtype.View[T](dst[done:]), dtype.View[T](src[done:])
	for i, v := range dtype.View[T](tested[done:]) {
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

func (g *editor[T]) ZeroMissing(dst, row []byte) {
	Replace(dst, row, row, g.Value, 0, 0)
	to, from := dtype.View[T](dst), dtype.View[T](row)
	for i := g.bands; g.alpha && i < len(to); i += g.bands + 1 {
		to[i] = from[i]
	}
}

func (g *editor[T]) MakeMissing(row []byte, set Set) {
	all, value := dtype.View[T](row), g.Value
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

func (g *editor[T]) AvoidNodata(row []byte) {
	if g.Find(row)&FoundMissing == 0 {
		return
	}
	if !g.alpha {
		Replace(row, row, row, g.Value, g.Other, g.Value)
		return
	}
	for all, marker := dtype.View[T](row), g.Gap; len(all) > 0; all = all[g.bands+1:] {
		for c, v := range all[:g.bands] {
			all[c] = marker.Valid(v)
		}
	}
}

func (g *editor[T]) Put(row []byte, i int, v float64) {
	sample := g.Value
	if v == v {
		sample = g.Valid(g.Nearest(v))
	}
	dtype.View[T](row)[i] = sample
}

func (g *editor[T]) Weigh(dst []float32, row []byte, light *srgb.Curve) {
	src := dtype.View[T](row)
	const block = 8
	if vec.HasAVX2() && !g.alpha && light == nil && len(src) >= block {
		weigh := vec.ByType(dtype.Of[T](), weighValidBytesAVX2, weighValidWordsAVX2, weighValidShortsAVX2, weighValidFloatsAVX2)
		last := len(src) - block // the last block overlaps the one before
		weigh(&dst[:2*len(src)][0], &row[0], float32(g.Value), len(src)/block)
		weigh(&dst[2*last], vec.BytesAt(&src[last]), float32(g.Value), 1)
		return
	}
	for marker := g.Gap; len(src) > 0; dst = dst[2*g.bands:] {
		colours, weight := src[:g.bands], float32(1)
		src = src[g.bands:]
		if g.alpha { // the colours of transparent pixels count only if there are no others
			weight, src = max(float32(g.Weight(src[0]))/float32(g.White), 0x1p-40), src[1:]
		}
		for c, v := range colours {
			value := float32(v)
			if marker.Is(v) {
				dst[2*c], dst[2*c+1] = 0, 0
				continue
			} else if light != nil {
				value = light.Of(value)
			}
			dst[2*c], dst[2*c+1] = value*weight, weight
		}
	}
}

func (g *editor[T]) Divide(row, own []byte, sums []float32, set Set, first int, a *convolve.Average, least float64) {
	const block = 8
	n, done := len(row)/vec.SizeOf[T](), 0
	if vec.HasAVX2() && !g.alpha && a.Light == nil && a.Finish == nil && n >= block {
		divide := vec.ByType(dtype.Of[T](), divideBytesAVX2, divideWordsAVX2, divideShortsAVX2, divideFloatsAVX2)
		g.numbers = [...]float64{least, a.Gain, a.Delta, 0.5, g.Least, g.Most}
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
			if a.Finish != nil {
				mine = float64(dtype.View[T](own)[i])
			}
			if weight := float64(sums[2*at+1]); weight > least {
				v = a.Result(mine, float64(sums[2*at])/weight)
			}
			g.Put(row, i, v)
		}
	}
}

// FillMissing writes a value to dst where src is missing.
func FillMissing[T dtype.Number](dst, src []byte, missing, value float64) {
	v := T(vec.OneNaN(float32(value)))
	Replace(dst, dst, src, T(missing), v, v)
}

// RestorerOf returns the function that makes results missing where their input is, and nowhere
// else. before marks the input, and after the result.
func RestorerOf[T dtype.Number](before, after dtype.Nodata) func(dst, src []byte) {
	marker, _ := dtype.GapOf[T](before)
	result, _ := dtype.GapOf[T](after)
	return func(to, from []byte) {
		dst, src := dtype.View[T](to), dtype.View[T](from)
		each := len(src) / len(dst)
		if each == 1 {
			Replace(to, to, to, result.Value, result.Other, result.Value)
			Replace(to, to, from, marker.Value, result.Value, result.Value)
			return
		}
		for i, v := range dst {
			dst[i] = result.Valid(v)
			if slices.ContainsFunc(src[i*each:(i+1)*each], marker.Is) {
				dst[i] = result.Value
			}
		}
	}
}
