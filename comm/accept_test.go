package comm_test

import (
	"context"
	"net/netip"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
)

// short is a TCP transport that at first has no file descriptors left for new connections.
type short struct {
	comm.TCP
	failures atomic.Int32
}

func (s *short) ListenFor(ctx context.Context, peers []netip.Addr) (comm.Listener, error) {
	ln, err := s.TCP.ListenFor(ctx, peers)
	return &shortListener{ln, s}, err
}

type shortListener struct {
	comm.Listener
	short *short
}

func (l *shortListener) Accept() (comm.Link, error) {
	if l.short.failures.Add(-1) >= 0 {
		return nil, syscall.EMFILE
	}
	return l.Listener.Accept()
}

// TestAcceptOutlastsLackOfDescriptors checks that ranks connect even if unknown peers use up all
// file descriptors for a while.
func TestAcceptOutlastsLackOfDescriptors(t *testing.T) {
	transport := &short{TCP: comm.TCP{Interface: "127.0.0.1"}}
	transport.failures.Store(20)
	commtest.Run(t, 3, commtest.Options{Config: func(c *comm.Config) { c.Transport = transport }},
		func(ctx context.Context, w *comm.World) error { return w.Barrier(ctx) })
	if left := transport.failures.Load(); left >= 0 {
		t.Errorf("%d failures were not met", left+1)
	}
}

// slowDialer is a transport that counts connections and delays their handshakes.
type slowDialer struct {
	commtest.Memory
	dials atomic.Int32
}

func (s *slowDialer) Dial(ctx context.Context, addr string) (comm.Link, error) {
	s.dials.Add(1)
	c, err := s.Memory.Dial(ctx, addr)
	time.Sleep(time.Second) // in synctest's fake time
	return c, err
}

// TestRanksDoNotDisplaceEachOther checks that no handshake is ended when more ranks dial at once
// than the limit for unknown peers allows.
func TestRanksDoNotDisplaceEachOther(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // with more, the race detector may crash: go.dev/issue/78156
	synctest.Test(t, func(t *testing.T) {
		const size = 70
		transport := new(slowDialer)
		config := func(c *comm.Config) { c.Transport, c.NoEncrypt = transport, true }
		commtest.Run(t, size, commtest.Options{Config: config},
			func(ctx context.Context, w *comm.World) error { return w.Barrier(ctx) })
		if got, want := transport.dials.Load(), int32(size*(size-1)/2); got != want {
			t.Errorf("%d connections, want %d: one for each pair of ranks", got, want)
		}
	})
}
