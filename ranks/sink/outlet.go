package sink

import (
	"context"
	"slices"

	"halorun/comm"
	"halorun/internal/rowbuf"
	"halorun/kernels"
	"halorun/ranks/plan"
)

// outlet passes computed tiles from a rank's threads to the goroutine that sends them to the head:
// a comm.Mover, or a feed of a stream. A part is what the head gets of a tile: its rows, or its segments.
// The outlet keeps each thread's latest tiles, so that the end of an epoch does not lose them.
type outlet struct {
	ctx context.Context
	// held reads rows that were computed under an earlier plan.
	held   func(kernels.Rows) ([][]byte, error)
	thread map[int]int     // thread of a part, by its first row
	parts  []chan [][]byte // by thread
	last   []computedTile  // by thread: the previous tile, which the mover is sending
	sent   []computedTile  // by thread: the tile before it, which may still be in transit
	stuck  []computedTile  // by thread: the tile that could not be sent before the epoch ended
}

// computedTile is a tile and its rows. The slice may have more rows than the tile.
type computedTile struct {
	tile kernels.Rows
	rows [][]byte
}

func newOutlet(ctx context.Context, threads int, held func(kernels.Rows) ([][]byte, error)) *outlet {
	o := &outlet{ctx: ctx, held: held, thread: make(map[int]int),
		last: make([]computedTile, threads), sent: make([]computedTile, threads), stuck: make([]computedTile, threads)}
	for range threads {
		o.parts = append(o.parts, make(chan [][]byte))
	}
	return o
}

// expect records the thread of each part.
func (o *outlet) expect(parts []plan.ThreadTile) {
	for _, p := range parts {
		o.thread[p.Tile.Lo] = p.Thread
	}
}

// send passes the part of a tile to the mover. When it returns, the head has asked for the thread's
// previous tile, and so has written the one before that. send returns the memory of that written tile.
func (o *outlet) send(thread int, k computedTile, part [][]byte) ([][]byte, error) {
	select {
	case o.parts[thread] <- part:
	case <-o.ctx.Done():
		o.stuck[thread] = k
		return nil, context.Cause(o.ctx)
	}
	next := o.sent[thread].rows
	if next == nil {
		next = rowbuf.New(len(k.rows), len(k.rows[0]))
	}
	o.sent[thread], o.last[thread] = o.last[thread], k
	return next, nil
}

// unsent returns the tiles that the head may not have received. The threads must have ended.
func (o *outlet) unsent() []computedTile { return slices.Concat(o.sent, o.last, o.stuck) }

// lend returns a part to the mover as soon as a thread sends it. The mover asks for the next part
// only after it has finished the previous one.
func (o *outlet) lend(ctx context.Context, q comm.Rect) ([][]byte, error) {
	thread := o.thread[int(q.Y0)]
	if thread == plan.HeldThread {
		return o.held(kernels.Rows{Lo: int(q.Y0), Hi: int(q.Y1)})
	}
	select {
	case rows := <-o.parts[thread]:
		return rows, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}
