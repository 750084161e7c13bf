package comm

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// One goroutine at a time reads a link. Usually that is the link's reader goroutine. But waking a
// second goroutine for each message takes longer than a short message itself. So after the reader
// goroutine has served the last pending call, it pauses, and the next call that waits reads the link
// itself. The pause ends as soon as a pending call has nobody to read for it, or after readerPause
// without a call.

// readerPause is the longest time for which nobody reads a link. Frames wait in the kernel meanwhile.
const readerPause = 2 * time.Millisecond

// readBuffer is small, because payload bytes that are read into this buffer must be copied again.
const readBuffer = 4 << 10

// interruptible is a Link whose Read can be interrupted without losing bytes. Calls read only such
// links, because they must end with their context.
type interruptible interface{ SetReadDeadline(time.Time) error }

func setReadDeadline(conn Link, t time.Time) error {
	if c, ok := conn.(interruptible); ok {
		return c.SetReadDeadline(t)
	}
	return errors.ErrUnsupported
}

// incoming is the frame whose payload is being read. Another goroutine may continue it.
type incoming struct {
	header          // kind is 0 between frames
	to     *receive // nil for an early message
	early  []byte   // the payload of an early message
	run    []byte   // gets the next bytes
	keep   int      // bytes for to, after run
	drop   int      // bytes after those, for which to has no room
}

// read runs in the reader goroutine.
func (l *link) read() {
	for {
		served, ok := l.readFrame()
		if !ok {
			return
		}
		if served && l.callsRead && !l.pauseReader() {
			return
		}
	}
}

// pauseReader leaves reading to the calls, unless one is pending. It returns false if reading has
// stopped meanwhile.
func (l *link) pauseReader() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.needsReader() {
		return true
	}
	for l.release(); l.readErr == nil; {
		l.mu.Unlock()
		select {
		case <-l.resume:
		case <-l.pause.C:
		}
		l.mu.Lock()
		if l.unread && l.readErr == nil {
			l.unread = false
			return true
		}
	}
	return false
}

// needsReader reports whether a call waits for a frame, or the link is ending. The caller must hold l.mu.
func (l *link) needsReader() bool {
	return len(l.sends)+len(l.inbox.transfers)+l.inbox.posted > 0 || l.frame.kind != 0 || l.noSend != nil
}

// release ends the caller's turn to read. The caller must hold l.mu.
func (l *link) release() {
	l.unread = true
	if l.needsReader() {
		l.resumeReader()
	} else {
		l.pause.Reset(readerPause)
	}
}

// resumeReader ends the pause of the reader goroutine, unless a call is reading.
func (l *link) resumeReader() {
	select {
	case l.resume <- struct{}{}:
	default:
	}
}

// interrupt makes the goroutine that reads check whether it should go on.
func (l *link) interrupt() {
	_ = setReadDeadline(l.conn, longAgo) // fails if the link is closed, or if calls never read it
}

// readUntil reads frames until done has a value or ctx ends. It returns at once if another goroutine
// is reading. Either way, the link has a reader for as long as the call is pending.
func readUntil[T any](ctx context.Context, l *link, done chan T) {
	l.mu.Lock()
	mine := l.unread && len(done) == 0
	if mine {
		l.unread = false
	}
	l.mu.Unlock()
	if !mine {
		return
	}
	stop := context.AfterFunc(ctx, l.interrupt)
	setPoll(l.conn, l.world.cfg.Poll)
	for ok := true; ok && len(done) == 0 && ctx.Err() == nil; {
		_, ok = l.readFrame()
	}
	setPoll(l.conn, 0)
	stop()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.release()
}

// readFrame processes one frame, or returns earlier if it is interrupted. served reports whether
// the frame was for a pending call. If ok is false, the link has failed and all receives have ended.
func (l *link) readFrame() (served, ok bool) {
	served, err := l.continueFrame()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = setReadDeadline(l.conn, time.Time{})
	}
	if err == nil {
		return served, true
	}
	l.fail(lostError(err))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.readErr = l.err
	if l.bye {
		l.readErr = ErrGoodbye // regardless of the socket's error after it
	}
	l.inbox.cancelAll(l.readErr)
	l.frame = incoming{}
	return false, false
}

func (l *link) continueFrame() (served bool, err error) {
	f := &l.frame
	if f.kind == 0 {
		h, err := l.readHeader()
		switch {
		case err != nil:
		case h.kind == kindEager, h.kind == kindRTS:
			err = l.beginMessage(h)
		case h.kind == kindData:
			err = l.beginData(h)
		case h.kind == kindPacked:
			payload := make([]byte, h.length)
			l.frame = incoming{header: h, early: payload, run: payload}
		default:
			return h.kind == kindCTS, l.handle(h)
		}
		if err != nil {
			return false, err
		}
		if h.length >= leastPacked {
			l.packing.began = time.Now()
		}
	}
	if err := f.readPayload(l); err != nil {
		return false, err
	}
	l.timePayload(f.length)
	if packed := f.early; f.kind == kindPacked {
		*f = incoming{}
		return l.unpack(packed)
	}
	served, err = l.endPayload(f)
	*f = incoming{}
	return served, err
}

func (l *link) readHeader() (header, error) {
	b, err := l.in.Peek(headerSize)
	if err != nil {
		return header{}, err
	}
	h, err := parseHeader(b)
	l.in.Discard(headerSize)
	if err == nil && (h.epoch != l.world.cfg.Epoch || h.source != uint32(l.peer)) {
		err = fmt.Errorf("%w: from rank %d of epoch %d", errFrame, h.source, h.epoch)
	}
	return h, err
}

// readPayload reads the rest of the payload into its place.
func (f *incoming) readPayload(l *link) error {
	for len(f.run)+f.keep > 0 {
		if len(f.run) == 0 {
			f.run = f.to.place.next(f.keep)
			f.keep -= len(f.run)
		}
		n, err := io.ReadFull(l.in, f.run)
		f.run = f.run[n:]
		if f.to != nil {
			f.to.got += uint64(n)
		}
		if err != nil {
			return err
		}
	}
	n, err := l.in.Discard(f.drop)
	f.drop -= n
	return err
}
