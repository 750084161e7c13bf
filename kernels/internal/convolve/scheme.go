package convolve

import (
	"fmt"
	"math"
	"math/bits"

	"gonum.org/v1/gonum/mat"

	"halorun/kernels/internal/vec"
)

// Scheme determines how a correlation is computed: as sums of samples with integer or real weights,
// in float32 or float64. The order of additions is the same on all machines. Then every sum becomes
//
//	saturate(round(gain·sum + delta))
//
// A sum consists of one or more segments, each for some rows of the kernel. If the kernel has a low
// rank and this is faster, the sum consists of terms instead: each term sums along columns, then
// along rows.
type Scheme struct {
	Rows, columns int // of the kernel
	Terms         []Term
	kernel        *mat.Dense // nil if there are terms
	whole         *mat.Dense // the kernel before the gain, if sums are exact
	Wide          bool       // use float64 instead of float32
	Bytes         bool       // sums fit into 16 bits; only without terms
	gain, delta   float64
	Tolerance     float64 // largest error of a result before rounding
}

// Term is a kernel of rank 1, column · rowᵀ.
type Term struct{ Column, Row []float64 }

const (
	// maxSum is the largest allowed sum of samples. In float64 this leaves 12 fractional bits.
	maxSum = 1 << 40
	// MaxTolerance is the largest allowed error of a sum in float32. If it would be larger, float64
	// is used.
	MaxTolerance = 1.0 / 16
	// segmentTaps is approximately the number of products in each segment. Adding up segments
	// separately limits the rounding errors.
	segmentTaps = 128
)

// NewScheme returns the fastest exact scheme. If there is none, it returns the fastest scheme
// within the tolerance. scaled must be scale·kernel.
func NewScheme(kernel *mat.Dense, scale float64, scaled *mat.Dense, delta float64) (Scheme, error) {
	if err := CheckKernelSum(scaled); err != nil {
		return Scheme{}, err
	}
	best := Scheme{Tolerance: math.Inf(1)}
	for _, c := range []struct {
		kernel *mat.Dense
		gain   float64
		wide   bool
	}{{scaled, 1, false}, {kernel, scale, false}, {scaled, 1, true}} {
		s, ok := wholeScheme(c.kernel, c.gain, delta, c.wide)
		if ok && s.Tolerance < best.Tolerance && (!c.wide || s.Tolerance == 0 && s.gain >= 1) {
			best = s
		}
	}
	if best.Tolerance <= MaxTolerance {
		return best, nil
	}
	s := realScheme(scaled, delta, false)
	if s.Tolerance > MaxTolerance {
		s = realScheme(scaled, delta, true)
	}
	return s, nil
}

// CheckKernelSum returns an error if a kernel's entries are too large.
func CheckKernelSum(scaled *mat.Dense) error {
	if sum := vec.White * absoluteSum(scaled); !(sum <= maxSum) { // also true for NaN
		return fmt.Errorf("kernel is too large: the absolute values of its entries, times the scale, add up to %.3g; the limit is %.3g",
			sum/vec.White, float64(maxSum/vec.White))
	}
	return nil
}

// precision describes a floating-point format.
type precision struct {
	bits  int                     // of the significand
	round func(v float64) float64 // rounds v to this format
}

func (p precision) unit() float64 { return math.Ldexp(1, -p.bits) } // the largest relative error of one operation

// PrecisionOf describes float64 if wide is set, else float32.
func PrecisionOf(wide bool) precision {
	if wide {
		return precision{53, func(v float64) float64 { return v }}
	}
	return precision{24, func(v float64) float64 { return float64(float32(v)) }}
}

