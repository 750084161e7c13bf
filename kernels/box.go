package kernels

import (
	"math"
	"slices"
	"unsafe"

	"halorun/kernels/dtype"
)

var _ = register(Definition{
	Name: "box", Order: 21, Label: "Box blur", Group: groupSmooth, Border: BorderReflect101, keeps: keepsUnits,
	Summary: "blur with the mean of a square",
	Doc:     "mean of a square; the time does not depend on its size (blur)",
	Params: []Param{
		{Name: "size", Label: "Size", Kind: KindInt, Default: 5, Min: 1, Max: 1023, Odd: true, Usual: Range{1, 101}, Step: 2, Length: true, Doc: "width and height of the square"},
		sizeZParam(1023),
	},
	alongZ: hasSizeZ,
	Build: func(a Args, bands int) ([]Op, error) {
		size := a.Int("size")
		if hasSizeZ(a) {
			square := boxFor(dtype.Float32, bands, size)
			return []Op{newCuboidMean(a.Pixel(), square, equalWeights(size), equalWeights(a.Int("size-z")))}, nil
		}
		return []Op{boxFor(a.Type(), bands, size)}, nil
	},
})

// equalWeights returns n weights that add up to 1.
func equalWeights(n int) []float64 { return slices.Repeat([]float64{1 / float64(n)}, n) }

// boxFor returns the fastest op for the mean of squares.
func boxFor(t dtype.Type, bands, size int) Op {
	const (
		small  = 7   // up to this size, adding up all samples is fastest
		fits32 = 181 // up to this size, sums of 16-bit samples fit into an int32
	)
	running, side := boxFilter{size, t}, slices.Repeat([]float64{1}, size)
	f := separable(t, term{side, side})
	f.gain, f.mean = running.scale(), true
	switch {
	case t == dtype.Uint8 && isGreyOrRGB(bands), t.Bytes() == 2 && bands <= 4 && small <= size && size <= fits32:
		return running
	case size <= small:
		return f
	}
	return largeBox{f, size}
}

// boxFilter returns the mean of the size × size samples around each sample. Their sum fits into 32
// bits. As in OpenCV 4.6, the division uses float32, except for the remaining samples of a row
// after groups of eight, which use float64 if they have 8 bits.
type boxFilter struct {
	size int
	t    dtype.Type
}

func (b boxFilter) OutShape(in Shape) Shape { return in }
func (b boxFilter) InRows(out Rows) Rows    { return out.Grow(b.size / 2) }
func (b boxFilter) beside() int             { return b.size / 2 }
func (b boxFilter) Border() Border          { return BorderReflect101 }
func (b boxFilter) keepsRows() int          { return 4 + 1 } // of column sums with 32 bits, and one row of zeros

// boxEighths returns how many of the n samples in a row are divided in float32.
func boxEighths(n int) int { return n &^ 7 }

// average implements averaging.
func (b boxFilter) average() *average {
	side := equalWeights(b.size)
	return &average{terms: []term{{side, side}}}
}

// scale returns the factor that turns a sum into a mean.
func (b boxFilter) scale() float64 { return 1 / float64(b.size*b.size) }

// Reference implements Op.
func (b boxFilter) Reference(in Planes) Planes {
	h, w := in[0].Dims()
	out := newPlanes(len(in), h, w)
	r := b.size / 2
	for c, plane := range in {
		for y := range h {
			for x := range w {
				sum := 0.0
				for i := y - r; i <= y+r; i++ {
					for j := x - r; j <= x+r; j++ {
						sum += plane.At(BorderReflect101.At(i, h), BorderReflect101.At(j, w))
					}
				}
				mean := sum * b.scale()
				if b.t != dtype.Uint8 || x*len(in)+c < boxEighths(w*len(in)) {
					mean = float64(float32(sum) * float32(b.scale()))
				}
				out[c].Set(y, x, math.RoundToEven(mean))
			}
		}
	}
	return out
}

func (b boxFilter) Bind(in Shape) Applier {
	return byType(b.t, bindBox[uint8], bindBox[uint16], bindBox[int16], nil)(b, in)
}

// boxSample is a type of samples whose sums are exact.
type boxSample interface{ uint8 | uint16 | int16 }

