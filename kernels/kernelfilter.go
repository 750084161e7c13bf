package kernels

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/gonum/mat"

	"halorun/kernels/dtype"
)

// kernelFilter is a filter for any type of samples and any number of bands. Every sample becomes
//
//	gain · Σ kernel(i,j)·sample + delta
//
// where the kernel's centre lies on the sample. Integers are rounded, halves to even, and limited to
// their range. The border rule is reflect-101.
type kernelFilter struct {
	t           dtype.Type
	kernel      *mat.Dense // nil if the terms define it
	terms       []term     // if there are any, the fast path adds them up instead of the kernel
	gain, delta float64
	abs         bool // the result is the absolute value
	halvesUp    bool // as in fixed point; sums must be exact
	mean        bool // no result lies beyond the range of the samples
	zeros       bool // entries of 0 spread NaN, too, as in some of OpenCV's filters
	wide        bool // sums are computed in float64 in any case
}

// maxDeepTolerance is the largest allowed error of a sum of integers in float32. If it would be
// larger, float64 is used.
const maxDeepTolerance = 0.25

// separable returns the filter whose kernel is the sum of the terms.
func separable(t dtype.Type, terms ...term) *kernelFilter {
	return &kernelFilter{t: t, terms: terms, gain: 1}
}

// newKernelFilter returns the filter for a kernel with odd sides. It has terms if they are faster.
func newKernelFilter(t dtype.Type, kernel *mat.Dense, delta float64) *kernelFilter {
	if t.IsFloat() {
		delta = float64(float32(delta))
	}
	f := &kernelFilter{t: t, kernel: kernel, gain: 1, delta: delta}
	r, c := kernel.Dims()
	cost := costOne * f.products()
	unit := lowestBitOf(kernel.RawMatrix().Data)
	if f.exactIn(dtype.Float64) && cost > 0 {
		var whole mat.Dense
		whole.Apply(func(_, _ int, v float64) float64 { return v / unit }, kernel)
		f.terms = wholeTerms(&whole, cost)
		for _, t := range f.terms {
			for i := range t.column {
				t.column[i] *= unit
			}
		}
		if !f.exactIn(dtype.Float64) {
			f.terms = nil
		}
		return f
	}
	// Several terms spread NaN and infinities further than the kernel does. So does OpenCV, with
	// Fourier's transform, for kernels of this many entries.
	const large = 130
	rest, allowed := mat.DenseCopyOf(kernel), 0x1p-24*absoluteSum(kernel)
	if !t.IsFloat() {
		allowed = maxTolerance / f.largest()
	}
	var terms []term
	for n := 1; termsCost(r, c, n) < cost && (n == 1 || !t.IsFloat() || r*c >= large); n++ {
		next, _ := eliminate(rest, precisionOf(true))
		terms = append(terms, next)
		if absoluteSum(rest) <= allowed {
			f.terms = terms
			break
		}
	}
	return f
}

// wholeFilter returns the filter for a kernel of integers, which for 8 bits is a Convolution.
func wholeFilter(t dtype.Type, kernel *mat.Dense, abs bool) (Op, error) {
	if t == dtype.Uint8 {
		return NewConvolution(kernel, 0, abs)
	}
	f := newKernelFilter(t, kernel, 0)
	f.abs = abs
	return f, nil
}

// termOf returns the term for the factors of a kernel, each multiplied by a unit.
func termOf(o outer, unit float64) term {
	scaled := func(weights []int) (all []float64) {
		for _, w := range weights {
			all = append(all, float64(w)*unit)
		}
		return all
	}
	return term{scaled(o.column), scaled(o.row)}
}

// lowestBitOf returns the largest power of two of which all values are multiples.
func lowestBitOf(values []float64) float64 {
	unit := math.Inf(1)
	for _, v := range values {
		unit = min(unit, lowestBit(v))
	}
	return unit
}

func (f *kernelFilter) dims() (rows, columns int) {
	if f.kernel != nil {
		return f.kernel.Dims()
	}
	return len(f.terms[0].column), len(f.terms[0].row)
}

func (f *kernelFilter) OutShape(in Shape) Shape { return in }
func (f *kernelFilter) Border() Border          { return BorderReflect101 }

func (f *kernelFilter) InRows(out Rows) Rows {
	r, _ := f.dims()
	return out.Grow(r / 2)
}

func (f *kernelFilter) beside() int {
	_, c := f.dims()
	return c / 2
}

// samples implements sampler, which counts for each byte.
func (f *kernelFilter) samples() int {
	return 1 + f.products()*f.numbers().Bytes()/(4*f.t.Bytes())
}

// products returns how many products make a result.
func (f *kernelFilter) products() (n int) {
	r, c := f.dims()
	if f.terms != nil {
		return len(f.terms) * (r + c)
	}
	for _, v := range f.kernel.RawMatrix().Data {
		n += oneIf(v != 0)
	}
	return n
}

// largest returns the largest magnitude of a sample. For floating point, that is the unit of errors.
func (f *kernelFilter) largest() float64 { return f.t.White() + float64(oneIf(f.t == dtype.Int16)) }