// wholeScheme returns a scheme whose sums are exact in any order. This requires that all entries
// are integer multiples of a power of two, and that no sum needs more bits than a significand has.
func wholeScheme(kernel *mat.Dense, gain, delta float64, wide bool) (Scheme, bool) {
	p := PrecisionOf(wide)
	unit := lowestBitOf(kernel.RawMatrix().Data)
	if math.IsInf(unit, 1) {
		unit = 1
	}
	limit := math.Ldexp(1, p.bits)
	if !(vec.White*absoluteSum(kernel)/unit < limit) || math.Abs(math.Log2(unit)) > 100 {
		return Scheme{}, false
	}
	whole := mat.DenseCopyOf(kernel)
	whole.Scale(1/unit, kernel)
	s := Scheme{kernel: whole, whole: whole, Wide: wide, gain: gain * unit, delta: delta}
	s.Rows, s.columns = kernel.Dims()
	sum := vec.White * absoluteSum(whole)
	// The steps after the sum are exact too, if their bits fit.
	last := min(lowestBit(s.gain), lowestBit(delta))
	if s.gain != p.round(s.gain) || delta != p.round(delta) || (float64(sum*math.Abs(s.gain))+math.Abs(delta))/last > limit {
		s.Tolerance = finishError(p, delta) + referenceError(kernel, math.Abs(gain))
	}
	s.Bytes = fitsBytes(&s)
	if terms := wholeTerms(whole, s.directCost()); terms != nil && vec.White*AbsoluteSumOf(terms) < limit {
		s.kernel, s.Terms, s.Bytes = nil, terms, false
	}
	return s, true
}

// fitsBytes reports whether the assembly of direct16 can compute the scheme.
func fitsBytes(s *Scheme) bool {
	if s.gain != 1 || s.Tolerance != 0 || s.delta != math.Trunc(s.delta) {
		return false
	}
	taps := tapsOf(s.kernel)
	small := newDirect16(taps, Finish{Delta: int(s.delta)})
	return small != nil && len(small.signed.taps) == (len(taps)+1)/2
}

// lowestBit returns the value of the lowest set bit of v, or infinity for 0.
func lowestBit(v float64) float64 {
	if v == 0 {
		return math.Inf(1)
	}
	fraction, exponent := math.Frexp(math.Abs(v))
	const significand = 53
	return math.Ldexp(1, exponent-significand+bits.TrailingZeros64(uint64(math.Ldexp(fraction, significand))))
}

// finishError returns an upper limit for the error of rounding the gain, its product with a sum,
// delta, and their sum. It holds for results from 0 to 255; saturation hides the errors of all
// others.
func finishError(p precision, delta float64) float64 {
	return float64(4 * p.unit() * (vec.White + 1 + math.Abs(delta)))
}

// referenceError returns an upper limit for the rounding errors of the reference, which adds up in
// float64.
func referenceError(kernel *mat.Dense, gain float64) float64 {
	r, c := kernel.Dims()
	return math.Ldexp(float64(r*c+2)*vec.White*gain*absoluteSum(kernel), -53)
}

// SumError returns an upper limit for the rounding errors of adding up products one by one, where
// each product is rounded at most n times (Higham, Accuracy and Stability of Numerical Algorithms,
// 3.1). size is the sum of the products' absolute values.
func SumError(p precision, n int, size float64) float64 {
	nu := float64(float64(n) * p.unit())
	return float64(nu / (1 - nu) * size)
}

// realScheme returns the fastest scheme within the tolerance for a kernel of real numbers. If there
// is none, it returns the most precise one.
//
// The singular values give the lowest possible rank of a kernel within the tolerance (Eckart and
// Young). Elimination with complete pivoting then finds the terms, and only these terms decide. The
// scheme must not depend on the machine, but the last bits of singular values do. For the same
// reason, the float64 conversions in this file prevent compilers from fusing products and sums.
func realScheme(kernel *mat.Dense, delta float64, wide bool) Scheme {
	p := PrecisionOf(wide)
	r, c := kernel.Dims()
	common := finishError(p, delta) + referenceError(kernel, 1)
	s := Scheme{Rows: r, columns: c, kernel: roundedTo(p, kernel), Wide: wide, gain: 1, delta: delta}
	s.Tolerance = common + float64(vec.White*distanceOf(kernel, s.kernel)) + SumError(p, s.directRoundings(), vec.White*absoluteSum(s.kernel))

	allowed := max(MaxTolerance, s.Tolerance)
	rank := 1
	if termsCost(r, c, 1) < s.directCost() {
		rank = leastRank(kernel, allowed/vec.White)
	}
	rest := mat.DenseCopyOf(kernel)
	var terms []Term
	for n := 1; n <= min(r, c) && termsCost(r, c, max(n, rank)) < s.directCost(); n++ {
		t, ok := eliminate(rest, p)
		if !ok {
			break
		}
		terms = append(terms, t)
		tolerance := common + float64(vec.White*absoluteSum(rest)) + SumError(p, r+c+n, vec.White*AbsoluteSumOf(terms))
		if n >= rank && tolerance <= allowed {
			s.kernel, s.Terms, s.Tolerance = nil, terms, tolerance
			break
		}
	}
	return s
}

