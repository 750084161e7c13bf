package comm

import (
	"cmp"
	"context"
	"fmt"

	"halorun/internal/rowbuf"
)

// Send sends the bytes of all bufs as one message. It returns when bufs may be reused. For a
// message within Config.EagerLimit that fits into the window this is at once, otherwise when the
// receiver has taken the message. The bytes are passed to the transport without a copy.
// A rank may send to itself, under the same rules.
func (w *World) Send(ctx context.Context, to int, tag Tag, bufs ...[]byte) error {
	checkTag(tag)
	return w.send(ctx, to, tag, bufs)
}

// SendAsked sends a message only after the receiver has asked for it, even if the message is short.
// So no message is on its way to a receiver that may never take it.
func (w *World) SendAsked(ctx context.Context, to int, tag Tag, bufs ...[]byte) error {
	checkTag(tag)
	return w.sendPiece(ctx, to, tag, bufs, true, nil)
}

// Recv receives one message into bufs, which it fills in order, and returns the length of the
// message. The message is read directly into bufs, except for at most Config.EagerLimit bytes that
// arrive before Recv is called. If the message is longer than bufs, the rest is dropped and the
// cause of the error is a *TruncatedError.
func (w *World) Recv(ctx context.Context, from int, tag Tag, bufs ...[]byte) (int, error) {
	checkTag(tag)
	ctx, cancel := w.withDeadline(ctx)
	defer cancel()
	return w.recv(ctx, from, tag, bufs)
}

// RecvBytes receives one message of unknown length, up to limit bytes. A longer message is dropped,
// and the cause of the error is a *TruncatedError.
func (w *World) RecvBytes(ctx context.Context, from int, tag Tag, limit int) ([]byte, error) {
	checkTag(tag)
	ctx, cancel := w.withDeadline(ctx)
	defer cancel()
	return w.recvBytes(ctx, from, tag, limit)
}

// Sendrecv sends one message and receives another at the same time, so that ranks in a ring do not
// wait for each other. It returns the length of the received message.
func (w *World) Sendrecv(ctx context.Context, to int, sendTag Tag, send [][]byte, from int, recvTag Tag, recv [][]byte) (int, error) {
	checkTag(sendTag)
	checkTag(recvTag)
	ctx, cancel := w.withDeadline(ctx)
	defer cancel()
	return w.sendrecv(ctx, to, sendTag, send, from, recvTag, recv)
}

// checkTag panics if the tag is reserved for collective calls.
func checkTag(tag Tag) {
	if tag >= collectiveTag {
		panic(fmt.Sprintf("comm: tag %d is reserved", uint32(tag)))
	}
}

// link returns the link to a peer.
func (w *World) link(peer int) (*link, error) {
	if peer < 0 || peer >= w.cfg.Size {
		return nil, fmt.Errorf("invalid rank %d; there are %d ranks", peer, w.cfg.Size)
	}
	l := w.links[peer]
	if peer == w.cfg.Rank && !l.connected() {
		l.attach(newLoop())
	}
	return l, nil
}

func (w *World) send(ctx context.Context, to int, tag Tag, bufs [][]byte) error {
	return w.sendPiece(ctx, to, tag, bufs, false, nil)
}

// sendPiece sends bufs as one message. If ask is set, it waits until the receiver asks for the
// message, whatever its size. posted are the caller's receives that must go on while the message
// waits.
func (w *World) sendPiece(ctx context.Context, to int, tag Tag, bufs [][]byte, ask bool, posted []posting) error {
	ctx, cancel := w.withDeadline(ctx)
	defer cancel()
	l, err := w.link(to)
	if err == nil {
		err = l.send(ctx, tag, bufs, ask, posted)
	}
	return w.wrap(opSend, to, tag, err)
}

func (w *World) recv(ctx context.Context, from int, tag Tag, bufs [][]byte) (int, error) {
	l, err := w.link(from)
	if err != nil {
		return 0, w.wrap(opRecv, from, tag, err)
	}
	r := w.newReceive(tag, bufs)
	if err := l.post(ctx, r); err != nil {
		return 0, w.wrap(opRecv, from, tag, err)
	}
	return w.finish(ctx, l, r)
}

// finish waits for a posted receive.
func (w *World) finish(ctx context.Context, l *link, r *receive) (int, error) {
	err := l.wait(ctx, r)
	n, tag := int(r.got), r.tag
	w.free(r)
	return n, w.wrap(opRecv, l.peer, tag, err)
}

func (w *World) recvBytes(ctx context.Context, from int, tag Tag, limit int) ([]byte, error) {
	l, err := w.link(from)
	if err != nil {
		return nil, w.wrap(opRecv, from, tag, err)
	}
	r := w.newReceive(tag, nil)
	r.limit = max(limit, 0)
	if err := l.post(ctx, r); err != nil {
		return nil, w.wrap(opRecv, from, tag, err)
	}
	err = l.wait(ctx, r)
	b := r.bytes
	w.free(r)
	return b, w.wrap(opRecv, from, tag, err)
}

