package convolve

import (
	"math"
	"unsafe"

	"halorun/kernels/internal/vec"
)

// correlator is the fast path of a correlation. It works on strips of a few rows, in these steps:
//
//	load    convert the samples to numbers, including those beyond the edge of the image
//	sums    along columns and then along rows, term by term; or both at once, segment by segment
//	finish  convert the sums to samples
//
// T is the type of the numbers. The width of each strip is a multiple of a span. Results beyond the
// end of a row are computed but not used.
type correlator[T float32 | float64] struct {
	routines[T]
	in        vec.Shape
	reach     int // rows of the kernel above its centre, and as many below
	segments  []segment[T]
	passes    []pass[T]
	gain      T
	delta     T
	edges     edges
	strip     int // largest number of samples of a row in a strip
	numbers   plane[T]
	columns   plane[T] // sums along the columns
	sums      plane[T]
	lastBytes [span]byte
}

// span is the number of values that the routines process at a time. Their slices must have a
// multiple of this length.
const span = 64

// routines are the loops over numbers, in Go or in assembly.
type routines[T float32 | float64] struct {
	// load converts bytes to numbers.
	load func(dst []T, src []byte)
	// one computes for each dst[i] the sum of weights[0]·src[offset+i] over the taps. It adds the
	// sum to dst[i] if add is set, else it replaces dst[i].
	one func(dst, src []T, taps []weighted[T], add bool)
	// two computes two rows of sums at once: first uses weights[0], second uses weights[1].
	two func(first, second, src []T, taps []weighted[T], add bool)
	// finish converts sums to samples.
	finish func(dst []byte, sums []T, gain, delta T)
}

// weighted is a tap: the offset of its number, and its weights in two sums.
type weighted[T float32 | float64] struct {
	offset  int
	weights [2]T
}

// segment is a group of rows of the kernel.
type segment[T float32 | float64] struct {
	single []weighted[T] // the non-zero taps for one row of sums
	// double has the taps for two consecutive rows of sums. It is nil if single is faster.
	double []weighted[T]
}

// pass computes one term.
type pass[T float32 | float64] struct {
	columns segment[T]
	row     []weighted[T]
}

// plane holds rows of numbers.
type plane[T float32 | float64] struct {
	numbers []T
	stride  int
}

// newPlane returns a plane of zeros. Each row starts at a cache line, and the rows are spread over
// the sets of the cache.
func newPlane[T float32 | float64](rows, columns int) plane[T] {
	var number T
	size := int(unsafe.Sizeof(number))
	s := vec.Stride(columns*size) / size
	const line = 64
	all := make([]T, rows*s+line/size)
	skip := int(-uintptr(unsafe.Pointer(unsafe.SliceData(all)))%line) / size
	return plane[T]{all[skip:], s}
}

func (p plane[T]) row(y int) []T { return p.numbers[y*p.stride : (y+1)*p.stride] }

const (
	BatchRows = 32
	// StripNumbers is the largest width of a strip. Longer strips would not help: memory is already
	// read in order, page by page.
	StripNumbers = 16384
	planeNumbers = 1 << 20 // approximate limit for a batch of strips
)

func newCorrelator[T float32 | float64](s Scheme, in vec.Shape, r routines[T]) *correlator[T] {
	k := &correlator[T]{routines: r, in: in, reach: s.Rows / 2, gain: T(s.gain), delta: T(s.delta), edges: newEdges(in, s.columns/2)}
	rows := BatchRows + 2*k.reach
	k.strip = Spans(min(in.RowBytes(), StripNumbers, planeNumbers/rows))
	width := k.strip + Spans(2*k.edges.pad)
	k.numbers = newPlane[T](rows, width)
	offsets := func(j int) int { return j * in.Channels }
	if s.Terms == nil {
		k.sums = newPlane[T](2, k.strip)
		count := s.segmentRows()
		for first := 0; first < s.Rows; first += count {
			rows := vec.Span{Lo: first, Hi: min(first+count, s.Rows)}
			k.segments = append(k.segments, newSegment[T](rows, s.columns, s.kernel.At, func(i, j int) int { return i*k.numbers.stride + offsets(j) }))
		}
		return k
	}
	k.columns, k.sums = newPlane[T](BatchRows, width), newPlane[T](BatchRows, k.strip)
	for _, t := range s.Terms {
		column := func(i, _ int) float64 { return t.Column[i] }
		row := func(_, j int) float64 { return t.Row[j] }
		k.passes = append(k.passes, pass[T]{
			newSegment[T](vec.Span{Hi: s.Rows}, 1, column, func(i, _ int) int { return i * k.numbers.stride }),
			newSegment[T](vec.Span{Hi: 1}, s.columns, row, func(_, j int) int { return offsets(j) }).single,
		})
	}
	return k
}

