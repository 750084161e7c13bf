package rank

import "halorun/kernels/internal/vec"

// squaresRoutine computes n bytes of SquareRows rows, each sample from the window around it. rows has the
// rows of all these windows, from the middle column of the first ones on. n is a multiple of squareBlock.
// The routine may read the margins of the rows. It writes its first row last. Columns are channels bytes
// apart. spill is scratch memory of SquareSpill bytes.
type squaresRoutine func(dst, rows **byte, spill *byte, channels, n int)

// The assembly shares the first two constants.
const (
	SquareRows  = 4
	SquareSpill = 16 << 10
	squareBlock = 64
	squareChunk = 64 << 10 // bytes for one call of assembly, which cannot be preempted
)

// smallSquares applies a squaresRoutine away from the left and right edges of an image.
type smallSquares struct {
	Rectangle
	routine  squaresRoutine
	channels int
	depth    int // of the planes whose rows are interleaved
	margin   int // bytes on each side of the results that the routine may read
	spill    []byte
	dst      [SquareRows]*byte
	rows     []*byte
}

func newSmallSquares(routine squaresRoutine, r Rectangle, depth, channels int) *smallSquares {
	return &smallSquares{
		Rectangle: r, routine: routine, channels: channels, depth: depth, margin: squareMargin(r.Width / 2 * channels),
		spill: vec.Aligned(SquareSpill), rows: make([]*byte, (SquareRows+r.Height-1)*depth),
	}
}

// squareMargin returns how many bytes beside its results a routine may read, if its windows reach side bytes.
func squareMargin(side int) int { return wholeBlocks(max(1, side)) }

// wholeBlocks rounds a number of bytes up to a multiple of squareBlock.
func wholeBlocks(n int) int { return vec.RoundedUp(n, squareBlock) }

// inside returns the part of the bytes lo to hi of a row that apply can compute. It may be empty.
func (s *smallSquares) inside(lo, hi, rowBytes int) vec.Span {
	from := max(lo, s.margin)
	return vec.Span{Lo: from, Hi: from + (min(hi, rowBytes-s.margin)-from)/squareBlock*squareBlock}
}

// apply computes n bytes of the rows dst from dstAt on. They belong to the bytes of src from srcAt on.
func (s *smallSquares) apply(dst [][]byte, dstAt int, src [][]byte, srcAt, n int) {
	for y := 0; y < len(dst); y += SquareRows {
		for x := 0; x < n; x += squareChunk {
			// Surplus rows point to the last row of dst, whose true result is written last.
			count := min(squareChunk, n-x)
			for i := range s.dst {
				s.dst[i] = vec.At(dst[min(y+i, len(dst)-1)], dstAt+x, count)
			}
			from, last := y*s.depth, (len(dst)+s.Height-1)*s.depth-1
			for i := range s.rows {
				s.rows[i] = vec.Add(vec.At(src[min(from+i, last)], srcAt+x-s.margin, count+2*s.margin), s.margin)
			}
			s.routine(&s.dst[0], &s.rows[0], &s.spill[0], s.channels, count)
		}
	}
}
