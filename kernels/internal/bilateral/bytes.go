package bilateral

import (
	"math"

	"halorun/internal/portable"
	"halorun/internal/rowbuf"
	"halorun/kernels/internal/vec"
)

// ByteFilter is the filter of Tomasi and Manduchi (1998). Weights and sums are float32. Their order
// and rounding are those of OpenCV 4.6 on processors with AVX2, which adds products without
// rounding them first. Only the last pixels of a row may differ by 1, because OpenCV processes them
// one by one in a different order.
type ByteFilter struct {
	Radius int
	Taps   []Tap
	Colour []float32 // weights, indexed by the sum of the channels' differences
}

// NewApplier returns the fast path for images of shape in.
func (b *ByteFilter) NewApplier(in vec.Shape) *bilateralApplier {
	a := &bilateralApplier{ByteFilter: b, in: in, pixels: min(bilateralPixels, in.Width)}
	a.stride = (a.pixels+2*b.Radius+bilateralSlack)&^63 + 64
	a.rowStride = a.stride * in.Channels
	a.planes = make([]byte, (bilateralRows+2*b.Radius)*a.rowStride)
	a.out = make([]byte, a.pixels*in.Channels+bilateralSlack)
	a.sums = make([]float32, a.pixels*(in.Channels+1))
	for _, t := range b.Taps {
		t.offset = (int(t.Dy)+b.Radius)*a.rowStride + int(t.Dx) + b.Radius
		a.taps = append(a.taps, t)
	}
	return a
}

// Tap is a pixel of the disc. The assembly depends on its layout.
type Tap struct {
	offset int // of its samples in the planes
	Weight float32
	Dx, Dy int16
}

// Squared returns the square of the distance from the middle.
func (t Tap) Squared() float64 { return float64(t.Dx*t.Dx + t.Dy*t.Dy) }

// NewByteFilter returns the filter for 1 or 3 channels. colour and space are standard deviations.
func NewByteFilter(radius int, colour, space float64, channels int) *ByteFilter {
	b := &ByteFilter{Radius: radius, Colour: make([]float32, 255*channels+1)}
	for i := range b.Colour {
		// A grey difference counts like the same difference in three channels.
		b.Colour[i] = bilateralWeight(float64(i*3/channels), colour)
	}
	b.Taps = Disc(radius)
	for i, t := range b.Taps {
		b.Taps[i].Weight = bilateralWeight(math.Sqrt(t.Squared()), space)
	}
	return b
}

// Disc returns the pixels of a disc, without offsets and weights.
func Disc(radius int) (taps []Tap) {
	for dy := -radius; dy <= radius; dy++ {
		for dx := -radius; dx <= radius; dx++ {
			if dx*dx+dy*dy <= radius*radius {
				taps = append(taps, Tap{Dx: int16(dx), Dy: int16(dy)})
			}
		}
	}
	return taps
}

// bilateralWeight returns the normal distribution at x, relative to its maximum of 1. Negligible
// weights become 0, so that the product of two weights is never a denormal number.
func bilateralWeight(x, sigma float64) float32 {
	const least = 1.0 / (1 << 60)
	w := portable.Exp(float64(x*x) * (-0.5 / float64(sigma*sigma)))
	if w < least {
		return 0
	}
	return float32(w)
}

// MultiplyAdd returns v·w + sum for a sample v, rounded once. w and sum must not be denormal
// numbers.
func MultiplyAdd(v, w, sum float32) float32 {
	product := float64(v) * float64(w) // exact
	s := product + float64(sum)
	if isMidpoint(s) {
		s = unrounded(s, product, float64(sum))
	}
	return float32(s)
}

// isMidpoint reports whether s is the midpoint between two adjacent float32 numbers.
func isMidpoint(s float64) bool { return math.Float64bits(s)&(1<<29-1) == 1<<28 }

// unrounded corrects s = a + b if s is the midpoint between two float32 numbers only because it was
// rounded. Then it returns the next float64 in the direction of the exact sum. Knuth's two-sum
// finds the rounding error.
func unrounded(s, a, b float64) float64 {
	back := s - a
	err := (a - (s - back)) + (b - back)
	switch {
	case err > 0:
		return math.Nextafter(s, math.Inf(1))
	case err < 0:
		return math.Nextafter(s, math.Inf(-1))
	}
	return s
}

const (
	bilateralPixels = 512 // of a row at a time
	bilateralRows   = 32
	bilateralSlack  = 64 // bytes after a row that the assembly may read or write
)

type bilateralApplier struct {
	*ByteFilter
	in     vec.Shape
	pixels int // of a row at a time
	taps   []Tap
	// planes holds some rows, with separate channels and the samples that the border rule puts to
	// the left and right.
	planes    []byte
	stride    int // distance between channels
	rowStride int
	out       []byte
	sums      []float32 // of the weighted channels, then of the weights
}

