package kernels

import (
	"cmp"
	"math"
	"unsafe"

	"gonum.org/v1/gonum/mat"

	"halorun/kernels/dtype"
)

// down resizes columns: it computes each row from some rows that across has made.
type down struct {
	*axis
	bands int
	bytes int // in a sample of the result
	// routines computes long rows; without an instruction set for them it is empty.
	routines downCode
	// mix computes row i from its input rows, which it may reorder. After the last one, src has
	// room for another, which is the same row again.
	mix func(dst []byte, src [][]byte, i int)
	// plain returns sample n of a row from its input samples, for Reference. The row has all
	// samples.
	plain func(in []float64, weights []float32, n, all int) float64
}

func (d *down) OutShape(in Shape) Shape { return Shape{in.Width, d.out, d.bands * d.bytes} }
func (d *down) InRows(out Rows) Rows    { return d.reach(out) }
func (d *down) Border() Border          { return BorderNone }
func (d *down) Bind(Shape) Applier      { return &downApplier{down: d} }
func (d *down) Place() Placement        { return Placement{1, 0, 0, 0, d.scale, d.shift} }

type downApplier struct {
	*down
	rows [][]byte
}

// Apply implements Applier.
func (d *downApplier) Apply(dst, src [][]byte, out Rows) {
	top := d.reach(out).Lo
	for i, row := range dst {
		first, weights := d.of(out.Lo + i)
		d.rows = d.rows[:0]
		for j := range weights {
			d.rows = append(d.rows, src[d.inside(first+j)-top])
		}
		d.rows = append(d.rows, d.rows[len(d.rows)-1])
		d.mix(row, d.rows[:len(weights)], out.Lo+i)
	}
}

// Reference implements Op.
func (d *down) Reference(in Planes) Planes {
	_, width := in[0].Dims()
	out := make(Planes, len(in))
	for c := range in {
		out[c] = mat.NewDense(d.out, width, nil)
		out[c].Apply(func(y, x int, _ float64) float64 {
			first, weights := d.of(y)
			values := make([]float64, len(weights))
			for j := range values {
				values[j] = in[c].At(d.inside(first+j), x)
			}
			return d.plain(values, weights, x*len(in)+c, width*len(in))
		}, out[c])
	}
	return out
}

// needs returns a function that reports whether the op reads row y, or nil if it reads all.
func (d *down) needs() func(y int) bool {
	needed, all := make([]bool, d.in), true
	for i := range d.out {
		first, weights := d.of(i)
		for j := range weights {
			needed[d.inside(first+j)] = true
		}
	}
	for _, n := range needed {
		all = all && n
	}
	if all {
		return nil
	}
	return func(y int) bool { return needed[y] }
}

// downCode has the routines of an instruction set. vector is the size of its vectors.
type downCode struct {
	linear func(dst, upper, lower *byte, a, b, n int)
	whole  func(dst, rows *byte, weights *int32, count, n int)
	means  func(dst, rows *byte, weights *int32, pairs, n int)
	vector int
}

var downCodes = map[isa]downCode{
	isaAVX2:   {downLinearAVX2, downWholeAVX2, downMeansAVX2, 32},
	isaAVX512: {downLinearAVX512, downWholeAVX512, downMeansAVX512, 64},
}

// code returns the routines for rows of n samples, or nil if the portable code computes them.
func (d *down) code(n int) *downCode {
	if d.routines.vector > 0 && n >= d.routines.vector {
		return &d.routines
	}
	return nil
}

// slicesOf returns the address of the slices of rows, for routines.
func slicesOf(rows [][]byte) *byte { return (*byte)(unsafe.Pointer(&rows[0])) }

// newByteDown returns an op for samples of 8 bits, which still lacks its mix.
func newByteDown(a *axis, bands int) *down {
	return &down{axis: a, bands: bands, bytes: 1, routines: downCodes[path]}
}

