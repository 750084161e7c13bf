// Package spill keeps working data in memory up to a limit, and beyond it in a scratch file. An
// Allocator decides where a Region lies, and both kinds are read and written in the same way.
package spill

import (
	"io"

	"halorun/internal/rowbuf"
)

// File is a scratch file. It is safe for concurrent use.
type File interface {
	io.ReaderAt
	io.WriterAt
	Close()
}

// Region is Size bytes, which must be written before they are read. The zero value is empty.
type Region struct {
	Memory []byte // nil if the bytes are in File
	File   File
	At     int64 // the offset in File
	Size   int64
}

// InMemory returns the region that consists of b.
func InMemory(b []byte) Region { return Region{Memory: b, Size: int64(len(b))} }

// Draft returns memory in which to prepare n bytes for Write: the region's own, or else *buffer,
// which it resizes.
func (r Region) Draft(at int64, n int, buffer *[]byte) []byte {
	if r.File == nil {
		return r.Memory[at:][:n]
	}
	*buffer = rowbuf.Resized(*buffer, n)
	return *buffer
}

// Read returns n bytes in the region's own memory, or else in *buffer. Changes need Write.
func (r Region) Read(at int64, n int, buffer *[]byte) (b []byte, err error) {
	b = r.Draft(at, n, buffer)
	if r.File != nil && n > 0 {
		_, err = r.File.ReadAt(b, r.At+at)
	}
	return b, err
}

// All reads the whole region.
func (r Region) All(buffer *[]byte) ([]byte, error) { return r.Read(0, int(r.Size), buffer) }

// Write stores b, which may come from Read or Draft.
func (r Region) Write(at int64, b []byte) (err error) {
	switch {
	case len(b) == 0:
	case r.File != nil:
		_, err = r.File.WriteAt(b, r.At+at)
	case &r.Memory[at] != &b[0]:
		copy(r.Memory[at:], b)
	}
	return err
}

// Discard gives the disk's space of n bytes back, if the region lies in a file that can do that.
func (r Region) Discard(at, n int64) {
	if f, ok := r.File.(interface{ Discard(at, n int64) }); ok {
		f.Discard(r.At+at, n)
	}
}
