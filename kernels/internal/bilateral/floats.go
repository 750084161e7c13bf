package bilateral

import (
	"math"
	"slices"

	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/convolve"
	"halorun/kernels/internal/vec"
	"halorun/kernels/orient"
)

// FloatFilter is the bilateral filter for any type of samples and any number of bands. It computes
// in float32. As in OpenCV, a pixel with a NaN has no weight, and becomes the mean of its neighbours
// by distance alone. A pixel with an infinity, or with nodata in any band, has no weight either, and
// stays as it is.
type FloatFilter struct {
	Type          dtype.Type
	Nodata        dtype.Nodata
	Radius, Bands int
	Colour, Space float64 // standard deviations
}

// layout returns the pixels of a row that are computed at a time, and the distance between planes.
func (b FloatFilter) layout(in vec.Shape) (pixels, step int) {
	pixels = convolve.Spans(min(in.Width, max(1, 1024/(b.Bands+2))))
	return pixels, convolve.StripUnits(pixels+2*b.Radius) | convolve.StripUnit
}

// Memory returns the bytes that NewApplier allocates.
func (b FloatFilter) Memory(in vec.Shape) int64 {
	_, step := b.layout(in)
	return 4 * int64((bilateralRows+2*b.Radius+1)*(b.Bands+2)*step+len(Disc(b.Radius))*similarBlock)
}

// NewApplier returns the fast path for images of shape in.
func (b FloatFilter) NewApplier(in vec.Shape) vec.Applier {
	return vec.ByType(b.Type, bindBilateral[uint8], bindBilateral[uint16], bindBilateral[int16], bindBilateral[float32])(b, in)
}

// similarBlock is the number of pixels whose weights are kept at a time.
const similarBlock = 64

func bindBilateral[T dtype.Number](b FloatFilter, in vec.Shape) vec.Applier {
	a := &floatBilateralApplier[T]{FloatFilter: b, width: in.Width, taps: Disc(b.Radius)}
	a.marker, a.hasNodata = dtype.GapOf[T](b.Nodata)
	a.pixels, a.step = b.layout(in)
	a.rowStep = (b.Bands + 2) * a.step
	a.planes = dtype.View[float32](vec.Aligned(4 * (bilateralRows + 2*b.Radius) * a.rowStep))
	a.means = dtype.View[float32](vec.Aligned(4 * a.rowStep))
	a.weights = dtype.View[float32](vec.Aligned(4 * len(a.taps) * similarBlock))
	a.scales, a.line = slices.Repeat([]float32{float32(math.Sqrt(math.Log2E/2) / b.Colour)}, a.step), make([]float32, a.rowStep)
	for i, t := range a.taps {
		a.taps[i].offset = int(t.Dy)*a.rowStep + int(t.Dx)
		a.taps[i].Weight = float32(-math.Log2E / 2 * t.Squared() / (b.Space * b.Space))
	}
	return a
}

// floatBilateralApplier computes each weight as 2^(tap's weight − (scale·difference)² + penalty).
type floatBilateralApplier[T dtype.Number] struct {
	FloatFilter
	width, pixels int
	taps          []Tap
	scales        []float32 // of a row in which all pixels have weight
	line          []float32 // with the bands side by side
	marker        dtype.Gap[T]
	hasNodata     bool
	// planes holds some rows. Each has a plane for each band, then one of scales and one of
	// penalties. A pixel without weight has the samples 0, the scale 0 and the penalty −∞.
	planes         []float32
	step, rowStep  int
	means, weights []float32
}

// Apply implements vec.Applier.
func (a *floatBilateralApplier[T]) Apply(dst, src [][]byte, _ vec.Span) {
	for y := 0; y < len(dst); y += bilateralRows {
		rows := dst[y:min(y+bilateralRows, len(dst))]
		for lo := 0; lo < a.width; lo += a.pixels {
			n := min(a.pixels, a.width-lo)
			for i, row := range src[y : y+len(rows)+2*a.Radius] {
				a.separate(a.planes[i*a.rowStep:], dtype.View[T](row), lo, n)
			}
			for i, out := range rows {
				middle := (i+a.Radius)*a.rowStep + a.Radius
				a.row(middle, n)
				a.interleave(dtype.View[T](out)[lo*a.Bands:][:n*a.Bands], dtype.View[T](src[y+i+a.Radius])[lo*a.Bands:], middle)
			}
		}
	}
}

// negativeZero is the only offset that changes no float.
var negativeZero = math.Copysign(0, -1)

