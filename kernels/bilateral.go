package kernels

import (
	"math"
	"unsafe"

	"golang.org/x/sys/cpu"

	"halorun/internal/portable"
	"halorun/kernels/dtype"
)

var _ = register(Definition{
	Name: "bilateral", Order: 23, Label: "Smooth surfaces", Group: groupSmooth,
	Border: BorderReflect101, ownNodata: true, keeps: keepsUnits,
	Summary: "smooth surfaces, and keep edges",
	Doc:     "smooths but keeps edges: mean over a disc, weighted by distance and similarity (bilateralFilter, ±1 of OpenCV)",
	Params: []Param{
		{Name: "d", Label: "Size", Kind: KindInt, Default: 9, Min: 1, Max: 63, Odd: true, Usual: Range{3, 25}, Step: 2, Length: true, Doc: "diameter of the disc; 1 means 3"},
		{Name: "color", Label: "Difference of colours", Kind: KindFloat, level: spanLevel, Default: 75, Min: 0.1, Max: 1e4, Usual: Range{1, 200}, Step: 1, Doc: "standard deviation of differences, summed over red, green and blue"},
		{Name: "space", Label: "Distance", Kind: KindFloat, Default: 75, Min: 0.1, Max: 1e4, Usual: Range{1, 200}, Step: 1, Length: true, Doc: "standard deviation of distances in pixels"},
	},
	Build: func(a Args, channels int) ([]Op, error) {
		radius := max(1, a.Int("d")/2)
		p, colour, space := a.Pixel(), a.Float("color"), a.Float("space")
		switch {
		case p.Type == dtype.Uint8 && isGreyOrRGB(channels) && p.Nodata == "":
			return []Op{newBilateral(radius, colour, space, channels)}, nil
		case p.Type == dtype.Uint8 && channels == 1:
			colour /= 3 // as in newBilateral
		}
		return []Op{floatBilateral{p.Type, p.Nodata, radius, channels, colour, space}}, nil
	},
})

// bilateral is the filter of Tomasi and Manduchi (1998). Weights and sums are float32. Their order
// and rounding are those of OpenCV 4.6 on processors with AVX2, which adds products without
// rounding them first. Only the last pixels of a row may differ by 1, because OpenCV processes them
// one by one in a different order.
type bilateral struct {
	radius int
	taps   []bilateralTap
	colour []float32 // weights, indexed by the sum of the channels' differences
}

// bilateralTap is a pixel of the disc. The assembly depends on its layout.
type bilateralTap struct {
	offset int // of its samples in the planes
	weight float32
	dx, dy int16
}

func newBilateral(radius int, colour, space float64, channels int) *bilateral {
	b := &bilateral{radius: radius, colour: make([]float32, 255*channels+1)}
	for i := range b.colour {
		// A grey difference counts like the same difference in three channels.
		b.colour[i] = bilateralWeight(float64(i*3/channels), colour)
	}
	b.taps = disc(radius)
	for i, t := range b.taps {
		b.taps[i].weight = bilateralWeight(math.Sqrt(t.squared()), space)
	}
	return b
}

// disc returns the pixels of a disc, without offsets and weights.
func disc(radius int) (taps []bilateralTap) {
	for dy := -radius; dy <= radius; dy++ {
		for dx := -radius; dx <= radius; dx++ {
			if dx*dx+dy*dy <= radius*radius {
				taps = append(taps, bilateralTap{dx: int16(dx), dy: int16(dy)})
			}
		}
	}
	return taps
}

// squared returns the square of the distance from the middle.
func (t bilateralTap) squared() float64 { return float64(t.dx*t.dx + t.dy*t.dy) }

// samples implements sampler.
func (b *bilateral) samples() int { return len(b.taps) }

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

func (b *bilateral) OutShape(in Shape) Shape { return in }
func (b *bilateral) InRows(out Rows) Rows    { return out.Grow(b.radius) }
func (b *bilateral) beside() int             { return b.radius }
func (b *bilateral) Border() Border          { return BorderReflect101 }

// Reference implements Op.
func (b *bilateral) Reference(in Planes) Planes {
	h, w := in[0].Dims()
	out := newPlanes(len(in), h, w)
	sums := make([]float32, len(in))
	for y := range h {
		for x := range w {
			clear(sums)
			total := float32(0)
			for _, t := range b.taps {
				i, j := BorderReflect101.At(y+int(t.dy), h), BorderReflect101.At(x+int(t.dx), w)
				distance := 0.0
				for _, plane := range in {
					distance += math.Abs(plane.At(i, j) - plane.At(y, x))
				}
				weight := t.weight * b.colour[int(distance)]
				total += weight
				for c, plane := range in {
					sums[c] = multiplyAdd(float32(plane.At(i, j)), weight, sums[c])
				}
			}
			for c, sum := range sums {
				mean := sum / total
				if len(in) > 1 {
					mean = sum * (1 / total)
				}
				out[c].Set(y, x, math.RoundToEven(float64(mean)))
			}
		}
	}
	return out
}

