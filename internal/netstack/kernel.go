package netstack

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"

	"halorun/internal/platform"
)

// Kernel is the Stack of this host.
type Kernel struct{}

func (Kernel) Addresses() ([]Address, error) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var own []Address
	for _, i := range interfaces {
		if i.Flags&net.FlagUp == 0 {
			continue
		}
		addrs, err := i.Addrs()
		if err != nil {
			return nil, err
		}
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				own = append(own, Address{p.Addr().Unmap(), i.Name})
			}
		}
	}
	return own, nil
}

func (Kernel) Source(addr string) (netip.Addr, error) {
	c, err := net.Dial("udp", addr)
	if err != nil {
		return netip.Addr{}, err
	}
	defer c.Close()
	from, ok := c.LocalAddr().(*net.UDPAddr)
	if !ok {
		return netip.Addr{}, errors.New("no address")
	}
	return from.AddrPort().Addr().Unmap(), nil
}

func (Kernel) Listen(ctx context.Context, addr string) (net.Listener, error) {
	lc := net.ListenConfig{KeepAlive: -1, Control: unpaced}
	lc.SetMultipathTCP(false) // no rank dials with it, and its sockets take longer to open
	return lc.Listen(ctx, "tcp", addr)
}

func (Kernel) Dial(ctx context.Context, addr string) (net.Conn, error) {
	d := net.Dialer{KeepAlive: -1, Control: unpaced}
	return d.DialContext(ctx, "tcp", addr)
}

// unpaced lets sockets on loopback, which has no congestion, send at once.
func unpaced(_, address string, c syscall.RawConn) error {
	if a, err := netip.ParseAddrPort(address); err != nil || !a.Addr().IsLoopback() {
		return nil
	}
	return c.Control(func(fd uintptr) { platform.SendUnpaced(int(fd)) })
}

func (Kernel) SetUserTimeout(c Conn, timeout time.Duration) error {
	raw, err := c.(syscall.Conn).SyscallConn()
	if err != nil {
		return err
	}
	closed := raw.Control(func(fd uintptr) { err = platform.SetTCPTimeout(int(fd), timeout) })
	return errors.Join(closed, err)
}
