package ranks

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/raster"
	"halorun/kernels"
)

// owned is a run of rows, such as a tile, and the rank that has or computes it.
type owned struct {
	tile kernels.Rows
	rank int
	held bool // the rank has it from an earlier epoch
}

// gather starts the transfer of the stage's tiles from the lanes to the sink, and returns the
// consumer for the lanes. A rank that writes OUTPUT itself sends the head only the rows that touch
// a shared block. The other ranks send all their rows, tile by tile, so at most three tiles per lane
// wait in memory.
func (r *Rank) gather(ctx context.Context, g *errgroup.Group, stage int) consumer {
	if r.plan.InParts {
		return r.gatherOnShelf(stage)
	}
	if !r.direct() {
		return r.gatherInOrder(ctx, g, stage)
	}
	self, shared := r.world.Rank(), touched(r.plan.Shared, r.picture.Output)
	out := newOutlet(ctx, r.plan.Lanes, r.heldRows)
	r.out = out
	movers := make([]*comm.Mover, len(r.plan.Writers)) // by rank; nil if the rank sends nothing
	var order []owned
	for q := range movers {
		tag := r.tag()
		if q != self && !r.isHead() {
			continue
		}
		parts := r.allPartsForHead(stage, q, shared)
		if len(parts) == 0 {
			continue
		}
		movers[q] = r.newHeadMover(tag, stage, q, parts, out)
		for _, p := range parts {
			order = append(order, owned{p.tile, q, p.lane == heldLane})
		}
		if q == self {
			out.expect(parts)
			g.Go(func() error { return movers[self].Serve(ctx) })
		}
	}
	if r.isHead() {
		r.receive(ctx, g, movers, order)
	}
	return r.newConsumer(stage, shared, out)
}

// partsForHead returns the parts of a computed tile that a rank sends to the head.
func (r *Rank) partsForHead(rank int, tile kernels.Rows, shared []kernels.Rows) []kernels.Rows {
	switch {
	case !r.plan.Writers[rank]:
		return []kernels.Rows{tile}
	case rank == r.job.Head:
		return nil
	}
	return within(shared, tile)
}

// allPartsForHead returns everything that a rank sends to the head, in the order in which the head
// fetches it.
func (r *Rank) allPartsForHead(stage, rank int, shared []kernels.Rows) []laneTile {
	tiles := r.plan.Stages[stage].tilesInTurn(rank, r.plan.Lanes)
	var parts []laneTile
	for _, t := range tiles {
		if t.lane == heldLane { // no lane writes it, so the head writes all of it
			parts = append(parts, t)
			continue
		}
		for _, rows := range r.partsForHead(rank, t.tile, shared) {
			parts = append(parts, laneTile{rows, t.lane})
		}
	}
	return parts
}

// newHeadMover returns the mover that transfers parts of tiles from a rank to the head.
func (r *Rank) newHeadMover(tag comm.Tag, stage, rank int, parts []laneTile, out *outlet) *comm.Mover {
	rowBytes := r.picture.stages[stage].Out.RowBytes()
	var flow comm.Flow
	for _, p := range parts {
		flow.Have = append(flow.Have, comm.Placed{Rank: rank, Rect: rect(p.tile, rowBytes)})
		flow.Need = append(flow.Need, comm.Placed{Rank: r.job.Head, Rect: rect(p.tile, rowBytes)})
	}
	mover := r.world.NewMover(tag, flow, out.lend)
	mover.Ask = true // so that no data is in transit, and lost, when the epoch ends
	return mover
}

// newConsumer returns a consumer that writes or records a tile, and sends the head the parts that
// the head writes.
func (r *Rank) newConsumer(stage int, shared []kernels.Rows, out *outlet) consumer {
	self := r.world.Rank()
	return func(lane int, tile kernels.Rows, rows [][]byte) ([][]byte, error) {
		handed := r.partsForHead(self, tile, shared)
		if r.plan.Writers[self] {
			if err := r.writeOwn(stage, tile, rows[:tile.Len()], handed); err != nil {
				return nil, err
			}
		}
		r.probe.at("gather", stage)
		defer r.meter.time(gather)()
		var parts [][][]byte
		for _, part := range handed {
			parts = append(parts, rows[part.Lo-tile.Lo:part.Hi-tile.Lo])
		}
		return out.send(lane, computedTile{tile, rows}, parts)
	}
}

