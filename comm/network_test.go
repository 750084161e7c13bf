package comm_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/internal/netstack"
)

// fakeNet has hosts whose sockets are in memory. Any call of their kernel or Bootstrap can fail.
type fakeNet struct {
	hosts []*fakeHost

	mu        sync.Mutex // also for hosts and sockets
	listeners map[string]*fakeListener
	open      int // sockets
}

// onNetwork runs a test in fake time, and checks that it leaves no socket open.
func onNetwork(t *testing.T, hosts int, test func(*testing.T, *fakeNet)) {
	synctest.Test(t, func(t *testing.T) {
		n := &fakeNet{listeners: make(map[string]*fakeListener)}
		board := commtest.NewBootstrap(hosts)
		for i := range hosts {
			n.hosts = append(n.hosts, &fakeHost{
				net: n, board: board, addrs: []netip.Addr{netip.AddrFrom4([4]byte{192, 0, 2, byte(i + 1)})},
				calls: make(map[string]int),
			})
		}
		test(t, n)
		synctest.Wait()
		if n.open != 0 {
			t.Errorf("%d sockets are still open", n.open)
		}
	})
}

// options put each rank on its host.
func (n *fakeNet) options(changes ...func(*comm.Config)) commtest.Options {
	return commtest.Options{Timeout: time.Hour, Config: func(c *comm.Config) {
		c.Transport, c.Bootstrap = n.hosts[c.Rank].tcp(), n.hosts[c.Rank]
		for _, change := range changes {
			change(c)
		}
	}}
}

func sparse(c *comm.Config)    { c.Sparse = true }
func encrypted(c *comm.Config) { c.NoEncrypt = false }

// each calls f for all ranks at once.
func (n *fakeNet) each(f func(comm.Config) error, changes ...func(*comm.Config)) []error {
	var names []string
	for i := range n.hosts {
		names = append(names, fmt.Sprint("host", i))
	}
	errs := make([]error, len(names))
	var ranks sync.WaitGroup
	for rank := range names {
		cfg := comm.Config{Rank: rank, Size: len(names), Hosts: names, Key: make([]byte, 16), NoEncrypt: true}
		n.options(changes...).Config(&cfg)
		ranks.Go(func() { errs[rank] = f(cfg) })
	}
	ranks.Wait()
	return errs
}

// join returns the worlds of all ranks, and a function that abandons them.
func (n *fakeNet) join(t *testing.T, changes ...func(*comm.Config)) ([]*comm.World, func()) {
	worlds := make([]*comm.World, len(n.hosts))
	join := func(c comm.Config) (err error) {
		worlds[c.Rank], err = comm.Join(t.Context(), c)
		return err
	}
	for _, err := range n.each(join, changes...) {
		if err != nil {
			t.Fatal(err)
		}
	}
	synctest.Wait()
	return worlds, func() {
		for _, w := range worlds {
			w.Abandon()
		}
	}
}

type fakeHost struct {
	net   *fakeNet
	board comm.Bootstrap
	addrs []netip.Addr

	calls     map[string]int
	fault     func(call string, k int) error
	timeout   time.Duration // the last that was set
	keepAlive net.KeepAliveConfig
}

func (h *fakeHost) tcp() comm.TCP {
	return comm.TCP{Stack: h, Ports: comm.PortRange{First: 7, Last: 7}}
}

// intercept lets f decide the result of each call from now on. k counts the calls of one name from 1.
func (h *fakeHost) intercept(f func(call string, k int) error) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	clear(h.calls)
	h.fault = f
}

const always = 0

// fail makes the k-th call of a name from now on fail, or all of them.
func (h *fakeHost) fail(call string, k int, err error) {
	h.intercept(func(name string, i int) error {
		if name == call && (i == k || k == always) {
			return err
		}
		return nil
	})
}

func (h *fakeHost) count(call string) int {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	return h.calls[call]
}

func (h *fakeHost) timeouts() (time.Duration, net.KeepAliveConfig) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	return h.timeout, h.keepAlive
}

func (h *fakeHost) enter(call string) error {
	h.net.mu.Lock()
	h.calls[call]++
	k, fault := h.calls[call], h.fault
	h.net.mu.Unlock()
	if fault == nil {
		return nil
	}
	return fault(call, k)
}

// locked runs f under the network's lock, unless the call fails.
func (h *fakeHost) locked(call string, f func() error) error {
	if err := h.enter(call); err != nil {
		return err
	}
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	return f()
}

func (h *fakeHost) Put(ctx context.Context, key string, value []byte) error {
	return h.locked("put", func() error { return h.board.Put(ctx, key, value) })
}

func (h *fakeHost) Fence(ctx context.Context) error {
	if err := h.enter("fence"); err != nil {
		return err
	}
	return h.board.Fence(ctx)
}

func (h *fakeHost) Get(ctx context.Context, key string) ([]byte, error) {
	if err := h.enter("get"); err != nil {
		return nil, err
	}
	return h.board.Get(ctx, key)
}

