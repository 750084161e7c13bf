package comm

import (
	"context"
	"fmt"
)

// receive is a pending Recv.
type receive struct {
	tag   Tag
	place span
	room  uint64 // bytes in place
	limit int    // if ≥ 0: allocate place when the size is known, up to this size
	bytes []byte // the allocated memory

	posted   bool   // r is in its box and can be withdrawn
	unwanted bool   // the caller waits only for a message that is on its way
	want     uint64 // bytes to receive
	got      uint64 // bytes received so far
	err      error
	done     chan struct{} // receives one token when all fields above are final
}

func (w *World) newReceive(tag Tag, bufs [][]byte) *receive {
	r, ok := w.receives.Get().(*receive)
	if !ok {
		r = &receive{done: make(chan struct{}, 1)}
	}
	*r = receive{tag: tag, place: span{bufs: bufs}, room: total(bufs), limit: -1, done: r.done}
	return r
}

// free returns r to the pool. The token must have been taken.
func (w *World) free(r *receive) {
	*r = receive{done: r.done}
	w.receives.Put(r)
}

func (r *receive) complete(err error) {
	if err != nil {
		r.err = err
	}
	r.done <- struct{}{}
}

// prepare chooses the buffers for a message of the given size, and the number of bytes to receive.
func (r *receive) prepare(size uint64) {
	if r.limit >= 0 && size <= uint64(r.limit) {
		r.bytes = make([]byte, size)
		r.place = span{bufs: [][]byte{r.bytes}}
		r.room = size
	}
	r.want = min(size, r.room)
	if size > r.want {
		room := int64(r.room)
		if r.limit >= 0 {
			room = int64(r.limit)
		}
		r.err = &TruncatedError{Size: int64(size), Room: room}
	}
}

// adopt completes r with an eager message that arrived early.
func (r *receive) adopt(payload []byte) {
	if r.limit >= len(payload) {
		r.bytes, r.got = payload, uint64(len(payload))
		return
	}
	r.prepare(uint64(len(payload)))
	for r.got < r.want {
		r.got += uint64(copy(r.place.next(int(r.want-r.got)), payload[r.got:]))
	}
}

// post matches r with an early message, or queues r. If it returns nil, r.done will receive its
// token.
func (l *link) post(ctx context.Context, r *receive) error {
	if err := ended(ctx); err != nil {
		return err
	}
	if !l.connected() {
		l.arrange(&l.watched, func() { l.tell(noteWatch, "") })
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.match(r)
}

// takeEarly removes the oldest early message of a tag, and frees its part of the window. The caller
// must hold l.mu.
func (l *link) takeEarly(tag Tag) (early, bool) {
	m, ok := l.inbox.takeEarly(tag)
	if ok && !m.announced {
		l.inbox.held -= headerSize + len(m.payload)
		l.consumed(headerSize + len(m.payload))
	}
	return m, ok
}

// match is post for a caller that holds l.mu.
func (l *link) match(r *receive) error {
	if l.noSend == ErrClosed {
		return ErrClosed
	}
	m, ok := l.takeEarly(r.tag)
	switch {
	case ok && !m.announced:
		l.mu.Unlock()
		r.adopt(m.payload)
		r.complete(nil)
		l.mu.Lock()
	case l.readErr != nil:
		return l.readErr
	case l.bye:
		return ErrGoodbye
	case ok:
		l.ask(r, m.id, m.size)
	default:
		r.posted = true
		l.inbox.posted++
		l.inbox.box(r.tag).posted.push(r)
	}
	return nil
}

// wait returns when r is complete. If ctx ends first, it withdraws r. If the message is already on
// its way, it breaks the link instead, unless the cause is ErrWithdrawn.
func (l *link) wait(ctx context.Context, r *receive) error {
	readUntil(ctx, l, r.done)
	select {
	case <-r.done:
		return r.err
	case <-ctx.Done():
	}
	l.mu.Lock()
	select {
	case <-r.done:
		l.mu.Unlock()
		return r.err
	default:
	}
	if r.posted {
		l.inbox.withdraw(r)
		l.mu.Unlock()
		return ended(ctx)
	}
	r.unwanted = true
	l.mu.Unlock()
	transfer, stop := l.world.transferring(ctx)
	defer stop()
	select {
	case <-r.done:
		return r.err
	case <-transfer.Done():
	}
	l.fail(givenUpError(ctx.Err()))
	if <-r.done; r.err != nil {
		return ctx.Err()
	}
	return nil
}

// withdraw completes r at once, unless its message is already on its way.
func (l *link) withdraw(r *receive) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r.unwanted = true
	if r.posted {
		l.inbox.withdraw(r)
		r.complete(context.Canceled)
	}
}

