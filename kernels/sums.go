package kernels

import (
	"math"
	"slices"
	"unsafe"

	"halorun/kernels/dtype"
)

// summation adds up weighted rows, sample by sample. Each pass of a kernelFilter is one. It computes
// in float32, float64 or uint32, in the order of its summands, and rounds each product. So all paths give
// the same bytes. The assembly depends on its layout.
type summation struct {
	summands               []summand
	gain, delta, threshold number
	least, most            number     // the range of the results
	from, to               dtype.Type // of the rows, and of the sums
	steps                  sumSteps
	numbers                dtype.Type // in which it computes
	half, shift            uint32     // in uint32, all steps together give (sum + half) >> shift
	uncached               bool       // the sums are written past the cache where possible; the caller needs a fence at the end
}

// summand is a row with a weight. The samples of a group of summands are added up before they are
// multiplied by their common weight.
type summand struct {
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
	sumStreams                      // writes past the cache; only run sets it
)

func (s sumSteps) when(condition bool) sumSteps { return s * sumSteps(oneIf(condition)) }

// partialSums returns a summation without summands whose sums stay numbers.
func partialSums(from, numbers dtype.Type) *summation {
	return &summation{from: from, to: numbers, numbers: numbers}
}

// finalSums returns a summation without summands whose sums become samples.
func finalSums(from, numbers, to dtype.Type, gain, delta float64, steps sumSteps) *summation {
	steps |= sumScales.when(gain != 1) | sumShifts.when(delta != 0) | sumLimits.when(!to.IsFloat()) | sumOneNaN.when(to.IsFloat())
	least, most := to.Range()
	return &summation{
		from: from, to: to, numbers: numbers, steps: steps,
		gain: numberOf(gain), delta: numberOf(delta), least: numberOf(least), most: numberOf(most),
	}
}

// fixedSums returns a summation in uint32 without summands. Its sums have fractional bits, which
// are rounded, halves up. They must not exceed the range of the samples.
func fixedSums(to dtype.Type, bits int) *summation {
	s := finalSums(dtype.Uint32, dtype.Uint32, to, math.Ldexp(1, -bits), 0.5, sumFloor)
	s.half, s.shift = 1<<bits/2, uint32(bits)
	return s
}

// add adds the summand that begins at the given sample of a row.
func (s *summation) add(row, sample int, weight float64) {
	s.summands = append(s.summands, summand{row: int32(row), plain: weight == 1, offset: sample * s.from.Bytes(), weight: numberOf(weight)})
}

// grouped joins the summands that have the same weight, and returns s.
func (s *summation) grouped() *summation {
	const most = 128 // so that the sums of 16 bits are exact in float32
	first := make(map[float64]int)
	for i, t := range slices.Backward(s.summands) {
		first[t.weight.wide] = i
	}
	slices.SortStableFunc(s.summands, func(a, b summand) int { return first[a.weight.wide] - first[b.weight.wide] })
	for i := 0; i < len(s.summands); i++ {
		for t := &s.summands[i]; t.more+1 < most && i+1 < len(s.summands) && s.summands[i+1].weight == t.weight; i++ {
			t.more++
		}
	}
	return s
}

// upcoming is memory that a summation asks for while it computes, because the next pass uses it.
type upcoming struct {
	row  []byte
	size int // in bytes for each sum
}

// sumCodes has the assembly for AVX2 and AVX-512, by type of numbers.
var sumCodes = [...][2]func(s, dst, start *byte, rows *[]byte, skip, vectors int, ahead *byte, aheadStep int){
	dtype.Float32: {sums32AVX2, sums32AVX512}, dtype.Float64: {sums64AVX2, sums64AVX512}, dtype.Uint32: {sumsWholeAVX2, sumsWholeAVX512},
}

