package kernels

import (
	"slices"

	"halorun/kernels/dtype"
)

// largeBox is a mean of squares whose time hardly depends on their size. The sums of columns of
// integers are exact, so they run from row to row. Floating point is never subtracted, so that a NaN
// or a huge sample affects only the squares that hold it.
//
// For this, the picture's rows form groups of size rows. The column of a square consists of the end of one
// group, added upwards, and the beginning of the next, added downwards. Neighbouring squares share
// most of these sums (van Herk, 1992), and their order does not depend on tiles. Along a row, each
// level adds up four sums of the level before, and a square takes a few sums from each level.
type largeBox struct {
	*kernelFilter
	size int
}

const (
	boxRadix     = 4
	largeBoxRows = 32 // of results at a time
	boxRoundings = 40 // at most, along a row
)

// numbers returns the type in which the sums of columns of integers are exact.
func (b largeBox) numbers() dtype.Type {
	if b.size > 255 {
		return dtype.Float64
	}
	return dtype.Float32
}

// samples implements sampler.
func (b largeBox) samples() int { return 8 + b.size/largeBoxRows }

// Tolerance implements Approximate.
func (b largeBox) Tolerance() float64 {
	return sumError(precisionOf(false), boxRoundings+b.size*oneIf(b.t.IsFloat()), b.largest())
}

// levels returns the number of levels, with that of the columns.
func (b largeBox) levels() int {
	n := 1
	for count := b.size; count >= 2*boxRadix; count /= boxRadix {
		n++
	}
	return n
}

// ends returns the number of buffers for the ends of groups.
func (b largeBox) ends() int { return min(b.size, largeBoxRows) * oneIf(b.t.IsFloat()) }

func (b largeBox) strips(in Shape) strips {
	return newStrips(in, b.t, b.numbers(), b.size/2, stripNumbers, 4*b.size)
}

// scratchBytes implements scratcher.
func (b largeBox) scratchBytes(in Shape) int64 {
	s := b.strips(in)
	return int64(b.ends()+1+b.levels()) * int64(s.bufferBytes())
}

// Bind implements Op.
func (b largeBox) Bind(in Shape) Applier {
	s := b.strips(in)
	a := &largeBoxApplier{
		strips: s, size: b.size, ends: s.buffers(b.ends()), beginning: s.buffers(1), levels: s.buffers(b.levels()),
		columns: partialSums(b.t, s.numbers), join: partialSums(s.numbers, s.numbers),
		result: finalSums(s.numbers, s.numbers, b.t, b.gain, 0, 0),
	}
	for i := range b.size {
		a.columns.add(i, 0, 1)
	}
	a.down, a.up = a.columns.summands, slices.Clone(a.columns.summands)
	slices.Reverse(a.up)
	a.join.add(0, 0, 1)
	if !b.t.IsFloat() {
		a.slide = partialSums(b.t, s.numbers)
		a.slide.add(0, 0, -1)
		a.slide.add(b.size, 0, 1)
	}
	length := 1 // pixels in a sum of the level
	for level := range len(a.levels) - 1 {
		next := partialSums(s.numbers, s.numbers)
		for i := range boxRadix {
			next.add(level, i*length*s.bands, 1)
		}
		a.rises, length = append(a.rises, next.grouped()), length*boxRadix
	}
	for x, level := 0, len(a.levels)-1; level >= 0; level, length = level-1, length/boxRadix {
		for ; x+length <= b.size; x += length {
			a.result.add(level, s.beside(x-s.reach), 1)
		}
	}
	a.result.grouped().steps &^= sumLimits
	return a
}

type largeBoxApplier struct {
	strips
	size                    int
	ends, beginning, levels [][]byte  // buffers
	up, down                []summand // of size rows
	columns, join, result   *summation
	slide                   *summation   // from a column to the next one; nil for floating point
	rises                   []*summation // from each level to the next
}

// Apply implements Applier.
func (a *largeBoxApplier) Apply(dst, src [][]byte, out Rows) {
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

// bypassCache implements cacheBypasser.
func (a *largeBoxApplier) bypassCache() { a.result.uncached = true }

// add adds rows to start, or to 0. It takes a few at a time, which the processor can read ahead.
func (a *largeBoxApplier) add(to, start []byte, rows []summand, src [][]byte, p rowPart) {
	const few = 4
	for first := true; first || len(rows) > 0; first, start = false, to {
		n := min(few, len(rows))
		a.columns.summands, rows = rows[:n], rows[n:]
		a.columns.run(to, start, src, p.from, p.to-p.from, upcoming{})
	}
}

// running computes rows of integers.
func (a *largeBoxApplier) running(dst, src [][]byte, p rowPart) {
	columns := a.inside(a.levels[0], p)
	a.add(columns, nil, a.down, src, p)
	for y := range dst {
		if y > 0 {
			a.slide.run(columns, columns, src[y-1:], p.from, p.to-p.from, upcoming{})
		}
		a.along(dst[y:], src[y:], p)
	}
}

// group computes rows whose squares begin in the same group, which ends before src[next].
func (a *largeBoxApplier) group(dst, src [][]byte, next int, p rowPart) {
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
		a.join.run(a.inside(a.levels[0], p), a.ends[y], a.beginning, 0, p.to-p.from, upcoming{})
		a.along(dst[y:], src[y:], p)
	}
}

// along computes the first row of dst from the sums of its columns.
func (a *largeBoxApplier) along(dst, src [][]byte, p rowPart) {
	a.mirror(a.levels[0], p)
	out, result := dst[0][p.lo*a.samples.Bytes():], a.upcoming(dst, 0, p)
	if a.result.uncached {
		result = upcoming{}
	}
	length := 1
	for i, rise := range a.rises {
		length *= boxRadix
		rise.run(a.levels[i+1], nil, a.levels, 0, stripUnits(p.hi-p.lo+a.beside(a.reach+1-length)), result)
	}
	a.result.run(out, nil, a.levels, 0, p.hi-p.lo, a.upcoming(src, a.size, p))
}
