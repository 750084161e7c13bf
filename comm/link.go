package comm

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// link connects this rank with one peer and holds the state of all transfers between them.
//
// Callers of Send write their own frames. They hold the token in writing for one frame at a time.
// The goroutine that reads (see reader.go) does all matching and never writes, so that two ranks
// that send to each other cannot block each other. It leaves its answers in replies for the flusher
// goroutine, which waits for the token like any sender. So answers are sent between two frames of a
// long message.
type link struct {
	world *World
	peer  int
	conn  Link // nil until up is closed

	in        *bufio.Reader // in and frame belong to the goroutine that reads
	frame     incoming
	callsRead bool          // conn is interruptible
	pause     *time.Timer   // of the reader goroutine
	resume    chan struct{} // ends that pause

	writing chan struct{}        // contains a token while a frame is being written
	headers [2 * headerSize]byte // of a credit and of the frame
	parts   net.Buffers

	flush   chan struct{}   // wakes the flusher
	up      chan struct{}   // closed when the link is connected
	alive   context.Context // ends when the link has failed
	end     context.CancelFunc
	byeRead chan struct{} // closed when the peer has read our bye frame
	done    sync.WaitGroup

	sent, received atomic.Int64
	packing        packing

	mu      sync.Mutex
	err     error // why the link failed; set before alive ends
	readErr error // why nothing more will be received; set when the reader has stopped
	noSend  error // why nothing more may be sent
	unread  bool  // no goroutine reads
	bye     bool  // the peer has sent its bye frame

	// In a sparse world, this rank may ask the hub to report the peer's end (watched), ask for a
	// connection (called), and dial the peer (dialed).
	watched, called, dialed bool // arrange starts each of these steps only once

	credit  int // bytes of the peer's window that this rank may still use
	owed    int // bytes of this rank's window that are free again, but not yet reported to the peer
	replies []header
	lastID  uint32
	sends   map[uint64]*announced // announced messages that the peer has not asked for yet
	inbox   inbox
}

// announced is a Send that waits until the receiver asks for its message.
type announced struct {
	tag   Tag
	clear chan error // receives nil when the receiver has a buffer for size bytes
	size  uint64
}

func newLink(w *World, peer int) *link {
	l := &link{
		world: w, peer: peer,
		writing: make(chan struct{}, 1),
		flush:   make(chan struct{}, 1),
		resume:  make(chan struct{}, 1),
		up:      make(chan struct{}),
		byeRead: make(chan struct{}),
		credit:  w.cfg.Window,
		sends:   make(map[uint64]*announced),
	}
	l.alive, l.end = context.WithCancel(context.Background())
	l.inbox.init()
	return l
}

// attach gives the link its connection, or closes conn if it comes too late.
func (l *link) attach(conn Link) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil || l.conn != nil {
		conn.Close()
		return
	}
	l.conn, l.in = conn, bufio.NewReaderSize(countingReader{conn, &l.received}, readBuffer)
	if l.callsRead = setReadDeadline(conn, time.Time{}) == nil; l.callsRead {
		l.pause = time.NewTimer(readerPause)
	}
	if l.world.suspended.Load() {
		l.suspend(true)
	}
	close(l.up)
	l.done.Go(l.read)
	l.done.Go(l.flushReplies)
}

func (l *link) connected() bool {
	select {
	case <-l.up:
		return true
	default:
		return false
	}
}

// suspend tells the connection of a pause. The caller must hold l.mu.
func (l *link) suspend(on bool) {
	if c, ok := l.conn.(interface{ Suspend(bool) error }); ok {
		_ = c.Suspend(on) // fails only if the link is closed
	}
}

type countingReader struct {
	io.Reader
	n *atomic.Int64
}

func (r countingReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.n.Add(int64(n))
	return n, err
}

// fail breaks the link. If it is called again, the first error stays.
func (l *link) fail(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failLocked(err)
}

// failUnconnected breaks a link that has no connection. A connection reports its own end, after its
// last message.
func (l *link) failUnconnected(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn == nil {
		l.failLocked(err)
	}
}

func (l *link) failLocked(err error) {
	if l.err != nil {
		return
	}
	l.err = err
	if l.noSend == nil {
		l.noSend = err
	}
	l.cancelSends(err)
	l.end()
	if l.conn == nil {
		l.readErr = err
		l.inbox.cancelAll(err)
		return
	}
	l.conn.Close()
	l.resumeReader()
}

// cancelSends ends every announced Send. The caller must hold l.mu.
func (l *link) cancelSends(err error) {
	for id, s := range l.sends {
		delete(l.sends, id)
		s.clear <- err
	}
}

// acquire takes the token for writing.
func (l *link) acquire(ctx context.Context) error {
	select {
	case l.writing <- struct{}{}:
		return nil
	default:
	}
	select {
	case l.writing <- struct{}{}:
		return nil
	case <-l.alive.Done():
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.noSend // the peer may have said goodbye before its connection ended
	case <-ctx.Done():
		return ctx.Err()
	}
}

