package rank

import (
	"unsafe"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/swar"
	"halorun/kernels/internal/vec"
)

// Rectangle is the window of an operation in pixels. Both sides are odd.
type Rectangle struct{ Width, Height int }

// Side returns the number of bytes on each side of a window's middle pixel that may lie in the image.
func (r Rectangle) Side(in vec.Shape) int { return min(r.Width/2, in.Width-1) * in.Channels }

// Strip returns how many bytes of a row are computed at a time: the usual number, or more if most of the
// work would be for the sides.
func (r Rectangle) Strip(in vec.Shape, usual int) int { return max(usual, wholeBlocks(4*r.Side(in))) }

// ExtremeRoutines compute the minimum or the maximum of one type. For floats, −0 is less than 0, and a NaN
// gives NaN.
type ExtremeRoutines struct {
	greatest                         bool
	portable                         func(dst *byte, rows []*byte, n int, greatest bool)
	avx2, avx512                     func(dst *byte, rows **byte, count, n int)
	rectanglesAVX2, rectanglesAVX512 rectanglesRoutine
}

// extremeTable has the routines by type, for the minimum and the maximum.
var extremeTable = [...][2]ExtremeRoutines{
	{
		{false, extremeRowsWords, minRowsAVX2, minRowsAVX512, minOfRectanglesAVX2, minOfRectanglesAVX512},
		{true, extremeRowsWords, maxRowsAVX2, maxRowsAVX512, maxOfRectanglesAVX2, maxOfRectanglesAVX512},
	},
	{
		{false, extremeSamples[uint16], minRowsUint16AVX2, minRowsUint16AVX512, minOfRectanglesUint16AVX2, minOfRectanglesUint16AVX512},
		{true, extremeSamples[uint16], maxRowsUint16AVX2, maxRowsUint16AVX512, maxOfRectanglesUint16AVX2, maxOfRectanglesUint16AVX512},
	},
	{
		{false, extremeSamples[int16], minRowsInt16AVX2, minRowsInt16AVX512, minOfRectanglesInt16AVX2, minOfRectanglesInt16AVX512},
		{true, extremeSamples[int16], maxRowsInt16AVX2, maxRowsInt16AVX512, maxOfRectanglesInt16AVX2, maxOfRectanglesInt16AVX512},
	},
	{
		{false, extremeSamples[float32], minRowsFloat32AVX2, minRowsFloat32AVX512, minOfRectanglesFloat32AVX2, minOfRectanglesFloat32AVX512},
		{true, extremeSamples[float32], maxRowsFloat32AVX2, maxRowsFloat32AVX512, maxOfRectanglesFloat32AVX2, maxOfRectanglesFloat32AVX512},
	},
}

// ExtremeOf returns the routines for the maximum if greatest is set, else for the minimum.
func ExtremeOf(t dtype.Type, greatest bool) *ExtremeRoutines {
	if greatest {
		return &extremeTable[t][1]
	}
	return &extremeTable[t][0]
}

// OfRows computes the minimum or maximum over the rows for the samples in n bytes. The rows may
// overlap each other. dst may be the first row, but must not overlap the others.
//
//	for i := range samples {
//		dst[i] = min(rows[0][i], rows[1][i], …) // or max
//	}
func (r *ExtremeRoutines) OfRows(dst *byte, rows []*byte, n int) {
	const block = 32
	switch {
	case vec.HasAVX512():
		r.avx512(dst, unsafe.SliceData(rows), len(rows), n)
	case vec.HasAVX2() && n >= block:
		r.avx2(dst, unsafe.SliceData(rows), len(rows), n)
	default:
		r.portable(dst, rows, n, r.greatest)
	}
}

// ofShifted is OfRows for the rows that begin at some offsets in a line. It overwrites scratch.
func (r *ExtremeRoutines) ofShifted(dst, line *byte, offsets []int, scratch []*byte, n int) {
	for i, offset := range offsets {
		scratch[i] = vec.Add(line, offset)
	}
	r.OfRows(dst, scratch[:len(offsets)], n)
}

