// Package direct moves the messages between the launcher and a rank from their control stream, which
// passes ssh and an agent, to a connection of their own.
//
//	launcher                              rank
//	  invitation: a new key ──control──►  listens
//	                        ◄──control──  offer: its addresses
//	  comm.Pair             ────TCP────►  stops listening
//
// Messages take the connection while there is one, and the control stream otherwise. If the
// connection breaks, both ends repeat on the control stream what the other has not confirmed. The
// launcher later invites the rank again (connect.go).
//
// # Law
//
// Every message arrives once and in order while the control stream lasts, whatever happens to
// connections. Only the end of the control stream ends a Link.
package direct

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"halorun/comm"
	"halorun/internal/rowbuf"
)

// Control carries messages in order and without loss, as launcher.Link does. Send does not keep a
// message, and the caller of Recv owns it.
type Control interface {
	Send(ctx context.Context, message []byte) error
	Recv(ctx context.Context) ([]byte, error)
}

const (
	// window bounds the memory of both ends: Send waits while so many bytes are not confirmed.
	window       = 2 << 20
	confirmEvery = window / 2
	// confirmInSend applies to an end that sends anyway. When a rank exits, its connection breaks, and
	// the launcher repeats all that is not confirmed.
	confirmInSend = 64 << 10
)

// Link is one end. Any goroutine may call Send, and one at a time Recv. A message travels as a data
// frame, whose position is the number of bytes in all earlier data frames of that direction.
type Link struct {
	control Control
	ctx     context.Context // ends with control
	end     context.CancelCauseFunc
	meeting

	turn  chan struct{} // holds a token during Send
	sent  uint64        // bytes of data frames; guarded by turn
	roomy chan struct{} // signals that confirmed has grown

	writing     chan struct{} // holds a token while a frame is written; guards unconfirmed
	unconfirmed []frame       // data that was written to a connection

	arrived chan struct{} // signals that inbox has grown
	lent    frame         // what Recv has returned last

	mu        sync.Mutex
	conn      *connection      // or nil
	inbox     map[uint64]frame // by position
	taken     uint64           // position of the next frame for Recv
	told      uint64           // position up to which this end has confirmed data
	confirmed uint64           // position up to which the other end has confirmed data
}

// connection is the result of an invitation.
type connection struct {
	comm.Link
	end context.CancelFunc
}

func newLink(c Control) *Link {
	l := &Link{
		control: c, inbox: make(map[uint64]frame), writing: make(chan struct{}, 1),
		turn: make(chan struct{}, 1), roomy: make(chan struct{}, 1), arrived: make(chan struct{}, 1),
	}
	l.ctx, l.end = context.WithCancelCause(context.Background())
	l.starting, l.started = context.WithTimeout(l.ctx, startTime)
	return l
}

// Send sends a copy of the parts as one message. It blocks while the window is full.
func (l *Link) Send(ctx context.Context, parts ...[]byte) error {
	size := rowbuf.Length(parts)
	if size > maxBody {
		return fmt.Errorf("a message between the launcher and a rank has %d bytes; the limit is %d", size, maxBody)
	}
	if size >= bulk {
		<-l.starting.Done()
	}
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	for l.sent >= l.confirmedBytes()+window {
		if err := l.await(ctx, l.roomy); err != nil {
			return err
		}
	}
	if confirmation := l.confirmation(confirmInSend); confirmation != nil {
		l.write(confirmation)
	}
	f := newFrame(kindData, l.sent, parts...)
	l.sent = f.end()
	l.inviteIfDue(time.Now())
	l.write(f)
	return context.Cause(l.ctx)
}

func (l *Link) confirmedBytes() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.confirmed
}

// write sends data or a confirmation on the connection, or else on the control stream.
func (l *Link) write(f frame) {
	l.writing <- struct{}{}
	defer func() { <-l.writing }()
	l.mu.Lock()
	c, confirmed := l.conn, l.confirmed
	l.mu.Unlock()
	for len(l.unconfirmed) > 0 && l.unconfirmed[0].end() <= confirmed {
		l.unconfirmed[0].free()
		l.unconfirmed[0], l.unconfirmed = nil, l.unconfirmed[1:]
	}
	if c == nil {
		l.tell(f)
		return
	}
	if f.kind() == kindData {
		l.unconfirmed = append(l.unconfirmed, f)
	}
	if c.WriteFrame(context.Background(), net.Buffers{f}) != nil {
		c.end()
	}
}

// tell sends a frame on the control stream and frees it.
func (l *Link) tell(f frame) {
	_ = l.control.Send(l.ctx, f) // listen learns why the stream has ended
	f.free()
}

// Recv returns the next message, which is valid until the next call. After the end of the control
// stream it returns the messages that had arrived, and then that stream's error.
func (l *Link) Recv(ctx context.Context) ([]byte, error) {
	l.lent.free()
	for ended := error(nil); ; ended = l.await(ctx, l.arrived) {
		if l.lent = l.take(); l.lent != nil {
			if confirmation := l.confirmation(confirmEvery); confirmation != nil {
				go l.write(confirmation)
			}
			return l.lent.body(), nil
		}
		if ended != nil {
			return nil, ended
		}
	}
}

// take removes the next frame from the inbox, or returns nil.
func (l *Link) take() frame {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.inbox[l.taken]
	delete(l.inbox, l.taken)
	l.taken += uint64(len(f))
	return f
}

// confirmation returns the frame that confirms what was taken, or nil if that is fewer bytes than least.
func (l *Link) confirmation(least uint64) frame {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.taken < l.told+least {
		return nil
	}
	l.told = l.taken
	return newFrame(kindConfirm, l.told, nil)
}

// deliver handles data or a confirmation. Both may arrive twice and out of order.
func (l *Link) deliver(f frame) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case f.kind() == kindConfirm:
		l.confirmed = max(l.confirmed, f.number())
		signal(l.roomy)
	case f.kind() != kindData || f.number() >= l.told+window:
		return errFrame
	case f.number() >= l.taken:
		l.inbox[f.number()] = f
		signal(l.arrived)
	}
	return nil
}

// use sends and receives on a connection until it breaks or ctx ends. Then it repeats what may be lost.
func (l *Link) use(ctx context.Context, link comm.Link) {
	ctx, end := context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { link.Close() })
	l.mu.Lock()
	l.conn = &connection{link, end}
	l.mu.Unlock()
	l.started()
	for {
		if f, err := readFrame(link); err != nil || l.deliver(f) != nil {
			break
		}
	}
	end()
	l.writing <- struct{}{}
	defer func() { <-l.writing }()
	l.mu.Lock()
	told := l.told
	l.conn = nil
	l.mu.Unlock()
	l.tell(newFrame(kindConfirm, told, nil))
	for _, f := range l.unconfirmed {
		l.tell(f)
	}
	l.unconfirmed = nil
}

func (l *Link) await(ctx context.Context, signal <-chan struct{}) error {
	select {
	case <-signal:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-l.ctx.Done():
		return context.Cause(l.ctx)
	}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
