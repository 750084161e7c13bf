package comm

import (
	"cmp"
	"context"
	"fmt"
	"runtime"

	"halorun/internal/rowbuf"
)

// receive is a pending Recv.
type receive struct {
	tag      Tag
	place    span
	capacity uint64 // bytes in place
	limit    int    // if ≥ 0: allocate place when the size is known, up to this size
	bytes    []byte // the allocated memory

	posted   bool   // r is in its box and can be withdrawn
	unwanted bool   // the caller waits only for a message that is on its way
	want     uint64 // bytes to receive
	got      uint64 // bytes received so far
	lead     uint64 // of those, the bytes that come with the announcement
	err      error
	done     chan struct{} // receives one token when all fields above are final
}

func (w *World) newReceive(tag Tag, bufs [][]byte) *receive {
	r, ok := w.receives.Get().(*receive)
	if !ok {
		r = &receive{done: make(chan struct{}, 1)}
	}
	*r = receive{tag: tag, place: span{bufs: bufs}, capacity: uint64(rowbuf.Length(bufs)), limit: -1, done: r.done}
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
		r.capacity = size
	}
	r.want = min(size, r.capacity)
	if size > r.want {
		capacity := int64(r.capacity)
		if r.limit >= 0 {
			capacity = int64(r.limit)
		}
		r.err = &TruncatedError{Size: int64(size), Room: capacity}
	}
}

// adopt completes r with an eager message that arrived early.
func (r *receive) adopt(payload []byte) {
	if r.limit >= len(payload) {
		r.bytes, r.got = payload, uint64(len(payload))
		return
	}
	r.prepare(uint64(len(payload)))
	r.fill(payload)
}

// fill copies the beginning of the message into its place.
func (r *receive) fill(payload []byte) {
	for end := min(r.want, uint64(len(payload))); r.got < end; {
		r.got += uint64(copy(r.place.next(int(end-r.got)), payload[r.got:]))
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
	if ok {
		l.inbox.held -= m.cost()
		l.consumed(m.cost())
	}
	return m, ok
}

// match pairs r with an early message, or queues r. l.mu must be held.
func (l *link) match(r *receive) error {
	if l.noSend == ErrClosed {
		return ErrClosed
	}
	m, ok := l.takeEarly(r.tag)
	switch {
	case ok && m.kind == kindEager:
		l.deliver(r, m)
	case l.readErr != nil:
		return l.readErr
	case l.bye:
		return ErrGoodbye
	case ok:
		l.deliver(r, m)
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
	<-r.done
	if r.err != nil {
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

// deliver gives r a message that arrived early. An error also completes r. The caller must hold l.mu.
func (l *link) deliver(r *receive, m early) (complete bool, err error) {
	if m.kind == kindEager {
		r.adopt(m.payload)
		r.complete(l.world.compareSignature(m.header))
		return true, nil
	}
	if err := l.ask(r, m.header); err != nil {
		return true, err
	}
	r.fill(m.payload[:r.lead])
	return l.settle(r, m.id), nil
}

// ask prepares r for an announced message and asks the peer for it. An error also completes r. The
// caller must hold l.mu.
func (l *link) ask(r *receive, rts header) error {
	if l.inbox.transfers[rts.id] != nil {
		err := fmt.Errorf("%w: message %d announced twice", errFrame, rts.id)
		r.complete(err)
		return err
	}
	r.prepare(rts.size)
	r.err = cmp.Or(l.world.compareSignature(rts), r.err)
	r.lead = rts.leadFor(r.want)
	l.reply(header{kind: kindCTS, tag: r.tag, id: rts.id, size: r.want})
	l.inbox.transfers[rts.id] = r
	return nil
}

// settle completes r if all bytes of its announced message have arrived, and reports whether r is
// complete. The caller must hold l.mu.
func (l *link) settle(r *receive, id uint64) bool {
	if r.got < r.want {
		return false
	}
	delete(l.inbox.transfers, id)
	r.complete(nil)
	return true
}

// beginMessage chooses the place for the payload of an eager or RTS frame: the buffers of its
// receive, or new memory.
func (l *link) beginMessage(h header) (err error) {
	var keep uint64
	l.mu.Lock()
	r := l.inbox.takePosted(h.tag)
	switch {
	case r == nil:
		l.inbox.held += h.cost()
		if l.inbox.held > l.world.cfg.Window {
			err = fmt.Errorf("%w: more data than the window of %d bytes; Config.Window must be the same on all ranks", errFrame, l.world.cfg.Window)
		}
	case h.kind == kindEager:
		l.inbox.landing = r
		r.prepare(h.size)
		keep = r.want
	default:
		if err = l.ask(r, h); err == nil {
			keep = r.lead
		}
	}
	l.mu.Unlock()
	switch {
	case err != nil:
	case r == nil:
		payload := make([]byte, h.length)
		l.frame = incoming{header: h, early: payload, run: payload}
	default:
		l.frame = incoming{header: h, to: r, keep: int(keep), drop: int(h.length) - int(keep)}
		if h.kind == kindRTS && keep > 0 {
			runtime.Gosched() // lets the flusher answer before the lead is read
		}
	}
	return err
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
func (l *link) endPayload(f *incoming) (served bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case f.kind == kindData:
		return l.settle(f.to, f.id), nil
	case f.to == nil:
		return l.keepEarly(early{f.header, f.early})
	}
	l.consumed(f.cost())
	if f.kind == kindRTS {
		return l.settle(f.to, f.id), nil
	}
	l.inbox.landing = nil
	f.to.complete(l.world.compareSignature(f.header))
	return true, nil
}

// keepEarly stores a message, or gives it to a receive that was posted while it was read. It
// reports whether that receive is complete. The caller must hold l.mu.
func (l *link) keepEarly(m early) (served bool, err error) {
	if r := l.inbox.takePosted(m.tag); r != nil {
		l.inbox.held -= m.cost()
		l.consumed(m.cost())
		return l.deliver(r, m)
	}
	if m.kind == kindRTS {
		l.inbox.announced++
		if l.inbox.announced > maxAnnounced {
			return false, fmt.Errorf("%w: more than %d messages announced", errFrame, maxAnnounced)
		}
	}
	l.inbox.box(m.tag).early.push(m)
	l.dropRetired(m.tag)
	return false, nil
}