// weights returns the sum of the weights' magnitudes, and a power of two that divides all of them.
func (f *kernelFilter) weights() (size, unit float64) {
	if f.terms == nil {
		return absoluteSum(f.kernel), lowestBitOf(f.kernel.RawMatrix().Data)
	}
	unit = math.Inf(1)
	for _, t := range f.terms {
		unit = min(unit, lowestBitOf(t.column)*lowestBitOf(t.row))
	}
	return absoluteSumOf(f.terms), unit
}

// offset returns what the fast path adds before it rounds.
func (f *kernelFilter) offset() float64 { return f.delta + float64(float64(oneIf(f.halvesUp))/2) }

// sumsExactIn reports whether all sums are exact in a type of numbers.
func (f *kernelFilter) sumsExactIn(numbers dtype.Type) bool {
	size, unit := f.weights()
	bits := precisionOf(numbers == dtype.Float64).bits
	return !f.t.IsFloat() && unit > 0x1p-100 &&
		float64(f.largest()*size)+math.Abs(f.offset()) < math.Ldexp(min(unit, lowestBit(f.offset())), bits)
}

// exactIn reports whether the results before rounding are exact in a type of numbers.
func (f *kernelFilter) exactIn(numbers dtype.Type) bool { return f.gain == 1 && f.sumsExactIn(numbers) }

// errorIn returns an upper limit for the rounding errors in a type of numbers.
func (f *kernelFilter) errorIn(numbers dtype.Type) float64 {
	roundings := f.products() + 6 // with those of the weights, of gain and of delta
	if f.sumsExactIn(numbers) {
		roundings = 2
	}
	size, _ := f.weights()
	size = float64(f.largest() * size * math.Abs(f.gain))
	if !f.t.IsFloat() {
		size += math.Abs(f.delta)
	}
	const underflow = 0x1p-120
	return sumError(precisionOf(numbers == dtype.Float64), roundings, size) + underflow
}

// numbers returns the type in which the fast path computes. Integers are exact if they can be.
func (f *kernelFilter) numbers() dtype.Type {
	if f.wide {
		return dtype.Float64
	}
	if f.t.IsFloat() || f.exactIn(dtype.Float32) || !f.exactIn(dtype.Float64) && f.errorIn(dtype.Float32) <= maxDeepTolerance {
		return dtype.Float32
	}
	return dtype.Float64
}

// Tolerance implements Approximate.
func (f *kernelFilter) Tolerance() float64 {
	residue := 0.0 // of the kernel, after its terms
	if f.kernel != nil && f.terms != nil {
		var rest mat.Dense
		rest.Apply(func(i, j int, v float64) float64 {
			for _, t := range f.terms {
				v -= float64(t.column[i] * t.row[j])
			}
			return v
		}, f.kernel)
		residue = float64(f.largest() * absoluteSum(&rest))
	}
	if residue == 0 && f.exactIn(f.numbers()) {
		return 0
	}
	r, c := f.dims()
	size, _ := f.weights()
	return residue + f.errorIn(f.numbers()) + sumError(precisionOf(true), r*c+2, f.largest()*size) // the last is the reference's
}

// average implements averaging.
func (f *kernelFilter) average() *average {
	switch {
	case f.abs:
		return nil
	case f.kernel != nil:
		return &average{terms: termsOf(f.kernel), delta: f.delta}
	}
	a := &average{delta: f.delta}
	for _, t := range f.terms {
		column := slices.Clone(t.column)
		for i := range column {
			column[i] *= f.gain
		}
		a.terms = append(a.terms, term{column, t.row})
	}
	return a
}

// Exact implements Approximate.
func (f *kernelFilter) Exact(in Planes) Planes {
	same := func(sum float64) float64 { return sum }
	h, w := in[0].Dims()
	out := newPlanes(len(in), h, w)
	if f.kernel != nil {
		out = doubleSums(f.kernel, in, same)
	} else {
		for _, t := range f.terms {
			columns := doubleSums(mat.NewDense(len(t.column), 1, t.column), in, same)
			for c, plane := range doubleSums(mat.NewDense(1, len(t.row), t.row), columns, same) {
				out[c].Add(out[c], plane)
			}
		}
	}
	return changed(out, func(sum float64) float64 {
		sum = float64(f.gain*sum) + f.delta
		if f.abs {
			return math.Abs(sum)
		}
		return sum
	})
}

// Reference implements Op.
func (f *kernelFilter) Reference(in Planes) Planes {
	return changed(f.Exact(in), func(v float64) float64 {
		if f.halvesUp {
			v = math.Floor(v + 0.5)
		}
		return f.t.Nearest(v)
	})
}

// changed replaces each value of the planes, and returns them.
func changed(planes Planes, change func(v float64) float64) Planes {
	for _, plane := range planes {
		plane.Apply(func(_, _ int, v float64) float64 { return change(v) }, plane)
	}
	return planes
}

// isFixed reports whether the filter is a blur in fixed point, whose columns add up in uint32.
func (f *kernelFilter) isFixed() bool { return f.halvesUp && f.mean }

