package jpeg2000

import (
	"errors"
	"io"
	"slices"
	"sort"
)

// span is the bytes of the file from at to end-1.
type span struct{ at, end int64 }

func (s span) len() int64 { return s.end - s.at }

// source gives the bytes of a file, from memory where it holds them.
type source struct {
	r    io.ReaderAt
	held []heldBytes // in the order of the file
}

type heldBytes struct {
	at   int64
	data []byte
}

// from returns the bytes in memory from a position on, if there are any.
func (s *source) from(at int64) []byte {
	i := sort.Search(len(s.held), func(i int) bool { return s.held[i].at+int64(len(s.held[i].data)) > at })
	if i == len(s.held) || s.held[i].at > at {
		return nil
	}
	return s.held[i].data[at-s.held[i].at:]
}

// append appends bytes of the file to dst.
func (s *source) append(dst []byte, part span) ([]byte, error) {
	n := int(part.len())
	held := s.from(part.at)
	if len(held) >= n {
		return append(dst, held[:n]...), nil
	}
	dst = slices.Grow(dst, n)
	got, err := s.r.ReadAt(dst[len(dst):len(dst)+n], part.at)
	switch {
	case got == n:
		return dst[:len(dst)+n], nil
	case err == nil || errors.Is(err, io.EOF):
		return dst, errShort
	}
	return dst, err
}

// A cursor reads little at first, since headers are short and the data after them may not be needed.
const (
	leastWindow = 128
	mostWindow  = 32 << 10
)

// cursor reads a span in sequence. After an error it gives zeros.
type cursor struct {
	span   // that is left
	src    *source
	ahead  []byte // the first bytes of the span
	window []byte
	filled int64 // where the window ends
	err    error
}

func (s *source) cursor(part span) *cursor { return &cursor{span: part, src: s} }

// over returns a cursor for bytes in memory.
func over(data []byte) *cursor { return &cursor{span: span{0, int64(len(data))}, ahead: data} }

func (c *cursor) fail(err error) {
	if c.err == nil {
		c.err = err
	}
	c.ahead = nil
}

// fill makes n bytes available, and reports whether that worked.
func (c *cursor) fill(n int) bool {
	if len(c.ahead) >= n {
		return true
	}
	if c.err != nil || c.len() < int64(n) {
		c.fail(errShort)
		return false
	}
	held := c.src.from(c.at)
	if len(held) >= n {
		c.ahead = held[:min(int64(len(held)), c.len())]
		return true
	}
	size := leastWindow
	if c.at < c.filled+leastWindow {
		size = min(max(size, 2*len(c.window)), mostWindow)
	}
	c.filled = min(c.at+int64(max(size, n)), c.end)
	window, err := c.src.append(append(c.window[:0], c.ahead...), span{c.at + int64(len(c.ahead)), c.filled})
	c.window, c.ahead = window, window
	if err != nil {
		c.fail(err)
	}
	return err == nil
}

func (c *cursor) skip(n int64) {
	if n > c.len() {
		c.fail(errShort)
		return
	}
	c.at, c.ahead = c.at+n, c.ahead[min(n, int64(len(c.ahead))):]
}

// take returns the next bytes, or nil. They are valid until the next call.
func (c *cursor) take(n int) []byte {
	if !c.fill(n) {
		return nil
	}
	data := c.ahead[:n]
	c.skip(int64(n))
	return data
}

// number reads a big-endian number of n bytes.
func (c *cursor) number(n int) (v int) {
	for _, b := range c.take(n) {
		v = v<<8 | int(b)
	}
	return v
}

// skipMarker skips the given marker, and reports whether it was next.
func (c *cursor) skipMarker(marker int) bool {
	if c.len() < 2 || !c.fill(2) || int(c.ahead[0])<<8|int(c.ahead[1]) != marker {
		return false
	}
	c.skip(2)
	return true
}
