// Package scratchtest creates scratch files for tests, and counts those that are still open.
package scratchtest

import (
	"os"
	"sync"
	"testing"
)

// Files are the scratch files of a test.
type Files struct {
	dir  string
	mu   sync.Mutex
	made []*os.File
}

// New returns an empty list of files. The test deletes their folder at its end.
func New(t testing.TB) *Files { return &Files{dir: t.TempDir()} }

// Make is a scratch.Maker.
func (s *Files) Make() (*os.File, error) {
	f, err := os.CreateTemp(s.dir, "")
	if err != nil {
		return nil, err
	}
	s.Add(f)
	return f, os.Remove(f.Name())
}

// Add adds a file that the test created itself.
func (s *Files) Add(f *os.File) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.made = append(s.made, f)
}

// Made returns all files that were created.
func (s *Files) Made() []*os.File {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.made
}

// Open returns how many files are open.
func (s *Files) Open() (n int) {
	for _, f := range s.Made() {
		if _, err := f.Stat(); err == nil {
			n++
		}
	}
	return n
}