// leastRank returns the lowest rank of all matrices whose difference from the kernel has a
// Frobenius norm of at most distance.
func leastRank(kernel *mat.Dense, distance float64) int {
	r, c := kernel.Dims()
	var svd mat.SVD
	if !svd.Factorize(kernel, mat.SVDNone) {
		return min(r, c)
	}
	values := svd.Values(nil)
	rank, left := len(values), 0.0
	for rank > 1 {
		left = math.Hypot(left, values[rank-1])
		if left > distance*(1+1e-6) {
			break
		}
		rank--
	}
	return rank
}

// eliminate subtracts a term from rest. This makes the row and the column of its largest entry
// nearly 0. It returns false if rest is 0.
func eliminate(rest *mat.Dense, p precision) (Term, bool) {
	r, c := rest.Dims()
	pivotRow, pivotColumn, pivot := 0, 0, 0.0
	for i := range r {
		for j := range c {
			if v := rest.At(i, j); math.Abs(v) > math.Abs(pivot) {
				pivotRow, pivotColumn, pivot = i, j, v
			}
		}
	}
	t := Term{make([]float64, r), make([]float64, c)}
	if pivot == 0 {
		return t, false
	}
	for i := range r {
		t.Column[i] = coefficient(p, rest.At(i, pivotColumn))
	}
	for j := range c {
		t.Row[j] = coefficient(p, rest.At(pivotRow, j)/pivot)
	}
	for i := range r {
		for j := range c {
			rest.Set(i, j, rest.At(i, j)-float64(t.Column[i]*t.Row[j]))
		}
	}
	return t, true
}

// coefficient rounds an entry. Very small entries become 0, because denormal numbers are slow and
// would not change the result.
func coefficient(p precision, v float64) float64 {
	const negligible = 1.0 / (1 << 60)
	if math.Abs(v) < negligible {
		return 0
	}
	return p.round(v)
}

func roundedTo(p precision, kernel *mat.Dense) *mat.Dense {
	rounded := mat.DenseCopyOf(kernel)
	rounded.Apply(func(_, _ int, v float64) float64 { return coefficient(p, v) }, kernel)
	return rounded
}

// wholeTerms returns integer terms that add up to the kernel, as many as its rank. It returns nil
// if their numbers get too large, or if they are not faster than the given cost.
//
// The rows are reduced as in Euclid's algorithm, until the remaining ones are a basis of all
// integer combinations of the rows. The columns record the inverse of each step. This stays one
// function because all its steps share the same state.
func wholeTerms(kernel *mat.Dense, cost int) []Term {
	r, c := kernel.Dims()
	if termsCost(r, c, 1) >= cost {
		return nil
	}
	rank := leastRank(kernel, 1e-9*mat.Norm(kernel, 2))
	if termsCost(r, c, rank) >= cost {
		return nil
	}
	rows, columns := mat.DenseCopyOf(kernel), mat.NewDense(r, r, nil)
	for i := range r {
		columns.Set(i, i, 1)
	}
	top := 0
	for j := 0; j < c && top < r; j++ {
		for {
			pivot, others := -1, 0
			for i := top; i < r; i++ {
				if v := math.Abs(rows.At(i, j)); v > 0 {
					others++
					if pivot < 0 || v < math.Abs(rows.At(pivot, j)) {
						pivot = i
					}
				}
			}
			if others == 0 {
				break
			}
			if pivot != top {
				swap(rows.RawRowView(pivot), rows.RawRowView(top))
				for i := range r {
					a, b := columns.At(i, pivot), columns.At(i, top)
					columns.Set(i, pivot, b)
					columns.Set(i, top, a)
				}
			}
			if others == 1 {
				top++
				break
			}
			for i := top + 1; i < r; i++ {
				if q := math.Round(rows.At(i, j) / rows.At(top, j)); q != 0 && !combine(rows, columns, i, top, q) {
					return nil
				}
			}
		}
	}
	if top != rank {
		return nil
	}
	var terms []Term
	for t := range top {
		terms = append(terms, Term{mat.Col(nil, t, columns), mat.Row(nil, t, rows)})
	}
	return terms
}