// write sends one frame. started reports whether bytes may have been sent. If it is true and err is
// set, the link has failed.
func (l *link) write(ctx context.Context, h header, payload [][]byte) (started bool, err error) {
	if err := l.acquire(ctx); err != nil {
		return false, err
	}
	defer func() { <-l.writing }()
	headers := l.headers[:0]
	if credit := l.takeOwed(l.world.cfg.Window / 32); credit > 0 { // saves the flusher a frame of its own
		headers = l.appendHeader(headers, header{kind: kindCredit, size: credit})
	}
	if packed := l.pack(h, payload); packed != nil {
		defer l.world.packer.buffers.Put(packed)
		h, payload = header{kind: kindPacked, length: uint32(len(*packed))}, [][]byte{*packed}
	}
	headers = l.appendHeader(headers, h)
	// WriteFrame may modify the slice that it is given, so parts keeps the array.
	l.parts = append(append(l.parts[:0], headers), payload...)
	l.sent.Add(int64(len(headers)) + int64(h.length))
	err = l.conn.WriteFrame(ctx, l.parts)
	clear(l.parts)
	switch {
	case err == nil:
		return true, nil
	case ctx.Err() != nil:
		l.fail(givenUpError(ctx.Err()))
		return true, ctx.Err()
	}
	l.fail(lostError(err))
	l.mu.Lock()
	defer l.mu.Unlock()
	return true, l.noSend
}

// appendHeader appends h to b, which must have room for it.
func (l *link) appendHeader(b []byte, h header) []byte {
	h.epoch, h.source = l.world.cfg.Epoch, uint32(l.world.cfg.Rank)
	b = b[:len(b)+headerSize]
	h.put(b[len(b)-headerSize:])
	return b
}

// takeOwed returns the credit to report to the peer now, or 0 if less than least bytes are owed.
func (l *link) takeOwed(least int) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	owed := l.owed
	if owed < least {
		return 0
	}
	l.owed = 0
	return uint64(owed)
}

// lostError returns ErrLost for all errors with which the network reports a closed connection, and
// any other err unchanged.
func lostError(err error) error {
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return ErrLost
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return fmt.Errorf("%w (%v)", ErrLost, err)
	}
	return err
}

// givenUpError returns the reason why a link failed after a call on this side ended early. It does
// not wrap err, because the other calls on this link were not cancelled.
func givenUpError(err error) error {
	return fmt.Errorf("%w (%v)", ErrGivenUp, err)
}

// reply queues a control frame. The caller must hold l.mu.
func (l *link) reply(h header) {
	l.replies = append(l.replies, h)
	l.wakeFlusher()
}

func (l *link) wakeFlusher() {
	select {
	case l.flush <- struct{}{}:
	default:
	}
}

// flushReplies runs in the flusher goroutine.
func (l *link) flushReplies() {
	var todo []header
	for {
		select {
		case <-l.flush:
		case <-l.alive.Done():
			return
		}
		l.mu.Lock()
		todo, l.replies = append(todo[:0], l.replies...), l.replies[:0]
		if l.owed > 0 {
			todo = append(todo, header{kind: kindCredit, size: uint64(l.owed)})
			l.owed = 0
		}
		l.mu.Unlock()
		for _, h := range todo {
			if _, err := l.write(context.Background(), h, nil); err != nil {
				return
			}
		}
	}
}

// consumed adds free bytes to those owed to the peer, and wakes the flusher if there are enough for
// a frame. One eager message of the default limit is not enough: its credit is sent with the next
// frame. The caller must hold l.mu.
func (l *link) consumed(bytes int) {
	l.owed += bytes
	if l.owed > l.world.cfg.Window/4+min(headerSize, l.world.cfg.Window/4) {
		l.wakeFlusher()
	}
}

// close sends the bye frame and waits until the peer has read everything.
func (l *link) close(ctx context.Context) error {
	l.failUnconnected(ErrClosed)
	l.mu.Lock()
	l.noSend = ErrClosed
	l.cancelSends(ErrClosed)
	l.inbox.cancelPosted(ErrClosed)
	l.reply(header{kind: kindBye}) // after the answers that receives have queued
	l.resumeReader()
	l.interrupt()
	l.mu.Unlock()

	var err error
	select {
	case <-l.byeRead:
	case <-l.alive.Done(): // lost earlier; the affected calls have returned an error
	case <-ctx.Done():
		err = fmt.Errorf("the last messages may be lost: %w", ctx.Err())
	}
	l.fail(ErrClosed)
	l.done.Wait()
	return err
}

// handle processes a control frame.
func (l *link) handle(h header) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch h.kind {
	case kindCTS:
		if s := l.sends[h.id]; s != nil {
			delete(l.sends, h.id)
			s.size = h.size
			s.clear <- nil
		} else if h.size > 0 {
			l.reply(header{kind: kindWithdrawn, id: h.id})
		}
	case kindPace:
		l.packing.pace.Store(h.size)
	case kindWithdrawn:
		return l.takeWithdrawn(h)
	case kindCredit:
		l.credit += int(h.size)
		if l.credit > l.world.cfg.Window {
			return fmt.Errorf("%w: more credit than the window of %d bytes; Config.Window must be the same on all ranks", errFrame, l.world.cfg.Window)
		}
	case kindBye:
		l.bye = true
		if l.noSend == nil {
			l.noSend = ErrGoodbye
		}
		l.cancelSends(ErrGoodbye)
		l.inbox.cancelPosted(ErrGoodbye)
		l.reply(header{kind: kindByeAck})
	case kindByeAck:
		select {
		case <-l.byeRead:
			return fmt.Errorf("%w: second answer to a bye frame", errFrame)
		default:
			close(l.byeRead)
		}
	}
	return nil
}
