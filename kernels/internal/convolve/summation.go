package convolve

import (
	"math"
	"slices"
	"unsafe"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

// Summation adds up weighted rows, sample by sample. Each pass of a Filter is one. It computes
// in float32, float64 or uint32, in the order of its summands, and rounds each product. So all paths give
// the same bytes. The assembly depends on its layout.
type Summation struct {
	summands               []Summand
	gain, delta, threshold number
	least, most            number     // the range of the results
	from, to               dtype.Type // of the rows, and of the sums
	steps                  sumSteps
	Numbers                dtype.Type // in which it computes
	half, shift            uint32     // in uint32, all steps together give (sum + half) >> shift
	uncached               bool       // the sums are written past the cache where possible; the caller needs a fence at the end
}

// Summand is a row with a weight. The samples of a group of summands are added up before they are
// multiplied by their common weight.
type Summand struct {
	row    int32  // an index into the rows
	more   uint16 // summands after this one in the group that it begins
	plain  bool   // the weight is 1
	offset int    // in bytes
	weight number
	_      uintptr // the assembly keeps the address of the samples here
}

// number is a value in all types in which a summation may compute.
type number struct {
	wide   float64
	narrow float32
	whole  uint32
}

func numberOf(v float64) number { return number{v, float32(v), uint32(int64(v))} }

// sumSteps says what happens to a sum.
type sumSteps uint8

const (
	sumScales  sumSteps = 1 << iota // multiplies by gain
	sumShifts                       // adds delta
	sumLimits                       // from least to most, after all other steps
	sumAbs                          // the absolute value
	sumFloor                        // rounds down, not to the nearest
	sumKeeps                        // of two summands, the first sample stays if they differ by at most threshold
	sumOneNaN                       // gives all NaNs the same bits
	sumStreams                      // writes past the cache; only Run sets it
)

func (s sumSteps) when(condition bool) sumSteps { return s * sumSteps(vec.OneIf(condition)) }

// PartialSums returns a summation without summands whose sums stay numbers.
func PartialSums(from, numbers dtype.Type) *Summation {
	return &Summation{from: from, to: numbers, Numbers: numbers}
}

// finalSums returns a summation without summands whose sums become samples.
func finalSums(from, numbers, to dtype.Type, gain, delta float64, steps sumSteps) *Summation {
	steps |= sumScales.when(gain != 1) | sumShifts.when(delta != 0) | sumLimits.when(!to.IsFloat()) | sumOneNaN.when(to.IsFloat())
	least, most := to.Range()
	return &Summation{
		from: from, to: to, Numbers: numbers, steps: steps,
		gain: numberOf(gain), delta: numberOf(delta), least: numberOf(least), most: numberOf(most),
	}
}

// fixedSums returns a summation in uint32 without summands. Its sums have fractional bits, which
// are rounded, halves up. They must not exceed the range of the samples.
func fixedSums(to dtype.Type, bits int) *Summation {
	s := finalSums(dtype.Uint32, dtype.Uint32, to, math.Ldexp(1, -bits), 0.5, sumFloor)
	s.half, s.shift = 1<<bits/2, uint32(bits)
	return s
}

// Add adds the summand that begins at the given sample of a row.
func (s *Summation) Add(row, sample int, weight float64) {
	s.summands = append(s.summands, Summand{row: int32(row), plain: weight == 1, offset: sample * s.from.Bytes(), weight: numberOf(weight)})
}

// Grouped joins the summands that have the same weight, and returns s.
func (s *Summation) Grouped() *Summation {
	const most = 128 // so that the sums of 16 bits are exact in float32
	first := make(map[float64]int)
	for i, t := range slices.Backward(s.summands) {
		first[t.weight.wide] = i
	}
	slices.SortStableFunc(s.summands, func(a, b Summand) int { return first[a.weight.wide] - first[b.weight.wide] })
	for i := 0; i < len(s.summands); i++ {
		for t := &s.summands[i]; t.more+1 < most && i+1 < len(s.summands) && s.summands[i+1].weight == t.weight; i++ {
			t.more++
		}
	}
	return s
}

// Upcoming is memory that a summation prefetches while it computes, because the next pass uses it.
type Upcoming struct {
	row  []byte
	size int // in bytes for each sum
}

// sumCodes has the assembly for AVX2 and AVX-512, by type of numbers.
var sumCodes = [...][2]func(s, dst, start *byte, rows *[]byte, skip, vectors int, ahead *byte, aheadStep int){
	dtype.Float32: {sums32AVX2, sums32AVX512}, dtype.Float64: {sums64AVX2, sums64AVX512}, dtype.Uint32: {sumsWholeAVX2, sumsWholeAVX512},
}

// Run computes n sums into dst, from sample x of the rows on. They begin with the numbers in start,
// which may be dst, or with 0 if it is nil, as it must be for uint32. dst must not overlap the rows.
//
//	for i := range n {
//		sum := start[i]
//		for _, t := range s.summands {
//			sum += t.weight * rows[t.row][t.offset+x+i]
//		}
//		dst[i] = s.steps(sum)
//	}
func (s *Summation) Run(dst, start []byte, rows [][]byte, x, n int, next Upcoming) {
	const (
		block    = 128
		line     = 64
		products = 1 << 21 // in a call of assembly, which cannot be preempted
	)
	size, to, done := s.Numbers.Bytes(), s.to.Bytes(), 0
	code, lanes := sumCodes[s.Numbers][vec.OfPath(0, 1)], vec.OfPath(32, 64)/size
	vectors := func(first, count int) {
		code(vec.BytesAt(s), &dst[first*to], byteAt(start, first*size), &rows[0], (x+first)*s.from.Bytes(), count/lanes,
			byteAt(next.row, first*next.size), 16*next.size)
		done = first + count
	}
	if vec.HasAVX2() && n >= lanes {
		head := int(-uintptr(unsafe.Pointer(&dst[0])) % line) // bytes before the first whole cache line
		if s.uncached && start == nil && n >= block && head%to == 0 {
			if head > 0 {
				vectors(0, line/to)
			}
			done, s.steps = head/to, s.steps|sumStreams
		}
		for most := block + products/(len(s.summands)+1)&^(block-1); n-done >= lanes; {
			count := min(n-done, most)
			vectors(done, max(lanes, count&^(StripUnit-1))) // the fastest loops need whole units
		}
		s.steps &^= sumStreams
		if done < n && start == nil {
			vectors(n-lanes, lanes) // it overlaps the vector before
		}
	}
	portable := sumSpan[float32]
	if s.Numbers != dtype.Float32 { // sums of uint32 are exact in float64
		portable = sumSpan[float64]
	}
	for ; done < n; done += span {
		portable(s, dst[done*to:], start[min(len(start), done*size):], rows, x+done, min(span, n-done))
	}
}

// byteAt returns the address of b[i], or nil if b is shorter.
func byteAt(b []byte, i int) *byte {
	if i >= len(b) {
		return nil
	}
	return &b[i]
}

// sumSpan is the portable Run for at most a span of sums.
func sumSpan[F float32 | float64](s *Summation, dst, start []byte, rows [][]byte, x, n int) {
	var all [span]F
	sums := all[:n]
	copy(sums, dtype.View[F](start))
	switch s.from {
	case dtype.Uint8:
		addSummands[uint8](s, sums, rows, x)
	case dtype.Uint16:
		addSummands[uint16](s, sums, rows, x)
	case dtype.Int16:
		addSummands[int16](s, sums, rows, x)
	case dtype.Float32:
		addSummands[float32](s, sums, rows, x)
	case dtype.Uint32:
		addSummands[uint32](s, sums, rows, x)
	default:
		addSummands[float64](s, sums, rows, x)
	}
	if s.steps == 0 && s.to.IsFloat() && s.to.Bytes() == vec.SizeOf[F]() {
		copy(dtype.View[F](dst), sums)
		return
	}
	gain, delta := F(s.gain.wide), F(s.delta.wide)
	for i, v := range sums {
		if s.steps&sumScales != 0 {
			v = F(v * gain)
		}
		if s.steps&sumShifts != 0 {
			v += delta
		}
		if s.steps&sumAbs != 0 {
			v = F(math.Abs(float64(v)))
		}
		if s.steps&sumFloor != 0 {
			v = F(math.Floor(float64(v)))
		}
		sums[i] = v
	}
	switch s.to {
	case dtype.Uint8:
		storeSums(s, dst, sums)
	case dtype.Uint16:
		storeSums(s, dtype.View[uint16](dst), sums)
	case dtype.Int16:
		storeSums(s, dtype.View[int16](dst), sums)
	case dtype.Uint32:
		out := dtype.View[uint32](dst)[:n]
		for i, v := range sums {
			out[i] = uint32(v)
		}
	default:
		out := dtype.View[float32](dst)[:n]
		for i, v := range sums {
			out[i] = vec.OneNaN(float32(v))
		}
	}
}

func addSummands[S dtype.Number | uint32 | float64, F float32 | float64](s *Summation, sums []F, rows [][]byte, x int) {
	of := func(t Summand) ([]S, F) {
		return dtype.View[S](rows[t.row][t.offset:])[x:][:len(sums)], F(t.weight.wide)
	}
	var all [span]F
	for rest := s.summands; len(rest) > 0; rest = rest[rest[0].more+1:] {
		a, w := of(rest[0])
		b, _ := of(rest[min(1, rest[0].more)])
		switch rest[0].more {
		case 0:
			for i := range sums {
				sums[i] += F(w * F(a[i]))
			}
		case 1:
			for i := range sums {
				sums[i] += F(w * (F(a[i]) + F(b[i])))
			}
		default:
			group := all[:len(sums)]
			for i := range group {
				group[i] = F(a[i]) + F(b[i])
			}
			for _, t := range rest[2 : rest[0].more+1] {
				c, _ := of(t)
				for i := range group {
					group[i] += F(c[i])
				}
			}
			for i, v := range group {
				sums[i] += F(w * v)
			}
		}
	}
	if s.steps&sumKeeps != 0 {
		own, _ := of(s.summands[0])
		other, _ := of(s.summands[1])
		for i, v := range own {
			if d := F(v) - F(other[i]); max(d, -d) <= F(s.threshold.wide) {
				sums[i] = F(v)
			}
		}
	}
}

func storeSums[S uint8 | uint16 | int16, F float32 | float64](s *Summation, dst []S, sums []F) {
	dst = dst[:len(sums)]
	for i, v := range sums {
		dst[i] = S(int32(math.RoundToEven(min(max(float64(v), s.least.wide), s.most.wide))))
	}
}