// strips returns the strips of the fast path, and the number of its buffers.
func (f *kernelFilter) strips(in Shape) (s strips, buffers int) {
	const cachedBytes = 512 << 10 // of all rows that a result needs; long strips read memory faster
	r, c := f.dims()
	numbers := f.numbers()
	if _, unit := f.weights(); f.isFixed() && (f.largest()+1)/unit <= 1<<32 {
		numbers = dtype.Uint32
	}
	if f.terms == nil {
		return newStrips(in, f.t, numbers, c/2, max(512, cachedBytes/((r+2)*numbers.Bytes())), c), r
	}
	// The columns beside a strip are added up twice, so strips are much wider than the kernel.
	return newStrips(in, f.t, numbers, c/2, cachedBytes/((r+2)*f.t.Bytes()+numbers.Bytes()), 4*c), len(f.terms)
}

// scratchBytes implements scratcher.
func (f *kernelFilter) scratchBytes(in Shape) int64 {
	s, buffers := f.strips(in)
	return int64(buffers)*int64(s.bufferBytes()) + int64(8*f.products()*sizeOf[summand]())
}

// Bind implements Op.
func (f *kernelFilter) Bind(in Shape) Applier {
	s, buffers := f.strips(in)
	r, c := f.dims()
	steps := sumAbs.when(f.abs) | sumFloor.when(f.halvesUp)
	a := &kernelApplier{strips: s, height: r, rows: s.buffers(buffers), result: finalSums(s.numbers, s.numbers, f.t, f.gain, f.offset(), steps)}
	if f.isFixed() {
		a.addFixed(f.terms[0])
		return a
	}
	counts := func(w float64) bool { return w != 0 || f.zeros && f.t.IsFloat() }
	addRow := func(i int, weights []float64) {
		for j, w := range weights {
			if counts(w) {
				a.result.add(i, s.beside(j-c/2), w)
			}
		}
	}
	if f.terms == nil {
		a.rows, a.load = append(a.rows, a.rows...), partialSums(f.t, s.numbers)
		a.load.add(0, 0, 1)
		for i := range r {
			addRow(i, f.kernel.RawRowView(i))
		}
	}
	for n, t := range f.terms {
		columns := partialSums(f.t, s.numbers)
		for i, w := range t.column {
			if counts(w) {
				columns.add(i, 0, w)
			}
		}
		a.columns = append(a.columns, columns.grouped())
		addRow(n, t.row)
	}
	a.result.grouped().steps &^= sumLimits.when(f.mean)
	return a
}

// addFixed adds the passes of a blur in fixed point, with integers as weights.
func (a *kernelApplier) addFixed(t term) {
	columnUnit, rowUnit := lowestBitOf(t.column), lowestBitOf(t.row)
	columns := partialSums(a.samples, dtype.Uint32)
	columns.to = a.numbers
	if a.numbers == dtype.Uint32 {
		a.result = fixedSums(a.samples, -math.Ilogb(columnUnit*rowUnit))
	} else {
		rowUnit = 1 / columnUnit
	}
	for i, w := range t.column {
		if w != 0 {
			columns.add(i, 0, w/columnUnit)
		}
	}
	for j, w := range t.row {
		if w != 0 {
			a.result.add(0, a.beside(j-a.reach), w/rowUnit)
		}
	}
	a.columns = []*summation{columns.grouped()}
	a.result.grouped().steps &^= sumLimits
}

// kernelApplier fills buffers with numbers, and adds up their neighbours in one more pass. With
// terms, each buffer has the sums of a term's columns. Without, the buffers are a ring of the latest
// rows of the input.
type kernelApplier struct {
	strips
	height  int      // of the kernel
	rows    [][]byte // the buffers; those of a ring are listed twice
	columns []*summation
	load    *summation // nil if there are terms
	result  *summation
	mix     *summation // unless nil, a last pass over the rows in mixed
	mixed   [2][]byte  // the input, and a buffer with the filter's result
}

// Apply implements Applier.
func (a *kernelApplier) Apply(dst, src [][]byte, _ Rows) {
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
func (a *kernelApplier) row(dst, src [][]byte, y int, p rowPart) {
	n, size := p.hi-p.lo, a.samples.Bytes()
	rows, out := a.rows, dst[y][p.lo*size:]
	first, second := a.upcoming(dst, y, p), a.upcoming(src, y+a.height, p)
	if a.last().uncached {
		first = upcoming{}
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
		a.result.run(out, nil, rows, 0, n, second)
		return
	}
	a.mixed[0] = src[y+a.height/2][p.lo*size:]
	a.result.run(a.mixed[1], nil, rows, 0, n, second)
	a.mix.run(out, nil, a.mixed[:], 0, n, upcoming{})
}

// last returns the pass that writes the result.
func (a *kernelApplier) last() *summation { return cmp.Or(a.mix, a.result) }

// bypassCache implements cacheBypasser.
func (a *kernelApplier) bypassCache() { a.last().uncached = true }

func (a *kernelApplier) fill(buffer []byte, s *summation, src [][]byte, p rowPart, next upcoming) {
	s.run(a.inside(buffer, p), nil, src, p.from, p.to-p.from, next)
	a.mirror(buffer, p)
}
