package comm

import (
	"context"
	"io"
	"net"
)

// loop is the Link of a rank to itself: it reads its own frames. So such messages follow the same
// rules of order, window and waiting as all others.
type loop struct {
	*io.PipeReader
	in *io.PipeWriter
}

func newLoop() loop {
	out, in := io.Pipe()
	return loop{out, in}
}

// WriteFrame needs no context, since a link is read all the time.
func (l loop) WriteFrame(_ context.Context, parts net.Buffers) error {
	for _, part := range parts {
		if len(part) == 0 { // a pipe would turn it into an empty read
			continue
		}
		if _, err := l.in.Write(part); err != nil {
			return err
		}
	}
	return nil
}
