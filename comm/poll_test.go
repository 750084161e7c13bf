package comm

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"
)

func TestPollingReadsLikeAnyRead(t *testing.T) {
	for _, limit := range []time.Duration{0, time.Nanosecond, 50 * time.Millisecond} {
		for _, end := range []error{io.EOF, syscall.ECONNRESET} {
			ours, theirs := tcpPair(t, TCP{})
			setPoll(ours, limit)
			b := make([]byte, 1)
			for i := range byte(20) {
				go theirs.WriteFrame(t.Context(), net.Buffers{{i}})
				if n, err := ours.Read(b); n != 1 || err != nil || b[0] != i {
					t.Fatalf("polling for %v: byte %d is %v: %d, %v", limit, i, b, n, err)
				}
			}

			if end == syscall.ECONNRESET {
				theirs.(*tcpLink).Conn.(*net.TCPConn).SetLinger(0)
			}
			theirs.Close()
			if _, err := ours.Read(b); !errors.Is(err, end) {
				t.Errorf("polling for %v: %v, want %v", limit, err, end)
			}
		}
	}
}

func TestPollingBacksOff(t *testing.T) {
	ours, theirs := tcpPair(t, TCP{})
	l := ours.(*tcpLink)
	setPoll(&tlsLink{Link: l}, time.Nanosecond)
	raw, err := l.Conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	b := make([]byte, 1)
	for range 20 {
		raw.Control(func(fd uintptr) { l.poller.read(int(fd), b) })
	}

	theirs.Close()
	l.Read(b)
	if l.poller.skips != mostSkips-1 {
		t.Errorf("after many polls in vain and one read, %d reads will skip polling", l.poller.skips)
	}
}
