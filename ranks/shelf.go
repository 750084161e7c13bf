package ranks

import (
	"fmt"
	"slices"
	"sync"

	"halorun/internal/scratch"
)

// shelf keeps segments of OUTPUT until their place in the file is known, in memory or in a scratch file.
// It is safe for concurrent use.
type shelf struct {
	mu       sync.Mutex
	segments map[int]shelved // by first row
	room     int64           // bytes of memory that are left
	heap     scratch.Heap
}

type shelved struct {
	bytes    []byte // nil if they are in the scratch file
	at, size int64
}

func newShelf(room int64, create scratch.Maker) *shelf {
	return &shelf{segments: make(map[int]shelved), room: room, heap: scratch.Heap{Make: create}}
}

// put keeps a copy of the segment that begins at row y.
func (s *shelf) put(y int, segment []byte) (err error) {
	s.drop(y)
	s.mu.Lock()
	defer s.mu.Unlock()
	e := shelved{size: int64(len(segment))}
	if e.size <= s.room {
		e.bytes, s.room = slices.Clone(segment), s.room-e.size
	} else if e.at, err = s.heap.Alloc(e.size); err == nil {
		_, err = s.heap.WriteAt(segment, e.at)
	}
	if err == nil {
		s.segments[y] = e
	}
	return err
}

// size returns the number of bytes of a segment.
func (s *shelf) size(y int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return int(s.segments[y].size)
}

// read appends a segment to dst, without its first skip bytes.
func (s *shelf) read(dst []byte, y, skip int) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, ok := s.segments[y]
	switch {
	case !ok:
		return nil, fmt.Errorf("the segment at row %d was not kept", y)
	case e.bytes != nil:
		return append(dst, e.bytes[skip:]...), nil
	}
	n := int(e.size) - skip
	dst = slices.Grow(dst, n)[:len(dst)+n]
	_, err := s.heap.ReadAt(dst[len(dst)-n:], e.at+int64(skip))
	return dst, err
}

// drop frees a segment, if there is one at row y.
func (s *shelf) drop(y int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e, ok := s.segments[y]; ok && e.bytes == nil {
		s.heap.Free(e.at, e.size)
	} else {
		s.room += e.size
	}
	delete(s.segments, y)
}

// close removes the scratch file. s may be nil.
func (s *shelf) close() {
	if s != nil {
		s.heap.Close()
	}
}
