package sink

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/ranks/group"
	"halorun/ranks/meter"
)

// early is the part of a placer with which a member that cannot open the draft sends its pieces to the head while it computes.
// Its threads wait if the link falls behind, so a judge sees how fast the member can return rows.
//
//	encoded ──► queue ──► each part of a piece, then its description ──► the head
//
// The member keeps its pieces. What the head lacks at the end, for whatever reason, is placed as if nothing had been sent.
type early struct {
	*member
	from source
	// parts yields the parts of a piece. No name is empty.
	parts func(key int, yield func(name string, content []byte) error) error
	// keep takes a part on the head, and returns a number for it. errNoRoom only says that its piece must come again.
	keep func(name string, content []byte) (int, error)

	epoch   uint32
	running *errgroup.Group // of that epoch; nil between epochs
	over    context.Context // ends if one of its goroutines fails
	cancel  func()

	mu      sync.Mutex
	changed chan struct{} // is closed and replaced when one of the next three changes
	sends   bool          // encoded adds to the queue
	queue   []int         // of keys; the first one is being sent
	lead    int           // how many pieces may wait behind that one
	noticed map[int]bool
	arrived map[int]earlyPiece // on the head
	failed  error              // of keep
}

// leastMessageLimit is the lowest limit for the size of a message. The head holds two messages of
// each member, and has reserved the memory for two of this size.
const leastMessageLimit = 256 << 10

var errNoRoom = errors.New("no room for an early piece")

type earlyPiece struct {
	piece
	parts  []int  // from early.keep
	sender uint32 // the member, which has another rank in another epoch
}

// earlyOffer is the head's draft, and how many bytes of each member it can keep.
type earlyOffer struct {
	Draft offer
	Room  int64
}

func newEarly(m *member, from source) *early {
	m.early = &early{member: m, from: from, changed: make(chan struct{}), noticed: make(map[int]bool), arrived: make(map[int]earlyPiece)}
	return m.early
}

// close ends the transfers of an epoch.
func (e *early) close() {
	if e.running != nil {
		e.cancel()
		_ = e.running.Wait() // what they have not sent is placed at the end
	}
	e.running, e.sends, e.queue = nil, false, nil
}

// open begins the transfers of an epoch, unless they have begun. It reports whether it has joined the draft, which a member
// tries in order to know whether it must send.
func (e *early) open(ctx context.Context, room func() int64) (joined bool, err error) {
	g := e.group
	if e.epoch == g.Epoch() { // later plans have the same members
		return false, nil
	}
	e.close()
	e.epoch = g.Epoch()
	ctx, e.cancel = context.WithCancel(ctx)
	e.running, e.over = errgroup.WithContext(ctx)

	var o earlyOffer
	if g.IsHead() && !e.finished && g.Size() > 1 {
		o.Room = room() / int64(g.Size())
	}
	if o.Room > 0 {
		if o.Draft, err = e.offer(); err != nil {
			return false, err
		}
	}
	if err := group.Broadcast(ctx, g, &o); err != nil {
		return false, err
	}

	members, err := group.Gather(ctx, g, g.Member())
	if err != nil {
		return false, err
	}
	// The pieces of a lost member are computed again, and user code may then give other bytes.
	maps.DeleteFunc(e.arrived, func(_ int, p earlyPiece) bool { return !slices.Contains(members, p.sender) })

	ctx, tag := e.over, g.Tag()
	for other := range g.Size() {
		if g.IsHead() && !g.BesideHead(other) {
			e.running.Go(func() error {
				return e.receive(members[other], bufio.NewReader(&fromMember{ctx: ctx, group: g, rank: other, tag: tag}))
			})
		}
	}
	joined = e.file == nil && e.join(o.Draft)
	if !g.BesideHead(g.Rank()) {
		e.sends = e.file == nil && o.Room > 0 && !g.IsLeaving()
		to := &toHead{ctx: ctx, group: g, tag: tag, most: max(leastMessageLimit, int(e.TransitBytes)/g.Size())}
		e.running.Go(func() error { return e.send(to, o.Room) })
	}
	return joined, nil
}

// change runs f under the lock, and wakes all who wait.
func (e *early) change(f func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	f()
	close(e.changed)
	e.changed = make(chan struct{})
}