func (h *fakeHost) Addresses() (own []netstack.Address, _ error) {
	for _, a := range h.addrs {
		own = append(own, netstack.Address{Addr: a, Interface: "eth0"})
	}
	return own, h.enter("addresses")
}

func (h *fakeHost) Source(string) (netip.Addr, error) { return h.addrs[0], h.enter("source") }

func (h *fakeHost) SetUserTimeout(_ netstack.Conn, timeout time.Duration) error {
	return h.locked("timeout", func() error { h.timeout = timeout; return nil })
}

func (h *fakeHost) Listen(_ context.Context, addr string) (net.Listener, error) {
	// No real socket has such an address.
	l := &fakeListener{host: h, addr: "fake:" + addr, queue: make(chan *fakeConn), closed: make(chan struct{})}
	return l, h.locked("listen", func() error {
		if h.net.listeners[l.addr] != nil {
			return syscall.EADDRINUSE
		}
		h.net.listeners[l.addr] = l
		h.net.open++
		return nil
	})
}

func (h *fakeHost) Dial(ctx context.Context, addr string) (net.Conn, error) {
	var l *fakeListener
	err := h.locked("dial", func() error {
		if l = h.net.listeners[addr]; l == nil {
			return syscall.ECONNREFUSED
		}
		h.net.open += 2
		return nil
	})
	if err != nil {
		return nil, err
	}

	ours := &fakeConn{host: h, changed: sync.NewCond(&h.net.mu)}
	ours.peer = &fakeConn{host: l.host, changed: ours.changed, peer: ours}
	select {
	case l.queue <- ours.peer:
		return ours, nil
	case <-l.closed:
		err = syscall.ECONNREFUSED
	case <-ctx.Done():
		err = ctx.Err()
	}
	ours.Close()
	ours.peer.Close()
	return nil, err
}

type fakeListener struct {
	host   *fakeHost
	addr   string
	queue  chan *fakeConn
	closed chan struct{}
}

func (l *fakeListener) Addr() net.Addr { return &net.UnixAddr{Name: l.addr} }

func (l *fakeListener) Accept() (net.Conn, error) {
	if err := l.host.enter("accept"); err != nil {
		return nil, err
	}
	select {
	case c := <-l.queue:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *fakeListener) Close() error {
	return l.host.locked("close", func() error {
		close(l.closed)
		delete(l.host.net.listeners, l.addr)
		l.host.net.open--
		return nil
	})
}

// fakeConn is a socket whose writes never block. Any read deadline counts as past.
type fakeConn struct {
	net.Conn
	host    *fakeHost
	peer    *fakeConn
	changed *sync.Cond

	in                  bytes.Buffer
	closed, interrupted bool
}

func (c *fakeConn) Read(b []byte) (n int, err error) {
	err = c.host.locked("read", func() error {
		for ; ; c.changed.Wait() {
			switch {
			case c.closed:
				return net.ErrClosed
			case c.interrupted:
				return os.ErrDeadlineExceeded
			case c.in.Len() > 0:
				n, _ = c.in.Read(b)
				return nil
			case c.peer.closed:
				return io.EOF
			}
		}
	})
	return n, err
}

func (c *fakeConn) Write(b []byte) (n int, err error) {
	defer c.changed.Broadcast()
	err = c.host.locked("write", func() error {
		if c.closed {
			return net.ErrClosed
		}
		n, _ = c.peer.in.Write(b)
		return nil
	})
	return n, err
}

func (c *fakeConn) Close() error {
	defer c.changed.Broadcast()
	return c.host.locked("close", func() error {
		if !c.closed {
			c.host.net.open--
		}
		c.closed = true
		return nil
	})
}

func (c *fakeConn) SetReadDeadline(t time.Time) error {
	defer c.changed.Broadcast()
	return c.host.locked("deadline", func() error { c.interrupted = !t.IsZero(); return nil })
}

func (c *fakeConn) SetWriteDeadline(time.Time) error { return nil }

func (c *fakeConn) SetKeepAliveConfig(config net.KeepAliveConfig) error {
	return c.host.locked("keepalive", func() error { c.host.keepAlive = config; return nil })
}

// failEachCall runs a test for each k, with EIO from the k-th call of a name on one host. The last run has no failure.
// run must return EIO if the call was made, and nil otherwise.
func failEachCall(t *testing.T, hosts, host int, call string, run func(*fakeNet) error) {
	for k, reached := 1, true; reached && !t.Failed(); k++ {
		onNetwork(t, hosts, func(t *testing.T, n *fakeNet) {
			n.hosts[host].fail(call, k, syscall.EIO)
			err := run(n)
			var want error = syscall.EIO
			if reached = n.hosts[host].count(call) >= k; !reached {
				want = nil
			}
			if !errors.Is(err, want) {
				t.Errorf("%s %d fails on host %d: %v, want %v", call, k, host, err, want)
			}
		})
	}
}
