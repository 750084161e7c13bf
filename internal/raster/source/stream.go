package source

import (
	"sync"
	"sync/atomic"

	"halorun/internal/samples"
	"halorun/internal/scratch"
)

// Stream is a codec that decodes only from top to bottom.
type Stream interface {
	// ReadRows reads the next whole rows.
	ReadRows(dst [][]byte) error
	Close() error
}

// Streamed returns the source of such a codec. It opens another stream whenever it must go back. memory and mustFit
// are about all that reading takes, and the part of it that must fit into the Budget.
func (h *Header) Streamed(memory, mustFit Need, open func(Budget) (Stream, error)) *Decoder {
	c := &cursor{header: h, open: open}
	cost := Chunks{FromTop: true, WholeRows: true, Memory: memory, MustFit: mustFit}
	return &Decoder{Header: h, Cost: cost, Decode: c.read, Decoded: c.decoded.Load, free: c.close}
}

// StreamingCodec decodes from top to bottom. It may keep much of the image, and can use a scratch file for that.
type StreamingCodec[S Stream] interface {
	Keeps() bool
	Memory() int64
	Least() int64 // memory with a scratch file
	StreamIn(memory int64, create scratch.Maker) (S, error)
}

// StreamOf returns the source of such a codec.
func StreamOf[S Stream](h *Header, m StreamingCodec[S]) *Decoder {
	memory, mustFit := Need{m.Memory(), m.Least()}, Need{}
	if m.Keeps() || memory.Full > uncheckedBytes {
		mustFit = memory
	}
	return h.Streamed(memory, mustFit, func(b Budget) (Stream, error) { return m.StreamIn(b.Memory, b.Scratch) })
}

// SetStream completes the header of a format whose codec is a stream of stored samples, which takes some memory.
func (h *Header) SetStream(memory int64, open func(Budget) (Stream, error)) {
	h.Deliver = func(*samples.Step) (Source, error) {
		need := Need{memory, memory}
		return h.Streamed(need, need, open).Converted(), nil
	}
}

// cursor reads any rows from streams.
type cursor struct {
	header  *Header
	open    func(Budget) (Stream, error)
	decoded atomic.Int64

	mu     sync.Mutex
	stream Stream // nil before the first row, and after the last one
	next   int    // the row that the stream delivers next
}

func (c *cursor) read(b Box) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if b.Min.Y < c.next {
		c.rewind()
	}
	err := c.advance(b)
	if err != nil || c.next == c.header.Height {
		c.rewind()
	}
	return err
}

// advance reads rows that lie ahead.
func (c *cursor) advance(b Box) (err error) {
	defer Recover(&err)
	if c.stream == nil {
		stream, err := c.open(*c.header.Budget)
		if err != nil {
			return err
		}
		c.stream = stream
	}
	c.decoded.Add(int64((b.Max.Y - c.next) * b.Dx()))
	for ; c.next < b.Min.Y; c.next++ {
		if err := c.stream.ReadRows(b.Rows()[:1]); err != nil {
			return err
		}
	}
	c.next = b.Max.Y
	return c.stream.ReadRows(b.Rows())
}

// rewind closes the stream, so that the next read starts at the top.
func (c *cursor) rewind() {
	if c.stream != nil {
		_ = c.stream.Close() // nothing was written
	}
	c.stream, c.next = nil, 0
}

func (c *cursor) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rewind()
}
