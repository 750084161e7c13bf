package resize

import (
	"math"
	"sync"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

// Horizontal resizes rows. Its result is of type float32, int32 or int16, or has 8 bits.
type Horizontal struct {
	*Axis
	Bands  int    // samples in a pixel
	Bytes  [2]int // in a sample of the input and of the result
	Used   []bool // whether the Vertical needs each row; nil: always
	row    func(dst, src []byte)
	table  func() *rowTable // if there is a table, it computes rows instead of row
	floats func() *floatRow // if set, it computes rows of 16 bits or float32
	// Plain returns a sample from its input samples, for Reference.
	Plain func(in []float64, weights []float32) float64
}

// NewApplier returns the fast path, with its own scratch memory.
func (a *Horizontal) NewApplier() *HorizontalApplier {
	applier := &HorizontalApplier{Horizontal: a}
	if a.table != nil {
		applier.table = a.table()
	}
	if applier.table != nil {
		applier.condensed = make([]byte, groupRows*applier.table.condensed)
	}
	if a.floats != nil {
		applier.floats = a.floats()
	}
	return applier
}

// HorizontalApplier computes a Horizontal in one goroutine.
type HorizontalApplier struct {
	*Horizontal
	table     *rowTable
	floats    *floatRow
	condensed []byte // for the table
}

// Part returns an Applier that computes at least some columns of the result. Both share their scratch memory.
func (a HorizontalApplier) Part(out vec.Span) vec.Applier {
	if a.table != nil {
		a.table = a.table.part(vec.Span{Lo: out.Lo * a.Bands, Hi: out.Hi * a.Bands})
	} else if a.floats != nil {
		a.floats = a.floats.part(out)
	}
	return &a
}

// Apply implements vec.Applier.
func (a *HorizontalApplier) Apply(dst, src [][]byte, out vec.Span) {
	if a.table != nil {
		a.table.compute(dst, src, out.Lo, a.Used, a.condensed)
		return
	}
	if a.floats != nil {
		a.floats.compute(dst, src, out.Lo, a.Used)
		return
	}
	for i, row := range dst {
		if a.Used == nil || a.Used[out.Lo+i] {
			a.row(row, src[i])
		}
	}
}

// WholeHorizontal returns the pass that adds up weighted samples in whole numbers, which it returns as
// int32, or as float32 for sums of at most 24 bits.
func WholeHorizontal[T int32 | float32](a *Axis, bands int, round func(float32) int32) *Horizontal {
	w, code := a.fixed(round), rowCodes[vec.Path].whole
	if _, ok := any(*new(T)).(float32); ok {
		code = rowCodes[vec.Path].exact
	}
	return &Horizontal{
		Axis: a, Bands: bands, Bytes: [2]int{1, 4},
		table: sync.OnceValue(func() *rowTable { return newRowTable(code, w, a.In, bands) }),
		row:   func(dst, src []byte) { addUpWhole(dtype.View[T](dst), src, w, bands) },
		Plain: func(in []float64, weights []float32) float64 { return wholeSum(in, weights, round) },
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

// LinearHorizontal returns the pass for filter linear, whose sums lose their lowest four bits and then
// fit into 16.
func LinearHorizontal(a *Axis, bands int) *Horizontal {
	w := a.fixed(ElevenBits)
	return &Horizontal{
		Axis: a, Bands: bands, Bytes: [2]int{1, 2},
		table: sync.OnceValue(func() *rowTable { return newRowTable(rowCodes[vec.Path].linear, w, a.In, bands) }),
		row:   func(dst, src []byte) { w.linear(dtype.View[int16](dst), src, bands) },
		Plain: func(in []float64, weights []float32) float64 {
			return math.Floor(wholeSum(in, weights, ElevenBits) / 16)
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

// FloatHorizontal returns the pass that adds up weighted samples in float32, one after the other.
func FloatHorizontal[T dtype.Number](a *Axis, bands int) *Horizontal {
	op := &Horizontal{
		Axis: a, Bands: bands, Bytes: [2]int{vec.SizeOf[T](), 4},
		Plain: func(in []float64, weights []float32) float64 { return float64(addUp(in, weights)) },
	}
	if vec.SizeOf[T]() == 1 {
		op.table = sync.OnceValue(func() *rowTable { return newRowTable(rowCodes[vec.Path].floats, a.fixed(bitsOf), a.In, bands) })
		op.row = func(dst, src []byte) { floatSums(dtype.View[float32](dst), src, a, bands, vec.Span{Hi: a.Out}) }
		return op
	}
	op.floats = sync.OnceValue(func() *floatRow { return newFloatRow[T](vec.Path, a, bands) })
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
