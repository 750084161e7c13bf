package rank

import (
	"math"
	"unsafe"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

// rectanglesRoutine computes n bytes of SquareRows rows, each sample the minimum or maximum of the rectangle
// around it. rows has the rows of all these rectangles, of which it reads the bytes from from to to; others lie
// outside the image. n, from and to are multiples of squareBlock. It writes its first row last.
type rectanglesRoutine func(dst, rows **byte, rings *byte, plan *[8]int, height, from, to, n int, uncached bool)

// The assembly shares the first two constants.
const (
	ringBytes  = 1024
	ringStride = ringBytes + 2*ringMargin + squareBlock
	ringMargin = 256 // bytes that a rectangle may reach to each side
	ringDelay  = 64  // bytes; a load waits if it needs two stores that have not yet reached the cache
	onePass    = 7   // columns; for wider rectangles, two passes along rows are faster
)

// Rectangles is the fast path of erosion and dilation with small windows. Its routine writes the extremes along
// columns to a ring for each row, which stays in the first-level cache. A ring's beginning is repeated after its
// end. One or two passes along the rings follow at a distance.
//
// With two passes, the near pass combines groups of about √width adjacent columns, and the far pass
// combines these groups. Narrow windows need only the far pass, on single columns.
type Rectangles struct {
	routine  rectanglesRoutine
	plan     ringPlan
	height   int
	rowBytes int
	uncached bool
	rings    []byte
	dst      [SquareRows]*byte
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

// FitsRings reports whether a rectanglesRoutine is the fastest way. For taller windows it is the algorithm of van
// Herk, which converts floats to keys in each of its passes.
func (r Rectangle) FitsRings(t dtype.Type, in vec.Shape) bool {
	tallest := 21
	if t.IsFloat() && !vec.HasAVX512() {
		tallest = 41
	}
	margin := wholeBlocks(r.Width / 2 * in.Channels)
	return vec.HasAVX2() && r.Height > 1 && r.Height <= tallest && margin <= ringMargin && in.RowBytes() >= 2*margin+squareBlock
}

// NewRectangles returns the filter for a window that FitsRings accepts.
func NewRectangles(r Rectangle, routines *ExtremeRoutines, in vec.Shape) *Rectangles {
	side := r.Width / 2 * in.Channels
	group := 1 // of the columns that the near pass combines
	if r.Width > onePass {
		group = int(math.Round(math.Sqrt(float64(r.Width))))
	}
	p := ringPlan{margin: wholeBlocks(side), skew: wholeBlocks(side) - side}
	p.near = ringPass{step: in.Channels, span: (group - 1) * in.Channels}
	p.far = ringPass{step: group * in.Channels, span: (r.Width - group) * in.Channels}
	p.near.lag, p.far.lag = wholeBlocks(p.near.span)+ringDelay, wholeBlocks(p.skew+p.far.span)+ringDelay
	return &Rectangles{
		routine: vec.OfPath(routines.rectanglesAVX2, routines.rectanglesAVX512), plan: p, height: r.Height, rowBytes: in.RowBytes(),
		rings: vec.Aligned(2 * SquareRows * ringStride), rows: make([]*byte, SquareRows+r.Height-1),
	}
}

// Apply implements vec.Applier.
func (r *Rectangles) Apply(dst, src [][]byte, _ vec.Span) {
	// Unless rows are whole blocks, their last blocks overlap those before them.
	end := r.rowBytes
	if end%squareBlock != 0 {
		end = (end - r.plan.margin) / squareBlock * squareBlock
	}
	for y := 0; y < len(dst); y += SquareRows {
		for x := 0; x < end; x += squareChunk {
			r.blocks(dst[y:], src[y:], x, min(x+squareChunk, end))
		}
		if end < r.rowBytes {
			r.blocks(dst[y:], src[y:], r.rowBytes-r.plan.margin-squareBlock, r.rowBytes)
		}
	}
}

// BypassCache makes Apply write its results past the cache.
func (r *Rectangles) BypassCache() { r.uncached = true }

// blocks computes the bytes lo to hi of the first SquareRows rows.
func (r *Rectangles) blocks(dst, src [][]byte, lo, hi int) {
	from, to := max(0, lo-r.plan.margin), min(r.rowBytes, hi+r.plan.margin)
	// Surplus rows point to the last row of dst, whose true result is written last.
	for i := range r.dst {
		r.dst[i] = vec.At(dst[min(i, len(dst)-1)], lo, hi-lo)
	}
	for i := range r.rows {
		r.rows[i] = vec.Add(vec.At(src[min(i, len(dst)+r.height-2)], from, to-from), lo-from)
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