// Spans rounds n up to a multiple of span.
func Spans(n int) int { return (n + span - 1) / span * span }

// edges gives the samples beyond the ends of a row.
type edges struct {
	pad int // number of samples beyond a strip that the kernel reads on each side
	// beyond has the indices of the samples that replace those before the start of the row, then of
	// those after its end.
	beyond []int
}

// newEdges returns the edges for a kernel that reads the given number of pixels on each side.
func newEdges(in vec.Shape, pixels int) edges {
	e := edges{pad: pixels * in.Channels}
	for _, first := range []int{-pixels, in.Width} {
		for x := range pixels {
			for c := range in.Channels {
				e.beyond = append(e.beyond, vec.Reflect(first+x, in.Width)*in.Channels+c)
			}
		}
	}
	return e
}

// split returns the samples that a strip from lo to hi reads: indices for the samples before the
// start of the row, the part within the row, and indices for the samples after its end.
func (e *edges) split(row []byte, lo, hi int) (before []int, middle []byte, after []int) {
	from, to := lo-e.pad, hi+e.pad
	if from < 0 {
		before, from = e.beyond[from+e.pad:e.pad], 0
	}
	if over := to - len(row); over > 0 {
		after, to = e.beyond[e.pad:e.pad+over], len(row)
	}
	return before, row[from:to], after
}

// copy writes the samples lo−pad to hi+pad of the row to dst.
func (e *edges) copy(dst, row []byte, lo, hi int) {
	before, middle, after := e.split(row, lo, hi)
	for i, from := range before {
		dst[i] = row[from]
	}
	dst = dst[len(before):]
	copy(dst, middle)
	dst = dst[len(middle):]
	for i, from := range after {
		dst[i] = row[from]
	}
}

// newSegment returns the segment for some rows of a kernel with the given number of columns.
func newSegment[T float32 | float64](rows vec.Span, columns int, kernel func(i, j int) float64, offset func(i, j int) int) segment[T] {
	var s segment[T]
	at := func(i, j int) T {
		if i < rows.Lo || i >= rows.Hi {
			return 0
		}
		return T(kernel(i, j))
	}
	for i := rows.Lo; i <= rows.Hi; i++ {
		for j := range columns {
			w := weighted[T]{offset(i, j), [2]T{at(i, j), at(i-1, j)}}
			if w.weights[0] != 0 {
				s.single = append(s.single, w)
			}
			if w.weights != [2]T{} {
				s.double = append(s.double, w)
			}
		}
	}
	if costTwo*len(s.double) > 2*costOne*len(s.single) {
		s.double = nil
	}
	return s
}

// Apply implements vec.Applier. The outer loop goes over strips, so that their numbers stay in the
// cache.
func (k *correlator[T]) Apply(dst, src [][]byte, _ vec.Span) {
	n := k.in.RowBytes()
	for lo := 0; lo < n; lo += k.strip {
		hi := min(lo+k.strip, n)
		for y := 0; y < len(dst); y += BatchRows {
			rows := min(BatchRows, len(dst)-y)
			if k.passes != nil {
				k.inPasses(dst[y:y+rows], src[y:], lo, hi)
			} else {
				k.atOnce(dst[y:y+rows], src[y:], lo, hi)
			}
		}
	}
}

// atOnce computes the samples lo to hi of some rows, two rows at a time. It loads their numbers
// just before use.
func (k *correlator[T]) atOnce(dst, src [][]byte, lo, hi int) {
	loaded, width := 0, Spans(hi-lo)
	for y := 0; y < len(dst); y += 2 {
		two := dst[y:min(y+2, len(dst))]
		for ; loaded < y+len(two)+2*k.reach; loaded++ {
			k.loadRow(k.numbers.row(loaded), src[loaded], lo, hi)
		}
		for i := range k.segments {
			k.sumUp(k.sums, 0, &k.segments[i], y, len(two), 0, width, i > 0)
		}
		for i, out := range two {
			k.finishRow(out[lo:hi], k.sums.row(i))
		}
	}
}