func bindBox[T boxSample](b boxFilter, in Shape) Applier {
	in.Channels /= sizeOf[T]()
	c, n := in.Channels, in.RowBytes()
	reach := b.size/2 + 1
	a := &boxApplier[T]{
		boxFilter: b, in: in, pad: reach * c, columns: make([]uint32, n+2*reach*c), next: -1, zeros: make([]T, n),
	}
	for i := range 2 * reach {
		x := i - reach
		if x >= 0 {
			x += in.Width
		}
		if x >= in.Width-reach && x < reach-1 {
			continue // the picture is so narrow that the column neither enters nor leaves a square
		}
		for channel := range c {
			a.beyond = append(a.beyond, a.pad+x*c+channel)
			a.mirrors = append(a.mirrors, a.pad+BorderReflect101.At(x, in.Width)*c+channel)
		}
	}
	a.times = make([]uint32, min(reach+1, in.Width))
	for x := -reach; x < reach-1; x++ {
		a.times[BorderReflect101.At(x, in.Width)]++
	}
	return a
}

// boxApplier updates the sums of columns from row to row.
type boxApplier[T boxSample] struct {
	boxFilter
	in  Shape // its channels count samples
	pad int   // column sums beyond the picture on each side: one pixel more than half the square
	// columns holds the sums for the current row. Between calls these are the sums for row next,
	// without its lowest input row.
	columns []uint32
	next    int
	beyond  []int    // indices of the columns beyond the picture
	mirrors []int    // indices of the columns that replace them
	times   []uint32 // how often each of the first columns is in the square before a row
	zeros   []T      // a row of zeros
	carry   boxCarry
}

// Apply implements Applier.
func (a *boxApplier[T]) Apply(dst, src [][]byte, out Rows) {
	n := a.in.RowBytes()
	sums := a.columns[a.pad : a.pad+n]
	if out.Lo != a.next {
		clear(sums)
		for _, row := range src[:a.size-1] {
			boxColumns(sums, typed[T](row), a.zeros)
		}
	}
	top := a.zeros
	for y, row := range dst {
		boxColumns(sums, typed[T](src[y+a.size-1]), top)
		top = typed[T](src[y])
		a.along(typed[T](row))
	}
	boxColumns(sums, a.zeros, top)
	a.next = out.Hi
}

// along computes a row of the result from the sums of its columns.
func (a *boxApplier[T]) along(dst []T) {
	c, n := a.in.Channels, len(dst)
	for i, to := range a.beyond {
		a.columns[to] = a.columns[a.mirrors[i]]
	}
	carry := &a.carry // starts with the sums for the pixel before the row
	for channel := range c {
		sum, columns := uint32(0), a.columns[a.pad+channel:]
		for x, times := range a.times {
			sum += times * columns[x*c]
		}
		for i := channel; i < len(carry); i += c {
			carry[i] = sum
		}
	}
	front, back := a.columns[2*a.pad-c:][:n], a.columns[:n]
	most := boxEighths(n)
	boxRow(dst[:most], front, back, carry, float32(a.scale()), c)
	for i := most; i < n; i++ {
		sum := carry[i-most] + front[i] - back[i]
		dst[i] = boxMean[T](sum, float32(a.scale()))
		if a.t == dtype.Uint8 {
			dst[i] = T(math.RoundToEven(float64(sum) * a.scale()))
		}
		if i-most+c < len(carry) {
			carry[i-most+c] = sum
		}
	}
}

// boxChunk is the largest number of samples for one call of assembly, which cannot be preempted.
const boxChunk = 1 << 16

// boxColumns adds plus and subtracts minus from the sums.
func boxColumns[T boxSample](sums []uint32, plus, minus []T) {
	n := len(sums)
	plus, minus = plus[:n], minus[:n]
	t := dtype.Of[T]()
	columns, block := byType(t, boxColumnsAVX512, boxColumnsUint16AVX512, boxColumnsInt16AVX512, nil), 32
	if path < isaAVX512 {
		columns, block = byType(t, boxColumnsAVX2, boxColumnsUint16AVX2, boxColumnsInt16AVX2, nil), 16
	}
	done := 0
	for path >= isaAVX2 && n-done >= block {
		blocks := min(n-done, boxChunk) / block
		columns(&sums[done], (*byte)(unsafe.Pointer(&plus[done])), (*byte)(unsafe.Pointer(&minus[done])), blocks)
		done += blocks * block
	}
	for i := done; i < n; i++ {
		sums[i] += uint32(plus[i]) - uint32(minus[i])
	}
}

