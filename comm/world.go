package comm

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// Tag identifies a stream of messages between two ranks. Messages with the same source and tag
// arrive in the order in which they were sent. Callers may use tags below 1<<31.
type Tag uint32

func (t Tag) String() string {
	if t&collectiveTag != 0 {
		return fmt.Sprintf("%v number %d", collective(t>>24&0x7f), t&numberBits)
	}
	return fmt.Sprintf("tag %d", uint32(t))
}

// Config describes this rank and its world. Size, Epoch, Key, Sparse, Hub, EagerLimit and Window
// must be the same on all ranks.
type Config struct {
	Rank, Size    int
	Member, Epoch uint32

	Host string // this rank's host, for error messages
	// Hosts has the host of every rank. Ranks with equal entries are on the same host. Nil means
	// that all ranks are on one host.
	Hosts []string
	// NoEncrypt disables encryption between hosts. Both ends still prove that they have the key.
	NoEncrypt bool

	// Sparse makes Join connect a rank only with the rank Hub, with its neighbours in rank order and
	// along one tree for collective calls. Any other pair is connected by its first Send, through
	// the help of the hub, which must not have closed its World by then.
	Sparse bool
	Hub    int

	Key       []byte    // the job's secret, at least 16 bytes; not needed if Size is 1
	Bootstrap Bootstrap // not needed if Size is 1
	Transport Transport // nil means TCP{}

	// CallTimeout is the deadline for calls whose context has none. Zero means 10 minutes.
	CallTimeout time.Duration
	// HandshakeTimeout limits a single handshake, and the time that Close waits for a peer to
	// confirm that it has read everything. Zero means 5 s.
	HandshakeTimeout time.Duration

	// ConnectTimeout limits an attempt to connect to a peer. Zero means 10 s.
	ConnectTimeout time.Duration

	// JoinTimeout limits the time to connect to all peers after all ranks have reached the fence.
	// Zero means 30 s. It does not limit the wait at the fence: the Bootstrap knows whether the
	// missing ranks are alive.
	JoinTimeout time.Duration

	// EagerLimit is the size in bytes of the longest message that is sent before the receiver asks
	// for it. As many bytes of a longer message may be sent ahead. Zero means 256 KiB; the limit is
	// 1 MiB. If it is negative, every Send waits for its Recv.
	EagerLimit int
	// Window limits the early bytes that a receiver stores for each peer. Zero means 1 MiB
	// or 4 × EagerLimit, whichever is greater.
	Window int

	// Poll is how long a call that waits for a message over TCP keeps asking for it before it sleeps.
	// That makes short messages faster if each rank has a core of its own. Zero sleeps at once.
	Poll time.Duration
}

const minKey = 16

func (c *Config) setDefaults() error {
	switch {
	case c.Size < 1 || c.Rank < 0 || c.Rank >= c.Size:
		return fmt.Errorf("invalid rank %d; there are %d ranks", c.Rank, c.Size)
	case c.Hub < 0 || c.Hub >= c.Size:
		return fmt.Errorf("invalid hub %d; there are %d ranks", c.Hub, c.Size)
	case c.Size > 1 && len(c.Key) < minKey:
		return fmt.Errorf("key has %d bytes; at least %d are required", len(c.Key), minKey)
	case c.Size > 1 && c.Bootstrap == nil:
		return errors.New("Config.Bootstrap is missing")
	case c.EagerLimit > maxFrame:
		return fmt.Errorf("Config.EagerLimit is %d bytes; the limit is %d", c.EagerLimit, maxFrame)
	}
	if c.Transport == nil {
		c.Transport = TCP{}
	}
	if c.CallTimeout == 0 {
		c.CallTimeout = 10 * time.Minute
	}
	if c.HandshakeTimeout == 0 {
		c.HandshakeTimeout = 5 * time.Second
	}
	if c.ConnectTimeout == 0 {
		c.ConnectTimeout = 10 * time.Second
	}
	if c.JoinTimeout == 0 {
		c.JoinTimeout = 30 * time.Second
	}
	if c.EagerLimit == 0 {
		c.EagerLimit = 256 << 10
	}
	if c.Window == 0 {
		c.Window = max(1<<20, 4*c.EagerLimit)
	}
	return nil
}

