package kernels

import (
	"math"
	"unsafe"

	"halorun/kernels/dtype"
)

// gaps works on rows with missing samples. Alpha is never missing, and is left alone.
type gaps interface {
	// find reports what a row has. Its alpha counts like other samples.
	find(row []byte) found
	// count adds by to the count of each missing sample.
	count(counts []int32, row []byte, by int32)
	// blank makes missing samples 0.
	blank(row []byte)
	// fill makes all samples missing.
	fill(row []byte)
	// settle applies dtype.Gap.Valid to all samples.
	settle(row []byte)
	// put makes sample i the valid one that is nearest to v, or missing if v is NaN.
	put(row []byte, i int, v float64)
	// weigh computes a row of the second layer: for each colour, itself times its weight, and that weight.
	weigh(dst []float32, row []byte, light *curve)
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
	bands, size int // size is that of a pixel
	alpha       bool
}

func newGaps[T sample](p Pixel, s Shape) gaps {
	g, _ := dtype.GapOf[T](p.Nodata)
	return &gapsIn[T]{g, extentOf[T](), p.Bands(s), s.Channels, p.Alpha}
}

func (g *gapsIn[T]) find(row []byte) (all found) {
	if path >= isaAVX2 && len(row) >= 32 {
		find := byType(dtype.Of[T](), findBytesAVX2, findWordsAVX2, findWordsAVX2, findFloatsAVX2)
		return found(find(&row[0], (*byte)(unsafe.Pointer(&g.Value)), len(row)))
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

func (g *gapsIn[T]) count(counts []int32, row []byte, by int32) {
	gap := g.Gap
	for i, v := range typed[T](row)[:len(counts)] {
		if gap.Is(v) {
			counts[i] += by
		}
	}
}

// colours calls do for the parts of a row between its samples of alpha.
func (g *gapsIn[T]) colours(row []byte, do func(part []T)) {
	all := typed[T](row)
	if !g.alpha {
		do(all)
		return
	}
	for ; len(all) > 0; all = all[g.bands+1:] {
		do(all[:g.bands])
	}
}

func (g *gapsIn[T]) blank(row []byte) {
	if !g.alpha && g.find(row) == foundMissing {
		clear(row)
		return
	}
	g.colours(row, func(part []T) {
		gap := g.Gap
		for i, v := range part {
			if gap.Is(v) {
				part[i] = 0
			}
		}
	})
}

func (g *gapsIn[T]) fill(row []byte) {
	g.colours(row, func(part []T) {
		part[0] = g.Value
		for n := 1; n < len(part); n *= 2 {
			copy(part[n:], part[:n])
		}
	})
}

func (g *gapsIn[T]) settle(row []byte) {
	if g.find(row)&foundMissing == 0 {
		return
	}
	const pixels = 128 // most parts of a row need nothing
	for size := pixels * g.size; len(row) > 0; row = row[min(size, len(row)):] {
		if part := row[:min(size, len(row))]; g.find(part) != foundValid {
			g.colours(part, func(part []T) {
				gap := g.Gap
				for i, v := range part {
					part[i] = gap.Valid(v)
				}
			})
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
	for src, gap := typed[T](row), g.Gap; len(src) > 0; dst = dst[2*g.bands:] {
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
