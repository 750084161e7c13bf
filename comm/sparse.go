package comm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"

	"halorun/internal/notice"
)

// In a sparse world, most links are connected by their first Send. The two ranks arrange this with
// notes, which the hub passes on. So a rank occupies a port only while it expects a peer.
//
//	lower rank                            higher rank
//	            ◀────── noteListen ─────  if it is the sender
//	listens     ─────── noteDial ──────▶
//	            ◀═════ connection ══════  dials
type note struct {
	Kind noteKind
	Peer int // the receiver on the way to the hub, then the sender
	Text string
}

type noteKind int

const (
	noteWatch   noteKind = iota // only asks the hub to report the peer's end, as all notes do
	noteListen                  // asks for noteDial
	noteDial                    // Text has the addresses
	noteFailed                  // Text says why there is no connection
	noteGoodbye                 // from the hub
	noteLost                    // from the hub
)

const (
	noteTag = collectiveTag // no collective call has the kind 0
	maxNote = 64 << 10      // bytes
)

// meets reports whether Join connects this rank with a peer.
func (w *World) meets(peer int) bool {
	rank, hub := w.Rank(), w.cfg.Hub
	return peer != rank && (!w.cfg.Sparse || rank == hub || peer == hub || peer == rank-1 || peer == rank+1 ||
		w.parent(hub, rank) == peer || w.parent(hub, peer) == rank)
}

// serveNotes starts the goroutines that receive notes. They end with their links.
func (w *World) serveNotes() {
	if w.Rank() != w.cfg.Hub {
		w.arranging.Go(w.followNotes)
		return
	}
	h := &hub{world: w, watchers: make(map[int][]int), ends: make(map[int]note)}
	for l := range w.otherLinks {
		w.arranging.Go(func() { h.relay(l.peer) })
	}
}

func (w *World) sendNote(to int, n note) {
	b, _ := json.Marshal(n)
	_ = w.send(context.Background(), to, noteTag, [][]byte{b}) // recvNote notices a broken link
}

func (w *World) recvNote(from int) (n note, err error) {
	b, err := w.recvBytes(context.Background(), from, noteTag, maxNote)
	if err == nil {
		err = json.Unmarshal(b, &n)
	}
	if err == nil {
		_, err = w.link(n.Peer)
	}
	return n, err
}

// hub passes notes on, and reports the end of a rank to those that have asked for that rank.
type hub struct {
	world *World

	mu       sync.Mutex
	watchers map[int][]int // by rank: the ranks to tell when it ends
	ends     map[int]note  // by rank: noteGoodbye or noteLost, once it has ended
}

func (h *hub) relay(from int) {
	for {
		n, err := h.world.recvNote(from)
		if err != nil {
			h.reportEnd(from, err)
			return
		}
		h.mu.Lock()
		end, gone := h.ends[n.Peer]
		h.watchers[n.Peer] = append(h.watchers[n.Peer], from)
		h.mu.Unlock()
		if gone {
			h.world.sendNote(from, end)
		} else if n.Kind != noteWatch {
			h.world.sendNote(n.Peer, note{n.Kind, from, n.Text})
		}
	}
}

func (h *hub) reportEnd(rank int, why error) {
	end := note{Kind: noteLost, Peer: rank}
	if errors.Is(why, ErrGoodbye) {
		end.Kind = noteGoodbye
	}
	h.mu.Lock()
	h.ends[rank] = end
	watchers := h.watchers[rank]
	h.mu.Unlock()
	for _, to := range watchers {
		h.world.sendNote(to, end)
	}
}