// World connects this rank with the other ranks of one epoch. Its methods are safe for concurrent
// use, except for collective calls: all ranks must make these one at a time and in the same order.
// Two at once fail, and so do calls whose roots or types of numbers differ between ranks. If each of
// two ranks takes itself for the root, the error may come only from Close.
//
// Every blocking call ends with its context, or after Config.CallTimeout. If a call ends while its
// message is being transferred, the link to that peer is closed too, because the rest of the
// message could no longer be told apart from the frames after it. The peer notices this at once. No
// call returns while its buffers are still in use. ErrWithdrawn ends calls and keeps the links.
type World struct {
	cfg   Config
	links []*link // by rank

	certificate func() (tls.Certificate, error) // of the job

	mu      sync.Mutex // no other lock is taken while it is held
	retired []tagRange

	others    []netip.Addr   // of the other hosts, if the transport is Routed
	arranging sync.WaitGroup // goroutines that connect links after Join
	dialing   chan struct{}  // has a token for each of them that dials
	openMu    sync.Mutex
	opening   *opening // nil while no peer is expected
	suspended atomic.Bool
	pauses    atomic.Uint32 // calls of Suspend

	collectives      atomic.Uint32 // number of calls so far
	collecting       atomic.Bool   // one of them has not returned
	signature        atomic.Uint32 // of the latest
	collectiveFailed atomic.Bool

	packer    packer
	receives  sync.Pool // of *receive
	closeOnce sync.Once
	closeErr  error
}

// Rank returns this rank's number, from 0 to Size-1.
func (w *World) Rank() int { return w.cfg.Rank }

// Size returns the number of ranks.
func (w *World) Size() int { return w.cfg.Size }

// Epoch returns the epoch of this World.
func (w *World) Epoch() uint32 { return w.cfg.Epoch }

// Member returns this rank's member ID, which is unique among all processes of the job.
func (w *World) Member() uint32 { return w.cfg.Member }

// Transport returns the name of the transport between ranks, such as "tcp", and "tcp+tls" if a link
// is encrypted.
func (w *World) Transport() string {
	name := w.cfg.Transport.Name()
	if w.acrossHosts() && !w.cfg.NoEncrypt {
		return name + "+tls"
	}
	return name
}

// otherLinks is eachLink without the link of this rank to itself.
func (w *World) otherLinks(yield func(*link) bool) {
	w.eachLink(func(l *link) bool { return l.peer == w.cfg.Rank || yield(l) })
}

// eachLink yields the links to all ranks, connected or not.
func (w *World) eachLink(yield func(*link) bool) {
	for _, l := range w.links {
		if l != nil && !yield(l) {
			return
		}
	}
}

// Connections returns the number of peers with which this rank is or was connected. The sum over
// all ranks counts each connection twice.
func (w *World) Connections() int {
	n := 0
	for l := range w.otherLinks {
		if l.connected() {
			n++
		}
	}
	return n
}

// Suspend announces that this process and the other ranks are about to be stopped (on) or
// continued, so that links survive the pause.
func (w *World) Suspend(on bool) {
	w.pauses.Add(1)
	w.suspended.Store(on)
	for l := range w.eachLink {
		l.mu.Lock()
		l.suspend(on)
		l.mu.Unlock()
	}
}

// isRemote reports whether a rank is on a different host.
func (w *World) isRemote(rank int) bool { return w.Host(rank) != w.Host(w.cfg.Rank) }

