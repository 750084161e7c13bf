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
)

// HostState says what a host does in a job, as one word.
type HostState string

const (
	StateArriving HostState = "arriving"
	StateWorking  HostState = "working"
	StateIdle     HostState = "idle" // connected, but without ranks
	StateDraining HostState = "draining"
	StateLeft     HostState = "left"
	StateLost     HostState = "lost"
)

// HostStates returns all states of a host.
func HostStates() []HostState {
	return []HostState{StateArriving, StateWorking, StateIdle, StateDraining, StateLeft, StateLost}
}

// HostStatus describes a host that has or had a part in a job.
type HostStatus struct {
	hostfiles.Host
	State HostState `json:"state"`
	Since time.Time `json:"since"`
	Ranks []int     `json:"ranks"` // that run there now, numbered as in events and reports
	Head  bool      `json:"head"`  // it is this machine
	// Drained are the ranks that have ended there because the host was leaving.
	Drained []int `json:"-"`

	offered bool // it has connected to this machine, and ssh may not reach it
}

// Reasons why a Fleet refuses a change. They come in a *HostError.
var (
	ErrEnded    = errors.New("the job has ended")
	ErrWorking  = errors.New("it already works for this job; to start more ranks there, give it more slots")
	ErrChanging = errors.New("it is still arriving or draining; try again when it has finished")
	ErrNoPart   = errors.New("it has no part in this job")
	ErrHead     = errors.New("it is the head, which has the files, and cannot be removed")
	ErrLastHost = errors.New("it is the last host with ranks; add another one first")
)

// Fleet changes the hosts of a running job. It may serve several calls of Run in turn; the changes then
// last. Its methods are safe for concurrent use. If their context ends, the change goes on.
type Fleet struct {
	orders chan order
	closed chan struct{}

	mu    sync.Mutex
	hosts []HostStatus
}

// order asks for hosts to be added or removed.
type order struct {
	hosts  []hostfiles.Host
	here   []bool // by host: it is this machine
	remove bool
	conn   net.Conn   // to the agent of the only host, or nil for ssh
	done   chan error // gets an answer for each host, and has room for all
}

// NewFleet returns a Fleet for Config.Fleet.
func NewFleet() *Fleet { return &Fleet{orders: make(chan order), closed: make(chan struct{})} }

// Close says that Run has returned for the last time.
func (f *Fleet) Close() { close(f.closed) }

// Add starts a rank for each free slot of the hosts, and waits until they work. A host that fails does
// not stop the others.
func (f *Fleet) Add(ctx context.Context, hosts ...hostfiles.Host) error {
	return f.order(ctx, order{hosts: hosts})
}

// Offer is Add for a host whose agent is at the other end of conn. After an error, the caller must
// close conn.
func (f *Fleet) Offer(ctx context.Context, h hostfiles.Host, conn net.Conn) error {
	return f.order(ctx, order{hosts: []hostfiles.Host{h}, conn: conn})
}

// Remove drains the hosts, and waits until the job no longer needs them.
func (f *Fleet) Remove(ctx context.Context, hosts ...hostfiles.Host) error {
	return f.order(ctx, order{hosts: hosts, remove: true})
}

func (f *Fleet) order(ctx context.Context, o order) (failed error) {
	o.done, o.here = make(chan error, len(o.hosts)), make([]bool, len(o.hosts))
	names := thisMachineNames()
	var resolving sync.WaitGroup
	for i, h := range o.hosts {
		resolving.Go(func() { o.here[i] = o.conn == nil && names.isThisMachine(ctx, h) })
	}
	resolving.Wait()
	select {
	case f.orders <- o:
	case <-f.closed:
		return ErrEnded
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	for range o.hosts {
		select {
		case err := <-o.done:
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

// Hosts returns the state of all hosts. It is empty until the ranks start.
func (f *Fleet) Hosts() []HostStatus {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.hosts)
}

// update stores the state of a host.
func (f *Fleet) update(s HostStatus) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s.Since = time.Now()
	i := slices.IndexFunc(f.hosts, func(o HostStatus) bool { return SameHost(o.Host, s.Host) })
	if i < 0 {
		f.hosts = append(f.hosts, s)
		return
	}
	if f.hosts[i].State == s.State {
		s.Since = f.hosts[i].Since
	}
	s.Drained = slices.Clip(f.hosts[i].Drained)
	for _, rank := range f.hosts[i].Ranks {
		if f.hosts[i].State == StateDraining && !slices.Contains(s.Ranks, rank) {
			s.Drained = append(s.Drained, rank)
		}
	}
	f.hosts[i] = s
}

// SameHost reports whether two entries lead to the same login, whatever their slots.
func SameHost(a, b hostfiles.Host) bool {
	return a.Name == b.Name && a.User == b.User && a.Port == b.Port
}

// restore makes the changes of earlier runs again. Hosts that were added need not be there any more,
// so the ranks start without them.
func (f *Fleet) restore(ctx context.Context, c *Config) {
	var added []hostfiles.Host
	for _, s := range f.Hosts() {
		is := func(h int) bool { return SameHost(c.Hosts[h], s.Host) }
		switch {
		case s.State == StateLeft || s.State == StateDraining:
			c.Placement, c.Spares = slices.DeleteFunc(slices.Clone(c.Placement), is), slices.DeleteFunc(slices.Clone(c.Spares), is)
			s.State = StateLeft
		case s.State == StateWorking && !s.offered && !slices.ContainsFunc(c.Placement, is):
			added = append(added, s.Host)
			fallthrough
		default:
			s.State = StateLost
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