// boxCarry holds the running sums before a block of samples. Each lane has the sum of its channel.
type boxCarry [16]uint32

// boxRows has the assembly for AVX-512 and AVX2, by size of samples and number of channels.
var boxRows = [2][5][2]func(dst *byte, front, back, carry *uint32, scale float32, blocks int){
	{1: {boxRow1AVX512, boxRow1AVX2}, 3: {boxRow3AVX512, boxRow3AVX2}},
	{
		1: {boxDeepRow1AVX512, boxDeepRow1AVX2}, 2: {boxDeepRow2AVX512, boxDeepRow2AVX2},
		3: {boxDeepRow3AVX512, boxDeepRow3AVX2}, 4: {boxDeepRow4AVX512, boxDeepRow4AVX2},
	},
}

// boxRow computes running sums of front − back for each channel, and their means. len(dst) must be
// a multiple of 8.
func boxRow[T boxSample](dst []T, front, back []uint32, carry *boxCarry, scale float32, channels int) {
	n := len(dst)
	front, back = front[:n], back[:n]
	wide, narrow := boxRows[sizeOf[T]()-1][channels][0], boxRows[sizeOf[T]()-1][channels][1]
	done := 0
	for path >= isaAVX512 && n-done >= 16 {
		blocks := min(n-done, boxChunk) / 16
		wide((*byte)(unsafe.Pointer(&dst[done])), &front[done], &back[done], &carry[0], scale, blocks)
		done += blocks * 16
	}
	for path >= isaAVX2 && n-done >= 8 {
		blocks := min(n-done, boxChunk) / 8
		narrow((*byte)(unsafe.Pointer(&dst[done])), &front[done], &back[done], &carry[0], scale, blocks)
		done += blocks * 8
	}
	if done < n {
		boxRowWords(dst[done:], front[done:], back[done:], carry, scale, channels)
	}
}

// boxRowWords is the portable boxRow. For colour pictures it rotates the three sums after each
// sample.
func boxRowWords[T boxSample](dst []T, front, back []uint32, carry *boxCarry, scale float32, channels int) {
	front, back = front[:len(dst)], back[:len(dst)]
	if !isGreyOrRGB(channels) { // 2 or 4, which divide the length
		for c := range channels {
			sum := carry[c]
			for i := c; i < len(dst); i += channels {
				sum += front[i] - back[i]
				dst[i] = boxMean[T](sum, scale)
			}
			for i := c; i < len(carry); i += channels {
				carry[i] = sum
			}
		}
		return
	}
	s0, s1, s2 := carry[0], carry[1], carry[2]
	if channels == 1 {
		for i := range dst {
			s0 += front[i] - back[i]
			dst[i] = boxMean[T](s0, scale)
		}
		s1, s2 = s0, s0
	} else {
		for i := range dst {
			s0, s1, s2 = s1, s2, s0+front[i]-back[i]
			dst[i] = boxMean[T](s2, scale)
		}
	}
	for i := range carry {
		carry[i] = [3]uint32{s0, s1, s2}[i%3]
	}
}

// boxMean returns sum·scale, rounded.
func boxMean[T boxSample](sum uint32, scale float32) T {
	return T(roundShort(float32(int32(sum)) * scale))
}

// roundShort rounds v, a value of at most 16 bits, to the nearest integer and halves to even. Adding
// 1.5·2^23 leaves no fractional bits in a float32. The conversion prevents compilers from fusing the
// addition with an earlier multiplication.
func roundShort(v float32) int32 {
	const whole = 3 << 22
	return int32(math.Float32bits(float32(v)+whole) - math.Float32bits(whole))
}

// roundByte is roundShort for v from 0 to 255.
func roundByte(v float32) byte { return byte(roundShort(v)) }
