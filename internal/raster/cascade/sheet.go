package cascade

import (
	"slices"

	"halorun/internal/codec/pyramid"
	"halorun/internal/machine"
	"halorun/internal/rowset"
	"halorun/internal/scratch"
)

// sheet holds the same rows of some planes, plane after plane. Those that do not fit into its memory are in a scratch
// file.
type sheet struct {
	budget int // bytes of memory
	create scratch.Maker
	memory []byte
	file   *scratch.File

	first         int // plane
	rows, columns pyramid.Span
	live          rowset.Set // the columns with valid pixels; nil: all
	rowBytes, fit int        // the size of a row, and how many rows fit into memory
	buffer        []byte
	view          [][]byte
}

// begin prepares for other rows, of the planes from first on.
func (s *sheet) begin(first int, rows, columns pyramid.Span, pixelBytes int) {
	s.first, s.rows, s.columns, s.rowBytes = first, rows, columns, columns.Len()*pixelBytes
	s.fit = s.budget / s.rowBytes
}

// index returns the place of a row among all.
func (s *sheet) index(z, y int) int { return (z-s.first)*s.rows.Len() + y - s.rows.Lo }

// put copies whole rows of plane z, from y on.
func (s *sheet) put(z, y int, rows ...[]byte) error {
	return s.write(s.index(z, y)*s.rowBytes, rows...)
}

// putColumns stores a page of rows that have only some of the columns.
func (s *sheet) putColumns(z, y int, columns pyramid.Span, page []byte) error {
	if columns == s.columns {
		return s.put(z, y, page)
	}
	size := s.rowBytes / s.columns.Len()
	at := s.index(z, y)*s.rowBytes + (columns.Lo-s.columns.Lo)*size
	for row := range slices.Chunk(page, columns.Len()*size) {
		if err := s.write(at, row); err != nil {
			return err
		}
		at += s.rowBytes
	}
	return nil
}

// write copies bytes that follow each other, from an offset on.
func (s *sheet) write(at int, rows ...[]byte) error {
	if s.memory == nil && len(rows) > 0 {
		s.memory = machine.Large(s.budget)
	}
	end := s.fit * s.rowBytes
	s.buffer = s.buffer[:0] // single rows are not worth a system call
	for i, b := range rows {
		n := s.copyLive(at, b)
		s.buffer, at = append(s.buffer, b[n:]...), at+len(b)
		if len(s.buffer) >= pageBytes || len(s.buffer) > 0 && i == len(rows)-1 {
			if err := s.flush(int64(at - end - len(s.buffer))); err != nil {
				return err
			}
		}
	}
	return nil
}

// flush writes the buffer to the scratch file.
func (s *sheet) flush(at int64) (err error) {
	if s.file == nil {
		if s.file, err = scratch.New(s.create); err != nil {
			return err
		}
	}
	_, err = s.file.WriteAt(s.buffer, at)
	s.buffer = s.buffer[:0]
	return err
}

// area returns the bytes from lo to hi-1 of some rows, plane after plane. They are valid until the next call of area or put.
func (s *sheet) area(planes, rows pyramid.Span, lo, hi int) ([][]byte, error) {
	n, outside := hi-lo, 0
	for z := planes.Lo; z < planes.Hi; z++ {
		outside += min(rows.Len(), max(0, s.index(z, rows.Hi)-s.fit))
	}
	s.view, s.buffer = s.view[:0], slices.Grow(s.buffer[:0], outside*n)
	free := s.buffer[:outside*n]
	for z := planes.Lo; z < planes.Hi; z++ {
		i, end := s.index(z, rows.Lo), s.index(z, rows.Hi)
		for ; i < min(end, s.fit); i++ {
			s.view = append(s.view, s.memory[i*s.rowBytes:][lo:hi])
		}
		for count := 1; i < end; i += count {
			if n == s.rowBytes {
				count = end - i
			}
			if _, err := s.file.ReadAt(free[:count*n], int64(i-s.fit)*int64(s.rowBytes)+int64(lo)); err != nil {
				return nil, err
			}
			s.view, free = slices.AppendSeq(s.view, slices.Chunk(free[:count*n], n)), free[count*n:]
		}
	}
	return s.view, nil
}

// whole returns the given rows of some planes, with all columns of the sheet.
func (s *sheet) whole(planes, rows pyramid.Span) ([][]byte, error) {
	return s.area(planes, rows, 0, s.rowBytes)
}
