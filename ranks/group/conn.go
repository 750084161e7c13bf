package group

import (
	"context"

	"halorun/comm"
	"halorun/internal/storage/head"
)

// Conn returns the messages with one tag between this member and a peer.
func (g *Group) Conn(peer int, tag comm.Tag) head.Conn { return conn{g.World, peer, tag} }

type conn struct {
	world *comm.World
	peer  int
	tag   comm.Tag
}

var _ head.Filler = conn{}

// PieceBytes implements head.Narrow. Such a message is sent at once, without a round trip.
func (conn) PieceBytes() int { return 256 << 10 }

func (c conn) Send(ctx context.Context, bufs ...[]byte) error {
	return c.world.Send(ctx, c.peer, c.tag, bufs...)
}

func (c conn) Receive(ctx context.Context, use func([]byte)) error {
	message, err := c.world.RecvBytes(ctx, c.peer, c.tag, head.MostMessage)
	if err == nil {
		use(message)
	}
	return err
}

func (c conn) ReceiveInto(ctx context.Context, bufs ...[]byte) (int, error) {
	return c.world.Recv(ctx, c.peer, c.tag, bufs...)
}
