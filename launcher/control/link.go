package control

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
)

// linkWindow is how many messages an end of a link may send before the other end has received them.
// The window bounds the memory of both ends and of the agent between them.
const linkWindow = 32

// Link carries messages between a rank process and the launcher's caller, in both directions. It
// keeps their order and loses none while the process lives. Its methods are safe for concurrent
// use.
type Link struct {
	member uint32              // the rank process at one end of the link
	stream func(Message) error // blocks until the control stream has taken the message

	credits  chan struct{} // holds a token for each message that the other end has room for
	received chan []byte
	closed   chan struct{}
	once     sync.Once
	err      error // why the link has ended; valid once closed is closed

	taken atomic.Int64 // messages received by callers
}

func NewLink(member uint32, stream func(Message) error) *Link {
	l := &Link{
		member: member, stream: stream, closed: make(chan struct{}),
		credits: make(chan struct{}, linkWindow), received: make(chan []byte, linkWindow),
	}
	for range linkWindow {
		l.credits <- struct{}{}
	}
	return l
}

// Send sends a message. It blocks while the other end has too many messages that nobody received.
func (l *Link) Send(ctx context.Context, message []byte) error {
	select {
	case <-l.credits:
	case <-l.closed:
		return l.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return l.stream(&Data{Member: l.member, Body: message})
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
		_ = l.stream(&Credit{Member: l.member, Messages: creditEvery}) // a broken stream ends the link
	}
}

var errWindow = errors.New("more messages than the window of a link allows")

// Deliver handles a message from the other end. It never blocks.
func (l *Link) Deliver(m Message) error {
	switch m := m.(type) {
	case *Data:
		select {
		case l.received <- m.Body:
		default:
			return errWindow
		}
	case *Credit:
		for range min(m.Messages, linkWindow+1) {
			select {
			case l.credits <- struct{}{}:
			default:
				return errWindow
			}
		}
	}
	return nil
}

// Close ends the link with the error that its methods return from now on.
func (l *Link) Close(err error) {
	l.once.Do(func() {
		l.err = err
		close(l.closed)
	})
}
