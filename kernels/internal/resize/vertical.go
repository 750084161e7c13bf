package resize

import (
	"cmp"
	"math"
	"slices"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
	"halorun/kernels/simd"
)

// Vertical resizes columns: it computes each row from some rows that a Horizontal has made.
type Vertical struct {
	*Axis
	Bands int
	Bytes int // in a sample of the result
	// routines computes long rows; without an instruction set for them it is empty.
	routines downCode
	// mix computes row i from its input rows, which it may reorder. After the last one, src has
	// room for another, which is the same row again.
	mix func(dst []byte, src [][]byte, i int)
	// Plain computes sample n of a row by the plain loop. all is the number of samples in the row,
	// since OpenCV rounds the last few differently.
	Plain func(in []float64, weights []float32, n, all int) float64
}

// VerticalApplier computes a Vertical in one goroutine.
type VerticalApplier struct {
	*Vertical
	rows [][]byte
}

// Apply implements vec.Applier.
func (d *VerticalApplier) Apply(dst, src [][]byte, out vec.Span) {
	top := d.Reach(out).Lo
	for i, row := range dst {
		first, weights := d.Of(out.Lo + i)
		d.rows = d.rows[:0]
		for j := range weights {
			d.rows = append(d.rows, src[d.Inside(first+j)-top])
		}
		d.rows = append(d.rows, d.rows[len(d.rows)-1])
		d.mix(row, d.rows[:len(weights)], out.Lo+i)
	}
}

// Needs returns whether the pass reads each row, or nil if it reads all.
func (d *Vertical) Needs() []bool {
	needed := make([]bool, d.In)
	for i := range d.Out {
		first, weights := d.Of(i)
		for j := range weights {
			needed[d.Inside(first+j)] = true
		}
	}
	if !slices.Contains(needed, false) {
		return nil
	}
	return needed
}

// downCode has the routines of an instruction set. vector is the size of its vectors.
type downCode struct {
	linear func(dst, upper, lower *byte, a, b, n int)
	whole  func(dst, rows *byte, weights *int32, count, n int)
	means  func(dst, rows *byte, weights *int32, pairs, n int)
	vector int
}

var downCodes = map[simd.Path]downCode{
	simd.AVX2:   {downLinearAVX2, downWholeAVX2, downMeansAVX2, 32},
	simd.AVX512: {downLinearAVX512, downWholeAVX512, downMeansAVX512, 64},
}

// code returns the routines for rows of n samples, or nil if the portable code computes them.
func (d *Vertical) code(n int) *downCode {
	if d.routines.vector > 0 && n >= d.routines.vector {
		return &d.routines
	}
	return nil
}

// byteVertical returns the pass for samples of 8 bits, which still lacks its mix.
func byteVertical(a *Axis, bands int) *Vertical {
	return &Vertical{Axis: a, Bands: bands, Bytes: 1, routines: downCodes[vec.Path]}
}

// LinearVertical returns the pass for the results of LinearHorizontal. Each product loses its lowest 16
// bits before they are added.
func LinearVertical(a *Axis, bands int) *Vertical {
	whole := a.whole(ElevenBits)
	d := byteVertical(a, bands)
	d.mix = func(dst []byte, src [][]byte, i int) {
		a, b := whole[2*i], whole[2*i+1]
		if code := d.code(len(dst)); code != nil {
			code.linear(&dst[0], &src[0][0], &src[1][0], int(a), int(b), len(dst))
			return
		}
		mixLinear(dst, dtype.View[int16](src[0]), dtype.View[int16](src[1]), a, b)
	}
	d.Plain = func(in []float64, weights []float32, _, _ int) float64 {
		sum := 2.0
		for j, v := range in {
			sum += math.Floor(v * float64(ElevenBits(weights[j])) / (1 << 16))
		}
		return math.Floor(sum / 4)
	}
	return d
}

func mixLinear(dst []byte, upper, lower []int16, a, b int32) {
	upper, lower = upper[:len(dst)], lower[:len(dst)]
	for i := range dst {
		dst[i] = byte((a*int32(upper[i])>>16 + b*int32(lower[i])>>16 + 2) >> 2)
	}
}

// CubicVertical returns the pass for exact sums in float32. Eight samples at a time are computed in
// float32, from the last row to the first, and the rest of a row in whole numbers.
func CubicVertical(a *Axis, bands int) *Vertical {
	const rows = 4
	whole := a.whole(ElevenBits)
	backwards := make([]float32, 0, len(whole))
	for i := range a.Out {
		for j := range rows {
			backwards = append(backwards, float32(whole[rows*(i+1)-1-j])*0x1p-22)
		}
	}
	d := byteVertical(a, bands)
	d.mix = func(dst []byte, src [][]byte, i int) {
		n := len(dst) / 8 * 8
		for x := n; x < len(dst); x++ {
			sum := int32(1 << 21)
			for j, row := range src {
				sum += whole[rows*i+j] * int32(dtype.View[float32](row)[x])
			}
			dst[x] = vec.ClampToByte(sum >> 22)
		}
		src[0], src[1], src[2], src[3] = src[3], src[2], src[1], src[0]
		mixRows(d.routines, dst[:n], src, backwards[rows*i:][:rows], Rounding{Scale: 1})
	}
	d.Plain = func(in []float64, w []float32, n, all int) float64 {
		if n >= all/8*8 {
			return wholeMix(in, w)
		}
		sum := float32(0)
		for j := len(in) - 1; j >= 0; j-- {
			sum = float32(float32(in[j])*(float32(ElevenBits(w[j]))*0x1p-22)) + sum
		}
		return vec.RoundAndClamp255(float64(sum))
	}
	return d
}

// mixed is the number of samples that portable code computes at a time.
const mixed = 256