// run computes n sums into dst, from sample x of the rows on. They begin with the numbers in start,
// which may be dst, or with 0 if it is nil, as it must be for uint32. dst must not overlap the rows.
func (s *summation) run(dst, start []byte, rows [][]byte, x, n int, next upcoming) {
	const (
		block    = 128
		line     = 64
		products = 1 << 21 // in a call of assembly, which cannot be preempted
	)
	size, to, done := s.numbers.Bytes(), s.to.Bytes(), 0
	code, lanes := sumCodes[s.numbers][0], 32/size
	if path >= isaAVX512 {
		code, lanes = sumCodes[s.numbers][1], 64/size
	}
	vectors := func(first, count int) {
		code((*byte)(unsafe.Pointer(s)), &dst[first*to], byteAt(start, first*size), &rows[0], (x+first)*s.from.Bytes(), count/lanes,
			byteAt(next.row, first*next.size), 16*next.size)
		done = first + count
	}
	if path >= isaAVX2 && n >= lanes {
		head := int(-uintptr(unsafe.Pointer(&dst[0])) % line) // bytes before the first whole cache line
		if s.uncached && start == nil && n >= block && head%to == 0 {
			if head > 0 {
				vectors(0, line/to)
			}
			done, s.steps = head/to, s.steps|sumStreams
		}
		for most := block + products/(len(s.summands)+1)&^(block-1); n-done >= lanes; {
			count := min(n-done, most)
			vectors(done, max(lanes, count&^(stripUnit-1))) // the fastest loops need whole units
		}
		s.steps &^= sumStreams
		if done < n && start == nil {
			vectors(n-lanes, lanes) // it overlaps the vector before
		}
	}
	portable := sumSpan[float32]
	if s.numbers != dtype.Float32 { // sums of uint32 are exact in float64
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

// sumSpan is the portable run for at most a span of sums.
func sumSpan[F float32 | float64](s *summation, dst, start []byte, rows [][]byte, x, n int) {
	var all [span]F
	sums := all[:n]
	copy(sums, typed[F](start))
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
	if s.steps == 0 && s.to.IsFloat() && s.to.Bytes() == sizeOf[F]() {
		copy(typed[F](dst), sums)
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
		storeSums(s, typed[uint16](dst), sums)
	case dtype.Int16:
		storeSums(s, typed[int16](dst), sums)
	case dtype.Uint32:
		out := typed[uint32](dst)[:n]
		for i, v := range sums {
			out[i] = uint32(v)
		}
	default:
		out := typed[float32](dst)[:n]
		for i, v := range sums {
			out[i] = oneNaN(float32(v))
		}
	}
}

func addSummands[S sample | uint32 | float64, F float32 | float64](s *summation, sums []F, rows [][]byte, x int) {
	of := func(t summand) ([]S, F) { return typed[S](rows[t.row][t.offset:])[x:][:len(sums)], F(t.weight.wide) }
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

func storeSums[S uint8 | uint16 | int16, F float32 | float64](s *summation, dst []S, sums []F) {
	dst = dst[:len(sums)]
	for i, v := range sums {
		dst[i] = S(int32(math.RoundToEven(min(max(float64(v), s.least.wide), s.most.wide))))
	}
}

// strips cuts rows into parts for which a filter's rows stay in the cache. A buffer holds the
// numbers of one part of a row, and those of reach pixels on each side.
type strips struct {
	width, bands, reach int
	pixels              int // of a strip
	pad                 int // numbers in a buffer before those of the strip
	samples, numbers    dtype.Type
}

// rowPart is the part of a row in a strip, in samples.
type rowPart struct {
	lo, hi   int // of the result
	from, to int // of the input
}

// stripUnit is a multiple of the numbers in a vector.
const stripUnit = 16

func stripUnits(n int) int { return (n + stripUnit - 1) &^ (stripUnit - 1) }

// newStrips returns strips with about the given number of samples, but at least that of pixels.
func newStrips(in Shape, samples, numbers dtype.Type, reach, length, pixels int) strips {
	bands := in.Channels / samples.Bytes()
	count := (in.Width-1)/max(length/bands, pixels, 1) + 1
	return strips{in.Width, bands, reach, stripUnits((in.Width + count - 1) / count), stripUnits(reach * bands), samples, numbers}
}

// bufferBytes returns the size of a buffer. It ends with a spare unit.
func (s *strips) bufferBytes() int {
	return stride((min(s.pixels, s.width)*s.bands + 2*s.pad + 2*stripUnit) * s.numbers.Bytes())
}

func (s *strips) buffers(n int) (rows [][]byte) {
	for all := aligned(n * s.bufferBytes()); len(all) > 0; all = all[s.bufferBytes():] {
		rows = append(rows, all[:s.bufferBytes()])
	}
	return rows
}

// all iterates over the strips.
func (s *strips) all(yield func(rowPart) bool) {
	for n, lo := s.width*s.bands, 0; lo < n; lo += s.pixels * s.bands {
		hi := min(lo+s.pixels*s.bands, n)
		if !yield(rowPart{lo, hi, max(0, lo-s.pad), min(n, hi+s.pad)}) {
			return
		}
	}
}

// beside returns the index in a buffer of the numbers that lie dx pixels right of the strip's first.
func (s *strips) beside(dx int) int { return s.pad + dx*s.bands }

// inside returns the part of a buffer that begins with the strip's input.
func (s *strips) inside(buffer []byte, p rowPart) []byte {
	return buffer[(s.pad+p.from-p.lo)*s.numbers.Bytes():]
}

// mirror completes a buffer with the numbers beyond the picture.
func (s *strips) mirror(buffer []byte, p rowPart) {
	size, first := s.numbers.Bytes(), p.lo/s.bands
	for _, outside := range [...]Rows{{first - s.reach, 0}, {s.width, p.hi/s.bands + s.reach}} {
		for x := outside.Lo; x < outside.Hi; x++ {
			copy(buffer[s.beside(x-first)*size:][:s.bands*size], buffer[s.beside(BorderReflect101.At(x, s.width)-first)*size:])
		}
	}
}

// upcoming returns the strip in row y of the input or the result, if there is such a row.
func (s *strips) upcoming(rows [][]byte, y int, p rowPart) upcoming {
	if y >= len(rows) {
		return upcoming{}
	}
	return upcoming{rows[y][p.from*s.samples.Bytes():], s.samples.Bytes()}
}
