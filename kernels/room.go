package kernels

import (
	"io"
	"slices"
	"sort"
)

// Room limits the memory of a decision. Rows that do not fit go to a scratch file. The zero Room
// has no limit.
type Room struct {
	Bytes   int64                   // memory for rows; a decision that needs more uses the scratch file
	Scratch func() (Scratch, error) // creates the scratch file; nil keeps all rows in memory
}

// Scratch is an empty file that is deleted when it is closed. Unwritten parts read as 0. It is safe
// for concurrent use.
type Scratch interface {
	io.ReaderAt
	io.WriterAt
	Close()
}

// holds reports whether n bytes of rows should stay in memory.
func (r Room) holds(n int64) bool { return r.Scratch == nil || n <= r.Bytes }

// runSet is a set of rows, stored as sorted runs with gaps between them. Its rows are numbered from
// the top.
type runSet struct {
	runs   []Rows
	starts []int // the number of each run's first row
	count  int   // number of rows
}

// newRunSet returns the set of all rows in runs.
func newRunSet(runs []Rows) runSet {
	s := runSet{runs: Merged(slices.Clone(runs))}
	for _, run := range s.runs {
		s.starts = append(s.starts, s.count)
		s.count += run.Len()
	}
	return s
}

// endingFrom returns the index of the first run whose Hi is at least y.
func (s runSet) endingFrom(y int) int {
	return sort.Search(len(s.runs), func(i int) bool { return s.runs[i].Hi >= y })
}

// has reports whether row y is in the set.
func (s runSet) has(y int) bool {
	i := s.endingFrom(y + 1)
	return i < len(s.runs) && s.runs[i].Lo <= y
}

// number returns the number of row y, which must be in the set.
func (s runSet) number(y int) int {
	i := s.endingFrom(y + 1)
	return s.starts[i] + y - s.runs[i].Lo
}

// rowFile stores the rows of a set, all of the same size, in a scratch file. Unwritten rows are 0.
type rowFile struct {
	runSet
	rowBytes int
	file     Scratch
}

func newRowFile(set runSet, rowBytes int, room Room) (*rowFile, error) {
	file, err := room.Scratch()
	if err != nil {
		return nil, err
	}
	if size := int64(set.count) * int64(rowBytes); size > 0 {
		if _, err := file.WriteAt([]byte{0}, size-1); err != nil { // extends the file to its full size, so that every row can be read
			file.Close()
			return nil, err
		}
	}
	return &rowFile{set, rowBytes, file}, nil
}

// offset returns the position of byte i of row y in the file.
func (f *rowFile) offset(y, i int) int64 { return int64(f.number(y))*int64(f.rowBytes) + int64(i) }

// read fills b from byte i of row y on, and from the following rows if b is longer.
func (f *rowFile) read(y, i int, b []byte) error {
	_, err := f.file.ReadAt(b, f.offset(y, i))
	return err
}

// write writes b from byte i of row y on, and to the following rows if b is longer.
func (f *rowFile) write(y, i int, b []byte) error {
	_, err := f.file.WriteAt(b, f.offset(y, i))
	return err
}