// WholeVertical returns the pass for the results of WholeHorizontal that computes in whole numbers.
func WholeVertical(a *Axis, bands int) *Vertical {
	whole := a.whole(ElevenBits)
	d := byteVertical(a, bands)
	d.mix = func(dst []byte, src [][]byte, i int) {
		weights := whole[a.Ends[i]:a.Ends[i+1]]
		if code := d.code(len(dst)); code != nil {
			code.whole(&dst[0], vec.FirstByte(src), &weights[0], len(src), len(dst))
			return
		}
		mixWhole[int32](dst, src, weights)
	}
	d.Plain = func(in []float64, w []float32, _, _ int) float64 { return wholeMix(in, w) }
	return d
}

// mixWhole computes (Σ weight·row + half) >> 22, saturated.
func mixWhole[T int32 | uint8](dst []byte, src [][]byte, weights []int32) {
	var sums [mixed]int32
	for x := 0; x < len(dst); x += mixed {
		part := dst[x:min(x+mixed, len(dst))]
		for i := range part {
			sums[i] = 1 << 21
		}
		for j, row := range src {
			weight := weights[j]
			for i, v := range dtype.View[T](row)[x:][:len(part)] {
				sums[i] += weight * int32(v)
			}
		}
		for i := range part {
			part[i] = vec.ClampToByte(sums[i] >> 22)
		}
	}
}

func wholeMix(in []float64, weights []float32) float64 {
	sum := float64(1 << 21)
	for j, v := range in {
		sum += v * float64(ElevenBits(weights[j]))
	}
	return min(max(math.Floor(sum/(1<<22)), 0), 255)
}

// SumOrder reproduces the order in which OpenCV adds up rows of float32. OpenCV cuts a row into
// groups of Group samples. Within whole groups, it adds from the last input row to the first. For
// the remaining samples, and for all if Group is 0, it adds from the first row to the last.
type SumOrder struct {
	Group int
	Rgb   bool // OpenCV counts the three bands from the last one
	Rounding
}

// backwards reports whether sample n of all in a row is added up from the last row.
func (o SumOrder) backwards(n, all int) bool {
	if o.Rgb {
		n += 2 - n%3*2
	}
	return o.Group > 0 && n < all/o.Group*o.Group
}

// Rounding turns a sum into the sample that is nearest to scale·(bias + sum), or into the one below.
type Rounding struct {
	Bias, Scale float32
	Floor       bool
}

// FloatVertical returns the pass that adds up weighted rows of float32. A scale of 0 stands for 1.
func FloatVertical[T dtype.Number](a *Axis, bands int, o SumOrder) *Vertical {
	o.Scale = cmp.Or(o.Scale, 1)
	d := &Vertical{Axis: a, Bands: bands, Bytes: vec.SizeOf[T](), routines: downCodes[vec.Path]}
	d.mix = func(dst []byte, src [][]byte, i int) {
		_, weights := a.Of(i)
		if o.Group == 0 {
			mixRows(d.routines, dtype.View[T](dst), src, weights, o.Rounding)
			return
		}
		var rows [8][]byte
		var reversed [8]float32
		for j, row := range src {
			rows[len(src)-1-j], reversed[len(src)-1-j] = row, weights[j]
		}
		all := dtype.View[T](dst)
		mixRows(d.routines, all, rows[:len(src)], reversed[:len(src)], o.Rounding)
		for n := max(0, len(all)-o.Group-2); n < len(all); n++ {
			if !o.backwards(n, len(all)) {
				sum := float32(0)
				for j, row := range src {
					sum += float32(dtype.View[float32](row)[n] * weights[j])
				}
				all[n] = vec.RoundAndClampTo[T](sum)
			}
		}
	}
	d.Plain = func(in []float64, weights []float32, n, all int) float64 {
		sum := o.Bias
		for j := range in {
			if o.backwards(n, all) {
				j = len(in) - 1 - j
			}
			sum += float32(float32(in[j]) * weights[j])
		}
		sum *= o.Scale
		if o.Floor {
			return dtype.Of[T]().Nearest(math.Floor(float64(sum)))
		}
		return dtype.Of[T]().Nearest(float64(sum))
	}
	return d
}

// mixRows adds up weighted rows of float32, from the first to the last.
func mixRows[T dtype.Number](code downCode, dst []T, src [][]byte, weights []float32, r Rounding) {
	if code.vector > 0 && len(dst) >= code.vector {
		downFloats(code.vector, dtype.Of[T](), vec.BytesAt(&dst[0]), vec.FirstByte(src), weights, len(dst), r)
		return
	}
	var sums [mixed]float32
	for x := 0; x < len(dst); x += mixed {
		part := dst[x:min(x+mixed, len(dst))]
		for i := range part {
			sums[i] = r.Bias
		}
		for j, row := range src {
			weight := weights[j]
			for i, v := range dtype.View[float32](row)[x:][:len(part)] {
				sums[i] += float32(v * weight)
			}
		}
		for i := range part {
			v := float32(sums[i] * r.Scale)
			if r.Floor {
				v = float32(math.Floor(float64(v)))
			}
			part[i] = vec.RoundAndClampTo[T](v)
		}
	}
}

// downFloats calls the routine for a size of vectors and a type of results. It calls them by name, since
// arguments of function values move to the heap.
func downFloats(vector int, t dtype.Type, dst, rows *byte, weights []float32, n int, r Rounding) {
	if vector == 64 {
		downFloatsAVX512(dst, rows, &weights[0], len(weights), n, int(t), r.Floor, r.Bias, r.Scale)
	} else {
		downFloatsAVX2(dst, rows, &weights[0], len(weights), n, int(t), r.Floor, r.Bias, r.Scale)
	}
}
