package sink

import (
	"context"
	"slices"

	"halorun/comm"
	"halorun/internal/rowbuf"
	"halorun/kernels"
	"halorun/ranks/plan"
)

// outlet passes parts of tiles from the lanes to a mover, together with tiles from earlier epochs.
type outlet struct {
	ctx   context.Context
	held  func(kernels.Rows) ([][]byte, error)
	lane  map[int]int // lane of a part, by its first row
	parts []chan [][]byte
	last  []computedTile // by lane: the previous tile, which the mover is sending
	sent  []computedTile // by lane: the tile before it, which may still be in transit
	stuck []computedTile // by lane: the tile that could not be sent before the epoch ended
}

// computedTile is a tile and its rows. The slice may have more rows than the tile.
type computedTile struct {
	tile kernels.Rows
	rows [][]byte
}

func newOutlet(ctx context.Context, lanes int, held func(kernels.Rows) ([][]byte, error)) *outlet {
	o := &outlet{ctx: ctx, held: held, lane: make(map[int]int),
		last: make([]computedTile, lanes), sent: make([]computedTile, lanes), stuck: make([]computedTile, lanes)}
	for range lanes {
		o.parts = append(o.parts, make(chan [][]byte))
	}
	return o
}

// expect records the lane of each part.
func (o *outlet) expect(parts []plan.LaneTile) {
	for _, p := range parts {
		o.lane[p.Tile.Lo] = p.Lane
	}
}

// send passes the parts of a tile to the mover. When it returns, the head has asked for the lane's
// previous tile, and so has written the one before that. send returns the memory of that written tile,
// or of k if there are no parts.
func (o *outlet) send(lane int, k computedTile, parts [][][]byte) ([][]byte, error) {
	if len(parts) == 0 {
		return k.rows, nil
	}
	for _, part := range parts {
		select {
		case o.parts[lane] <- part:
		case <-o.ctx.Done():
			o.stuck[lane] = k
			return nil, context.Cause(o.ctx)
		}
	}
	next := o.sent[lane].rows
	if next == nil {
		next = rowbuf.New(len(k.rows), len(k.rows[0]))
	}
	o.sent[lane], o.last[lane] = o.last[lane], k
	return next, nil
}

// unsent returns the tiles that the head may not have received. The lanes must have ended.
func (o *outlet) unsent() []computedTile { return slices.Concat(o.sent, o.last, o.stuck) }

// lend returns a part to the mover as soon as a lane sends it. The mover asks for the next part
// only after it has finished the previous one.
func (o *outlet) lend(ctx context.Context, q comm.Rect) ([][]byte, error) {
	lane := o.lane[int(q.Y0)]
	if lane == plan.HeldLane {
		return o.held(kernels.Rows{Lo: int(q.Y0), Hi: int(q.Y1)})
	}
	select {
	case rows := <-o.parts[lane]:
		return rows, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}
