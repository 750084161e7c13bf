// Package store keeps the bytes of a decision: in memory up to a limit, and then in a scratch file.
package store

import (
	"io"
	"sync"

	"halorun/internal/machine"
	"halorun/internal/rowbuf"
)

// File is a scratch file. It is safe for concurrent use.
type File interface {
	io.ReaderAt
	io.WriterAt
	Close()
}

// Store hands out regions. It is safe for concurrent use.
type Store struct {
	Limit  int64
	Create func() (File, error) // nil keeps all regions in memory

	mu          sync.Mutex
	file        File
	memory, end int64 // the used bytes of the limit and of the file
}

// Region is a part of a Store. Its bytes must be written before they are read.
type Region struct {
	memory   []byte
	file     File
	at, size int64
}

// Allocate returns a new region.
func (s *Store) Allocate(size int64) (r Region, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Create == nil || size == 0 || s.memory+size <= s.Limit {
		s.memory += size
		return Region{memory: machine.Large(int(size)), size: size}, nil
	}
	if s.file == nil {
		file, err := s.Create()
		if err != nil {
			return r, err
		}
		s.file = file
	}
	s.end += size
	return Region{file: s.file, at: s.end - size, size: size}, nil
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
	s.memory -= int64(len(r.memory))
	*r = Region{}
}

// Rewind gives up all regions but the first. The caller's own memory counts towards the limit.
func (s *Store) Rewind(first Region, own int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.memory, s.end = own+int64(len(first.memory)), first.size-int64(len(first.memory))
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

// Size returns the region's bytes.
func (r Region) Size() int64 { return r.size }

// Read returns n bytes: the region's own memory, or else *buffer. Changes need Write.
func (r Region) Read(at int64, n int, buffer *[]byte) ([]byte, error) {
	if r.file == nil {
		return r.memory[at:][:n], nil
	}
	*buffer = rowbuf.Resized(*buffer, n)
	if n == 0 {
		return nil, nil
	}
	_, err := r.file.ReadAt(*buffer, r.at+at)
	return *buffer, err
}

// All is Read for the whole region.
func (r Region) All(buffer *[]byte) ([]byte, error) { return r.Read(0, int(r.size), buffer) }

// Draft is All for a region whose bytes are not written yet.
func (r Region) Draft(buffer *[]byte) []byte {
	if r.file == nil {
		return r.memory
	}
	*buffer = rowbuf.Resized(*buffer, int(r.size))
	return *buffer
}

// Write stores b, which may come from Read or Draft.
func (r Region) Write(at int64, b []byte) (err error) {
	switch {
	case len(b) == 0:
	case r.file != nil:
		_, err = r.file.WriteAt(b, r.at+at)
	case &r.memory[at] != &b[0]:
		copy(r.memory[at:], b)
	}
	return err
}
