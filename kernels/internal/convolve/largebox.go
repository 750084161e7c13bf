package convolve

import (
	"slices"

	"halorun/kernels/internal/vec"
)

const (
	BoxRadix     = 4  // sums of one level that make a sum of the next level
	LargeBoxRows = 32 // of results at a time, at least
	BoxRoundings = 40 // at most, along a row
)

// LargeBox computes means of squares in nearly constant time. The sums of columns of
// integers are exact, so they run from row to row. Floating point is never subtracted, so that a NaN
// or a huge sample affects only the squares that hold it.
//
// For this, the image's rows form groups of size rows. The column of a square consists of the end of one
// group, added upwards, and the beginning of the next, added downwards. Neighbouring squares share
// most of these sums (van Herk, 1992), and their order does not depend on tiles. Along a row, each
// level adds up four sums of the level before, and a square takes a few sums from each level.
type LargeBox struct {
	Strips
	size                    int
	ends, beginning, levels [][]byte  // buffers
	up, down                []Summand // the size rows of a square, from the bottom and from the top
	columns, join, result   *Summation
	slide                   *Summation   // from a column to the next one; nil for floating point
	rises                   []*Summation // from each level to the next
}

// Apply implements vec.Applier.
func (a *LargeBox) Apply(dst, src [][]byte, out vec.Span) {
	for p := range a.all {
		if a.slide != nil {
			a.running(dst, src, p)
			continue
		}
		for y := 0; y < len(dst); {
			left := a.size - (out.Lo+y)%a.size // rows of the group
			n := min(left, len(dst)-y, len(a.ends))
			a.group(dst[y:y+n], src[y:], left, p)
			y += n
		}
	}
}

// BypassCache makes Apply write its results past the cache.
func (a *LargeBox) BypassCache() { a.result.uncached = true }

// add adds rows to start, or to 0. It takes a few at a time, which the processor can read ahead.
func (a *LargeBox) add(to, start []byte, rows []Summand, src [][]byte, p rowPart) {
	const few = 4
	for first := true; first || len(rows) > 0; first, start = false, to {
		n := min(few, len(rows))
		a.columns.summands, rows = rows[:n], rows[n:]
		a.columns.Run(to, start, src, p.from, p.to-p.from, Upcoming{})
	}
}

// running computes rows of integers.
func (a *LargeBox) running(dst, src [][]byte, p rowPart) {
	columns := a.inside(a.levels[0], p)
	a.add(columns, nil, a.down, src, p)
	for y := range dst {
		if y > 0 {
			a.slide.Run(columns, columns, src[y-1:], p.from, p.to-p.from, Upcoming{})
		}
		a.along(dst[y:], src[y:], p)
	}
}

// group computes rows whose squares begin in the same group, which ends before src[next].
func (a *LargeBox) group(dst, src [][]byte, next int, p rowPart) {
	last, one := len(dst)-1, a.down[:1]
	a.add(a.ends[last], nil, a.up[a.size-next:a.size-last], src, p)
	for y := last - 1; y >= 0; y-- {
		a.add(a.ends[y], a.ends[y+1], one, src[y:], p)
	}
	a.add(a.beginning[0], nil, a.down[next:], src, p)
	for y := range dst {
		if y > 0 {
			a.add(a.beginning[0], a.beginning[0], one, src[y+a.size-1:], p)
		}
		a.join.Run(a.inside(a.levels[0], p), a.ends[y], a.beginning, 0, p.to-p.from, Upcoming{})
		a.along(dst[y:], src[y:], p)
	}
}

// along computes the first row of dst from the sums of its columns.
func (a *LargeBox) along(dst, src [][]byte, p rowPart) {
	a.mirror(a.levels[0], p)
	out, result := dst[0][p.lo*a.samples.Bytes():], a.upcoming(dst, 0, p)
	if a.result.uncached {
		result = Upcoming{}
	}
	length := 1
	for i, rise := range a.rises {
		length *= BoxRadix
		rise.Run(a.levels[i+1], nil, a.levels, 0, StripUnits(p.hi-p.lo+a.beside(a.reach+1-length)), result)
	}
	a.result.Run(out, nil, a.levels, 0, p.hi-p.lo, a.upcoming(src, a.size, p))
}

// NewLargeBox returns the filter that multiplies the sum of size × size samples by gain. ends and
// levels are the numbers of its buffers.
func NewLargeBox(s Strips, size, ends, levels int, gain float64) *LargeBox {
	a := &LargeBox{
		Strips: s, size: size, ends: s.buffers(ends), beginning: s.buffers(1), levels: s.buffers(levels),
		columns: PartialSums(s.samples, s.numbers), join: PartialSums(s.numbers, s.numbers),
		result: finalSums(s.numbers, s.numbers, s.samples, gain, 0, 0),
	}
	for i := range size {
		a.columns.Add(i, 0, 1)
	}
	a.down, a.up = a.columns.summands, slices.Clone(a.columns.summands)
	slices.Reverse(a.up)
	a.join.Add(0, 0, 1)
	if !s.samples.IsFloat() {
		a.slide = PartialSums(s.samples, s.numbers)
		a.slide.Add(0, 0, -1)
		a.slide.Add(size, 0, 1)
	}
	length := 1 // pixels in a sum of the level
	for level := range len(a.levels) - 1 {
		next := PartialSums(s.numbers, s.numbers)
		for i := range BoxRadix {
			next.Add(level, i*length*s.bands, 1)
		}
		a.rises, length = append(a.rises, next.Grouped()), length*BoxRadix
	}
	for x, level := 0, len(a.levels)-1; level >= 0; level, length = level-1, length/BoxRadix {
		for ; x+length <= size; x += length {
			a.result.Add(level, s.beside(x-s.reach), 1)
		}
	}
	a.result.Grouped().steps &^= sumLimits
	return a
}
