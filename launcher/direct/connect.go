package direct

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"halorun/comm"
	"halorun/internal/netstack"
)

const (
	// startTime is how long pieces of files wait for the first connection. Closed ports cause no
	// other delay.
	startTime = 200 * time.Millisecond
	// silentTime is how long a connection may stay unanswered. Giving it up loses nothing.
	silentTime = 4 * time.Second
	// The pause between two invitations doubles from firstPause to lastPause.
	firstPause, lastPause = 2 * time.Second, time.Minute
)

type invitation struct {
	Key  []byte       `json:"key"`
	From []netip.Addr `json:"from"` // the launcher's addresses
}

type offer struct {
	Addr      string `json:"addr"` // "": the rank is on the launcher's host, and never connects
	NoEncrypt bool   `json:"no_encrypt"`
}

// meeting is what a Link needs to get connections.
type meeting struct {
	transport comm.Routed // nil for a rank on the launcher's host
	noEncrypt bool
	starting  context.Context // ends with the first attempt to connect, or after startTime
	started   context.CancelFunc

	attempts atomic.Int32 // that this end has not finished
	port     sync.Mutex   // held while the rank listens

	// Guarded by Link.mu:
	invites  bool      // this is the launcher's end, and the rank has ended its last attempt
	due      time.Time // the earliest time for the next invitation
	pause    time.Duration
	key      []byte             // of the latest invitation
	unlisten context.CancelFunc // makes the rank stop listening; may be nil
	spared   int                // calls of SparePort that are not released
}

// ToRank returns the launcher's end of a link. stack may be nil.
func ToRank(c Control, stack netstack.Stack) *Link {
	return toRank(c, comm.TCP{UserTimeout: silentTime, Stack: stack})
}

func toRank(c Control, t comm.Routed) *Link {
	l := newLink(c)
	l.transport, l.invites, l.pause = t, true, firstPause
	go l.listen(kindOffer, l.dial)
	return l
}

// ToLauncher returns a rank's end of a link. It listens and encrypts as the rank's world does, whose
// Hub is on the launcher's host.
func ToLauncher(c Control, world comm.Config) *Link {
	l := newLink(c)
	if tcp, ok := world.Transport.(comm.TCP); ok {
		tcp.UserTimeout = silentTime
		world.Transport = tcp
	}
	if world.Host != world.Hosts[world.Hub] {
		l.transport, _ = world.Transport.(comm.Routed)
	}
	l.noEncrypt = world.NoEncrypt
	go l.listen(kindInvite, l.accept)
	return l
}

// listen reads the control stream until it ends. A frame of the kind begin starts an attempt.
func (l *Link) listen(begin byte, connect func(context.Context, frame) comm.Link) {
	giveUp := func() {}
	for l.ctx.Err() == nil {
		b, err := l.control.Recv(l.ctx)
		switch f := frame(b); {
		case err != nil:
		case len(f) < headBytes:
			err = errFrame
		case f.kind() == begin:
			giveUp()
			giveUp = l.try(f, connect)
		case f.kind() == kindOver:
			giveUp()
			l.started()
			l.mu.Lock()
			l.invites = begin == kindOffer
			l.mu.Unlock()
		default:
			err = l.deliver(f)
		}
		if err != nil {
			l.end(err)
		}
	}
}

// try connects and uses the connection in the background.
func (l *Link) try(f frame, connect func(context.Context, frame) comm.Link) (giveUp func()) {
	ctx, giveUp := context.WithCancel(l.ctx)
	l.attempts.Add(1)
	go func() {
		defer l.attempts.Add(-1)
		if c := connect(ctx, f); c != nil {
			l.use(ctx, c)
		}
		l.started()
		if l.transport != nil { // otherwise no further invitation is wanted
			l.tell(newFrame(kindOver, 0, nil))
		}
	}()
	return giveUp
}

// inviteIfDue begins an attempt if this is the launcher's end, and both ends have finished the last one.
func (l *Link) inviteIfDue(now time.Time) {
	l.mu.Lock()
	if !l.invites || now.Before(l.due) || l.attempts.Load() > 0 {
		l.mu.Unlock()
		return
	}
	i := invitation{Key: make([]byte, 32)}
	rand.Read(i.Key) // never fails
	l.invites, l.key, l.due, l.pause = false, i.Key, now.Add(l.pause), min(2*l.pause, lastPause)
	l.mu.Unlock()
	i.From, _ = l.transport.Candidates() // without them, the rank offers all its addresses
	l.tellJSON(kindInvite, i)
}

func (l *Link) tellJSON(kind byte, v any) {
	b, _ := json.Marshal(v)
	l.tell(newFrame(kind, 0, b))
}

// dial answers an offer. It returns nil if there is no connection.
func (l *Link) dial(ctx context.Context, f frame) comm.Link {
	var o offer
	if json.Unmarshal(f.body(), &o) != nil || o.Addr == "" {
		return nil
	}
	l.mu.Lock()
	pair := comm.Pair{Key: l.key, NoEncrypt: o.NoEncrypt}
	l.mu.Unlock()
	c, _ := pair.Dial(ctx, l.transport, o.Addr)
	return c
}

// accept answers an invitation. It returns nil if there is no connection.
func (l *Link) accept(ctx context.Context, f frame) comm.Link {
	var i invitation
	if l.transport == nil || json.Unmarshal(f.body(), &i) != nil {
		l.tellJSON(kindOffer, offer{})
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	l.port.Lock()
	defer l.port.Unlock()
	l.mu.Lock()
	spared := l.spared > 0
	l.unlisten = cancel
	l.mu.Unlock()
	if spared {
		return nil
	}
	ln, err := l.transport.ListenFor(ctx, i.From)
	if err != nil {
		return nil
	}
	l.tellJSON(kindOffer, offer{ln.Addr(), l.noEncrypt})
	c, _ := comm.Pair{Key: i.Key, NoEncrypt: l.noEncrypt}.Accept(ctx, ln)
	return c
}

// SparePort keeps a rank from listening until release is called, so that one port is enough for the
// link and the rank's world. A connection stays.
func (l *Link) SparePort() (release func()) {
	<-l.starting.Done()
	l.mu.Lock()
	l.spared++
	if l.unlisten != nil {
		l.unlisten()
	}
	l.mu.Unlock()
	l.port.Lock() // waits until the listener is closed
	defer l.port.Unlock()
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.spared--
	}
}
