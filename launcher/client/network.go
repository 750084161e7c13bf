package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"halorun/comm"
	"halorun/internal/machine"
	"halorun/internal/platform"
	"halorun/launcher/control"
	"halorun/launcher/tunnel"
)

const (
	// JoinTime is how long ranks may take to connect to each other; each rank adds 50 ms.
	JoinTime = 30 * time.Second
	// connectTime is how long one connection may take. It allows for a lost packet.
	connectTime   = 3 * time.Second
	handshakeTime = 5 * time.Second
	// callTime limits how long a rank waits for another one. It is long because a rank without rows
	// in a stage waits for all ranks that have some. The loss of a rank is noticed at once, through
	// its connections and by the launcher.
	callTime = 24 * time.Hour
	// meshSize is the largest world in which all ranks connect at the start: 16 ranks and a head. That
	// costs little and finds every blocked pair before any work is done.
	meshSize = 17
)

// Network says how ranks connect to each other.
type Network struct {
	Ports     string        `json:"ports"`
	Interface string        `json:"interface"`
	NoEncrypt bool          `json:"no_encrypt"`
	Heartbeat time.Duration `json:"heartbeat"` // how long a peer may be silent
}

// PortRange returns the ports that ranks may listen on. The zero value means any port.
func (n Network) PortRange() (comm.PortRange, error) {
	if n.Ports == "" {
		return comm.PortRange{}, nil
	}
	return comm.ParsePortRange(n.Ports)
}

// Config returns the configuration of this rank's world in an epoch.
func (n Network) Config(self *Rank, e *Membership) (comm.Config, error) {
	ports, err := n.PortRange()
	transport := comm.TCP{
		Ports: ports, Interface: n.Interface, Preferred: machine.LoginAddresses(),
		UserTimeout: control.LinkTimeout(n.Heartbeat), Stack: self.System,
	}
	return comm.Config{
		Rank: e.Rank, Size: e.Size, Member: self.Member, Epoch: e.Epoch, Host: e.Host, Hosts: e.Hosts,
		Key: e.Key, Bootstrap: e, Transport: transport, CallTimeout: callTime, NoEncrypt: n.NoEncrypt,
		Sparse: e.Size > meshSize, Hub: e.Head,
		// A host that is frozen for less than a heartbeat timeout is not lost.
		ConnectTimeout:   max(connectTime, 2*n.Heartbeat),
		HandshakeTimeout: max(handshakeTime, 2*n.Heartbeat),
		JoinTimeout:      max(JoinTime, 3*n.Heartbeat) + time.Duration(e.Size)*50*time.Millisecond,
	}, err
}

// WithTunnels returns a config in which the head needs no open ports to or from other hosts.
func (n Network) WithTunnels(self *Rank, e *Membership) (comm.Config, error) {
	c, err := n.Config(self, e)
	if !slices.ContainsFunc(e.Hosts, func(host string) bool { return host != e.Host }) {
		return c, err
	}
	tcp, onHead := c.Transport.(comm.TCP), e.Host == e.Hosts[e.Head]

	// A head needs no address of its own. Option iface binds it only if it is one of the hosts.
	if onHead && (n.Interface == "" || e.Head >= e.Ranks) {
		if _, missing := tcp.Candidates(); missing != nil {
			tcp.Interface = "127.0.0.1"
		}
	}
	c.Transport = tunnel.Transport{Routed: tcp, Ends: self.Tunnels, OnHead: onHead}
	return c, err
}

// pollTime is several times as long as waking a thread takes.
const pollTime = 200 * time.Microsecond

// joinedKey is put before the fence that follows the fences of comm.Join.
const joinedKey = "ranks.joined"

// JoinRanks connects the ranks that compute, and lets them poll if each has a core. A head without a
// rank gets no World, but must call JoinRanks too, since every fence waits for the head.
func (n Network) JoinRanks(self *Rank, e *Membership) (*comm.World, error) {
	ctx := e.Context()
	for e.Rank >= e.Ranks {
		if err := e.Fence(ctx); err != nil {
			return nil, err
		}
		if _, err := e.Get(ctx, joinedKey); err == nil {
			return nil, e.Joined()
		}
	}

	c, err := n.WithTunnels(self, e)
	if err != nil {
		return nil, err
	}
	c.Size, c.Hosts, c.Hub, c.Sparse = e.Ranks, e.Hosts[:e.Ranks], 0, e.HasHub()
	if e.Cores() > 0 {
		c.Poll = pollTime
	}
	world, err := comm.Join(ctx, c)
	if err != nil {
		return nil, err
	}
	self.Use(world)
	if err := cmp.Or(e.Put(ctx, joinedKey, []byte{1}), e.Fence(ctx), e.Joined()); err != nil {
		world.Abandon()
		return nil, err
	}
	return world, nil
}

// HasHub reports whether, after JoinRanks, two ranks need the World of rank 0 for their first message.
func (m *Membership) HasHub() bool { return m.Ranks > meshSize }

// Cores returns how many cores each rank on this host has to itself.
func (m *Membership) Cores() int {
	here := slices.DeleteFunc(slices.Clone(m.Hosts[:m.Ranks]), func(host string) bool { return host != m.Host })
	return platform.CPUs() / max(1, len(here))
}

// Lose tells a world which rank is lost, if any, so that its calls end at once.
func (m *Membership) Lose(world *comm.World) {
	if gone, ok := errors.AsType[*Gone](context.Cause(m.Context())); ok {
		world.Lose(max(gone.Rank, 0), gone)
	}
}
