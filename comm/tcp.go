package comm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"halorun/internal/netstack"
	"halorun/internal/notice"
	"halorun/internal/sleep"
)

// TCP is the transport over TCP sockets.
type TCP struct {
	// Ports is the range of ports to listen on.
	Ports PortRange
	// Interface selects where to listen if ranks are on several hosts: the name of an interface
	// (eth0), one of its addresses, or a network (10.0.0.0/24). Empty means all interfaces with a
	// route to the other hosts.
	Interface string
	// Preferred are addresses of this host that are known to work from other hosts. They are
	// offered first.
	Preferred []string
	// UserTimeout is the time after which a link counts as lost if the peer's kernel does not
	// acknowledge sent bytes (RFC 5482), or the keepalive probes of an idle link. Zero means 30 s.
	UserTimeout time.Duration
	// Stack replaces the kernel's sockets in Halorun's own simulation. Other programs leave it nil.
	Stack netstack.Stack
}

func (t TCP) stack() netstack.Stack { return cmp.Or[netstack.Stack](t.Stack, netstack.Kernel{}) }

// Name returns "tcp".
func (TCP) Name() string { return "tcp" }

// Listen listens on 127.0.0.1.
func (t TCP) Listen(ctx context.Context) (Listener, error) {
	return t.listen(ctx, []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1})})
}

// Candidates returns the addresses at which other hosts may reach this host.
func (t TCP) Candidates() ([]netip.Addr, error) {
	own, err := t.stack().Addresses()
	if err != nil {
		return nil, err
	}
	return candidates(own, t.Interface, t.Preferred)
}

// ListenFor listens on the addresses of this host that have a route to the given addresses of other
// hosts.
func (t TCP) ListenFor(ctx context.Context, peers []netip.Addr) (Listener, error) {
	own, err := t.stack().Addresses()
	if err != nil {
		return nil, err
	}
	mine, err := candidates(own, t.Interface, t.Preferred)
	if err != nil {
		return nil, err
	}
	return t.listen(ctx, routable(t.stack(), mine, own, peers))
}

func (t TCP) listen(ctx context.Context, addrs []netip.Addr) (Listener, error) {
	l := &tcpListener{t: t, accepted: make(chan accepted), closed: make(chan struct{})}
	for _, a := range addrs {
		ln, err := t.listenOn(ctx, a)
		if err != nil {
			l.Close()
			return nil, err
		}
		l.listeners = append(l.listeners, ln)
	}
	for _, ln := range l.listeners {
		go l.accept(ln)
	}
	return l, nil
}

var errNoPort = errors.New("no free port")

// listenOn listens on the first free port of the range.
func (t TCP) listenOn(ctx context.Context, a netip.Addr) (net.Listener, error) {
	for port := t.Ports.First; ; port++ {
		ln, err := t.stack().Listen(ctx, netip.AddrPortFrom(a, uint16(port)).String())
		switch {
		case err == nil:
			return ln, nil
		case !errors.Is(err, syscall.EADDRINUSE):
			return nil, err
		case port >= t.Ports.Last:
			return nil, notice.Errorf("%w in %v on %v; widen option port-range to at least as many ports as a host has ranks", errNoPort, t.Ports, a)
		}
	}
}

const (
	redialFirst = time.Millisecond
	redialMost  = 100 * time.Millisecond
)

// refusedTime is how long Dial repeats refused connections, because the queue of the listener may
// be full.
const refusedTime = time.Second

// Dial connects to addr.
func (t TCP) Dial(ctx context.Context, addr string) (Link, error) {
	c, err := t.connect(ctx, addr)
	if err == nil {
		return t.link(c)
	}
	if from, noRoute := t.stack().Source(addr); noRoute == nil {
		err = &sourcedError{err, from}
	}
	return nil, err
}

