package group

import (
	"context"

	"halorun/comm"
	"halorun/internal/storage/head"
)

// Conn returns the messages with one tag between this rank and a peer.
func Conn(w *comm.World, peer int, tag comm.Tag) head.Conn { return conn{w, peer, tag} }

type conn struct {
	world *comm.World
	peer  int
	tag   comm.Tag
}

var _ head.Filler = conn{}

func (c conn) Send(ctx context.Context, bufs ...[]byte) error {
	return c.world.Send(ctx, c.peer, c.tag, bufs...)
}

func (c conn) Receive(ctx context.Context, limit int) ([]byte, error) {
	return c.world.RecvBytes(ctx, c.peer, c.tag, limit)
}

func (c conn) ReceiveInto(ctx context.Context, bufs ...[]byte) (int, error) {
	return c.world.Recv(ctx, c.peer, c.tag, bufs...)
}
