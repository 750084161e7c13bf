// Package netstack is what Halorun asks of a host's TCP sockets. The simulation replaces it.
package netstack

import (
	"context"
	"net"
	"net/netip"
	"time"
)

// Stack has the addresses and sockets of a host.
type Stack interface {
	// Addresses returns the addresses of all active interfaces.
	Addresses() ([]Address, error)
	// Source returns the address from which the host would connect to addr. It sends nothing.
	Source(addr string) (netip.Addr, error)
	// Listen and Dial make connections that implement Conn.
	Listen(ctx context.Context, addr string) (net.Listener, error)
	Dial(ctx context.Context, addr string) (net.Conn, error)
	// SetUserTimeout makes c fail if its peer acknowledges nothing for so long (RFC 5482). 0 is the
	// kernel's default.
	SetUserTimeout(c Conn, timeout time.Duration) error
}

// Conn is a connected socket, such as a *net.TCPConn.
type Conn interface {
	net.Conn
	SetKeepAliveConfig(net.KeepAliveConfig) error
}

// Address is an address of a host, with the name of its interface.
type Address struct {
	netip.Addr
	Interface string
}