// posting is a receive that is posted, and for which its caller does not wait yet.
type posting struct {
	link    *link
	receive *receive
}

func (w *World) sendrecv(ctx context.Context, to int, sendTag Tag, send [][]byte, from int, recvTag Tag, recv [][]byte) (int, error) {
	l, err := w.link(from)
	if err != nil {
		return 0, w.wrap(opRecv, from, recvTag, err)
	}
	r := w.newReceive(recvTag, recv)
	if err := l.post(ctx, r); err != nil {
		return 0, w.wrap(opRecv, from, recvTag, err)
	}
	if err := w.sendPiece(ctx, to, sendTag, send, false, []posting{{l, r}}); err != nil {
		l.withdraw(r)
		w.finish(ctx, l, r)
		return 0, err
	}
	return w.finish(ctx, l, r)
}

// send sends a message over this link.
func (l *link) send(ctx context.Context, tag Tag, bufs [][]byte, ask bool, posted []posting) (err error) {
	if err := l.connect(ctx); err != nil {
		return err
	}
	transfer, stop := l.world.transferring(ctx)
	defer func() {
		stop()
		if err == context.Canceled {
			err = cmp.Or(ctx.Err(), err)
		}
	}()
	size := uint64(rowbuf.Length(bufs))
	if size > maxMessage {
		return fmt.Errorf("message has %d bytes; the limit is %d", size, int64(maxMessage))
	}
	l.mu.Lock()
	if l.noSend != nil {
		defer l.mu.Unlock()
		return l.noSend
	}
	eager := header{kind: kindEager, tag: tag, id: l.world.idBits(tag), length: uint32(size), size: size}
	if !ask && int64(size) <= int64(l.world.cfg.EagerLimit) && eager.cost() <= l.credit {
		l.credit -= eager.cost()
		l.mu.Unlock()
		_, err := l.writeFirst(transfer, eager, bufs)
		return err
	}
	l.lastID++
	s, rts := &announced{tag: tag, clear: make(chan error, 1)}, header{kind: kindRTS, tag: tag, id: l.world.idBits(tag) | uint64(l.lastID), size: size}
	if !ask { // leads leave half of the window to short messages
		rts.length = uint32(max(0, min(l.world.cfg.EagerLimit, l.credit-l.world.cfg.Window/2-headerSize)))
	}
	l.sends[rts.id] = s
	l.credit -= rts.cost()
	l.mu.Unlock()
	for _, p := range posted {
		if p.link != l { // this link is read until the answer comes, and resumed then
			p.link.resumeReader()
		}
	}
	return l.sendAnnounced(ctx, transfer, rts, bufs, s)
}

// writeFirst sends an eager or RTS frame, whose cost has been taken from the credit. It gives the
// credit back if no byte was sent.
func (l *link) writeFirst(ctx context.Context, h header, payload [][]byte) (started bool, err error) {
	if started, err = l.write(ctx, h, payload); !started {
		l.mu.Lock()
		l.credit += h.cost()
		l.mu.Unlock()
	}
	return started, err
}

func (l *link) sendAnnounced(ctx, transfer context.Context, rts header, bufs [][]byte, s *announced) error {
	rest := span{bufs: bufs}
	runs := rest.take(int(rts.length), nil)
	started, err := l.writeFirst(transfer, rts, runs)
	if err != nil {
		if !started {
			l.mu.Lock()
			delete(l.sends, rts.id)
			l.mu.Unlock()
		}
		return err
	}
	readUntil(ctx, l, s.clear)
	select {
	case err = <-s.clear:
	case <-ctx.Done():
		if err = ended(ctx); err != ErrWithdrawn {
			l.fail(givenUpError(err))
			break
		}
		l.mu.Lock()
		if l.sends[rts.id] == nil { // the answer came first
			err = <-s.clear
		}
		delete(l.sends, rts.id)
		l.mu.Unlock()
	}
	if err != nil {
		return err
	}
	if s.size > rts.size {
		err := fmt.Errorf("%w: peer asked for %d bytes of a message with %d bytes", errFrame, s.size, rts.size)
		l.fail(err)
		return err
	}
	off := rts.leadFor(s.size)
	if off == 0 {
		rest = span{bufs: bufs}
	}
	for off < s.size {
		n := min(s.size-off, dataFrame)
		runs = rest.take(int(n), runs[:0])
		_, err := l.write(transfer, header{kind: kindData, tag: rts.tag, id: rts.id, length: uint32(n), size: off}, runs)
		if err != nil {
			l.fail(givenUpError(err))
			return err
		}
		off += n
	}
	return nil
}

// dataFrame is the largest number of payload bytes in a data frame. Other frames may be sent after
// each one.
const dataFrame = 512 << 10