// multiplyAdd returns v·w + sum for a sample v, rounded once. w and sum must not be denormal
// numbers.
func multiplyAdd(v, w, sum float32) float32 {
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

func (b *bilateral) Bind(in Shape) Applier {
	a := &bilateralApplier{bilateral: b, in: in, pixels: min(bilateralPixels, in.Width)}
	a.stride = (a.pixels+2*b.radius+bilateralSlack)&^63 + 64
	a.rowStride = a.stride * in.Channels
	a.planes = make([]byte, (bilateralRows+2*b.radius)*a.rowStride)
	a.out = make([]byte, a.pixels*in.Channels+bilateralSlack)
	a.sums = make([]float32, a.pixels*(in.Channels+1))
	for _, t := range b.taps {
		t.offset = (int(t.dy)+b.radius)*a.rowStride + int(t.dx) + b.radius
		a.taps = append(a.taps, t)
	}
	return a
}

type bilateralApplier struct {
	*bilateral
	in     Shape
	pixels int // of a row at a time
	taps   []bilateralTap
	// planes holds some rows, with separate channels and the samples that the border rule puts to
	// the left and right.
	planes    []byte
	stride    int // distance between channels
	rowStride int
	out       []byte
	sums      []float32 // of the weighted channels, then of the weights
}

// Apply implements Applier.
func (a *bilateralApplier) Apply(dst, src [][]byte, _ Rows) {
	for y := 0; y < len(dst); y += bilateralRows {
		rows := dst[y:min(y+bilateralRows, len(dst))]
		for lo := 0; lo < a.in.Width; lo += a.pixels {
			n := min(a.pixels, a.in.Width-lo)
			for i, row := range src[y : y+len(rows)+2*a.radius] {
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
	c, r := a.in.Channels, a.radius
	from, to := max(0, lo-r), min(a.in.Width, lo+n+r)
	for channel := range c {
		plane := planes[channel*a.stride:][:n+2*r]
		first := from - lo + r
		samples := row[from*c+channel : (to-1)*c+channel+1]
		inner := plane[first : first+to-from]
		if c == 1 {
			copy(inner, samples)
		} else {
			for i := range inner {
				inner[i] = samples[i*c]
			}
		}
		for i := range first {
			plane[i] = row[BorderReflect101.At(lo-r+i, a.in.Width)*c+channel]
		}
		for i := first + to - from; i < len(plane); i++ {
			plane[i] = row[BorderReflect101.At(lo-r+i, a.in.Width)*c+channel]
		}
	}
}

// row filters a row of pixels. The first row of their discs starts at base.
func (a *bilateralApplier) row(out []byte, base int) {
	c := a.in.Channels
	n := len(out) / c
	first := &a.planes[base]
	middle := &a.planes[base+a.radius*(a.rowStride+1)]
	taps := (*byte)(unsafe.Pointer(unsafe.SliceData(a.taps)))
	var filter func(dst, middle, first *byte, stride int, taps *byte, count int, colour *float32, blocks int)
	lanes := 8
	switch {
	case path >= isaAVX512 && c == 3:
		filter, lanes = bilateral3AVX512, 16
	case path >= isaAVX512:
		filter, lanes = bilateral1AVX512, 16
	case path >= isaAVX2 && cpu.X86.HasFMA && c == 3:
		filter = bilateral3AVX2
	case path >= isaAVX2 && cpu.X86.HasFMA:
		filter = bilateral1AVX2
	default:
		a.rowWords(out, base)
		return
	}
	filter(&a.out[0], middle, first, a.stride, taps, len(a.taps), &a.colour[0], (n+lanes-1)/lanes)
	copy(out, a.out)
}

// rowWords is the portable row.
func (a *bilateralApplier) rowWords(out []byte, base int) {
	c := a.in.Channels
	n := len(out) / c
	clear(a.sums)
	total := a.sums[c*n:][:n]
	middle := base + a.radius*(a.rowStride+1)
	for _, t := range a.taps {
		if c == 1 {
			here, there, sum := a.planes[middle:][:n], a.planes[base+t.offset:][:n], a.sums[:n]
			for x, v := range there {
				d := int(v) - int(here[x])
				weight := t.weight * a.colour[max(d, -d)]
				total[x] += weight
				sum[x] = multiplyAdd(float32(v), weight, sum[x])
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
			weight := t.weight * a.colour[max(d0, -d0)+max(d1, -d1)+max(d2, -d2)]
			total[x] += weight
			w := float64(weight)
			p0, p1, p2 := float64(v0)*w, float64(v1)*w, float64(v2)*w
			s0, s1, s2 := p0+float64(sum0[x]), p1+float64(sum1[x]), p2+float64(sum2[x])
			if isMidpoint(s0) || isMidpoint(s1) || isMidpoint(s2) { // does what multiplyAdd does, which the compiler cannot inline
				sum0[x], sum1[x] = multiplyAdd(float32(v0), weight, sum0[x]), multiplyAdd(float32(v1), weight, sum1[x])
				sum2[x] = multiplyAdd(float32(v2), weight, sum2[x])
				continue
			}
			sum0[x], sum1[x], sum2[x] = float32(s0), float32(s1), float32(s2)
		}
	}
	for x, w := range total {
		if c == 1 {
			out[x] = roundByte(a.sums[x] / w)
			continue
		}
		w = 1 / w
		out[3*x], out[3*x+1], out[3*x+2] = roundByte(a.sums[x]*w), roundByte(a.sums[n+x]*w), roundByte(a.sums[2*n+x]*w)
	}
}