// extremeSamples is the portable ofRows for samples of several bytes.
func extremeSamples[T dtype.Number](dst *byte, rows []*byte, n int, greatest bool) {
	to := dtype.View[T](unsafe.Slice(dst, n))
	copy(to, dtype.View[T](unsafe.Slice(rows[0], n)))
	for _, row := range rows[min(1, len(rows)-1):] { // a single row may have NaNs with other bits
		for i, v := range dtype.View[T](unsafe.Slice(row, n))[:len(to)] {
			if greatest {
				v = max(v, to[i])
			} else {
				v = min(v, to[i])
			}
			if v != v {
				v = T(vec.OneNaN(float32(v)))
			}
			to[i] = v
		}
	}
}

// extremeRowsWords is the portable ofRows for 8 bits.
func extremeRowsWords(dst *byte, rows []*byte, n int, greatest bool) {
	if dst != rows[0] {
		copy(unsafe.Slice(dst, n), unsafe.Slice(rows[0], n))
	}
	var flip uint64 // the maximum is the complement of the minimum of the complements
	if greatest {
		flip = ^flip
	}
	for _, row := range rows[1:] {
		leastWords(dst, row, n/swar.Size, flip)
		for i := n / swar.Size * swar.Size; i < n; i++ {
			d, v := vec.Add(dst, i), *vec.Add(row, i)
			if (v < *d) != greatest {
				*d = v
			}
		}
	}
}

//go:noinline
func leastWords(dst, row *byte, words int, flip uint64) {
	const high = 0x8080808080808080
	for i := range words {
		a, b := swar.Load(dst, i*swar.Size)^flip, swar.Load(row, i*swar.Size)^flip
		// In each byte, the high bit of low is set if the other bits of a are at least those of b.
		// Then the high bit of notLess is set if a ≥ b.
		low := (a | high) - b&^high
		notLess := (a&^b | ^(a^b)&low) & high
		mask := notLess<<1 - notLess>>7
		swar.Store(dst, i*swar.Size, a^(a^b)&mask^flip)
	}
}

// Extremes computes the minimum or maximum of each band in rectangular windows, ignoring samples
// outside the image. Its positions and lengths count bytes.
//
// Along columns it applies the algorithm of van Herk (1992) and of Gil and Werman (1993) to whole
// rows. Along rows, each pass makes the windows several times as wide, until overlapping windows give
// the required width.
type Extremes struct {
	Rectangle
	routines *ExtremeRoutines
	in       vec.Shape
	// reach is half the window's width, limited to the width of the image.
	reach int
	// passes has the offsets of the windows that each pass combines along a row.
	passes   [][]int
	lines    [][]byte
	prefixes [2][]byte
	rows     []*byte
}

const (
	ExtremeBlock = 32   // rows at a time
	ExtremeStrip = 3072 // bytes of a row at a time, unless pixels are large
	FewRows      = 7    // for windows with up to this many rows, Runs is faster
)

// NewExtremes returns the filter for any window and any instruction set.
func NewExtremes(r Rectangle, routines *ExtremeRoutines, in vec.Shape) *Extremes {
	pixels := min(r.Width/2, in.Width-1)
	e := &Extremes{Rectangle: r, routines: routines, in: in, reach: r.Side(in), passes: windowPasses(1, 2*pixels+1, in.Channels)}
	padded := min(r.Strip(in, ExtremeStrip), in.RowBytes()) + 2*e.reach
	for range ExtremeBlock {
		e.lines = append(e.lines, vec.Aligned(padded))
	}
	e.prefixes = [2][]byte{vec.Aligned(padded), vec.Aligned(padded)}
	e.rows = make([]*byte, max(r.Height, FewRows))
	return e
}

