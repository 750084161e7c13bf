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
	space   spill.Allocator
}

// NewSpill returns a Spill that uses at most budget bytes of memory.
func NewSpill(budget int64, create Maker) *Spill {
	return &Spill{entries: make(map[int]spill.Region), space: spill.Allocator{Limit: budget, Create: ForAllocator(create)}}
}

// Put keeps a copy of b.
func (s *Spill) Put(number int, b []byte) error {
	s.Drop(number)
	e, err := s.space.Keep(b)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.entries[number] = e
	return nil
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
	case e.File == nil:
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
	e := s.entries[number]
	e.Discard(0, e.Size) // the bytes may have moved to another file
	s.space.Free(e)
	delete(s.entries, number)
}

// Close removes the scratch file. s may be nil.
func (s *Spill) Close() {
	if s != nil {
		s.space.Close()
	}
}
