// Package bilinear computes pixels that lie between four others. Each band is, in float32,
//
//	k := weights[p[1]>>5&31][p[0]>>5&31]
//	x, y := p[0]>>10, p[1]>>10
//	dst[i] = k[0]*src[y][x] + k[1]*src[y][x+1] + k[2]*src[y+1][x] + k[3]*src[y+1][x+1]
//
// for p = start + steps[i]. Halves are rounded up for 8 bits, and to even for 16.
package bilinear

import (
	"slices"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

//go:generate sh ../../_asm/generate kernels/internal/bilinear

// Position has x and y with 10 bits after the point.
type Position = [2]int

// Source is the input of some rows that have the same steps.
type Source struct {
	t                    dtype.Type
	bands, width, height int
	first                *byte
	stride               int
	xs, ys               []int32 // of the steps; their sums with a start wrap around to the right value
}

// NewSource needs AVX2. It copies the rows unless they are evenly spaced in one piece of memory.
func NewSource(t dtype.Type, bands int, src [][]byte, steps []Position) *Source {
	s := &Source{t: t, bands: bands, width: len(src[0]) / bands / t.Bytes(), height: len(src), first: &src[0][0]}
	s.stride = vec.Distance(src[0], src[min(1, len(src)-1)])
	for y, row := range src {
		if at := vec.Distance(src[0], row); at != y*s.stride || at < 0 || at > 1<<30 {
			s.first, s.stride = &slices.Concat(src...)[0], len(row)
			break
		}
	}
	s.xs, s.ys = make([]int32, len(steps)), make([]int32, len(steps))
	for i, step := range steps {
		s.xs[i], s.ys[i] = int32(step[0]), int32(step[1])
	}
	return s
}

// Run computes the first pixels of dst, which has those of the steps lo to hi-1, and returns their number.
// It stops near the edges of the input, and may overwrite later pixels.
func (s *Source) Run(dst []byte, start Position, lo, hi int, weights *[32][32][4]float32) (done int) {
	const block, load = 8, 16
	size := s.t.Bytes()
	pixel, n := s.bands*size, hi-lo
	if s.bands == 2 || (s.bands == 3 && size > 1) { // their routine writes four bands
		n--
	}
	lastOffset := (s.height-2)*s.stride + (s.width-1)*pixel - max(0, s.bands-4)*size - load
	if n < block || s.width < 2 || s.height < 2 || lastOffset < 0 {
		return 0
	}
	routine := vec.ByType(s.t, bandsBytesAVX2, bandsWordsAVX2, bandsShortsAVX2, bandsFloatsAVX2)
	if s.bands == 1 {
		routine = vec.ByType(s.t, greyBytesAVX2, greyWordsAVX2, greyShortsAVX2, greyFloatsAVX2)
	} else if pixel == 3 {
		routine = rgbBytesAVX2
	} else if size == 1 && s.bands == 4 {
		routine = rgbaBytesAVX2
	}
	run := func(first, blocks int) (left int) {
		for band := 0; band < s.bands; band += 4 {
			at := max(0, min(band, s.bands-4)) * size
			left = routine(&dst[first*pixel+at], vec.Add(s.first, at), &s.xs[lo+first], &s.ys[lo+first], &weights[0][0][0], blocks,
				int32(start[0]), int32(start[1]), int32(s.width-2), int32(s.height-2), int32(lastOffset), int32(pixel), int32(s.stride))
		}
		return left
	}

	_ = dst[(hi-lo)*pixel-1]
	left := run(0, n/block)
	if left == 0 && n%block > 0 && run(n-block, 1) == 0 { // it overlaps the block before
		return n
	}
	return (n/block - left) * block
}