// windowPasses returns the passes that build windows of size pixels from those of covered pixels.
// Their order does not matter.
func windowPasses(covered, size, channels int) (passes [][]int) {
	const direct, parts = 6, 4
	for covered < size {
		count := parts
		if size <= direct {
			count = size
		}
		next := min(size, covered*count)
		var pass []int
		for at := 0; at < next-covered; at += covered {
			pass = append(pass, at*channels)
		}
		passes = append(passes, append(pass, (next-covered)*channels))
		covered = next
	}
	return passes
}

// Apply implements vec.Applier.
func (e *Extremes) Apply(dst, src [][]byte, _ vec.Span) {
	n := e.in.RowBytes()
	block, strip := min(ExtremeBlock, e.Height), e.Strip(e.in, ExtremeStrip)
	for y := 0; y < len(dst); y += block {
		count := min(block, len(dst)-y)
		for lo := 0; lo < n; lo += strip {
			e.apply(dst[y:y+count], src[y:y+count+e.Height-1], lo, min(lo+strip, n))
		}
	}
}

// apply computes the bytes lo to hi of consecutive rows, first along columns and then along rows.
func (e *Extremes) apply(dst, src [][]byte, lo, hi int) {
	first := max(0, lo-e.reach)
	n := min(e.in.RowBytes(), hi+e.reach) - first
	start := e.reach - (lo - first) // index of the first sample in a line
	e.down(src, first, start, n)
	for i, out := range dst {
		e.along(out[lo:hi], e.lines[i], start, n)
	}
}

// down computes the lines of extremes along columns, for all windows that fit into src. All these
// windows share some rows in the middle. The rows above them are added from the middle upwards, the
// rows below from the middle downwards.
func (e *Extremes) down(src [][]byte, first, start, n int) {
	count := len(src) - e.Height + 1
	line := func(i int) []byte { return e.lines[i][start : start+n] }
	shared := e.rows[:0]
	for _, row := range src[count-1 : e.Height] {
		shared = append(shared, vec.At(row, first, n))
	}
	e.routines.OfRows(unsafe.SliceData(line(count-1)), shared, n)

	two := e.rows[:2]
	for i := count - 2; i >= 0; i-- {
		two[0], two[1] = vec.At(src[i], first, n), unsafe.SliceData(line(i+1))
		e.routines.OfRows(unsafe.SliceData(line(i)), two, n)
	}
	var below *byte
	for i := 1; i < count; i++ {
		row := vec.At(src[e.Height+i-1], first, n)
		if i == 1 {
			below = row
		} else {
			two[0], two[1] = row, below // the first row is prefetched
			below = vec.At(e.prefixes[i%2], 0, n)
			e.routines.OfRows(below, two, n)
		}
		two[0], two[1] = unsafe.SliceData(line(i)), below
		e.routines.OfRows(unsafe.SliceData(line(i)), two, n)
	}
}

// along computes the extremes along a line, whose n samples start at start. Samples at the
// image's edge also replace those beyond it.
func (e *Extremes) along(dst, line []byte, start, n int) {
	whole := len(dst) + 2*e.reach
	repeatEnds(line[:whole], start, start+n, e.in.Channels)
	from := unsafe.SliceData(line)
	if len(e.passes) == 0 {
		copy(dst, line[:whole])
	}
	for i, pass := range e.passes {
		whole -= pass[len(pass)-1]
		to := unsafe.SliceData(dst)
		if i < len(e.passes)-1 {
			to = unsafe.SliceData(e.prefixes[i%2])
		}
		e.routines.ofShifted(to, from, pass, e.rows, whole)
		from = to
	}
}

// repeatEnds fills the line before lo with its pixel at lo, and from hi on with its pixel before hi. A
// pixel has size bytes.
func repeatEnds(line []byte, lo, hi, size int) {
	for n := size; lo > 0; lo, n = lo-n, 2*n {
		copy(line[max(0, lo-n):lo], line[max(lo, n):])
	}
	for n := size; hi < len(line); hi, n = hi+n, 2*n {
		copy(line[hi:], line[hi-n:hi])
	}
}
