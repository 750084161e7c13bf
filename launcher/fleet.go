package launcher

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"halorun/hostfiles"
	"halorun/launcher/roster"
	"halorun/launcher/transport"
	"halorun/launcher/transport/ssh"
)

// Fleet changes the hosts of a running job. It may serve several calls of Run in turn; the changes then
// last. Its methods are safe for concurrent use. If their context ends, the change goes on.
type Fleet struct {
	orders chan []roster.Input
	closed chan struct{}

	mu    sync.Mutex
	hosts []roster.HostStatus
}

// ticket belongs to the order for one host.
type ticket struct {
	host    hostfiles.Host
	offered *transport.Joined // its agent, if that has connected and the job has not taken it yet
	done    chan error        // has room for the answer
}

func (t *ticket) answer(err error) { t.done <- roster.OfHost(t.host, err) }

// NewFleet returns a Fleet for Config.Fleet.
func NewFleet() *Fleet { return &Fleet{orders: make(chan []roster.Input), closed: make(chan struct{})} }

// Close says that Run has returned for the last time.
func (f *Fleet) Close() { close(f.closed) }

// Add starts a rank for each free slot of the hosts, and waits until they work. A host that fails does
// not stop the others.
func (f *Fleet) Add(ctx context.Context, hosts ...hostfiles.Host) error {
	return f.order(ctx, hosts, false)
}

// Offer adds a host whose agent is already at the other end of conn. It takes over conn.
func (f *Fleet) Offer(h hostfiles.Host, conn net.Conn) error {
	t := &ticket{host: h, offered: &transport.Joined{Conn: conn}, done: make(chan error, 1)}
	err := f.await(context.Background(), []roster.Input{roster.Order{Ticket: t, Host: h, Offered: true}}, t.done)
	if t.offered != nil && errors.Is(err, roster.ErrEnded) {
		t.offered.Decline("")
	} else if t.offered != nil {
		t.offered.Decline(errors.Unwrap(err).Error())
	}
	return err
}

// Remove drains the hosts, and waits until the job no longer needs them.
func (f *Fleet) Remove(ctx context.Context, hosts ...hostfiles.Host) error {
	return f.order(ctx, hosts, true)
}

func (f *Fleet) order(ctx context.Context, hosts []hostfiles.Host, remove bool) error {
	orders, done, names := make([]roster.Input, len(hosts)), make(chan error, len(hosts)), ssh.New(nil, nil, 0)
	var resolving sync.WaitGroup
	for i, h := range hosts {
		resolving.Go(func() {
			orders[i] = roster.Order{Ticket: &ticket{host: h, done: done}, Host: h, Here: names.IsHere(ctx, h), Remove: remove}
		})
	}
	resolving.Wait()
	return f.await(ctx, orders, done)
}

// await gives the job orders, and waits for an answer to each.
func (f *Fleet) await(ctx context.Context, orders []roster.Input, done <-chan error) (failed error) {
	select {
	case f.orders <- orders:
	case <-f.closed:
		return roster.ErrEnded
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	for range len(orders) {
		select {
		case err := <-done:
			if failed == nil {
				failed = err
			} else if err != nil {
				failed = fmt.Errorf("%w; %w", failed, err)
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return failed
}

// IsHead reports whether a host is this machine. It may look up the name.
func (f *Fleet) IsHead(ctx context.Context, h hostfiles.Host) bool {
	return ssh.New(nil, nil, 0).IsHere(ctx, h)
}

// Hosts returns the state of all hosts. It is empty until the ranks start.
func (f *Fleet) Hosts() []roster.HostStatus {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.hosts)
}

// update stores the state of hosts.
func (f *Fleet) update(hosts ...roster.HostStatus) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range hosts {
		s.Since = time.Now()
		i := slices.IndexFunc(f.hosts, func(o roster.HostStatus) bool { return roster.SameHost(o.Host, s.Host) })
		if i < 0 {
			f.hosts = append(f.hosts, s)
			continue
		}
		if f.hosts[i].State == s.State {
			s.Since = f.hosts[i].Since
		}
		f.hosts[i] = s
	}
}

// restore makes the changes of earlier runs again. Hosts that were added need not be there any more,
// so the ranks start without them.
func (f *Fleet) restore(ctx context.Context, c *Config) {
	var added []hostfiles.Host
	for _, s := range f.Hosts() {
		is := func(h int) bool { return roster.SameHost(c.Hosts[h], s.Host) }
		switch {
		case s.State == roster.StateLeft || s.State == roster.StateDraining:
			c.Placement, c.Spares = slices.DeleteFunc(slices.Clone(c.Placement), is), slices.DeleteFunc(slices.Clone(c.Spares), is)
			s.State = roster.StateLeft
		case s.State == roster.StateWorking && !s.Offered && !slices.ContainsFunc(c.Placement, is):
			added = append(added, s.Host)
			fallthrough
		default:
			s.State = roster.StateLost
		}
		s.Ranks = nil
		f.update(s)
	}
	if len(c.Placement) == 0 {
		c.Placement, c.Hosts = []int{len(c.Hosts)}, append(slices.Clip(c.Hosts), hostfiles.Host{Name: "localhost", Slots: 1})
	}
	if len(added) > 0 {
		go func() { _ = f.Add(ctx, added...) }() // events report failures
	}
}