// newLinearDown returns the op for the results of newLinearAcross. Each product loses its lowest 16
// bits before they are added.
func newLinearDown(a *axis, bands int) *down {
	whole := a.whole(elevenBits)
	d := newByteDown(a, bands)
	d.mix = func(dst []byte, src [][]byte, i int) {
		a, b := whole[2*i], whole[2*i+1]
		if code := d.code(len(dst)); code != nil {
			code.linear(&dst[0], &src[0][0], &src[1][0], int(a), int(b), len(dst))
			return
		}
		mixLinear(dst, typed[int16](src[0]), typed[int16](src[1]), a, b)
	}
	d.plain = func(in []float64, weights []float32, _, _ int) float64 {
		sum := 2.0
		for j, v := range in {
			sum += math.Floor(v * float64(elevenBits(weights[j])) / (1 << 16))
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

// newCubicDown returns the op for exact sums in float32. Eight samples at a time are computed in
// float32, from the last row to the first, and the rest of a row in whole numbers.
func newCubicDown(a *axis, bands int) *down {
	const rows = 4
	whole := a.whole(elevenBits)
	backwards := make([]float32, 0, len(whole))
	for i := range a.out {
		for j := range rows {
			backwards = append(backwards, float32(whole[rows*(i+1)-1-j])*0x1p-22)
		}
	}
	d := newByteDown(a, bands)
	d.mix = func(dst []byte, src [][]byte, i int) {
		n := len(dst) / 8 * 8
		for x := n; x < len(dst); x++ {
			sum := int32(1 << 21)
			for j, row := range src {
				sum += whole[rows*i+j] * int32(typed[float32](row)[x])
			}
			dst[x] = saturate(sum >> 22)
		}
		src[0], src[1], src[2], src[3] = src[3], src[2], src[1], src[0]
		mixRows(d.routines, dst[:n], src, backwards[rows*i:][:rows], rounding{scale: 1})
	}
	d.plain = func(in []float64, w []float32, n, all int) float64 {
		if n >= all/8*8 {
			return wholeMix(in, w)
		}
		sum := float32(0)
		for j := len(in) - 1; j >= 0; j-- {
			sum = float32(float32(in[j])*(float32(elevenBits(w[j]))*0x1p-22)) + sum
		}
		return saturated(float64(sum))
	}
	return d
}

// mixed is the number of samples that portable code computes at a time.
const mixed = 256

// newWholeDown returns the op for the results of newAcross that computes in whole numbers.
func newWholeDown(a *axis, bands int) *down {
	whole := a.whole(elevenBits)
	d := newByteDown(a, bands)
	d.mix = func(dst []byte, src [][]byte, i int) {
		weights := whole[a.ends[i]:a.ends[i+1]]
		if code := d.code(len(dst)); code != nil {
			code.whole(&dst[0], slicesOf(src), &weights[0], len(src), len(dst))
			return
		}
		mixWhole[int32](dst, src, weights)
	}
	d.plain = func(in []float64, w []float32, _, _ int) float64 { return wholeMix(in, w) }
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
			for i, v := range typed[T](row)[x:][:len(part)] {
				sums[i] += weight * int32(v)
			}
		}
		for i := range part {
			part[i] = saturate(sums[i] >> 22)
		}
	}
}

func wholeMix(in []float64, weights []float32) float64 {
	sum := float64(1 << 21)
	for j, v := range in {
		sum += v * float64(elevenBits(weights[j]))
	}
	return min(max(math.Floor(sum/(1<<22)), 0), 255)
}

// sumOrder says how rows of float32 are added up. OpenCV takes the first samples of a row, as many as
// make whole groups, from the last to the first input row. The others, and all if group is 0, are taken
// from the first to the last.
type sumOrder struct {
	group int
	rgb   bool // OpenCV counts the three bands from the last one
	rounding
}

// backwards reports whether sample n of all in a row is added up from the last row.
func (o sumOrder) backwards(n, all int) bool {
	if o.rgb {
		n += 2 - n%3*2
	}
	return o.group > 0 && n < all/o.group*o.group
}

// rounding turns a sum into the sample that is nearest to scale·(bias + sum), or into the one below.
type rounding struct {
	bias, scale float32
	floor       bool
}

// newFloatDown returns the op that adds up weighted rows of float32. A scale of 0 stands for 1.
func newFloatDown[T sample](a *axis, bands int, o sumOrder) *down {
	o.scale = cmp.Or(o.scale, 1)
	d := &down{axis: a, bands: bands, bytes: sizeOf[T](), routines: downCodes[path]}
	d.mix = func(dst []byte, src [][]byte, i int) {
		_, weights := a.of(i)
		if o.group == 0 {
			mixRows(d.routines, typed[T](dst), src, weights, o.rounding)
			return
		}
		var rows [8][]byte
		var reversed [8]float32
		for j, row := range src {
			rows[len(src)-1-j], reversed[len(src)-1-j] = row, weights[j]
		}
		all := typed[T](dst)
		mixRows(d.routines, all, rows[:len(src)], reversed[:len(src)], o.rounding)
		for n := max(0, len(all)-o.group-2); n < len(all); n++ {
			if !o.backwards(n, len(all)) {
				sum := float32(0)
				for j, row := range src {
					sum += float32(typed[float32](row)[n] * weights[j])
				}
				all[n] = rounded[T](sum)
			}
		}
	}
	d.plain = func(in []float64, weights []float32, n, all int) float64 {
		sum := o.bias
		for j := range in {
			if o.backwards(n, all) {
				j = len(in) - 1 - j
			}
			sum += float32(float32(in[j]) * weights[j])
		}
		sum *= o.scale
		if o.floor {
			return dtype.Of[T]().Nearest(math.Floor(float64(sum)))
		}
		return dtype.Of[T]().Nearest(float64(sum))
	}
	return d
}

// mixRows adds up weighted rows of float32, from the first to the last.
func mixRows[T sample](code downCode, dst []T, src [][]byte, weights []float32, r rounding) {
	if code.vector > 0 && len(dst) >= code.vector {
		downFloats(code.vector, dtype.Of[T](), (*byte)(unsafe.Pointer(&dst[0])), slicesOf(src), weights, len(dst), r)
		return
	}
	var sums [mixed]float32
	for x := 0; x < len(dst); x += mixed {
		part := dst[x:min(x+mixed, len(dst))]
		for i := range part {
			sums[i] = r.bias
		}
		for j, row := range src {
			weight := weights[j]
			for i, v := range typed[float32](row)[x:][:len(part)] {
				sums[i] += float32(v * weight)
			}
		}
		for i := range part {
			v := float32(sums[i] * r.scale)
			if r.floor {
				v = float32(math.Floor(float64(v)))
			}
			part[i] = rounded[T](v)
		}
	}
}

// downFloats calls the routine for a size of vectors and a type of results. It calls them by name, since
// arguments of function values move to the heap.
func downFloats(vector int, t dtype.Type, dst, rows *byte, weights []float32, n int, r rounding) {
	if vector == 64 {
		downFloatsAVX512(dst, rows, &weights[0], len(weights), n, int(t), r.floor, r.bias, r.scale)
	} else {
		downFloatsAVX2(dst, rows, &weights[0], len(weights), n, int(t), r.floor, r.bias, r.scale)
	}
}

// rounded converts v to a type of samples: to the nearest whole number, halves to even, within the
// limits of the type.
func rounded[T sample](v float32) T {
	if isFloat[T]() {
		return T(oneNaN(v))
	}
	least, most := float32(0), float32(int(1)<<(8*sizeOf[T]())-1)
	if T(0)-1 < 0 {
		least, most = math.MinInt16, math.MaxInt16
	}
	if v < least {
		v = least
	} else if v > most {
		v = most
	}
	return T(wholeFloat(v))
}

// wholeFloat rounds a number of up to 22 bits to the nearest whole one, and halves to even.
func wholeFloat(v float32) float32 {
	const shift = 3 << 22 // a sum with it has no bits after the point
	return float32(v+shift) - shift
}
