package kernels

import (
	"math"
	"sync"
)

// A picture is resized in two ops, as OpenCV and Pillow do it: across computes the samples of a row
// from their neighbours in the row, and down computes rows from its results. So each row is resized
// only once, and only narrow rows are kept for down.

// across resizes rows. Its result is of type float32, int32 or int16, or has 8 bits.
type across struct {
	*axis
	bands  int              // samples in a pixel
	bytes  [2]int           // in a sample of the input and of the result
	used   func(y int) bool // reports whether down needs row y; nil: always
	row    func(dst, src []byte)
	table  func() *rowTable // if there is a table, it computes rows instead of row
	floats func() *floatRow // the same for larger samples
	// plain returns a sample from its input samples, for Reference.
	plain func(in []float64, weights []float32) float64
}

func (a *across) OutShape(in Shape) Shape { return Shape{a.out, in.Height, a.bands * a.bytes[1]} }
func (a *across) InRows(out Rows) Rows    { return out }
func (a *across) Border() Border          { return BorderNone }

// Bind implements Op.
func (a *across) Bind(Shape) Applier {
	applier := &acrossApplier{across: a}
	if a.table != nil {
		applier.table = a.table()
	}
	if applier.table != nil {
		applier.condensed = make([]byte, applier.table.condensed)
	}
	if a.floats != nil {
		applier.floats = a.floats()
	}
	return applier
}

func (a *across) Place() Placement { return Placement{a.scale, 0, a.shift, 0, 1, 0} }

type acrossApplier struct {
	*across
	table     *rowTable
	floats    *floatRow
	condensed []byte // for the table
}

// part returns an Applier that computes at least some columns of the result. Both share their scratch memory.
func (a acrossApplier) part(out Rows) Applier {
	if a.table != nil {
		a.table = a.table.part(Rows{out.Lo * a.bands, out.Hi * a.bands})
	} else if a.floats != nil {
		a.floats = a.floats.part(out)
	}
	return &a
}

// Apply implements Applier.
func (a *acrossApplier) Apply(dst, src [][]byte, out Rows) {
	if a.table != nil {
		a.table.compute(dst, src, out.Lo, a.used, a.condensed)
		return
	}
	if a.floats != nil {
		a.floats.compute(dst, src, out.Lo, a.used)
		return
	}
	for i, row := range dst {
		if a.used == nil || a.used(out.Lo+i) {
			a.row(row, src[i])
		}
	}
}

// Reference implements Op.
func (a *across) Reference(in Planes) Planes {
	h, _ := in[0].Dims()
	out := newPlanes(len(in), h, a.out)
	for c, plane := range out {
		for i := range a.out {
			first, weights := a.of(i)
			values := make([]float64, len(weights))
			for y := range h {
				for j := range values {
					values[j] = in[c].At(y, a.inside(first+j))
				}
				plane.Set(y, i, a.plain(values, weights))
			}
		}
	}
	return out
}

// newAcross returns the op that adds up weighted samples in whole numbers, which it returns as
// int32, or as float32 for sums of at most 24 bits.
func newAcross[T int32 | float32](a *axis, bands int, round func(float32) int32) *across {
	w, code := a.fixed(round), rowCodes[path].whole
	if _, ok := any(*new(T)).(float32); ok {
		code = rowCodes[path].exact
	}
	return &across{
		axis: a, bands: bands, bytes: [2]int{1, 4},
		table: sync.OnceValue(func() *rowTable { return newRowTable(code, w, a.in, bands) }),
		row:   func(dst, src []byte) { addUpWhole(typed[T](dst), src, w, bands) },
		plain: func(in []float64, weights []float32) float64 { return wholeSum(in, weights, round) },
	}
}

// addUpWhole computes a row of weighted sums.
func addUpWhole[T int32 | float32](dst []T, src []byte, w windows, bands int) {
	for i, first := range w.first {
		weights := w.weights[i*w.taps : (i+1)*w.taps]
		for c := range bands {
			sum, at := int32(0), int(first)*bands+c
			for _, weight := range weights {
				sum += weight * int32(src[at])
				at += bands
			}
			dst[i*bands+c] = T(sum)
		}
	}
}

// newLinearAcross returns the op for filter linear, whose sums lose their lowest four bits and then
// fit into 16.
func newLinearAcross(a *axis, bands int) *across {
	w := a.fixed(elevenBits)
	return &across{
		axis: a, bands: bands, bytes: [2]int{1, 2},
		table: sync.OnceValue(func() *rowTable { return newRowTable(rowCodes[path].linear, w, a.in, bands) }),
		row:   func(dst, src []byte) { w.linear(typed[int16](dst), src, bands) },
		plain: func(in []float64, weights []float32) float64 {
			return math.Floor(wholeSum(in, weights, elevenBits) / 16)
		},
	}
}

// wholeSum returns the sum of weighted values in whole numbers.
func wholeSum(values []float64, weights []float32, round func(float32) int32) (sum float64) {
	for j, v := range values {
		sum += v * float64(round(weights[j]))
	}
	return sum
}

func (w windows) linear(dst []int16, src []byte, bands int) {
	if w.taps == 1 {
		for i := range w.first {
			for c := range bands {
				dst[i*bands+c] = int16(w.weights[i] * int32(src[c]) >> 4)
			}
		}
		return
	}
	for i, first := range w.first {
		a, b := w.weights[2*i], w.weights[2*i+1]
		at := src[int(first)*bands:][:2*bands]
		for c := range bands {
			dst[i*bands+c] = int16((a*int32(at[c]) + b*int32(at[bands+c])) >> 4)
		}
	}
}

// newFloatAcross returns the op that adds up weighted samples in float32, one after the other.
func newFloatAcross[T sample](a *axis, bands int) *across {
	op := &across{
		axis: a, bands: bands, bytes: [2]int{sizeOf[T](), 4},
		plain: func(in []float64, weights []float32) float64 { return float64(addUp(in, weights)) },
	}
	if sizeOf[T]() == 1 {
		op.table = sync.OnceValue(func() *rowTable { return newRowTable(rowCodes[path].floats, a.fixed(bitsOf), a.in, bands) })
		op.row = func(dst, src []byte) { floatSums(typed[float32](dst), src, a, bands, Rows{0, a.out}) }
		return op
	}
	op.floats = sync.OnceValue(func() *floatRow { return newFloatRow[T](path, a, bands) })
	return op
}

// addUp adds up weighted values in float32, from the first to the last.
func addUp(values []float64, weights []float32) float32 {
	sum := float32(0)
	for j, v := range values {
		sum += float32(float32(v) * weights[j])
	}
	return sum
}
