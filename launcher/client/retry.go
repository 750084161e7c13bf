package client

import (
	"context"
	"errors"

	"halorun/launcher/control"
)

// pieceBytes is the size of a control.Piece. Heartbeats wait for at most one of them.
const pieceBytes = 256 << 10

// errUnpaired says that the launcher has ended a retry, because its other member is lost or has given up.
var errUnpaired = errors.New("the other rank of the retry has gone")

// Pipe carries messages between the two members of a retry, which take turns. One goroutine may use it.
//
// In a retry, a call of user code has failed on one rank process, the first member. The launcher
// chooses a second member to repeat the call. Messages travel through the launcher in pieces, and
// the receiver confirms each piece with an empty one.
type Pipe struct {
	Host string // of the second member; only the first one gets it

	retry  uint32
	conn   *control.Conn
	in     chan *control.Piece // has room for a confirmation and the first piece of the reply
	closed chan struct{}
}

// role is a rank's part in retries, as their first or second member. Only Rank.listen changes it.
type role struct {
	present *Pipe
	next    chan *Pipe // has the latest one; nil if the launcher has no other member
}

// pair closes the present pipe of a role, and offers the pipe of the new retry, or nil, on its
// channel.
func (r *Rank) pair(p *control.Paired) {
	role := &r.first
	if p.Second {
		role = &r.second
	}
	if role.present != nil {
		close(role.present.closed)
		role.present = nil
	}
	if p.Retry != 0 {
		role.present = &Pipe{Host: p.Host, retry: p.Retry, conn: r.conn, in: make(chan *control.Piece, 2), closed: make(chan struct{})}
	}
	select {
	case <-role.next:
	default:
	}
	role.next <- role.present
}

func (r *Rank) deliver(piece *control.Piece) {
	for _, p := range []*Pipe{r.first.present, r.second.present} {
		if p != nil && p.retry == piece.Retry && len(p.in) < cap(p.in) {
			p.in <- piece
		}
	}
}

// Called tells the launcher how a call of user code has ended, as described at control.Called. Unless it has
// succeeded, the caller must call Retried.
func (r *Rank) Called(how control.Called) error { return r.conn.Send(&how) }

// Retried tells the launcher how a retry has ended.
func (r *Rank) Retried(outcome control.Retried) error { return r.conn.Send(&outcome) }

// Retriers gives a pipe to the member that retries this rank's failed block, and another one if that member is
// lost. nil means that no member can.
func (r *Rank) Retriers() <-chan *Pipe { return r.first.next }

// Retries gives a pipe to each member whose block this rank is to retry. nil means that the retry is over.
func (r *Rank) Retries() <-chan *Pipe { return r.second.next }

// Closed is closed when the retry has ended.
func (p *Pipe) Closed() <-chan struct{} { return p.closed }

// Send sends messages, and returns when the other member has received them.
func (p *Pipe) Send(ctx context.Context, messages ...[]byte) error {
	for _, b := range messages {
		for more := true; more; {
			n := min(len(b), pieceBytes)
			more = n < len(b)
			if err := p.conn.Send(&control.Piece{Retry: p.retry, Body: b[:n], More: more}); err != nil {
				return err
			}
			if _, err := p.take(ctx); err != nil {
				return err
			}
			b = b[n:]
		}
	}
	return nil
}

// Recv appends the next message to b.
func (p *Pipe) Recv(ctx context.Context, b []byte) ([]byte, error) {
	for {
		piece, err := p.take(ctx)
		if err != nil {
			return nil, err
		}
		b = append(b, piece.Body...)
		if err := p.conn.Send(&control.Piece{Retry: p.retry}); err != nil || !piece.More {
			return b, err
		}
	}
}

func (p *Pipe) take(ctx context.Context) (*control.Piece, error) {
	select {
	case piece := <-p.in:
		return piece, nil
	case <-p.closed:
		return nil, errUnpaired
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}