// encrypts reports whether the link to a rank is encrypted. Both ends decide this from their own
// Config and do not trust each other's statement.
func (w *World) encrypts(rank int) bool { return w.isRemote(rank) && !w.cfg.NoEncrypt }

// acrossHosts reports whether any rank is on a different host.
func (w *World) acrossHosts() bool {
	for rank := range w.cfg.Size {
		if w.isRemote(rank) {
			return true
		}
	}
	return false
}

// Stats counts the bytes on this rank's links, including frame headers.
type Stats struct {
	Sent, Received int64
}

// Stats returns the number of bytes sent and received so far.
func (w *World) Stats() Stats { return w.StatsOf(func(int) bool { return true }) }

// StatsOf is Stats for the links to some ranks.
func (w *World) StatsOf(counts func(rank int) bool) Stats {
	var s Stats
	for _, l := range w.links {
		if l != nil && counts(l.peer) {
			s.Sent += l.sent.Load()
			s.Received += l.received.Load()
		}
	}
	return s
}

// Close leaves the world. Calls that are still pending on this rank fail with ErrClosed. Sent
// messages are not lost: Close returns after every peer has confirmed that it has read everything.
// Further calls of peers with this rank fail with ErrGoodbye. The error names peers that did not
// confirm within Config.HandshakeTimeout. Links that were lost earlier count as closed. See also
// ErrUnlikeCalls.
func (w *World) Close() error {
	w.closeOnce.Do(func() {
		errs := make([]error, len(w.links))
		// The hub comes last, so that its report of this rank's end overtakes no message.
		for _, hub := range []bool{false, true} {
			ctx, cancel := context.WithTimeout(context.Background(), w.cfg.HandshakeTimeout)
			var wg sync.WaitGroup
			for l := range w.eachLink {
				if hub == (w.cfg.Sparse && l.peer == w.cfg.Hub) {
					wg.Go(func() {
						err := w.wrap("close link to", l.peer, 0, l.close(ctx))
						errs[l.peer] = cmp.Or(l.checkLeftovers(), err)
					})
				}
			}
			wg.Wait()
			cancel()
		}
		w.arranging.Wait()
		w.closeErr = errors.Join(errs...)
	})
	return w.closeErr
}

// Lose ends this World because a rank is lost. Every pending and later call returns a *RankError.
// Its cause says which rank was lost and why. Lose does not block.
func (w *World) Lose(rank int, why error) {
	w.fail(w.wrap("lost", rank, 0, why))
}

// fail breaks all links. Those without a connection come first, or they would blame the hub.
func (w *World) fail(err error) {
	for l := range w.eachLink {
		l.failUnconnected(err)
	}
	for l := range w.eachLink {
		l.fail(err)
	}
}

// Abandon leaves the world without telling the peers, which see their links break. It returns when
// no goroutine uses the World any more.
func (w *World) Abandon() {
	w.closeOnce.Do(func() {
		w.closeErr = ErrClosed
		w.fail(ErrClosed)
		for l := range w.eachLink {
			l.done.Wait()
		}
		w.arranging.Wait()
	})
}

// withDeadline returns ctx with the default deadline if it has none.
func (w *World) withDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, w.cfg.CallTimeout)
}

// Host returns the name of a rank's host, or "" if Config does not contain it.
func (w *World) Host(rank int) string {
	switch {
	case rank >= 0 && rank < len(w.cfg.Hosts):
		return w.cfg.Hosts[rank]
	case w.cfg.Hosts == nil:
		return w.cfg.Host
	}
	return ""
}

// wrap returns a *RankError with the ranks and the operation of a failed call, or nil if err is
// nil.
func (w *World) wrap(op string, peer int, tag Tag, err error) error {
	if err == nil {
		return nil
	}
	return &RankError{
		Rank: peer, Host: w.Host(peer), Op: op, Tag: tag,
		By: w.cfg.Rank, ByHost: w.Host(w.cfg.Rank), Err: err, site: callSite(),
	}
}
