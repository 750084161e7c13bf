package storage

import "context"

// File is an Object with the context of all its reads, for code that takes an io.ReaderAt. A decoder may
// remember a failed read, so the context should last as long as the decoder is used.
type File struct {
	Context context.Context
	Object
}

// Open opens an object as a File.
func Open(ctx context.Context, s Store, name string) (File, error) {
	o, err := s.Open(ctx, name)
	return File{ctx, o}, err
}

// Stat describes the object.
func (f File) Stat() (Info, error) { return f.Object.Stat(f.Context) }

// ReadAt implements io.ReaderAt.
func (f File) ReadAt(b []byte, at int64) (int, error) { return f.Object.ReadAt(f.Context, at, b) }

// Cursor is a Writer with the context of all its writes, for code that takes an io.Writer or io.WriterAt.
type Cursor struct {
	Context context.Context
	Writer
	At int64 // where Write continues
}

// WriteAt implements io.WriterAt.
func (c *Cursor) WriteAt(b []byte, at int64) (int, error) {
	if err := c.Writer.WriteAt(c.Context, at, b); err != nil {
		return 0, err
	}
	return len(b), nil
}

// Write implements io.Writer.
func (c *Cursor) Write(b []byte) (int, error) {
	n, err := c.WriteAt(b, c.At)
	c.At += int64(n)
	return n, err
}
