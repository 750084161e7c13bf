package launcher

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"halorun/launcher/control"
)

// linkWindow is how many messages an end of a link may send before the other end has received them.
// The window bounds the memory of both ends and of the agent between them.
const linkWindow = 32

// Link carries messages between a rank process and the launcher's caller, in both directions. It
// keeps their order and loses none while the process lives. Its methods are safe for concurrent
// use.
type Link struct {
	member uint32                      // as in control.Data
	stream func(control.Message) error // blocks until the control stream has taken the message

	room     chan struct{} // holds a token for each message that the other end has room for
	received chan []byte
	closed   chan struct{}
	once     sync.Once
	err      error // why the link has ended; valid once closed is closed

	taken atomic.Int64 // messages received by callers
}

func newLink(member uint32, stream func(control.Message) error) *Link {
	l := &Link{
		member: member, stream: stream, closed: make(chan struct{}),
		room: make(chan struct{}, linkWindow), received: make(chan []byte, linkWindow),
	}
	for range linkWindow {
		l.room <- struct{}{}
	}
	return l
}

// Send sends a message. It blocks while the other end has too many messages that nobody received.
func (l *Link) Send(ctx context.Context, message []byte) error {
	select {
	case <-l.room:
	case <-l.closed:
		return l.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return l.stream(&control.Data{Member: l.member, Body: message})
}

// Recv returns the next message. After the end of the link it first returns the messages that had
// arrived, and then the reason for the end.
func (l *Link) Recv(ctx context.Context) ([]byte, error) {
	b, err := l.next(ctx)
	if err == nil && l.taken.Add(1)%creditEvery == 0 {
		l.credit()
	}
	return b, err
}

func (l *Link) next(ctx context.Context) ([]byte, error) {
	select {
	case b := <-l.received:
		return b, nil
	default:
	}
	select {
	case b := <-l.received:
		return b, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	case <-l.closed:
	}
	select {
	case b := <-l.received:
		return b, nil
	default:
		return nil, l.err
	}
}

// creditEvery is the number of received messages after which the other end learns of them.
const creditEvery = linkWindow / 2

// credit gives the other end room for more messages.
func (l *Link) credit() {
	select {
	case <-l.closed:
	default:
		_ = l.stream(&control.Credit{Member: l.member, Messages: creditEvery}) // a broken stream ends the link
	}
}

var errWindow = errors.New("more messages than the window of a link allows")

// deliver handles a message from the other end. It never blocks.
func (l *Link) deliver(m control.Message) error {
	switch m := m.(type) {
	case *control.Data:
		select {
		case l.received <- m.Body:
		default:
			return errWindow
		}
	case *control.Credit:
		for range min(m.Messages, linkWindow+1) {
			select {
			case l.room <- struct{}{}:
			default:
				return errWindow
			}
		}
	}
	return nil
}

// close ends the link with the error that its methods return from now on.
func (l *Link) close(err error) {
	l.once.Do(func() {
		l.err = err
		close(l.closed)
	})
}

// links are the links to the members that one agent has started.
type links struct {
	mu sync.Mutex
	of map[uint32]*Link // by member
}

// open returns a new link to a member.
func (l *links) open(member uint32, conn *control.Conn) *Link {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.of == nil {
		l.of = make(map[uint32]*Link)
	}
	l.of[member] = newLink(member, conn.Send)
	return l.of[member]
}

// handle handles an agent's message about a link. Messages of lost members are ignored.
func (l *links) handle(member uint32, m control.Message) error {
	l.mu.Lock()
	link := l.of[member]
	l.mu.Unlock()
	if link == nil {
		return nil
	}
	if err := link.deliver(m); err != nil {
		return fmt.Errorf("member %d: %w", member, err)
	}
	return nil
}

// close ends the link to a member, if there is one.
func (l *links) close(member uint32, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if link := l.of[member]; link != nil {
		link.close(err)
		delete(l.of, member)
	}
}

// closeAll ends the links to all members.
func (l *links) closeAll(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, link := range l.of {
		link.close(err)
	}
	clear(l.of)
}
