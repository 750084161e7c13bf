package display

import (
	"math"
	"slices"

	"halorun/kernels"
	"halorun/kernels/dtype"
)

// Samples are one band of some rows.
type Samples struct {
	Rows [][]byte
	kernels.Pixel
	Count int // samples in a pixel, with alpha
	Index int // of the band among them
}

// Width returns the number of pixels in a row.
func (s Samples) Width() int { return len(s.Rows[0]) / (s.Count * s.Type.Bytes()) }

// row returns the samples of a row side by side. buffer has room for them.
func (s Samples) row(y int, buffer []byte) []byte {
	if s.Count == 1 {
		return s.Rows[y]
	}
	switch s.Type.Bytes() {
	case 1:
		gather[uint8](buffer, s, y)
	case 2:
		gather[uint16](buffer, s, y)
	case 4:
		gather[uint32](buffer, s, y)
	default:
		gather[uint64](buffer, s, y)
	}
	return buffer
}

func gather[T any](buffer []byte, s Samples, y int) {
	dst, src := dtype.View[T](buffer), dtype.View[T](s.Rows[y])
	for x := range len(src) / s.Count {
		dst[x] = src[x*s.Count+s.Index]
	}
}

// Layer is a channel with its samples. It has a Range, unless it has Labels.
type Layer struct {
	Channel
	Samples
}

// Screen has rows of 8 bits: grey or RGB, and perhaps alpha.
type Screen struct {
	Rows  [][]byte
	Shape kernels.Shape
	Alpha bool
}

// sum packs four counters of 16 bits for a pixel, so that one addition adds a layer. From the
// lowest bits on, they are red, green, blue and the number of valid samples.
type sum uint64

// valid counts one valid sample in a sum.
const valid sum = 1 << 48

func sumOf(rgb [3]byte) sum { return sum(rgb[0]) | sum(rgb[1])<<16 | sum(rgb[2])<<32 | valid }

func (s sum) colour(i int) byte { return byte(min(uint16(s>>(16*i)), math.MaxUint8)) }

// Mix adds up the colours of layers of the same size, which have at least one row. A pixel is transparent if no
// layer has a sample there, or as the alpha of the first says.
func Mix(layers []Layer) Screen {
	first, colours := layers[0].Samples, 1
	if slices.ContainsFunc(layers, func(l Layer) bool { return l.Colour != White }) {
		colours = 3
	}
	width, height := first.Width(), len(first.Rows)
	adders := make([]func(sums []sum, y int), len(layers))
	for i, l := range layers {
		adders[i] = l.adder(width)
	}
	out := Screen{Shape: kernels.Shape{Width: width, Height: height, Channels: colours + 1}}
	out.Rows = slices.Collect(slices.Chunk(make([]byte, height*out.Shape.RowBytes()), out.Shape.RowBytes()))
	sums, alphas, buffer := make([]sum, width), slices.Repeat([]byte{math.MaxUint8}, width), make([]byte, 8*width)
	first.Index = first.Count - 1
	for y, row := range out.Rows {
		clear(sums)
		for _, add := range adders {
			add(sums, y)
		}
		if first.Alpha {
			dtype.Convert(alphas, dtype.Uint8, first.row(y, buffer), first.Type, math.MaxUint8/first.Type.White(), 0)
		}
		for x, s := range sums {
			pixel := row[x*(colours+1):]
			pixel[0] = s.colour(0)
			if colours == 3 {
				pixel[1], pixel[2] = s.colour(1), s.colour(2)
			}
			if s >= valid {
				pixel[colours] = alphas[x]
			}
			out.Alpha = out.Alpha || pixel[colours] < math.MaxUint8
		}
	}
	if !out.Alpha { // then a JPEG will do
		out.dropAlpha()
	}
	return out
}

// adder returns a function that adds the colours of a row.
func (l Layer) adder(width int) func(sums []sum, y int) {
	t, buffer := l.Type, make([]byte, 8*width)
	if l.Colour == Labels {
		return func(sums []sum, y int) {
			for x := range sums {
				sums[x] += sumOf(labelColour(l.ID(x, y)))
			}
		}
	}
	nodata, marked := l.Nodata.In(t)
	colours, levels, gain := table(l.Colour), make([]byte, width), math.MaxUint8/(l.Range[1]-l.Range[0])
	return func(sums []sum, y int) {
		row := l.row(y, buffer)
		dtype.Convert(levels, dtype.Uint8, row, t, gain, -l.Range[0]*gain)
		if !marked && !t.IsFloat() {
			for x, level := range levels {
				sums[x] += colours[level]
			}
			return
		}
		for x, level := range levels {
			v := t.At(row, x)
			switch {
			case math.IsNaN(v):
			case marked && v == nodata: // such as a red of 255 in a pixel that has green
				sums[x] += colours[level] - valid
			default:
				sums[x] += colours[level]
			}
		}
	}
}

// dropAlpha removes the last channel.
func (s *Screen) dropAlpha() {
	colours := s.Shape.Channels - 1
	for y, row := range s.Rows {
		for x := range s.Shape.Width {
			from, to := x*(colours+1), x*colours
			row[to] = row[from]
			if colours == 3 {
				row[to+1], row[to+2] = row[from+1], row[from+2]
			}
		}
		s.Rows[y] = row[:s.Shape.Width*colours]
	}
	s.Shape.Channels = colours
}

// AreNatural reports whether layers show grey or RGB as it is stored, so that its colour profile still holds.
func AreNatural(layers []Layer) bool {
	colours := Primaries[:]
	if len(layers) == 1 {
		colours = []string{White}
	}
	for i, l := range layers {
		stored := l.Count
		if l.Alpha {
			stored--
		}
		if len(layers) != len(colours) || stored != len(colours) || l.Band != i+1 || l.Colour != colours[i] ||
			*l.Range != (Range{0, l.Type.White()}) {
			return false
		}
	}
	return true
}
