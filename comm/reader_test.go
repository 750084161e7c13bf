package comm

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// piped is a link whose reads can be interrupted.
type piped struct{ net.Conn }

func (p piped) WriteFrame(_ context.Context, parts net.Buffers) error {
	_, err := parts.WriteTo(io.Discard)
	return err
}

// TestCallStopsReading cancels a call after each byte of a frame that it reads for another tag. The
// call must end, and the message must still arrive whole.
func TestCallStopsReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{Size: 2, Key: make([]byte, minKey), Bootstrap: noBootstrap{}}
		if err := cfg.setDefaults(); err != nil {
			t.Fatal(err)
		}
		ours, peer := net.Pipe()
		w := newWorld(cfg)
		l := newLink(w, 1)
		w.links[1] = l
		l.attach(piped{ours})
		defer w.Abandon()
		const text = "a message"
		frame := append(make([]byte, headerSize), text...)
		header{kind: kindEager, source: 1, tag: 1, length: uint32(len(text)), size: uint64(len(text))}.put(frame)
		recv := func(rest []byte) {
			go func() { synctest.Wait(); peer.Write(rest) }()
			if b, err := w.RecvBytes(t.Context(), 1, 1, 99); err != nil || !bytes.Equal(b, []byte(text)) {
				t.Fatalf("%q, %v", b, err)
			}
			synctest.Wait()
		}
		recv(frame)
		for cut := range len(frame) {
			if !l.unread {
				t.Fatal("the reader goroutine has not paused")
			}
			ctx, cancel := context.WithCancel(t.Context())
			go func() { peer.Write(frame[:cut]); synctest.Wait(); cancel() }()
			if _, err := w.Recv(ctx, 1, 2); !errors.Is(err, context.Canceled) {
				t.Fatalf("after %d bytes: %v", cut, err)
			}
			recv(frame[cut:])
		}
		// Without a call, the reader goroutine takes over. A pipe's Write returns only after the read.
		began := time.Now()
		peer.Write(frame)
		if time.Since(began) != readerPause {
			t.Errorf("nobody read for %v", time.Since(began))
		}
	})
}
