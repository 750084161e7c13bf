package control

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// nowhere is a stream that accepts all data and contains none.
type nowhere struct{ bytes.Reader }

func (*nowhere) Write(b []byte) (int, error) { return len(b), nil }
func (*nowhere) Close() error                { return nil }

// Time counts as silence only while this process reads.
func TestWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := io.Pipe()
		defer there.Close()
		in := NewInbox(NewConn(here, &nowhere{}), func() int { return 1 })
		out := NewConn(io.NopCloser(strings.NewReader("")), there)
		var limit atomic.Int64
		limit.Store(int64(time.Second))
		done, expired := make(chan struct{}), make(chan time.Time, 1)
		go in.Run()
		go in.Watch(&limit, done, func() { expired <- time.Now() })
		defer close(done)
		for range 10 { // the other end sends messages
			time.Sleep(900 * time.Millisecond) // on synctest's clock, which takes no real time
			if err := out.Send(&Ping{}); err != nil {
				t.Fatal(err)
			}
			<-in.Messages
		}
		for range cap(in.Messages) + 1 { // the other end sends more than this one reads
			if err := out.Send(&Ping{}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Hour) // on synctest's clock
		select {
		case <-expired:
			t.Fatal("time without reading counted as silence")
		default:
		}
		for range cap(in.Messages) + 1 {
			<-in.Messages
		}
		limit.Store(0)
		time.Sleep(time.Hour) // on synctest's clock
		limit.Store(int64(time.Second))
		began := time.Now()
		if took := (<-expired).Sub(began); took < time.Second || took > 1200*time.Millisecond {
			t.Errorf("silence was noticed after %v", took)
		}
	})
}

func TestOverload(t *testing.T) {
	for runnable, want := range map[int]int{0: 1, 15: 1, 32: 4, 4500: 10} {
		if got := overload(runnable); got != want {
			t.Errorf("%d: %d, want %d", runnable, got, want)
		}
	}
}

// A reader that stops reading loses its stream, and the sender never blocks.
func TestOutboxOfOneWhoDoesNotRead(t *testing.T) {
	r, w := io.Pipe()
	conn := NewConn(r, w)
	o := NewOutbox(conn)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		o.Run()
	}()
	for range outboxSize + 2 { // one more message may be on its way
		o.Post(&Stop{})
	}
	<-ended
	if err := conn.Send(&Stop{}); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("send: %v; want a closed stream", err)
	}
}