// inPasses computes the samples lo to hi of some rows, term by term.
func (k *correlator[T]) inPasses(dst, src [][]byte, lo, hi int) {
	for i, row := range src[:len(dst)+2*k.reach] {
		k.loadRow(k.numbers.row(i), row, lo, hi)
	}
	width := Spans(hi - lo)
	for i := range k.passes {
		p := &k.passes[i]
		// One span of all rows fits into the first-level cache.
		for x := 0; x < width+2*k.edges.pad; x += span {
			for y := 0; y < len(dst); y += 2 {
				k.sumUp(k.columns, y, &p.columns, y, min(2, len(dst)-y), x, x+span, false)
			}
		}
		for y := range dst {
			k.one(k.sums.row(y)[:width], k.columns.row(y), p.row, i > 0)
		}
	}
	for y, out := range dst {
		k.finishRow(out[lo:hi], k.sums.row(y))
	}
}

// sumUp computes the sums of a segment for one or two rows of numbers from row y on. It writes the
// spans from lo to hi to the rows of to, starting at toRow.
func (k *correlator[T]) sumUp(to plane[T], toRow int, s *segment[T], y, rows, lo, hi int, add bool) {
	src := k.numbers.numbers[y*k.numbers.stride+lo:]
	first := to.row(toRow)[lo:hi]
	if rows == 2 && s.double != nil {
		k.two(first, to.row(toRow + 1)[lo:hi], src, s.double, add)
		return
	}
	k.one(first, src, s.single, add)
	if rows == 2 {
		k.one(to.row(toRow + 1)[lo:hi], src[k.numbers.stride:], s.single, add)
	}
}

// loadRow converts the samples lo−pad to hi+pad of the row to numbers.
func (k *correlator[T]) loadRow(numbers []T, row []byte, lo, hi int) {
	before, middle, after := k.edges.split(row, lo, hi)
	for i, from := range before {
		numbers[i] = T(row[from])
	}
	numbers = numbers[len(before):]
	whole := len(middle) / span * span
	k.load(numbers[:whole], middle[:whole])
	for i, v := range middle[whole:] {
		numbers[whole+i] = T(v)
	}
	numbers = numbers[len(middle):]
	for i, from := range after {
		numbers[i] = T(row[from])
	}
}

// finishRow converts the sums to the samples of out.
func (k *correlator[T]) finishRow(out []byte, sums []T) {
	whole := len(out) / span * span
	k.finish(out[:whole], sums[:whole], k.gain, k.delta)
	if whole < len(out) {
		k.finish(k.lastBytes[:], sums[whole:whole+span], k.gain, k.delta)
		copy(out[whole:], k.lastBytes[:])
	}
}

// routines32 returns the fastest routines for this processor.
func routines32() routines[float32] {
	switch {
	case vec.HasAVX512():
		return routines[float32]{loadOf(convLoadAVX512), oneOf(convOne32AVX512), twoOf(convTwo32AVX512), finishOf(convFinishAVX512)}
	case vec.HasAVX2():
		return routines[float32]{loadOf(convLoadAVX2), oneOf(convOne32AVX2), twoOf(convTwo32AVX2), finishOf(convFinishAVX2)}
	}
	return goRoutines32
}

// routines64 returns the fastest routines for float64, which large kernels and numbers need.
// load and finish are not in assembly, because they run only once for each number.
func routines64() routines[float64] {
	r := goRoutines64
	switch {
	case vec.HasAVX512():
		r.one, r.two = oneOf(convOne64AVX512), twoOf(convTwo64AVX512)
	case vec.HasAVX2():
		r.one, r.two = oneOf(convOne64AVX2), twoOf(convTwo64AVX2)
	}
	return r
}

// The following functions convert assembly routines to the signatures in routines.

func loadOf(f func(dst *float32, src *byte, spans int)) func(dst []float32, src []byte) {
	return func(dst []float32, src []byte) { f(unsafe.SliceData(dst), unsafe.SliceData(src), len(src)/span) }
}

