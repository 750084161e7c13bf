package convolve

import (
	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
	"halorun/kernels/orient"
)

// Strips cuts rows into parts for which a filter's rows stay in the cache. A buffer holds the
// numbers of one part of a row, and those of reach pixels on each side.
type Strips struct {
	width, bands, reach int
	pixels              int // of a strip
	pad                 int // numbers in a buffer before those of the strip
	samples, numbers    dtype.Type
}

// BufferBytes returns the size of a buffer. It ends with a spare unit.
func (s *Strips) BufferBytes() int {
	return vec.Stride((min(s.pixels, s.width)*s.bands + 2*s.pad + 2*StripUnit) * s.numbers.Bytes())
}

func (s *Strips) buffers(n int) (rows [][]byte) {
	for all := vec.Aligned(n * s.BufferBytes()); len(all) > 0; all = all[s.BufferBytes():] {
		rows = append(rows, all[:s.BufferBytes()])
	}
	return rows
}

// all iterates over the strips.
func (s *Strips) all(yield func(rowPart) bool) {
	for n, lo := s.width*s.bands, 0; lo < n; lo += s.pixels * s.bands {
		hi := min(lo+s.pixels*s.bands, n)
		if !yield(rowPart{lo, hi, max(0, lo-s.pad), min(n, hi+s.pad)}) {
			return
		}
	}
}

// beside returns the index in a buffer of the numbers that lie dx pixels right of the strip's first.
func (s *Strips) beside(dx int) int { return s.pad + dx*s.bands }

// inside returns the part of a buffer that begins with the strip's input.
func (s *Strips) inside(buffer []byte, p rowPart) []byte {
	return buffer[(s.pad+p.from-p.lo)*s.numbers.Bytes():]
}

// mirror completes a buffer with the numbers beyond the image.
func (s *Strips) mirror(buffer []byte, p rowPart) {
	size, first := s.numbers.Bytes(), p.lo/s.bands
	for _, outside := range [...]vec.Span{{Lo: first - s.reach, Hi: 0}, {Lo: s.width, Hi: p.hi/s.bands + s.reach}} {
		// The pixels outside are runs of those inside, alternately backwards and forwards.
		for x, n := outside.Lo, 0; x < outside.Hi; x += n {
			from, at := vec.Reflect(x, s.width), func(x int) []byte { return buffer[s.beside(x-first)*size:] }
			if vec.Reflect(x+1, s.width) < from {
				n = min(from+1, outside.Hi-x)
				orient.Mirror(at(x)[:n*s.bands*size], at(from+1-n), s.bands*size)
			} else {
				n = min(s.width-from, outside.Hi-x)
				copy(at(x)[:n*s.bands*size], at(from))
			}
		}
	}
}

// upcoming returns the strip in row y of the input or the result, if there is such a row.
func (s *Strips) upcoming(rows [][]byte, y int, p rowPart) Upcoming {
	if y >= len(rows) {
		return Upcoming{}
	}
	return Upcoming{rows[y][p.from*s.samples.Bytes():], s.samples.Bytes()}
}

// rowPart is the part of a row in a strip, in samples.
type rowPart struct {
	lo, hi   int // of the result
	from, to int // of the input
}

// StripUnit is a multiple of the numbers in a vector.
const StripUnit = 16

// StripUnits rounds n up to a multiple of StripUnit.
func StripUnits(n int) int { return (n + StripUnit - 1) &^ (StripUnit - 1) }

// NewStrips divides a row evenly into strips of up to about length samples or the given number of
// pixels, whichever is wider.
func NewStrips(in vec.Shape, samples, numbers dtype.Type, reach, length, pixels int) Strips {
	bands := in.Channels / samples.Bytes()
	count := (in.Width-1)/max(length/bands, pixels, 1) + 1
	return Strips{in.Width, bands, reach, StripUnits((in.Width + count - 1) / count), StripUnits(reach * bands), samples, numbers}
}
