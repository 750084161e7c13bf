package cascade

import (
	"slices"

	"halorun/internal/codec/pyramid"
	"halorun/internal/machine"
	"halorun/internal/scratch"
)

// sheet holds the rows of the chunk row that is being made. Those that do not fit into its memory are in a scratch
// file.
type sheet struct {
	budget int // bytes of memory
	create scratch.Maker
	memory []byte
	file   *scratch.File

	top, rowBytes, fit int // the first row; how many are in memory
	buffer             []byte
	view               [][]byte
}

// begin prepares for other rows.
func (s *sheet) begin(rows pyramid.Span, rowBytes int) {
	if s.memory == nil {
		s.memory = machine.Large(s.budget)
	}
	s.top, s.rowBytes, s.fit = rows.Lo, rowBytes, s.budget/rowBytes
}

// put copies whole rows, from y on.
func (s *sheet) put(y int, b []byte) (err error) {
	at, end := (y-s.top)*s.rowBytes, s.fit*s.rowBytes
	n := copy(s.memory[min(at, end):end], b)
	if n == len(b) {
		return nil
	}
	if s.file == nil {
		if s.file, err = scratch.New(s.create); err != nil {
			return err
		}
	}
	_, err = s.file.WriteAt(b[n:], int64(at+n-end))
	return err
}

// area returns the bytes from lo to hi-1 of some rows. They are valid until the next call.
func (s *sheet) area(rows pyramid.Span, lo, hi int) ([][]byte, error) {
	s.view = s.view[:0]
	s.buffer = slices.Grow(s.buffer[:0], rows.Intersect(pyramid.Span{Lo: s.top + s.fit, Hi: rows.Hi}).Len()*(hi-lo))
	free := s.buffer[:cap(s.buffer)]
	for i := rows.Lo - s.top; i < rows.Hi-s.top; i++ {
		if i < s.fit {
			s.view = append(s.view, s.memory[i*s.rowBytes:][lo:hi])
			continue
		}
		if _, err := s.file.ReadAt(free[:hi-lo], int64(i-s.fit)*int64(s.rowBytes)+int64(lo)); err != nil {
			return nil, err
		}
		s.view, free = append(s.view, free[:hi-lo]), free[hi-lo:]
	}
	return s.view, nil
}