func finishOf(f func(dst *byte, sums *float32, spans int, gain, delta float32)) func(dst []byte, sums []float32, gain, delta float32) {
	return func(dst []byte, sums []float32, gain, delta float32) {
		f(unsafe.SliceData(dst), unsafe.SliceData(sums), len(dst)/span, gain, delta)
	}
}

func oneOf[T float32 | float64](f func(dst, src *T, taps *byte, count, spans, add int)) func(dst, src []T, taps []weighted[T], add bool) {
	return func(dst, src []T, taps []weighted[T], add bool) {
		first := vec.FirstByte(taps)
		f(unsafe.SliceData(dst), unsafe.SliceData(src), first, len(taps), len(dst)/span, vec.OneIf(add))
	}
}

func twoOf[T float32 | float64](f func(a, b, src *T, taps *byte, count, spans, add int)) func(a, b, src []T, taps []weighted[T], add bool) {
	return func(a, b, src []T, taps []weighted[T], add bool) {
		first := vec.FirstByte(taps)
		f(unsafe.SliceData(a), unsafe.SliceData(b), unsafe.SliceData(src), first, len(taps), len(a)/span, vec.OneIf(add))
	}
}

// The portable routines. The conversions of products prevent compilers from fusing them with the
// sums.
var (
	goRoutines32 = routines[float32]{loadNumbers[float32], sumOne[float32], sumTwo[float32], finish32}
	goRoutines64 = routines[float64]{loadNumbers[float64], sumOne[float64], sumTwo[float64], finish64}
)

func loadNumbers[T float32 | float64](dst []T, src []byte) {
	dst = dst[:len(src)]
	for i, v := range src {
		dst[i] = T(v)
	}
}

func sumOne[T float32 | float64](dst, src []T, taps []weighted[T], add bool) {
	for x := 0; x < len(dst); x += span {
		sumTaps((*[span]T)(dst[x:]), src[x:], taps, 0, add)
	}
}

func sumTwo[T float32 | float64](first, second, src []T, taps []weighted[T], add bool) {
	for x := 0; x < len(first); x += span {
		sumTaps((*[span]T)(first[x:]), src[x:], taps, 0, add)
		sumTaps((*[span]T)(second[x:]), src[x:], taps, 1, add)
	}
}

// sumTaps adds up four taps at a time, so that the sums are loaded and stored less often.
func sumTaps[T float32 | float64](dst *[span]T, src []T, taps []weighted[T], which int, add bool) {
	var sums [span]T
	for len(taps) >= 4 {
		a, b, c, d := taps[0], taps[1], taps[2], taps[3]
		taps = taps[4:]
		wa, wb, wc, wd := a.weights[which&1], b.weights[which&1], c.weights[which&1], d.weights[which&1]
		va, vb, vc, vd := (*[span]T)(src[a.offset:]), (*[span]T)(src[b.offset:]), (*[span]T)(src[c.offset:]), (*[span]T)(src[d.offset:])
		for i := range sums {
			sums[i] = sums[i] + T(wa*va[i]) + T(wb*vb[i]) + T(wc*vc[i]) + T(wd*vd[i])
		}
	}
	for _, t := range taps {
		w, v := t.weights[which&1], (*[span]T)(src[t.offset:])
		for i := range sums {
			sums[i] += T(w * v[i])
		}
	}
	if add {
		for i := range sums {
			dst[i] += sums[i]
		}
		return
	}
	*dst = sums
}

// finish32 rounds by adding 2^23: floating-point numbers of this size have no fractional bits.
func finish32(dst []byte, sums []float32, gain, delta float32) {
	const whole = 1 << 23
	sums = sums[:len(dst)]
	for i, s := range sums {
		v := min(max(float32(s*gain)+delta, 0), vec.White)
		dst[i] = byte(math.Float32bits(v + whole))
	}
}

func finish64(dst []byte, sums []float64, gain, delta float64) {
	const whole = 1 << 52
	sums = sums[:len(dst)]
	for i, s := range sums {
		v := min(max(float64(s*gain)+delta, 0), vec.White)
		dst[i] = byte(math.Float64bits(v + whole))
	}
}
