package tasks

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"

	"halorun/comm"
)

// Network says where task 0 listens.
type Network struct {
	Interface string         // the name of an interface, one of its addresses, or a network
	Ports     comm.PortRange // it takes the last free one, since ranks begin with the first
	OneNode   bool           // all tasks are on this machine
}

// mostAddresses keeps an Invitation within the 1,024 bytes of a value in PMI.
const mostAddresses = 8

// listen opens the Conductor's listener.
func (c *Conductor) listen() (in Invitation, err error) {
	if s, ok := c.Rendezvous.(Service); ok {
		_, port, _ := net.SplitHostPort(s.Address)
		c.listener, err = net.Listen("tcp", ":"+port)
		return Invitation{Key: s.Key}, err
	}
	n, host := c.Network, ""
	addresses, err := comm.TCP{Interface: n.Interface}.Candidates()
	switch {
	case n.OneNode, err != nil && n.Interface == "":
		addresses = []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1})}
		host = addresses[0].String()
	case err != nil:
		return in, err
	case n.Interface != "":
		addresses, host = addresses[:1], addresses[0].String()
	}
	for port := n.Ports.Last; ; port-- {
		if c.listener, err = net.Listen("tcp", net.JoinHostPort(host, fmt.Sprint(port))); err == nil {
			break
		} else if !errors.Is(err, syscall.EADDRINUSE) || port <= n.Ports.First {
			return in, err
		}
	}
	port := uint16(c.listener.Addr().(*net.TCPAddr).Port)
	for _, a := range addresses[:min(len(addresses), mostAddresses)] {
		in.Addresses = append(in.Addresses, netip.AddrPortFrom(a, port).String())
	}
	if host == "" {
		in.Machine, in.Loopback = c.Machine, fmt.Sprint("127.0.0.1:", port)
	}
	in.Key = make([]byte, 32)
	rand.Read(in.Key) // never fails
	return in, nil
}