// separate writes the planes of n pixels from lo on, and of radius pixels on each side.
func (a *floatBilateralApplier[T]) separate(planes []float32, row []T, lo, n int) {
	bands, step, width := a.Bands, a.step, a.width
	scales, penalties := planes[bands*step:][:n+2*a.Radius], planes[(bands+1)*step:][:n+2*a.Radius]
	nodata := float32(math.NaN())
	if a.hasNodata {
		nodata = float32(a.marker.Value)
	}
	first := lo - a.Radius
	inside := vec.Span{Lo: -first, Hi: width - first}.Clamp(len(scales))
	floats := rowbuf.Bytes(a.line[:inside.Len()*bands])
	dtype.Convert(floats, dtype.Float32, rowbuf.Bytes(row[(first+inside.Lo)*bands:]), a.Type, 1, negativeZero)
	for c := range bands {
		orient.CopyParts(rowbuf.Bytes(planes[c*step+inside.Lo:]), 4, floats[4*c:], 4*bands, 4, inside.Len())
		for _, outside := range [...]vec.Span{{Hi: inside.Lo}, {Lo: inside.Hi, Hi: len(scales)}} {
			for i := outside.Lo; i < outside.Hi; i++ {
				planes[c*step+i] = float32(row[vec.Reflect(first+i, width)*bands+c])
			}
		}
	}
	copy(scales, a.scales)
	clear(penalties)

	for c := 0; c < bands && a.mayLack(); c++ {
		for i, v := range planes[c*step:][:len(scales)] {
			if v-v != 0 || v == nodata {
				for c := range bands + 1 {
					planes[c*step+i] = 0
				}
				penalties[i] = float32(math.Inf(-1))
			}
		}
	}
}

// mayLack reports whether a pixel may have no weight.
func (a *floatBilateralApplier[T]) mayLack() bool { return a.hasNodata || a.Type.IsFloat() }

// interleave turns the means into samples. own has those of the input.
func (a *floatBilateralApplier[T]) interleave(out, own []T, middle int) {
	bands, n := a.Bands, len(out)/a.Bands
	for c := range bands {
		orient.CopyParts(rowbuf.Bytes(a.line[c:]), 4*bands, rowbuf.Bytes(a.means[c*a.step:]), 4, 4, n)
	}
	dtype.Convert(rowbuf.Bytes(out), a.Type, rowbuf.Bytes(a.line), dtype.Float32, 1, negativeZero)
	if !a.mayLack() {
		return
	}
	if a.hasNodata {
		for i, v := range out {
			out[i] = a.marker.Valid(v)
		}
	}
	for x, penalty := range a.planes[middle+(bands+1)*a.step:][:n] {
		if penalty == 0 {
			continue
		}
		pixel := own[x*bands:][:bands]
		if !a.hasNodata && slices.ContainsFunc(pixel, func(v T) bool { return v != v }) {
			continue
		}
		for c, v := range pixel {
			if v != v {
				v = a.marker.Value
			}
			out[x*bands+c] = v
		}
	}
}

// row computes the means of n pixels, and possibly of more, up to the end of a block.
func (a *floatBilateralApplier[T]) row(middle, n int) {
	code, block := similarMeansAVX2, similarBlock/2
	if vec.HasAVX512() {
		code, block = similarMeansAVX512, similarBlock
	}
	for x := 0; x < n; x += block {
		if !vec.HasAVX2() {
			a.similarMeans(x, middle+x, min(block, n-x))
			continue
		}
		code(&a.means[x], &a.planes[middle+x], 4*a.step, a.Bands, vec.BytesAt(&a.taps[0]), len(a.taps), &a.weights[0], &powerSeries)
	}
}

// similarMeans is the portable row for a block. It adds up differences from the middle pixel, which
// keeps flat areas exact.
func (a *floatBilateralApplier[T]) similarMeans(x, middle, n int) {
	plane := func(c, offset int) []float32 { return a.planes[middle+c*a.step+offset:][:n] }
	var totals [similarBlock]float32
	for k, t := range a.taps {
		weights := a.weights[k*similarBlock:][:n]
		clear(weights)
		for c := range a.Bands {
			here, there := plane(c, 0), plane(c, t.offset)
			for i := range weights {
				weights[i] += math.Float32frombits(math.Float32bits(there[i]-here[i]) & math.MaxInt32)
			}
		}
		scales, penalties := plane(a.Bands, 0), plane(a.Bands+1, t.offset)
		for i, d := range weights {
			d *= scales[i]
			weights[i] = powerOfTwo(t.Weight - float32(d*d) + penalties[i])
			totals[i] += weights[i]
		}
	}
	for c := range a.Bands {
		here, sums := plane(c, 0), a.means[c*a.step+x:][:n]
		clear(sums)
		for k, t := range a.taps {
			there, weights := plane(c, t.offset), a.weights[k*similarBlock:][:n]
			for i := range sums {
				sums[i] += float32((there[i] - here[i]) * weights[i])
			}
		}
		for i := range sums {
			sums[i] = sums[i]/totals[i] + here[i]
		}
	}
}

// powerSeries has the coefficients of a polynomial that is within 2e-7 of 2ˣ for |x| ≤ ½.
var powerSeries = [6]float32{1, 0.6931469, 0.24022238, 0.05550893, 0.009671698, 0.0013218672}

// powerOfTwo returns 2ˣ for x ≤ 0. It returns 0 for NaN and where the result would be denormal.
func powerOfTwo(x float32) float32 {
	const rounder = 3<<22 + 127 // leaves an integer with the bias of exponents in the lowest bits
	if !(x > -127) {
		return 0
	}
	shifted := x + rounder
	x -= shifted - rounder
	sum := powerSeries[5]
	for k := 4; k >= 0; k-- {
		sum = float32(sum*x) + powerSeries[k]
	}
	return float32(sum * math.Float32frombits(math.Float32bits(shifted)<<23))
}