func swap(a, b []float64) {
	for i, v := range a {
		a[i], b[i] = b[i], v
	}
}

// combine subtracts q times row j from row i, and adds q times column i to column j. The product of
// both matrices stays the same. It returns false if the numbers get too large to be exact.
func combine(rows, columns *mat.Dense, i, j int, q float64) bool {
	const largest = 1 << 40
	_, c := rows.Dims()
	for k := range c {
		v := rows.At(i, k) - float64(q*rows.At(j, k))
		if math.Abs(v) > largest {
			return false
		}
		rows.Set(i, k, v)
	}
	r, _ := columns.Dims()
	for k := range r {
		v := columns.At(k, j) + float64(q*columns.At(k, i))
		if math.Abs(v) > largest {
			return false
		}
		columns.Set(k, j, v)
	}
	return true
}

func absoluteSum(m *mat.Dense) float64 {
	sum := 0.0
	for _, v := range m.RawMatrix().Data {
		sum += math.Abs(v)
	}
	return sum
}

// distanceOf returns the sum of the absolute differences of the entries.
func distanceOf(a, b *mat.Dense) float64 {
	var d mat.Dense
	d.Sub(a, b)
	return absoluteSum(&d)
}

// AbsoluteSumOf returns the sum of the absolute values of all products in the terms.
func AbsoluteSumOf(terms []Term) float64 {
	sum := 0.0
	for _, t := range terms {
		column, row := 0.0, 0.0
		for _, v := range t.Column {
			column += math.Abs(v)
		}
		for _, v := range t.Row {
			row += math.Abs(v)
		}
		sum += float64(column * row)
	}
	return sum
}

// Costs in tenths of a nanosecond for one span of sums, measured with AVX-512 and AVX2. All paths
// use the same costs, so that they choose the same scheme.
const (
	costOne  = 24  // of a tap for one row of sums
	costTwo  = 36  // of a tap for two rows of sums
	costTerm = 100 // of a term, in addition to its taps
	costByte = 8   // of a tap in 16 bits
)

// directCost returns the cost of a row of sums without terms.
func (s *Scheme) directCost() int {
	entries := 0
	for _, v := range s.kernel.RawMatrix().Data {
		if v != 0 {
			entries++
		}
	}
	if s.Bytes {
		return costByte * entries
	}
	segments := (s.Rows + s.segmentRows() - 1) / s.segmentRows()
	return min(costOne*entries, costTwo/2*(s.Rows+segments)*s.columns)
}

// Samples returns the work for a result, in samples. Four taps take as long as a sample of most other ops.
func (s *Scheme) Samples() int {
	if len(s.Terms) > 0 {
		return 1 + termsCost(s.Rows, s.columns, len(s.Terms))/(4*costOne)
	}
	return 1 + s.directCost()/(4*costOne)
}

// termsCost returns the cost of a row with n terms for a kernel of r×c.
func termsCost(r, c, n int) int { return n * (costTwo/2*(r+1) + costOne*c + costTerm) }

// segmentRows returns the number of the kernel's rows in a segment.
func (s *Scheme) segmentRows() int { return max(1, segmentTaps/s.columns) }

// directRoundings returns how often a product may be rounded without terms.
func (s *Scheme) directRoundings() int {
	n := s.segmentRows()
	return min(n, s.Rows)*s.columns + (s.Rows+n-1)/n
}

// NewApplier returns the fast path for images of shape in.
func (s *Scheme) NewApplier(in vec.Shape) vec.Applier {
	switch {
	case s.Bytes:
		return NewDirect(s.kernel, Finish{Delta: int(s.delta)}, in)
	case s.Wide:
		return newCorrelator(*s, in, routines64())
	}
	return newCorrelator(*s, in, routines32())
}
