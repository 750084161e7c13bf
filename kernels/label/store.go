package label

import (
	"io"
	"sync"
	"unsafe"

	"halorun/internal/machine"
)

// File is a scratch file. It is safe for concurrent use.
type File interface {
	io.ReaderAt
	io.WriterAt
	Close()
}

// store hands out regions: in memory up to a limit, and then in a scratch file.
type store struct {
	limit  int64
	create func() (File, error) // nil keeps all regions in memory

	mu   sync.Mutex
	file File
	used usage
}

type usage struct{ memory, file int64 }

// region is a part of a store. Its bytes must be written before they are read.
type region struct {
	memory   []byte
	file     File
	at, size int64
}

func (s *store) allocate(size int64) (r region, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.create == nil || size == 0 || s.used.memory+size <= s.limit {
		s.used.memory += size
		return region{memory: machine.Large(int(size)), size: size}, nil
	}
	if s.file == nil {
		file, err := s.create()
		if err != nil {
			return r, err
		}
		s.file = file
	}
	s.used.file += size
	return region{file: s.file, at: s.used.file - size, size: size}, nil
}

// keep returns a region with a copy of b.
func (s *store) keep(b []byte) (region, error) {
	r, err := s.allocate(int64(len(b)))
	if err != nil {
		return r, err
	}
	return r, r.write(0, b)
}

// read returns n bytes: the region's own memory, or else *buffer. Changes need write.
func (r region) read(at int64, n int, buffer *[]byte) ([]byte, error) {
	if r.file == nil {
		return r.memory[at:][:n], nil
	}
	*buffer = resized(*buffer, n)
	if n == 0 {
		return nil, nil
	}
	_, err := r.file.ReadAt(*buffer, r.at+at)
	return *buffer, err
}

func (r region) all(buffer *[]byte) ([]byte, error) { return r.read(0, int(r.size), buffer) }

func (r region) write(at int64, b []byte) (err error) {
	switch {
	case len(b) == 0:
	case r.file != nil:
		_, err = r.file.WriteAt(b, r.at+at)
	case &r.memory[at] != &b[0]:
		copy(r.memory[at:], b)
	}
	return err
}

// bytesOf is the inverse of dtype.View.
func bytesOf[T uint32 | uint64](s []T) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(s))), len(s)*int(unsafe.Sizeof(T(0))))
}
