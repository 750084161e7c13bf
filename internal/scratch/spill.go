package scratch

import (
	"fmt"
	"slices"
	"sync"

	"halorun/internal/spill"
)

// Spill keeps bytes under a number, in memory or in a scratch file. It is safe for concurrent use.
type Spill struct {
	mu      sync.Mutex
	entries map[int]spill.Region
	budget  int64 // bytes of memory that are left
	// spare has the memory of dropped entries, which still counts as used. As garbage it would double the heap.
	spare [][]byte
	heap  Heap
}

// NewSpill returns a Spill that uses at most budget bytes of memory.
func NewSpill(budget int64, create Maker) *Spill {
	return &Spill{entries: make(map[int]spill.Region), budget: budget, heap: Heap{Make: create}}
}

// Put keeps a copy of b.
func (s *Spill) Put(number int, b []byte) (err error) {
	s.Drop(number)
	s.mu.Lock()
	defer s.mu.Unlock()
	e := spill.InMemory(s.take(len(b)))
	if e.Memory == nil {
		e, err = s.heap.Region(int64(len(b)))
	}
	if err == nil {
		err = e.Write(0, b)
	}
	if err == nil {
		s.entries[number] = e
	}
	return err
}

// mostSpares keeps the search for memory short.
const mostSpares = 256

// take returns n bytes of memory, or nil if there is no room.
func (s *Spill) take(n int) []byte {
	if i := slices.IndexFunc(s.spare, func(b []byte) bool { return n <= cap(b) && cap(b) <= n+n/2 }); i >= 0 {
		b := s.spare[i]
		s.spare = slices.Delete(s.spare, i, i+1)
		return b[:n]
	}
	for int64(n) > s.budget && len(s.spare) > 0 {
		s.discardSpare()
	}
	if int64(n) > s.budget {
		return nil
	}
	s.budget -= int64(n)
	return make([]byte, n)
}

func (s *Spill) discardSpare() {
	s.budget += int64(cap(s.spare[0]))
	s.spare = slices.Delete(s.spare, 0, 1)
}

// Size returns the number of bytes of an entry.
func (s *Spill) Size(number int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return int(s.entries[number].Size)
}

// Read appends an entry to dst, without its first skip bytes.
func (s *Spill) Read(dst []byte, number, skip int) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, ok := s.entries[number]
	switch {
	case !ok:
		return nil, fmt.Errorf("part %d of the result was not kept", number)
	case e.Memory != nil:
		return append(dst, e.Memory[skip:]...), nil
	}
	n := int(e.Size) - skip
	dst = slices.Grow(dst, n)[:len(dst)+n]
	_, err := e.File.ReadAt(dst[len(dst)-n:], e.At+int64(skip))
	return dst, err
}

// View returns an entry without copying it, unless it must be read into the buffer. The caller must not change the
// result, which is valid until the entry is dropped.
func (s *Spill) View(buffer *[]byte, number int) (b []byte, err error) {
	s.mu.Lock()
	b = s.entries[number].Memory
	s.mu.Unlock()
	if b != nil {
		return b, nil
	}
	*buffer, err = s.Read((*buffer)[:0], number, 0)
	return *buffer, err
}

// Drop frees an entry, if there is one.
func (s *Spill) Drop(number int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e, ok := s.entries[number]; ok && e.Memory == nil {
		s.heap.Discard(e.At, e.Size) // the bytes may have moved to another file
		s.heap.Free(e.At, e.Size)
	} else if ok {
		if s.spare = append(s.spare, e.Memory); len(s.spare) > mostSpares {
			s.discardSpare()
		}
	}
	delete(s.entries, number)
}

// Close removes the scratch file. s may be nil.
func (s *Spill) Close() {
	if s != nil {
		s.heap.Close()
	}
}
