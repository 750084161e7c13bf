package stitch

import (
	"math/bits"
	"slices"
	"unsafe"

	"halorun/internal/rowbuf"
	"halorun/kernels/label"
	"halorun/kernels/simd"
)

//go:generate sh ../_asm/generate kernels/stitch

// findChanges sets a bit for each pixel that differs from the one before it, which is 0 at both ends of the row. So dst
// has at least one bit more than the row has pixels.
func findChanges(dst []uint64, row []uint32) {
	const group = 8 // pixels of a byte
	clear(dst)
	some := func(lo, hi int, before uint32) {
		for x, v := range row[lo:hi] {
			dst[(lo+x)/64] |= (uint64(v^before) + 1<<32 - 1) >> 32 << ((lo + x) % 64)
			before = v
		}
	}
	done := min(group, len(row))
	some(0, done, 0)
	if simd.Uses(simd.AVX2) && len(row) >= 2*group {
		changesAVX2(&rowbuf.Bytes(dst)[1], &row[group], len(row)/group-1)
		done = len(row) / group * group
	}
	some(done, len(row), row[done-1])
	dst[len(row)/64] |= uint64(min(row[len(row)-1], 1)) << (len(row) % 64)
}

// appendRuns appends the runs of a row that are not 0. Its first pixel has the column left.
func appendRuns(dst []label.Span, row []uint32, changes []uint64, left uint32) []label.Span {
	n, lo := len(dst), 0
	dst = slices.Grow(dst, len(row)+1)[:n+len(row)+1]
	for i, word := range changes {
		for ; word != 0; word &= word - 1 {
			hi := 64*i + bits.TrailingZeros64(word)
			dst[n] = label.Span{Lo: left + uint32(lo), Hi: left + uint32(hi), Label: row[lo]}
			n += int(min(row[lo], uint32(hi), 1)) // the processor could not predict a branch
			lo = hi
		}
	}
	return dst[:n]
}

// paint writes runs into a row that is 0 from the first of them on. It writes whole steps and then clears the excess, since
// loops of unknown length cost more than stores.
func paint(row []uint32, spans []label.Span) {
	const step = 16 // pixels
	at := func(x uint32) *[step / 2]uint64 { return (*[step / 2]uint64)(unsafe.Pointer(&row[x])) }
	for _, s := range spans {
		if int(s.Hi)+step > len(row) {
			for x := s.Lo; x < s.Hi; x++ {
				row[x] = s.Label
			}
			continue
		}
		two := uint64(s.Label)<<32 | uint64(s.Label)
		for x := s.Lo; x < s.Hi; x += step {
			p := at(x)
			p[0], p[1], p[2], p[3], p[4], p[5], p[6], p[7] = two, two, two, two, two, two, two, two
		}
		*at(s.Hi) = [step / 2]uint64{}
	}
}
