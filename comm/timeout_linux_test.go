//go:build !posix

package comm

import (
	"context"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// TestSuspendedLinkOutlastsItsTimeout checks that the kernel waits longer for a peer that does not
// read while the job is suspended.
func TestSuspendedLinkOutlastsItsTimeout(t *testing.T) {
	t.Parallel()
	for _, suspended := range []bool{false, true} {
		l, _ := tcpPair(t, TCP{UserTimeout: 300 * time.Millisecond})
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- l.WriteFrame(ctx, net.Buffers{make([]byte, 100<<20)}) }() // nobody reads this
		if suspended {
			if err := l.(*tcpLink).Suspend(true); err != nil {
				t.Fatal(err)
			}
		}
		var err error
		wait := time.Minute
		if suspended {
			wait = 3 * time.Second // ten timeouts
		}
		select {
		case err = <-ended:
		case <-time.After(wait):
		}
		if (err == nil) != suspended {
			t.Errorf("suspended %v: %v", suspended, err)
		}
		cancel()
		if suspended {
			<-ended
			if err := l.(*tcpLink).Suspend(false); err != nil {
				t.Error(err)
			}
			raw, _ := l.(*tcpLink).Conn.(*net.TCPConn).SyscallConn()
			// A timer of the link restores the timeout.
			for ms, deadline := 0, time.Now().Add(time.Minute); ms != 300; time.Sleep(10 * time.Millisecond) { // polling, because the timer reports nothing
				_ = raw.Control(func(fd uintptr) { ms, _ = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT) })
				if time.Now().After(deadline) {
					t.Fatalf("afterwards the timeout is %d ms", ms)
				}
			}
		}
	}
}
