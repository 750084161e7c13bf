package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"

	"halorun/comm"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/launcher/control"
)

// Membership is a rank's place in one epoch. Put, Fence and Get exchange values within that epoch.
// Its methods are safe for concurrent use.
type Membership struct {
	Epoch      uint32
	Rank, Size int  // Size includes a head that does not compute
	Ranks      int  // how many compute: ranks 0 to Ranks-1
	Leaving    int  // how many of those, the last ones, get no work and hand over theirs
	Planned    bool // no rank is lost, so the context of the previous epoch has not ended
	Head       int  // the rank that reads INPUT and writes OUTPUT
	Host       string
	Hosts      []string // the host of each rank
	Key        []byte   // the epoch's secret key
	Crowded    []int    // the ranks that have no slot of their own
	Shrink     int      // how often to halve the height of tiles, to save memory

	conn    *control.Conn
	ctx     context.Context
	cancel  context.CancelCauseFunc
	latest  context.Context
	outdate context.CancelFunc

	mu      sync.Mutex
	put     map[string][]byte // since the last fence
	table   map[string][]byte // all values from completed fences
	fence   chan struct{}     // closed when the fence is complete; nil if this rank waits at none
	next    *Membership       // the membership of the next epoch; nil if unknown
	nextSet chan struct{}     // closed when next is set
}

// newMembership returns the membership after before, which may be nil.
func newMembership(ctx context.Context, conn *control.Conn, w *control.Welcome, before *Membership) (*Membership, error) {
	if w.Rank < 0 || w.Rank >= len(w.Hosts) {
		return nil, fmt.Errorf("invalid rank %d of %d", w.Rank, len(w.Hosts))
	}
	m := &Membership{
		Epoch: w.Epoch, Rank: w.Rank, Size: len(w.Hosts), Ranks: w.Size, Head: w.Head, Host: w.Hosts[w.Rank], Hosts: w.Hosts, Key: w.Key,
		Leaving: w.Leaving, Planned: w.Planned,
		Shrink: w.Shrink, Crowded: w.Crowded,
		conn: conn, put: make(map[string][]byte), table: make(map[string][]byte), nextSet: make(chan struct{}),
	}
	if w.Planned && before != nil && before.ctx.Err() == nil { // otherwise this rank was parked
		m.ctx, m.cancel = before.ctx, before.cancel
	} else {
		m.ctx, m.cancel = context.WithCancelCause(ctx)
	}
	m.latest, m.outdate = context.WithCancel(m.ctx)
	return m, nil
}

// Gone is the cause with which a membership's context ends when a rank is lost.
type Gone struct {
	Rank int // -1 if unknown, or if only a link has failed
	Why  string
}

func (e *Gone) Error() string {
	if e.Rank < 0 {
		return e.Why
	}
	return fmt.Sprintf("rank %d is lost: it %s", e.Rank, e.Why)
}

// Context ends when a rank of this or a later epoch is lost, or a link fails. Its cause is then a
// *Gone, or the cause of the Rank's context.
func (m *Membership) Context() context.Context { return m.ctx }

// Latest ends with Context, or when a planned epoch follows. No fence of m completes after that.
func (m *Membership) Latest() context.Context { return m.latest }

// setNext makes next the membership after m.
func (m *Membership) setNext(next *Membership) {
	m.mu.Lock()
	m.next = next
	m.mu.Unlock()
	if !next.Planned {
		m.cancel(&Gone{Rank: -1, Why: "a rank is lost: another epoch has begun"})
	}
	m.outdate()
	close(m.nextSet)
}

// Next waits for the epoch after m. Its error is the cause of r's context: ErrReleased if all ranks
// have finished, so that there is no next epoch.
func (m *Membership) Next(r *Rank) (*Membership, error) {
	select {
	case <-m.nextSet:
		return m.next, nil
	default:
	}
	select {
	case <-m.nextSet:
		return m.next, nil
	case <-r.ctx.Done():
		return nil, context.Cause(r.ctx)
	}
}