func (t TCP) connect(ctx context.Context, addr string) (net.Conn, error) {
	began := time.Now()
	for pause := redialFirst; ; pause = min(2*pause, redialMost) {
		c, err := t.stack().Dial(ctx, addr)
		if err == nil {
			return c, nil
		}
		// The socket has the deadline of ctx too, and may notice it first.
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, fmt.Errorf("%w (%w)", err, context.DeadlineExceeded)
		}
		if !errors.Is(err, syscall.ECONNREFUSED) || time.Since(began) > refusedTime {
			return nil, err
		}
		if !sleep.For(ctx, pause) {
			return nil, err
		}
	}
}

// tcpListener listens on several addresses.
type tcpListener struct {
	t         TCP
	listeners []net.Listener
	accepted  chan accepted
	closing   sync.Once
	closed    chan struct{}
}

type accepted struct {
	conn net.Conn
	err  error
}

func (l *tcpListener) Addr() string {
	var addrs []string
	for _, ln := range l.listeners {
		addrs = append(addrs, ln.Addr().String())
	}
	return strings.Join(addrs, ",")
}

func (l *tcpListener) accept(ln net.Listener) {
	for {
		c, err := ln.Accept()
		select {
		case l.accepted <- accepted{c, err}:
		case <-l.closed:
			if err == nil {
				c.Close()
			}
			return
		}
		if errors.Is(err, net.ErrClosed) {
			return
		}
	}
}

func (l *tcpListener) Accept() (Link, error) {
	select {
	case a := <-l.accepted:
		if a.err != nil {
			return nil, a.err
		}
		return l.t.link(a.conn)
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *tcpListener) Close() error {
	l.closing.Do(func() {
		close(l.closed)
		for _, ln := range l.listeners {
			ln.Close()
		}
	})
	return nil
}

// link configures a connected socket. Go has already set TCP_NODELAY.
func (t TCP) link(c net.Conn) (Link, error) {
	timeout := cmp.Or(t.UserTimeout, 30*time.Second)
	l := &tcpLink{Conn: c.(netstack.Conn), stack: t.stack(), timeout: timeout}
	if err := l.setTimeout(timeout); err != nil {
		c.Close()
		return nil, err
	}
	return l, nil
}

type tcpLink struct {
	netstack.Conn
	stack   netstack.Stack
	timeout time.Duration
	poller  poller

	mu      sync.Mutex
	restore *time.Timer // resets the timeout after a suspension
}

// Suspend disables the timeout while the peer may be stopped. After the suspension, the timeout
// stays disabled for a while, because the peer may continue later.
func (l *tcpLink) Suspend(on bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.restore != nil {
		l.restore.Stop()
	}
	if on {
		return l.setTimeout(0)
	}
	l.restore = time.AfterFunc(l.timeout, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		_ = l.setTimeout(l.timeout) // fails only if the link is closed
	})
	return nil
}

const (
	// longestIdle is far below the time after which firewalls forget a connection.
	longestIdle = 15 * time.Second
	mostProbes  = 127 // that Linux allows
)

// setTimeout makes the link fail if the peer's kernel is silent for so long. 0 means about half an
// hour.
//
// The user timeout alone counts only while bytes are under way. Keepalive extends it to an end that
// only receives, and replaces it on systems without one.
func (l *tcpLink) setTimeout(timeout time.Duration) error {
	every, probes := longestIdle, mostProbes
	if timeout > 0 {
		every = min(max((timeout/6).Truncate(time.Second), time.Second), longestIdle)
		probes = min(max(int(timeout/every), 2), mostProbes)
	}
	keepAlive := net.KeepAliveConfig{Enable: true, Idle: every, Interval: every, Count: probes}
	return errors.Join(l.SetKeepAliveConfig(keepAlive), l.stack.SetUserTimeout(l.Conn, timeout))
}

var longAgo = time.Unix(1, 0)

func (l *tcpLink) WriteFrame(ctx context.Context, parts net.Buffers) error {
	stop := context.AfterFunc(ctx, func() { l.SetWriteDeadline(longAgo) })
	defer stop()
	_, err := parts.WriteTo(l.Conn)
	if err != nil && ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}