// Apply implements vec.Applier.
func (a *bilateralApplier) Apply(dst, src [][]byte, _ vec.Span) {
	for y := 0; y < len(dst); y += bilateralRows {
		rows := dst[y:min(y+bilateralRows, len(dst))]
		for lo := 0; lo < a.in.Width; lo += a.pixels {
			n := min(a.pixels, a.in.Width-lo)
			for i, row := range src[y : y+len(rows)+2*a.Radius] {
				a.separate(a.planes[i*a.rowStride:], row, lo, n)
			}
			for i, out := range rows {
				a.row(out[lo*a.in.Channels:(lo+n)*a.in.Channels], i*a.rowStride)
			}
		}
	}
}

// separate writes the channels of n pixels from lo on, and of radius pixels on each side.
func (a *bilateralApplier) separate(planes, row []byte, lo, n int) {
	c, r := a.in.Channels, a.Radius
	from, to := max(0, lo-r), min(a.in.Width, lo+n+r)
	for channel := range c {
		plane := planes[channel*a.stride:][:n+2*r]
		first := from - lo + r
		samples := row[from*c+channel : (to-1)*c+channel+1]
		rowbuf.CopyParts(plane[first:], 1, samples, c, 1, to-from)
		for i := range first {
			plane[i] = row[vec.Reflect(lo-r+i, a.in.Width)*c+channel]
		}
		for i := first + to - from; i < len(plane); i++ {
			plane[i] = row[vec.Reflect(lo-r+i, a.in.Width)*c+channel]
		}
	}
}

// row filters a row of pixels. The first row of their discs starts at base.
func (a *bilateralApplier) row(out []byte, base int) {
	if !vec.HasAVX2() {
		a.rowWords(out, base)
		return
	}
	c := a.in.Channels
	n := len(out) / c
	first := &a.planes[base]
	middle := &a.planes[base+a.Radius*(a.rowStride+1)]
	taps := vec.FirstByte(a.taps)
	filter, lanes := vec.OfPath(bilateral1AVX2, bilateral1AVX512), vec.OfPath(8, 16)
	if c == 3 {
		filter = vec.OfPath(bilateral3AVX2, bilateral3AVX512)
	}
	filter(&a.out[0], middle, first, a.stride, taps, len(a.taps), &a.Colour[0], (n+lanes-1)/lanes)
	copy(out, a.out)
}

// rowWords is the portable row.
func (a *bilateralApplier) rowWords(out []byte, base int) {
	c := a.in.Channels
	n := len(out) / c
	clear(a.sums)
	total := a.sums[c*n:][:n]
	middle := base + a.Radius*(a.rowStride+1)
	for _, t := range a.taps {
		if c == 1 {
			here, there, sum := a.planes[middle:][:n], a.planes[base+t.offset:][:n], a.sums[:n]
			for x, v := range there {
				d := int(v) - int(here[x])
				weight := t.Weight * a.Colour[max(d, -d)]
				total[x] += weight
				sum[x] = MultiplyAdd(float32(v), weight, sum[x])
			}
			continue
		}
		here0, here1, here2 := a.planes[middle:][:n], a.planes[middle+a.stride:][:n], a.planes[middle+2*a.stride:][:n]
		at := base + t.offset
		there0, there1, there2 := a.planes[at:][:n], a.planes[at+a.stride:][:n], a.planes[at+2*a.stride:][:n]
		sum0, sum1, sum2 := a.sums[:n], a.sums[n:][:n], a.sums[2*n:][:n]
		for x, v0 := range there0 {
			v1, v2 := there1[x], there2[x]
			d0, d1, d2 := int(v0)-int(here0[x]), int(v1)-int(here1[x]), int(v2)-int(here2[x])
			weight := t.Weight * a.Colour[max(d0, -d0)+max(d1, -d1)+max(d2, -d2)]
			total[x] += weight
			w := float64(weight)
			p0, p1, p2 := float64(v0)*w, float64(v1)*w, float64(v2)*w
			s0, s1, s2 := p0+float64(sum0[x]), p1+float64(sum1[x]), p2+float64(sum2[x])
			if isMidpoint(s0) || isMidpoint(s1) || isMidpoint(s2) { // does what MultiplyAdd does, which the compiler cannot inline
				sum0[x], sum1[x] = MultiplyAdd(float32(v0), weight, sum0[x]), MultiplyAdd(float32(v1), weight, sum1[x])
				sum2[x] = MultiplyAdd(float32(v2), weight, sum2[x])
				continue
			}
			sum0[x], sum1[x], sum2[x] = float32(s0), float32(s1), float32(s2)
		}
	}
	for x, w := range total {
		if c == 1 {
			out[x] = vec.RoundToByte(a.sums[x] / w)
			continue
		}
		w = 1 / w
		out[3*x], out[3*x+1], out[3*x+2] = vec.RoundToByte(a.sums[x]*w), vec.RoundToByte(a.sums[n+x]*w), vec.RoundToByte(a.sums[2*n+x]*w)
	}
}
