package head

import "context"

// Conn carries whole messages in order.
type Conn interface {
	Sender
	// Receive lends the next message to use. It may fail for one of more than MostMessage bytes.
	Receive(ctx context.Context, use func(message []byte)) error
}

// Sender is the part of a Conn that a Server needs.
type Sender interface {
	// Send sends the buffers as one message, and does not keep them.
	Send(ctx context.Context, bufs ...[]byte) error
}

// Filler is a Conn that receives straight into buffers. It returns the length of the message.
type Filler interface {
	ReceiveInto(ctx context.Context, bufs ...[]byte) (int, error)
}

// Narrow is a Conn whose messages should have fewer bytes of a file than 1 MiB, since others wait behind them.
type Narrow interface {
	PieceBytes() int
}

// pieceOf returns the most bytes of a file in one message.
func pieceOf(c Sender) int {
	if n, ok := c.(Narrow); ok {
		return min(n.PieceBytes(), mostPiece)
	}
	return mostPiece
}

// fill receives the next message into buffers, and returns its length.
func fill(ctx context.Context, c Conn, bufs [][]byte) (n int, err error) {
	if f, ok := c.(Filler); ok {
		return f.ReceiveInto(ctx, bufs...)
	}
	left := 0
	err = c.Receive(ctx, func(message []byte) {
		for _, b := range bufs {
			n += copy(b, message[n:])
		}
		left = len(message) - n
	})
	if left > 0 {
		return n, errAnswer
	}
	return n, err
}

// cut divides buffers after n bytes. It does not change its argument.
func cut(bufs [][]byte, n int) (first, rest [][]byte) {
	for i, b := range bufs {
		if len(b) > n {
			return append(bufs[:i:i], b[:n]), append([][]byte{b[n:]}, bufs[i+1:]...)
		}
		n -= len(b)
	}
	return bufs, nil
}