// await returns when a condition holds under the lock, or reports that the epoch's transfers have ended before.
func (e *early) await(ctx context.Context, holds func() bool) bool {
	for {
		e.mu.Lock()
		ok, changed := holds(), e.changed
		e.mu.Unlock()
		if ok {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		case <-e.over.Done():
			return false
		}
	}
}

// add queues pieces if this member sends them. It returns the head's error in keeping one.
func (e *early) add(keys iter.Seq[int]) (err error) {
	all := slices.Collect(keys)
	e.change(func() {
		for _, key := range all {
			if e.sends && !e.noticed[key] {
				e.noticed[key], e.queue = true, append(e.queue, key)
			}
		}
		err = e.failed
	})
	return err
}

// keepUp waits while the link is behind. No new plan computes a queued piece again, so the job must wait for each. e may be nil.
func (e *early) keepUp(ctx context.Context) {
	if e == nil || e.running == nil {
		return
	}
	defer e.Meter.Starved.Start()()
	e.await(ctx, func() bool { return len(e.queue) <= 1+e.lead })
}

// send sends the queue until settle, or until the head has no room. It also ends if the link proves so fast that the rest can wait,
// which spares the head a copy.
func (e *early) send(to *toHead, room int64) error {
	const enoughToJudge, idleShare = 16 << 20, 10
	const behind = 300 * time.Millisecond // in which the link must carry the queue
	var key, pieces int
	var more bool
	next := func() bool {
		if more = len(e.queue) > 0; more {
			key = e.queue[0]
		}
		return more || !e.sends
	}

	for began := time.Now(); e.await(to.ctx, next) && more; {
		if err := e.sendPiece(to, key); err != nil {
			return err
		}
		pieces++
		e.change(func() {
			e.queue, e.lead = e.queue[1:], int(time.Duration(pieces)*behind/max(behind, to.spent))
			if to.sent > room || (to.sent > enoughToJudge && to.spent < time.Since(began)/idleShare) {
				e.sends, e.queue = false, nil
			}
			more = len(e.queue) > 0
		})
		if !more {
			if err := to.flush(); err != nil {
				return err
			}
		}
	}
	return to.group.SendAsked(to.ctx, to.group.Head, to.tag)
}

func (e *early) sendPiece(to *toHead, key int) error {
	record := func(name string, content []byte) error {
		start := binary.AppendUvarint(binary.AppendUvarint(nil, uint64(len(name))), uint64(len(content)))
		return to.write(append(start, name...), content)
	}
	p, err := e.from.describe(key)
	if err == nil {
		err = e.parts(key, record)
	}
	if err != nil {
		return err
	}
	description, _ := json.Marshal(p) // it has only numbers
	return record("", description)
}

// receive keeps the pieces of a member.
func (e *early) receive(sender uint32, from *bufio.Reader) error {
	var p earlyPiece
	var b []byte
	for isWhole := true; ; {
		nameBytes, err := binary.ReadUvarint(from)
		if err == io.EOF {
			return nil
		}
		size, _ := binary.ReadUvarint(from) // the next read has the same error
		b = slices.Grow(b[:0], int(nameBytes+size))[:nameBytes+size]
		if err == nil {
			_, err = io.ReadFull(from, b)
		}
		if err != nil {
			return err
		}

		if nameBytes > 0 {
			number, err := e.keep(string(b[:nameBytes]), b[nameBytes:])
			p.parts, isWhole = append(p.parts, number), isWhole && err == nil
			if err != nil && err != errNoRoom { // the member must not wait for a receiver that has ended
				e.change(func() { e.failed = cmp.Or(e.failed, err) })
			}
			continue
		}
		if json.Unmarshal(b, &p.piece) == nil && isWhole {
			p.sender = sender
			e.change(func() { e.arrived[p.Key] = p })
		}
		p, isWhole = earlyPiece{}, true
	}
}

// settle returns when this member has sent its queue, and on the head when all have.
func (e *early) settle() error {
	if e.running == nil {
		return nil
	}
	defer e.Meter.Time(meter.Gather)()
	e.change(func() { e.sends = false })
	err := e.running.Wait()
	return cmp.Or(e.failed, err)
}