func (m *Membership) leaveFence(t *control.Table) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.Copy(m.table, t.Values)
	if m.fence != nil {
		close(m.fence)
		m.fence = nil
	}
}

// Put stores a value, which every rank can Get after the next Fence. All ranks of the epoch share
// the keys.
func (m *Membership) Put(_ context.Context, key string, value []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.put[key] = bytes.Clone(value)
	return nil
}

// Fence returns when all ranks of the epoch have called it. A rank whose ctx ends early stays at
// that fence until it is complete, and cannot enter another one.
func (m *Membership) Fence(ctx context.Context) error {
	complete, err := m.enterFence()
	if err != nil {
		return fmt.Errorf("fence: %w", err)
	}
	select {
	case <-complete:
		return nil
	case <-m.ctx.Done():
		return fmt.Errorf("fence: %w", context.Cause(m.ctx))
	case <-ctx.Done():
		return fmt.Errorf("fence: %w", context.Cause(ctx))
	}
}

// Linked is the Fence for a rank of a planned epoch that is connected to its peers.
func (m *Membership) Linked(ctx context.Context) error {
	return errors.Join(m.Put(ctx, control.LinkedKey, []byte{1}), m.Fence(ctx))
}

var errAtFence = errors.New("this rank still waits at an earlier fence")

func (m *Membership) enterFence() (complete <-chan struct{}, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fence != nil {
		return nil, errAtFence
	}
	if err := m.conn.Send(&control.Fence{Epoch: m.Epoch, Values: m.put}); err != nil {
		return nil, err
	}
	m.put = make(map[string][]byte)
	m.fence = make(chan struct{})
	return m.fence, nil
}

// Get returns a value that a rank has Put before a fence that this rank has passed.
func (m *Membership) Get(_ context.Context, key string) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	v, ok := m.table[key]
	if !ok {
		return nil, fmt.Errorf("get: no rank has put %q", key)
	}
	return v, nil
}

// Joined tells the launcher that this rank is connected to its peers in the epoch.
func (m *Membership) Joined() error { return m.conn.Send(&control.Joined{Epoch: m.Epoch}) }

// Stuck tells the launcher that a link has failed, unless the epoch is over. status is the job's exit
// status if the launcher finds no remedy.
func (m *Membership) Stuck(lost *comm.RankError, status int) {
	if m.latest.Err() != nil {
		return
	}
	s := control.Stuck{Epoch: m.Epoch, Closed: errors.Is(lost, comm.ErrLost), Status: status, Message: notice.TextOf(lost)}
	for _, s.Rank = range lost.Ranks() {
		_ = m.conn.Send(&s) // an error means that the agent is gone
	}
}

// Done tells the launcher that this rank has finished its work in the epoch. Only the launcher's
// caller interprets result. The process may then exit, because a Unix socket keeps sent data for
// its reader. It should wait with Next instead: if another epoch follows, it still has its data.
func (m *Membership) Done(result []byte) error {
	return m.finish(&control.Finished{Result: result})
}

// Fail tells the launcher, instead of Done, that this rank has failed, and with which exit status
// the job should end (0 means 1). consequence says that another rank's failure caused the error;
// users then see that failure.
func (m *Membership) Fail(status int, message notice.Text, result []byte, consequence bool) error {
	if status == 0 {
		status = 1
	}
	return m.finish(&control.Finished{Status: status, Message: message, Consequence: consequence, Result: result})
}

// FailWith tells the launcher that this rank has failed in the way that f describes.
func (m *Membership) FailWith(f control.Finished) error { return m.finish(&f) }

func (m *Membership) finish(f *control.Finished) error {
	f.Epoch = m.Epoch
	f.MaxRSSBytes = platform.This.MaxRSS()
	if err := m.conn.Send(f); err != nil {
		return fmt.Errorf("finish: %w", err)
	}
	return nil
}
