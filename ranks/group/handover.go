package group

import (
	"context"
	"fmt"
	"math"

	"halorun/kernels"
	"halorun/ranks/plan"
)

// HandOver sends a stage's finished rows from the leaving members to those that stay. For each
// move, the sender calls give, and the receiver calls take with those buffers joined into one
// message. All members follow the same order, so they cannot deadlock.
func (g *Group) HandOver(
	ctx context.Context, stage int, moves []plan.Move, give func(kernels.Rows) ([][]byte, error), take func(kernels.Rows, []byte) error,
) error {
	tag := g.Tag()
	move := func(m plan.Move) error {
		switch g.Rank() {
		case m.From:
			bufs, err := give(m.Rows)
			if err != nil {
				return err
			}
			return g.Send(ctx, m.To, tag, bufs...)
		case m.To:
			message, err := g.RecvBytes(ctx, m.From, tag, math.MaxInt)
			if err != nil {
				return err
			}
			return take(m.Rows, message)
		}
		return nil
	}
	for _, m := range moves {
		if err := move(m); err != nil {
			return fmt.Errorf("hand over rows %v of stage %d: %w", m.Rows, stage, err)
		}
	}
	return nil
}

// Leave waits until all members have made their moves. Only then does a leaving member call forget, so nothing is lost
// if a move fails.
func (g *Group) Leave(ctx context.Context, forget func()) error {
	if err := g.Barrier(ctx); err != nil {
		return fmt.Errorf("wait until all rows are handed over: %w", err)
	}
	if g.IsLeaving() {
		forget()
	}
	return nil
}
