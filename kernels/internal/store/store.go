// Package store keeps the working data of operations that need a whole image, such as labelling: in
// memory up to a limit, and then in a scratch file.
package store

import (
	"sync"

	"halorun/internal/machine"
	"halorun/internal/spill"
)

// File is the scratch file of a Store.
type File = spill.File

// Store hands out regions. It is safe for concurrent use.
type Store struct {
	Limit  int64
	Create func() (File, error) // nil keeps all regions in memory

	mu          sync.Mutex
	file        File
	memory, end int64 // the used bytes of the limit and of the file
}

// Region is a part of a Store.
type Region = spill.Region

// Allocate returns a new region.
func (s *Store) Allocate(size int64) (r Region, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Create == nil || size == 0 || s.memory+size <= s.Limit {
		s.memory += size
		return spill.InMemory(machine.Large(int(size))), nil
	}
	if s.file == nil {
		file, err := s.Create()
		if err != nil {
			return r, err
		}
		s.file = file
	}
	s.end += size
	return Region{File: s.file, At: s.end - size, Size: size}, nil
}

// Keep returns a region with a copy of b.
func (s *Store) Keep(b []byte) (Region, error) {
	r, err := s.Allocate(int64(len(b)))
	if err != nil {
		return r, err
	}
	return r, r.Write(0, b)
}

// Release empties a region, so that others can have its memory.
func (s *Store) Release(r *Region) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.memory -= int64(len(r.Memory))
	*r = Region{}
}

// Rewind gives up all regions but the first. The caller's own memory counts towards the limit.
func (s *Store) Rewind(first Region, own int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.memory, s.end = own+int64(len(first.Memory)), first.Size-int64(len(first.Memory))
}

// Bytes returns the memory in use.
func (s *Store) Bytes() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.memory
}

// Close releases the scratch file.
func (s *Store) Close() {
	if s.file != nil {
		s.file.Close()
	}
}
