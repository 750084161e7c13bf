// Package headtest connects a head.Store with its server within a test.
package headtest

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"halorun/internal/storage"
	"halorun/internal/storage/head"
)

// End is one end of a connection in memory.
type End struct {
	Messages, Bytes atomic.Int64 // that it has sent
	in, out         chan []byte
}

// Pipe returns the ends of a connection that holds no message: Send waits for Receive.
func Pipe() (a, b *End) {
	a = &End{in: make(chan []byte), out: make(chan []byte)}
	return a, &End{in: a.out, out: a.in}
}

// Send implements head.Conn.
func (e *End) Send(ctx context.Context, bufs ...[]byte) error {
	b := slices.Concat(bufs...)
	e.Messages.Add(1)
	e.Bytes.Add(int64(len(b)))
	select {
	case e.out <- b:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Receive implements head.Conn.
func (e *End) Receive(ctx context.Context, use func([]byte)) error {
	select {
	case b := <-e.in:
		if len(b) > head.MostMessage {
			return fmt.Errorf("a message of %d bytes", len(b))
		}
		use(b)
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Serve serves files until the test ends, and returns the two ends of the connection.
func Serve(t testing.TB, files storage.Store) (client, server *End) {
	client, server = Pipe()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := head.Serve(t.Context(), server, files); err != nil && t.Context().Err() == nil {
			t.Error(err)
		}
	}()
	t.Cleanup(func() { <-ended })
	return client, server
}
