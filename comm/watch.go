package comm

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Broken returns a *RankError if the link to a peer is broken, and otherwise nil. Links that either rank
// has closed properly, or that this rank has given up, do not count.
func (w *World) Broken() error {
	for l := range w.otherLinks {
		if err := l.broken(); err != nil {
			return err
		}
	}
	return nil
}

// OnBroken calls report once for each link that is or becomes broken in the sense of Broken, whether
// or not a call uses the link. Each call has its own goroutine.
func (w *World) OnBroken(report func(*RankError)) {
	for l := range w.otherLinks {
		context.AfterFunc(l.alive, func() {
			if lost, ok := l.broken().(*RankError); ok {
				report(lost)
			}
		})
	}
}

func (l *link) broken() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.bye || l.err == ErrGoodbye || l.err == ErrClosed || errors.Is(l.err, ErrGivenUp) {
		return nil
	}
	return l.world.wrap("lost", l.peer, 0, l.err)
}

// Peer describes the link to a rank.
type Peer struct {
	Rank int
	Stats
	// Call names a call that waits for the peer, such as "recv (tag 7)", or is "". Of several calls
	// it is the one with the highest tag.
	Call string
	// Early names the lowest tag of the peer's messages that no call has received yet, or is "".
	Early string
	// Arrived grows with each packet. On an encrypted link, Received grows only with whole records.
	Arrived int64
}

// Peers describes the working links that are connected, or for which a call waits.
func (w *World) Peers() (peers []Peer) {
	for l := range w.eachLink {
		if call := l.pendingCall(); l.alive.Err() == nil && (l.connected() || call != "") {
			peers = append(peers, Peer{l.peer, Stats{l.sent.Load(), l.received.Load()}, call, l.earlyTag(), l.arrived()})
		}
	}
	return peers
}

func (l *link) arrived() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if encrypted, ok := l.conn.(*tlsLink); ok {
		return encrypted.raw.received.Load()
	}
	return l.received.Load()
}

func (l *link) pendingCall() (call string) {
	var highest Tag
	consider := func(op string, tag Tag) {
		if tag >= highest && tag != noteTag {
			call, highest = fmt.Sprintf("%s (%v)", op, tag), tag
		}
	}
	if len(l.writing) > 0 {
		call = "send"
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	for tag, b := range l.inbox.boxes {
		if !b.posted.empty() {
			consider("recv", tag)
		}
	}
	for _, r := range l.inbox.transfers {
		consider("recv", r.tag)
	}
	if r := l.inbox.landing; r != nil {
		consider("recv", r.tag)
	}
	for _, s := range l.sends {
		consider("send", s.tag)
	}
	return call
}

func (l *link) earlyTag() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, tag := range slices.Sorted(maps.Keys(l.inbox.boxes)) {
		if !l.inbox.boxes[tag].early.empty() {
			return tag.String()
		}
	}
	return ""
}
