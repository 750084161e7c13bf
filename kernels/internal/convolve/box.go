package convolve

import (
	"math"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

// BoxEighths rounds the n samples of a row down to a multiple of 8. The means of that many samples
// are computed in float32. For 8 bits, the remaining means are computed in float64.
func BoxEighths(n int) int { return n &^ 7 }

// boxSample is a type of samples whose sums are exact.
type boxSample interface{ uint8 | uint16 | int16 }

// NewBox returns the mean of size × size samples, computed with running sums.
func NewBox[T boxSample](size int, in vec.Shape) vec.Applier {
	in.Channels /= vec.SizeOf[T]()
	c, n := in.Channels, in.RowBytes()
	reach := size/2 + 1
	a := &boxApplier[T]{
		size: size, scale: 1 / float64(size*size),
		in: in, pad: reach * c, columns: make([]uint32, n+2*reach*c), next: -1, zeros: make([]T, n),
	}
	for i := range 2 * reach {
		x := i - reach
		if x >= 0 {
			x += in.Width
		}
		if x >= in.Width-reach && x < reach-1 {
			continue // the image is so narrow that the column neither enters nor leaves a square
		}
		for channel := range c {
			a.beyond = append(a.beyond, a.pad+x*c+channel)
			a.mirrors = append(a.mirrors, a.pad+vec.Reflect(x, in.Width)*c+channel)
		}
	}
	a.times = make([]uint32, min(reach+1, in.Width))
	for x := -reach; x < reach-1; x++ {
		a.times[vec.Reflect(x, in.Width)]++
	}
	return a
}

// boxApplier updates the sums of columns from row to row.
type boxApplier[T boxSample] struct {
	size  int
	scale float64   // turns a sum into a mean
	in    vec.Shape // its channels count samples
	pad   int       // column sums beyond the image on each side: one pixel more than half the square
	// columns holds the sums for the current row. Between calls these are the sums for row next,
	// without its lowest input row.
	columns []uint32
	next    int
	beyond  []int    // indices of the columns beyond the image
	mirrors []int    // indices of the columns that replace them
	times   []uint32 // how often each of the first columns is in the square before a row
	zeros   []T      // a row of zeros
	carry   boxCarry
}

// Apply implements vec.Applier.
func (a *boxApplier[T]) Apply(dst, src [][]byte, out vec.Span) {
	n := a.in.RowBytes()
	sums := a.columns[a.pad : a.pad+n]
	if out.Lo != a.next {
		clear(sums)
		for _, row := range src[:a.size-1] {
			boxColumns(sums, dtype.View[T](row), a.zeros)
		}
	}
	top := a.zeros
	for y, row := range dst {
		boxColumns(sums, dtype.View[T](src[y+a.size-1]), top)
		top = dtype.View[T](src[y])
		a.along(dtype.View[T](row))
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
	most := BoxEighths(n)
	boxRow(dst[:most], front, back, carry, float32(a.scale), c)
	for i := most; i < n; i++ {
		sum := carry[i-most] + front[i] - back[i]
		dst[i] = boxMean[T](sum, float32(a.scale))
		if vec.SizeOf[T]() == 1 {
			dst[i] = T(math.RoundToEven(float64(sum) * a.scale))
		}
		if i-most+c < len(carry) {
			carry[i-most+c] = sum
		}
	}
}

// boxChunk is the largest number of samples for one call of assembly, which cannot be preempted.
const boxChunk = 1 << 16

// boxColumns adds plus and subtracts minus from the sums.
//
//	for i := range sums {
//		sums[i] += plus[i] - minus[i]
//	}
func boxColumns[T boxSample](sums []uint32, plus, minus []T) {
	n := len(sums)
	plus, minus = plus[:n], minus[:n]
	t := dtype.Of[T]()
	columns, block := vec.ByType(t, boxColumnsAVX512, boxColumnsUint16AVX512, boxColumnsInt16AVX512, nil), 32
	if !vec.HasAVX512() {
		columns, block = vec.ByType(t, boxColumnsAVX2, boxColumnsUint16AVX2, boxColumnsInt16AVX2, nil), 16
	}
	done := 0
	for vec.HasAVX2() && n-done >= block {
		blocks := min(n-done, boxChunk) / block
		columns(&sums[done], vec.BytesAt(&plus[done]), vec.BytesAt(&minus[done]), blocks)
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
	{
		1: {boxRow1AVX512, boxRow1AVX2}, 2: {boxRow2AVX512, boxRow2AVX2},
		3: {boxRow3AVX512, boxRow3AVX2}, 4: {boxRow4AVX512, boxRow4AVX2},
	},
	{
		1: {boxDeepRow1AVX512, boxDeepRow1AVX2}, 2: {boxDeepRow2AVX512, boxDeepRow2AVX2},
		3: {boxDeepRow3AVX512, boxDeepRow3AVX2}, 4: {boxDeepRow4AVX512, boxDeepRow4AVX2},
	},
}

// boxRow computes running sums of front − back for each channel, and their means. len(dst) must be
// a multiple of 8.
//
//	for i := range dst {
//		sum[i%channels] += front[i] - back[i]
//		dst[i] = roundToEven(sum[i%channels] * scale)
//	}
func boxRow[T boxSample](dst []T, front, back []uint32, carry *boxCarry, scale float32, channels int) {
	n := len(dst)
	front, back = front[:n], back[:n]
	wide, narrow := boxRows[vec.SizeOf[T]()-1][channels][0], boxRows[vec.SizeOf[T]()-1][channels][1]
	done := 0
	for vec.HasAVX512() && n-done >= 16 {
		blocks := min(n-done, boxChunk) / 16
		wide(vec.BytesAt(&dst[done]), &front[done], &back[done], &carry[0], scale, blocks)
		done += blocks * 16
	}
	for vec.HasAVX2() && n-done >= 8 {
		blocks := min(n-done, boxChunk) / 8
		narrow(vec.BytesAt(&dst[done]), &front[done], &back[done], &carry[0], scale, blocks)
		done += blocks * 8
	}
	if done < n {
		boxRowWords(dst[done:], front[done:], back[done:], carry, scale, channels)
	}
}

// boxRowWords is the portable boxRow. For colour images it rotates the three sums after each
// sample.
func boxRowWords[T boxSample](dst []T, front, back []uint32, carry *boxCarry, scale float32, channels int) {
	front, back = front[:len(dst)], back[:len(dst)]
	if !vec.IsGreyOrRGB(channels) { // 2 or 4, which divide the length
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
	return T(vec.RoundToInt32(float32(int32(sum)) * scale))
}
