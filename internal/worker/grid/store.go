package grid

import (
	"sync"
	"sync/atomic"

	"halorun/internal/spill"
)

// store keeps blocks and their results. It allocates few different sizes, so that memory is used
// again, and works without a scratch file as long as memory lasts. It is safe for concurrent use.
type store struct {
	spill.Allocator
	most      int64       // the greatest limit, from Config.Memory
	unit      int         // the size of the largest batch; buffers have that capacity, or 1/2, 1/4, … of it
	lacksFile atomic.Bool // the scratch file could not be made
	adapting  sync.Mutex
}

// leastBytes is the limit beyond two batches while calls are costly, which means so slow that the
// scratch file adds little to their time.
const leastBytes = 2 << 20

// adapt sets the limit for calls that are costly or not.
func (s *store) adapt(costly bool) {
	s.adapting.Lock()
	defer s.adapting.Unlock()
	limit := s.most
	if costly && !s.lacksFile.Load() {
		limit = min(s.most, 2*int64(s.unit)+leastBytes)
	}
	s.SetLimit(limit)
}

// capacity returns how many bytes to allocate for a buffer of n bytes.
func (s *store) capacity(n int) int {
	c := max(s.unit, n)
	for c > 1 && c/2 >= n {
		c /= 2
	}
	return c
}

// buffer returns memory, even beyond the limit. Its content is undefined.
func (s *store) buffer(n int) []byte { return s.Buffer(s.capacity(n))[:n] }

// adopt counts other memory as a buffer.
func (s *store) adopt(b []byte) []byte {
	s.Count(int64(cap(b)))
	return b
}

// recycle takes a buffer back. It may be nil.
func (s *store) recycle(b []byte) { s.drop(spill.InMemory(b)) }

// drop frees a region. It may be the zero value.
func (s *store) drop(b spill.Region) {
	if c := cap(b.Memory); b.File == nil && c != s.capacity(c) { // no later buffer has its size
		s.Release(&b)
	} else {
		s.Free(b)
	}
}

// alloc returns a region whose content is undefined.
func (s *store) alloc(n int) (spill.Region, error) {
	c := int64(s.capacity(n))
	if !s.Fits(c) {
		if b, err := s.allocInFile(int64(n)); err == nil || !s.Fits(c) {
			return b, err
		}
	}
	return spill.InMemory(s.buffer(n)), nil
}

func (s *store) allocInFile(n int64) (spill.Region, error) {
	b, err := s.InFile(n)
	if err != nil {
		s.lacksFile.Store(true)
		s.adapt(false)
	}
	return b, err
}

// keep makes a region of a buffer.
func (s *store) keep(buffer []byte) (spill.Region, error) {
	b := spill.InMemory(buffer)
	if s.Fits(0) {
		return b, nil
	}
	return s.spill(b)
}

// spill moves a region to the scratch file. If that fails, the region stays in memory. It returns the error only if
// memory is over the limit.
func (s *store) spill(b spill.Region) (spill.Region, error) {
	if b.Memory == nil {
		return b, nil
	}
	moved, err := s.allocInFile(b.Size)
	if err == nil {
		err = moved.Write(0, b.Memory)
	}
	if err != nil && s.Fits(0) {
		return b, nil
	} else if err != nil {
		return b, err
	}
	s.recycle(b.Memory)
	return moved, nil
}

// use calls do with all bytes of a region.
func (s *store) use(b spill.Region, do func([]byte) error) error {
	var buffer []byte
	if b.Memory == nil {
		buffer = s.buffer(int(b.Size))
		defer s.recycle(buffer)
	}
	all, err := b.All(&buffer)
	if err != nil {
		return err
	}
	return do(all)
}