// followNotes acts on the notes from the hub. It waits for nothing else.
func (w *World) followNotes() {
	for {
		n, err := w.recvNote(w.cfg.Hub)
		if err != nil {
			for l := range w.otherLinks {
				l.failUnconnected(fmt.Errorf("%w: rank %d, which connects the others, is gone (%v)", ErrLost, w.cfg.Hub, err))
			}
			return
		}
		switch l := w.links[n.Peer]; n.Kind {
		case noteListen:
			l.arrange(&l.called, l.call)
		case noteDial:
			l.arrange(&l.dialed, func() { l.dial(strings.Split(n.Text, ",")) })
		case noteFailed:
			l.failUnconnected(notice.Text(n.Text).Err())
		case noteGoodbye:
			l.failUnconnected(ErrGoodbye)
		case noteLost:
			l.failUnconnected(ErrLost)
		}
	}
}

// arrange starts a step towards a connection once, if the link still needs one.
func (l *link) arrange(started *bool, step func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn == nil && l.err == nil && !*started {
		*started = true
		l.world.arranging.Go(step)
	}
}

func (l *link) tell(kind noteKind, text string) {
	l.world.sendNote(l.world.cfg.Hub, note{kind, l.peer, text})
}

// giveUp tells both ends why they get no connection.
func (l *link) giveUp(err error) {
	l.tell(noteFailed, string(notice.TextOf(err)))
	l.failUnconnected(err)
}

// connect waits until the link is connected or has failed. The attempt outlasts ctx.
func (l *link) connect(ctx context.Context) error {
	if !l.connected() {
		l.arrange(&l.called, l.call)
		select {
		case <-l.up:
		case <-l.alive.Done():
		case <-ctx.Done():
		}
	}
	return ended(ctx)
}

// call makes the higher rank dial the lower one. It needs no timeout: the dialer reports a failure,
// and the hub reports the dialer's end.
func (l *link) call() {
	w := l.world
	if l.peer < w.Rank() {
		l.tell(noteListen, "")
		return
	}
	o, err := w.open(l.alive)
	if err != nil {
		l.giveUp(fmt.Errorf("listen: %w", err))
		return
	}
	defer w.release(o)
	l.tell(noteDial, o.Addr())
	select {
	case <-l.up:
	case <-l.alive.Done():
	case <-o.ended:
		l.giveUp(fmt.Errorf("listen: %w", o.err))
	}
}

func (l *link) dial(addrs []string) {
	w := l.world
	w.dialing <- struct{}{}
	var c Link
	var err error
	// A suspension of the job can make an attempt time out, so such an attempt is repeated.
	for again := true; again; {
		pauses := w.pauses.Load()
		c, _, err = w.dialAt(l.alive, l.peer, addrs)
		again = err != nil && l.alive.Err() == nil && (w.suspended.Load() || pauses != w.pauses.Load())
	}
	<-w.dialing
	if err != nil {
		if l.alive.Err() == nil {
			l.giveUp(err)
		}
		return
	}
	l.attach(c)
	// The handshake may still fail at the other end, which would then wait for another attempt.
	<-l.alive.Done()
	if l.received.Load() == 0 {
		l.tell(noteLost, "")
	}
}

// opening is the listener of a rank while it expects peers to dial. All links that wait in
// link.call share it, and the last one closes it.
type opening struct {
	Listener
	users int
	ended chan struct{}
	err   error // set before ended is closed
}

func (w *World) open(ctx context.Context) (*opening, error) {
	w.openMu.Lock()
	defer w.openMu.Unlock()
	if w.opening == nil {
		ln, err := w.listenWithin(ctx, w.cfg.JoinTimeout)
		if err != nil {
			return nil, err
		}
		o := &opening{Listener: ln, ended: make(chan struct{})}
		r := &reception{world: w, conns: make([]Link, w.Size()), later: true}
		w.arranging.Go(func() {
			defer close(o.ended)
			o.err = w.accept(context.Background(), ln, r.admit)
		})
		w.opening = o
	}
	w.opening.users++
	return w.opening, nil
}

func (w *World) release(o *opening) {
	w.openMu.Lock()
	defer w.openMu.Unlock()
	o.users--
	if o.users == 0 {
		o.Close()
		w.opening = nil
	}
}