// writeOwn writes a tile to OUTPUT, on a rank that writes itself. It records the tile in the ledger
// only if the head writes none of its bytes. Otherwise it stores the tile, if user code has computed it.
func (r *Rank) writeOwn(stage int, tile kernels.Rows, rows [][]byte, handed []kernels.Rows) error {
	r.probe.at("write", stage)
	if err := r.write(r.sink, tile, rows); err != nil {
		return err
	}
	r.recordWritten(tile, handed)
	if len(handed) == 0 {
		return r.recordInPlace(stage, tile, rows)
	}
	if r.picture.stages[stage].Grid() != nil {
		r.checkpoints.store(stage, tile, rows, true)
		r.checkpoints.commit(nil)
	}
	return nil
}

// recordInPlace records in the ledger that a tile is in OUTPUT.
func (r *Rank) recordInPlace(stage int, tile kernels.Rows, rows [][]byte) error {
	if r.job.Output.inStore() {
		return nil // its parts tell what is done
	}
	r.checkpoints.inPlace(stage, tile, rows)
	r.checkpoints.commit(r.sink.sync)
	return r.outputError(r.checkpoints.outputErr())
}

// recordWritten marks a tile as written by this rank, except the rows that the head writes in part.
func (r *Rank) recordWritten(tile kernels.Rows, handed []kernels.Rows) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rows := range (rowSet{tile}).without(handed) {
		r.written = r.written.with(rows)
	}
	for _, rows := range handed {
		r.partly = r.partly.with(rows)
	}
}

// receive starts the sink, for all ranks at the same time.
func (r *Rank) receive(ctx context.Context, g *errgroup.Group, movers []*comm.Mover, order []owned) {
	for len(order) > 0 {
		n := slices.IndexFunc(order, func(o owned) bool { return o.rank != order[0].rank })
		if n < 0 {
			n = len(order)
		}
		one := order[:n]
		order = order[n:]
		g.Go(func() error { return r.drain(ctx, movers, one) })
	}
}

// drain fetches the tiles in the given order and writes them.
func (r *Rank) drain(ctx context.Context, movers []*comm.Mover, order []owned) error {
	rowBytes := r.picture.Output.Width * r.picture.Output.PixelBytes()
	next := make([]int, len(movers)) // by rank: number of fetched parts
	var rows [][]byte
	for _, o := range order {
		if o.tile.Len() > len(rows) {
			rows = newRows(o.tile.Len(), rowBytes)
		}
		stop := r.meter.time(gather)
		err := movers[o.rank].Fetch(ctx, next[o.rank], rows[:o.tile.Len()])
		stop()
		if err != nil {
			return err
		}
		next[o.rank]++
		w := raster.Writer(r.sink)
		taken := &r.written
		if r.plan.Writers[o.rank] && !o.held {
			w, taken = r.sink.shared, &r.shared
		}
		r.probe.at("write", len(r.plan.Stages)-1)
		if err := r.write(w, o.tile, rows[:o.tile.Len()]); err != nil {
			return err
		}
		r.add(taken, o.tile)
		if !o.held {
			r.meter.countTaken(r.world.Epoch(), o.rank)
		}
		if taken == &r.written {
			if err := r.recordInPlace(len(r.plan.Stages)-1, o.tile, rows[:o.tile.Len()]); err != nil {
				return err
			}
		}
	}
	return nil
}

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
func (o *outlet) expect(parts []laneTile) {
	for _, p := range parts {
		o.lane[p.tile.Lo] = p.lane
	}
}

// send passes the parts of a tile to the mover. When it returns, the sink has asked for the lane's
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
		next = newRows(len(k.rows), len(k.rows[0]))
	}
	o.sent[lane], o.last[lane] = o.last[lane], k
	return next, nil
}

// unsent returns the tiles that the sink may not have received. The lanes must have ended.
func (o *outlet) unsent() []computedTile { return slices.Concat(o.sent, o.last, o.stuck) }

// lend returns a part to the mover as soon as a lane sends it. The mover asks for the next part
// only after it has finished the previous one.
func (o *outlet) lend(ctx context.Context, q comm.Rect) ([][]byte, error) {
	lane := o.lane[int(q.Y0)]
	if lane == heldLane {
		return o.held(kernels.Rows{Lo: int(q.Y0), Hi: int(q.Y1)})
	}
	select {
	case rows := <-o.parts[lane]:
		return rows, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}
