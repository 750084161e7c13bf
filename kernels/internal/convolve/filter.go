package convolve

import (
	"cmp"
	"math"

	"gonum.org/v1/gonum/mat"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

// Filter is a filter for any type of samples and any number of bands. Every sample becomes
//
//	gain · Σ kernel(i,j)·sample + delta
//
// where the kernel's centre lies on the sample. Integers are rounded, halves to even, and limited to
// their range. The border rule is reflect-101.
type Filter struct {
	Type        dtype.Type
	Kernel      *mat.Dense // nil if the terms define it
	Terms       []Term     // if there are any, the fast path adds them up instead of the kernel
	Gain, Delta float64
	Abs         bool // the result is the absolute value
	HalvesUp    bool // halves are rounded up; sums must be exact
	Mean        bool // no result lies beyond the range of the samples
	Zeros       bool // entries of 0 spread NaN, too, as in some of OpenCV's filters
	Wide        bool // sums are computed in float64 in any case
}

// Dims returns the size of the kernel.
func (f *Filter) Dims() (rows, columns int) {
	if f.Kernel != nil {
		return f.Kernel.Dims()
	}
	return len(f.Terms[0].Column), len(f.Terms[0].Row)
}

// Products returns how many products make a result.
func (f *Filter) Products() (n int) {
	r, c := f.Dims()
	if f.Terms != nil {
		return len(f.Terms) * (r + c)
	}
	for _, v := range f.Kernel.RawMatrix().Data {
		n += vec.OneIf(v != 0)
	}
	return n
}

// Largest returns the largest magnitude of a sample. For floating point, that is the unit of errors.
func (f *Filter) Largest() float64 { return f.Type.White() + float64(vec.OneIf(f.Type == dtype.Int16)) }

// weights returns the sum of the weights' magnitudes, and a power of two that divides all of them.
func (f *Filter) weights() (size, unit float64) {
	if f.Terms == nil {
		return absoluteSum(f.Kernel), lowestBitOf(f.Kernel.RawMatrix().Data)
	}
	unit = math.Inf(1)
	for _, t := range f.Terms {
		unit = min(unit, lowestBitOf(t.Column)*lowestBitOf(t.Row))
	}
	return AbsoluteSumOf(f.Terms), unit
}

// offset returns what the fast path adds before it rounds.
func (f *Filter) offset() float64 { return f.Delta + float64(float64(vec.OneIf(f.HalvesUp))/2) }

// sumsExactIn reports whether all sums are exact in a type of numbers.
func (f *Filter) sumsExactIn(numbers dtype.Type) bool {
	size, unit := f.weights()
	bits := PrecisionOf(numbers == dtype.Float64).bits
	return !f.Type.IsFloat() && unit > 0x1p-100 &&
		float64(f.Largest()*size)+math.Abs(f.offset()) < math.Ldexp(min(unit, lowestBit(f.offset())), bits)
}

// exactIn reports whether the results before rounding are exact in a type of numbers.
func (f *Filter) exactIn(numbers dtype.Type) bool { return f.Gain == 1 && f.sumsExactIn(numbers) }

// errorIn returns an upper limit for the rounding errors in a type of numbers.
func (f *Filter) errorIn(numbers dtype.Type) float64 {
	roundings := f.Products() + 6 // with those of the weights, of gain and of delta
	if f.sumsExactIn(numbers) {
		roundings = 2
	}
	size, _ := f.weights()
	size = float64(f.Largest() * size * math.Abs(f.Gain))
	if !f.Type.IsFloat() {
		size += math.Abs(f.Delta)
	}
	const underflow = 0x1p-120
	return SumError(PrecisionOf(numbers == dtype.Float64), roundings, size) + underflow
}

// Numbers returns the type in which the fast path computes. Unless Wide is set, float32 samples use
// float32. Integer samples use the narrower type that gives exact results. If neither type does,
// they use float32 as long as its error is within MaxDeepTolerance.
func (f *Filter) Numbers() dtype.Type {
	if f.Wide {
		return dtype.Float64
	}
	if f.Type.IsFloat() || f.exactIn(dtype.Float32) || !f.exactIn(dtype.Float64) && f.errorIn(dtype.Float32) <= MaxDeepTolerance {
		return dtype.Float32
	}
	return dtype.Float64
}

// Tolerance returns the largest error of a result before it is rounded.
func (f *Filter) Tolerance() float64 {
	residue := 0.0 // of the kernel, after its terms
	if f.Kernel != nil && f.Terms != nil {
		var rest mat.Dense
		rest.Apply(func(i, j int, v float64) float64 {
			for _, t := range f.Terms {
				v -= float64(t.Column[i] * t.Row[j])
			}
			return v
		}, f.Kernel)
		residue = float64(f.Largest() * absoluteSum(&rest))
	}
	if residue == 0 && f.exactIn(f.Numbers()) {
		return 0
	}
	r, c := f.Dims()
	size, _ := f.weights()
	return residue + f.errorIn(f.Numbers()) + SumError(PrecisionOf(true), r*c+2, f.Largest()*size) // the last is the reference's
}

// isFixed reports whether the filter is a blur in fixed point, whose columns add up in uint32.
func (f *Filter) isFixed() bool { return f.HalvesUp && f.Mean }

// Strips returns the strips of the fast path, and the number of its buffers.
func (f *Filter) Strips(in vec.Shape) (s Strips, buffers int) {
	const cachedBytes = 512 << 10 // of all rows that a result needs; long strips read memory faster
	r, c := f.Dims()
	numbers := f.Numbers()
	if _, unit := f.weights(); f.isFixed() && (f.Largest()+1)/unit <= 1<<32 {
		numbers = dtype.Uint32
	}
	if f.Terms == nil {
		return NewStrips(in, f.Type, numbers, c/2, max(512, cachedBytes/((r+2)*numbers.Bytes())), c), r
	}
	// The columns beside a strip are added up twice, so strips are much wider than the kernel.
	return NewStrips(in, f.Type, numbers, c/2, cachedBytes/((r+2)*f.Type.Bytes()+numbers.Bytes()), 4*c), len(f.Terms)
}

// NewApplier returns the fast path for images of shape in.
func (f *Filter) NewApplier(in vec.Shape) *FilterApplier {
	s, buffers := f.Strips(in)
	r, c := f.Dims()
	steps := sumAbs.when(f.Abs) | sumFloor.when(f.HalvesUp)
	a := &FilterApplier{Strips: s, height: r, rows: s.buffers(buffers), result: finalSums(s.numbers, s.numbers, f.Type, f.Gain, f.offset(), steps)}
	if f.isFixed() {
		a.addFixed(f.Terms[0])
		return a
	}
	counts := func(w float64) bool { return w != 0 || f.Zeros && f.Type.IsFloat() }
	addRow := func(i int, weights []float64) {
		for j, w := range weights {
			if counts(w) {
				a.result.Add(i, s.beside(j-c/2), w)
			}
		}
	}
	if f.Terms == nil {
		a.rows, a.load = append(a.rows, a.rows...), PartialSums(f.Type, s.numbers)
		a.load.Add(0, 0, 1)
		for i := range r {
			addRow(i, f.Kernel.RawRowView(i))
		}
	}
	for n, t := range f.Terms {
		columns := PartialSums(f.Type, s.numbers)
		for i, w := range t.Column {
			if counts(w) {
				columns.Add(i, 0, w)
			}
		}
		a.columns = append(a.columns, columns.Grouped())
		addRow(n, t.Row)
	}
	a.result.Grouped().steps &^= sumLimits.when(f.Mean)
	return a
}

// MaxDeepTolerance is the largest allowed error of a sum of integers in float32. If it would be
// larger, float64 is used.
const MaxDeepTolerance = 0.25

// NewFilter returns the filter for a kernel with odd sides. It has terms if they are faster.
func NewFilter(t dtype.Type, kernel *mat.Dense, delta float64) Filter {
	if t.IsFloat() {
		delta = float64(float32(delta))
	}
	f := Filter{Type: t, Kernel: kernel, Gain: 1, Delta: delta}
	r, c := kernel.Dims()
	cost := costOne * f.Products()
	unit := lowestBitOf(kernel.RawMatrix().Data)
	if f.exactIn(dtype.Float64) && cost > 0 {
		var whole mat.Dense
		whole.Apply(func(_, _ int, v float64) float64 { return v / unit }, kernel)
		f.Terms = wholeTerms(&whole, cost)
		for _, t := range f.Terms {
			for i := range t.Column {
				t.Column[i] *= unit
			}
		}
		if !f.exactIn(dtype.Float64) {
			f.Terms = nil
		}
		return f
	}
	// Several terms spread NaN and infinities further than the kernel does. So does OpenCV, with
	// Fourier's transform, for kernels of this many entries.
	const large = 130
	rest, allowed := mat.DenseCopyOf(kernel), 0x1p-24*absoluteSum(kernel)
	if !t.IsFloat() {
		allowed = MaxTolerance / f.Largest()
	}
	var terms []Term
	for n := 1; termsCost(r, c, n) < cost && (n == 1 || !t.IsFloat() || r*c >= large); n++ {
		next, _ := eliminate(rest, PrecisionOf(true))
		terms = append(terms, next)
		if absoluteSum(rest) <= allowed {
			f.Terms = terms
			break
		}
	}
	return f
}

// lowestBitOf returns the largest power of two of which all values are multiples.
func lowestBitOf(values []float64) float64 {
	unit := math.Inf(1)
	for _, v := range values {
		unit = min(unit, lowestBit(v))
	}
	return unit
}

// addFixed adds the passes of a blur in fixed point, with integers as weights.
func (a *FilterApplier) addFixed(t Term) {
	columnUnit, rowUnit := lowestBitOf(t.Column), lowestBitOf(t.Row)
	columns := PartialSums(a.samples, dtype.Uint32)
	columns.to = a.numbers
	if a.numbers == dtype.Uint32 {
		a.result = fixedSums(a.samples, -math.Ilogb(columnUnit*rowUnit))
	} else {
		rowUnit = 1 / columnUnit
	}
	for i, w := range t.Column {
		if w != 0 {
			columns.Add(i, 0, w/columnUnit)
		}
	}
	for j, w := range t.Row {
		if w != 0 {
			a.result.Add(0, a.beside(j-a.reach), w/rowUnit)
		}
	}
	a.columns = []*Summation{columns.Grouped()}
	a.result.Grouped().steps &^= sumLimits
}

// FilterApplier fills buffers with numbers, and adds up their neighbours in one more pass. With
// terms, each buffer has the sums of a term's columns. Without, the buffers are a ring of the latest
// rows of the input.
type FilterApplier struct {
	Strips
	height  int      // of the kernel
	rows    [][]byte // the buffers; those of a ring are listed twice
	columns []*Summation
	load    *Summation // nil if there are terms
	result  *Summation
	mix     *Summation // unless nil, a last pass over the rows in mixed
	mixed   [2][]byte  // the input, and a buffer with the filter's result
}

// Apply implements vec.Applier.
func (a *FilterApplier) Apply(dst, src [][]byte, _ vec.Span) {
	for p := range a.all {
		if a.load != nil {
			for y := range a.height - 1 {
				a.fill(a.rows[y], a.load, src[y:], p, a.upcoming(src, y+1, p))
			}
		}
		for y := range dst {
			a.row(dst, src, y, p)
		}
	}
}

// row computes a strip of row y.
func (a *FilterApplier) row(dst, src [][]byte, y int, p rowPart) {
	n, size := p.hi-p.lo, a.samples.Bytes()
	rows, out := a.rows, dst[y][p.lo*size:]
	first, second := a.upcoming(dst, y, p), a.upcoming(src, y+a.height, p)
	if a.last().uncached {
		first = Upcoming{}
	}
	if a.load != nil {
		newest := y + a.height - 1
		a.fill(rows[newest%a.height], a.load, src[newest:], p, first)
		rows = rows[y%a.height:]
	}
	for i, columns := range a.columns {
		a.fill(rows[i], columns, src[y:], p, first)
	}
	if a.mix == nil {
		a.result.Run(out, nil, rows, 0, n, second)
		return
	}
	a.mixed[0] = src[y+a.height/2][p.lo*size:]
	a.result.Run(a.mixed[1], nil, rows, 0, n, second)
	a.mix.Run(out, nil, a.mixed[:], 0, n, Upcoming{})
}

// last returns the pass that writes the result.
func (a *FilterApplier) last() *Summation { return cmp.Or(a.mix, a.result) }

// BypassCache makes Apply write its results past the cache.
func (a *FilterApplier) BypassCache() { a.last().uncached = true }

func (a *FilterApplier) fill(buffer []byte, s *Summation, src [][]byte, p rowPart, next Upcoming) {
	s.Run(a.inside(buffer, p), nil, src, p.from, p.to-p.from, next)
	a.mirror(buffer, p)
}

// Sharpening turns a blur into an unsharp mask that computes in a type of numbers, and returns a:
//
//	dst[i] = src[i]
//	if abs(src[i]-blurred[i]) > threshold {
//		dst[i] = (1+amount)*src[i] - amount*blurred[i]
//	}
func (a *FilterApplier) Sharpening(numbers dtype.Type, amount, threshold float64) *FilterApplier {
	a.mix = finalSums(a.samples, numbers, a.samples, 1, 0, sumKeeps)
	a.mix.threshold = numberOf(threshold)
	a.mix.Add(0, 0, 1+amount)
	a.mix.Add(1, 0, -amount)
	a.mixed[1] = a.buffers(1)[0]
	return a
}