// ask prepares r for an announced message and asks the peer for it. An error also completes r. The
// caller must hold l.mu.
func (l *link) ask(r *receive, id, size uint64) error {
	if l.inbox.transfers[id] != nil {
		err := fmt.Errorf("%w: message %d announced twice", errFrame, id)
		r.complete(err)
		return err
	}
	r.prepare(size)
	l.reply(header{kind: kindCTS, tag: r.tag, id: id, size: r.want})
	if r.want == 0 {
		r.complete(nil)
		return nil
	}
	l.inbox.transfers[id] = r
	return nil
}

// takeRTS processes an announcement. The caller must hold l.mu.
func (l *link) takeRTS(h header) error {
	if r := l.inbox.takePosted(h.tag); r != nil {
		return l.ask(r, h.id, h.size)
	}
	if l.inbox.announced++; l.inbox.announced > maxAnnounced {
		return fmt.Errorf("%w: more than %d messages announced", errFrame, maxAnnounced)
	}
	l.inbox.box(h.tag).early.push(early{id: h.id, size: h.size, announced: true})
	l.dropRetired(h.tag)
	return nil
}

// beginEager chooses the place for an eager message: the buffers of its receive, or new memory.
func (l *link) beginEager(h header) error {
	l.mu.Lock()
	r := l.inbox.takePosted(h.tag)
	l.inbox.landing = r
	if r == nil {
		l.inbox.held += headerSize + int(h.length)
	}
	over := l.inbox.held > l.world.cfg.Window
	l.mu.Unlock()
	switch {
	case over:
		return fmt.Errorf("%w: more data than the window of %d bytes; Config.Window must be the same on all ranks", errFrame, l.world.cfg.Window)
	case r == nil:
		payload := make([]byte, h.length)
		l.frame = incoming{header: h, early: payload, run: payload}
	default:
		r.prepare(h.size)
		l.frame = incoming{header: h, to: r, keep: int(r.want), drop: int(h.size - r.want)}
	}
	return nil
}

// beginData finds the receive for a part of a requested message.
func (l *link) beginData(h header) error {
	l.mu.Lock()
	r := l.inbox.transfers[h.id]
	l.mu.Unlock()
	if r == nil || h.size != r.got || h.length == 0 || uint64(h.length) > r.want-r.got {
		return fmt.Errorf("%w: unexpected data", errFrame)
	}
	l.frame = incoming{header: h, to: r, keep: int(h.length)}
	return nil
}

// endPayload completes the receive of a frame that has been read, or stores its early message. It
// reports whether a receive is complete.
func (l *link) endPayload(f *incoming) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	r, cost := f.to, headerSize+int(f.length)
	switch {
	case f.kind == kindData && r.got < r.want:
		return false
	case f.kind == kindData:
		delete(l.inbox.transfers, f.id)
	case r != nil:
		l.inbox.landing = nil
		l.consumed(cost)
	default:
		if r = l.inbox.takePosted(f.tag); r == nil { // unless posted in the meantime
			l.inbox.box(f.tag).early.push(early{payload: f.early})
			l.dropRetired(f.tag)
			return false
		}
		l.inbox.held -= cost
		l.consumed(cost)
		r.adopt(f.early)
	}
	r.complete(nil)
	return true
}
