package simulation

import (
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"time"

	"halorun/internal/netstack"
	"halorun/internal/sleep"
	"halorun/launcher"
)

// fate is what the network does with a packet.
type fate int

const (
	passed fate = iota
	dropped
	rejected // with a reset
)

// largePacket is the size above which the fault mtu drops a packet.
const largePacket = 1200

func (c *cluster) fate(from, to *host, ssh bool, size int) fate {
	switch {
	case from.down || to.down:
		return dropped
	case from == to:
		return passed
	case c.Tunnels && !ssh && (from.number == head || to.number == head):
		return dropped
	}
	for _, f := range c.active {
		switch {
		case !f.lies(from.number, to.number) || (ssh && !f.SSH):
		case f.Kind == cut, f.Kind == mtu && size > largePacket, f.Kind == loss && c.random.IntN(4) == 0:
			return dropped
		case f.Kind == reset:
			return rejected
		}
	}
	return passed
}

// delay returns how long the next packet takes.
func (c *cluster) delay(from, to *host) time.Duration {
	most := c.Latency
	for _, f := range c.active {
		if f.Kind == delay && f.lies(from.number, to.number) {
			most = min(c.Heartbeat, launcher.DefaultLaunchTimeout) / 10
		}
	}
	return most * time.Duration(1+c.random.IntN(4)) / 4
}

// runTimers runs the timers of all sockets until ctx ends.
func (c *cluster) runTimers(ctx context.Context) {
	for sleep.For(ctx, firstRetry) {
		c.mu.Lock()
		c.open = slices.DeleteFunc(c.open, (*socket).runTimers)
		c.mu.Unlock()
	}
}

func (h *host) address() netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, byte(h.number + 1)}) }

// The following methods implement netstack.Stack.

func (p *proc) Addresses() ([]netstack.Address, error) {
	return []netstack.Address{{Addr: p.host.address(), Interface: "eth0"}}, nil
}

func (p *proc) Source(string) (netip.Addr, error) { return p.host.address(), nil }

func (p *proc) SetUserTimeout(c netstack.Conn, timeout time.Duration) error {
	s := c.(*socket)
	return s.change(func() { s.userTimeout = timeout })
}

func (p *proc) Listen(_ context.Context, addr string) (net.Listener, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	at := netip.MustParseAddrPort(addr)
	if at.Port() == 0 {
		p.host.ports++
		at = netip.AddrPortFrom(at.Addr(), 32768+p.host.ports)
	}
	if p.host.listeners[at] != nil {
		return nil, os.NewSyscallError("bind", syscall.EADDRINUSE)
	}
	if err := p.ctx.Err(); err != nil {
		return nil, err
	}
	l := &listener{owner: p, address: at, backlog: make(chan *socket, 256)}
	p.host.listeners[at] = l
	return l, nil
}

var errRefused = os.NewSyscallError("connect", syscall.ECONNREFUSED)

func (p *proc) Dial(ctx context.Context, addr string) (net.Conn, error) {
	at, to := netip.MustParseAddrPort(addr), p.host
	if !at.Addr().IsLoopback() {
		to = p.hosts[at.Addr().As4()[3]-1]
	}
	if err := p.knock(ctx, to, false); err != nil {
		return nil, err
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	l := to.listeners[at]
	if l == nil {
		return nil, errRefused
	}
	near, far := connect(p, l.owner, false)
	l.backlog <- far
	return near, nil
}

// knock repeats a SYN until a host answers.
func (p *proc) knock(ctx context.Context, to *host, ssh bool) error {
	for retry := time.Second; ; retry *= 2 {
		p.mu.Lock()
		wait := p.delay(p.host, to)
		fate := p.fate(p.host, to, ssh, 0)
		if fate == dropped || (fate == passed && p.fate(to, p.host, ssh, 0) != passed) {
			fate, wait = dropped, retry
		}
		p.mu.Unlock()

		switch {
		case !sleep.For(ctx, wait):
			return ctx.Err()
		case fate == rejected:
			return errRefused
		case fate == passed || p.ctx.Err() != nil:
			return p.ctx.Err()
		}
	}
}
