package kernels

import (
	"math"
	"unsafe"
)

// rectanglesRoutine computes n bytes of squareRows rows, each sample the minimum or maximum of the rectangle
// around it. rows has the rows of all these rectangles, of which it reads the bytes from from to to; others lie
// outside the picture. n, from and to are multiples of squareBlock. It writes its first row last.
type rectanglesRoutine func(dst, rows **byte, rings *byte, plan *[8]int, height, from, to, n int, uncached bool)

// The assembly shares the first two constants.
const (
	ringBytes  = 1024
	ringStride = ringBytes + 2*ringMargin + squareBlock
	ringMargin = 256 // bytes that a rectangle may reach to each side
	ringDelay  = 64  // bytes; a load waits if it needs two stores that have not yet reached the cache
	onePass    = 7   // columns; for wider rectangles, two passes along rows are faster
)

// rectangles is the fast path of erosion and dilation with small windows. Its routine writes the extremes along
// columns to a ring for each row, which stays in the first-level cache. A ring's beginning is repeated after its
// end. One or two passes along the rings follow at a distance.
type rectangles struct {
	routine  rectanglesRoutine
	plan     ringPlan
	height   int
	rowBytes int
	uncached bool
	rings    []byte
	dst      [squareRows]*byte
	rows     []*byte
}

// ringPlan is read by the assembly. Its lengths count bytes.
type ringPlan struct {
	margin    int      // how far before the first result the rings begin
	skew      int      // the part of the margin that no rectangle reaches
	near, far ringPass // near is left out if its span is 0
}

// ringPass combines the columns at 0, step, 2·step and so on below span, and that at span. It runs lag behind
// the pass before it.
type ringPass struct{ step, span, lag int }

// fitsRings reports whether a rectanglesRoutine is the fastest way. For taller windows it is the algorithm of van
// Herk, which converts floats to keys in each of its passes.
func (m morphological) fitsRings(in Shape) bool {
	tallest := 21
	if m.pixel.Type.IsFloat() && path < isaAVX512 {
		tallest = 41
	}
	margin := wholeBlocks(m.width / 2 * in.Channels)
	return path >= isaAVX2 && m.height > 1 && m.height <= tallest && margin <= ringMargin && in.RowBytes() >= 2*margin+squareBlock
}

func newRectangles(r rectangle, routines *extremeRoutines, in Shape) *rectangles {
	side := r.width / 2 * in.Channels
	group := 1 // of the columns that the near pass combines
	if r.width > onePass {
		group = int(math.Round(math.Sqrt(float64(r.width))))
	}
	p := ringPlan{margin: wholeBlocks(side), skew: wholeBlocks(side) - side}
	p.near = ringPass{step: in.Channels, span: (group - 1) * in.Channels}
	p.far = ringPass{step: group * in.Channels, span: (r.width - group) * in.Channels}
	p.near.lag, p.far.lag = wholeBlocks(p.near.span)+ringDelay, wholeBlocks(p.skew+p.far.span)+ringDelay
	return &rectangles{
		routine: ofPath(routines.rectanglesAVX2, routines.rectanglesAVX512), plan: p, height: r.height, rowBytes: in.RowBytes(),
		rings: aligned(2 * squareRows * ringStride), rows: make([]*byte, squareRows+r.height-1),
	}
}

// Apply implements Applier.
func (r *rectangles) Apply(dst, src [][]byte, _ Rows) {
	// Unless rows are whole blocks, their last blocks overlap those before them.
	end := r.rowBytes
	if end%squareBlock != 0 {
		end = (end - r.plan.margin) / squareBlock * squareBlock
	}
	for y := 0; y < len(dst); y += squareRows {
		for x := 0; x < end; x += squareChunk {
			r.blocks(dst[y:], src[y:], x, min(x+squareChunk, end))
		}
		if end < r.rowBytes {
			r.blocks(dst[y:], src[y:], r.rowBytes-r.plan.margin-squareBlock, r.rowBytes)
		}
	}
}

// bypassCache implements cacheBypasser.
func (r *rectangles) bypassCache() { r.uncached = true }

// blocks computes the bytes lo to hi of the first squareRows rows.
func (r *rectangles) blocks(dst, src [][]byte, lo, hi int) {
	from, to := max(0, lo-r.plan.margin), min(r.rowBytes, hi+r.plan.margin)
	// The last row stands for those beyond it, and its own result overwrites theirs.
	for i := range r.dst {
		r.dst[i] = at(dst[min(i, len(dst)-1)], lo, hi-lo)
	}
	for i := range r.rows {
		r.rows[i] = add(at(src[min(i, len(dst)+r.height-2)], from, to-from), lo-from)
	}
	uncached := r.uncached && beginLines(r.dst[:]...)
	r.routine(&r.dst[0], &r.rows[0], &r.rings[0], (*[8]int)(unsafe.Pointer(&r.plan)), r.height, from-lo, to-lo, hi-lo, uncached)
}

// beginLines reports whether all rows begin a cache line, as they must to be written past the cache.
func beginLines(rows ...*byte) bool {
	var bits uintptr
	for _, row := range rows {
		bits |= uintptr(unsafe.Pointer(row))
	}
	return bits%squareBlock == 0
}
