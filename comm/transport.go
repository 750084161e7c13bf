package comm

import (
	"context"
	"io"
	"net"
	"net/netip"
)

// Transport creates the links between ranks. TCP is the only implementation besides those of tests.
type Transport interface {
	// Name returns the name for reports, such as "tcp".
	Name() string
	// Listen opens an address at which peers can reach this rank.
	Listen(ctx context.Context) (Listener, error)
	// Dial connects to the rank that listens at addr. It returns when the link is established, when
	// further attempts are pointless, or when ctx ends.
	Dial(ctx context.Context, addr string) (Link, error)
}

// Routed is a Transport that must know the addresses of the other hosts, to listen where they can
// reach it.
type Routed interface {
	Transport
	// Candidates returns the addresses at which other hosts may reach this host.
	Candidates() ([]netip.Addr, error)
	// ListenFor listens on the addresses that have a route to the given addresses of other hosts.
	ListenFor(ctx context.Context, peers []netip.Addr) (Listener, error)
}

// Listener accepts links from peers.
type Listener interface {
	// Addr returns the address for Dial, or several addresses separated by commas. Apart from the
	// commas, only the transport knows their syntax.
	Addr() string
	Accept() (Link, error)
	// Close ends a pending Accept.
	Close() error
}

// Link carries frames to and from one peer, in order and without loss. One goroutine may read and
// one may write at the same time. Any goroutine may call Close.
type Link interface {
	// Reader returns the peer's frames as a stream, so that the caller can read a header first and
	// then choose the buffer for the payload.
	io.Reader
	// WriteFrame sends whole frames, given in parts, and does not retain them. It may modify the
	// slice of slices, but not the bytes. If ctx ends before everything is written, it returns the
	// error of ctx, and the link can only be closed.
	WriteFrame(ctx context.Context, parts net.Buffers) error
	// Close ends the link in both directions at once. Pending calls return.
	Close() error
}
