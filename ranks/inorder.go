package ranks

import (
	"context"
	"math"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/raster"
	"halorun/kernels"
)

// gatherInOrder is gather for an OUTPUT that is written from top to bottom. The lanes encode their tiles,
// which consist of whole segments, and the sink joins the segments.
func (r *Rank) gatherInOrder(ctx context.Context, g *errgroup.Group, stage int) consumer {
	plan, out := r.plan.Stages[stage], newOutlet(ctx, r.plan.Lanes, nil)
	r.out = out
	var feeds []*feed
	for lane := heldLane; lane < r.plan.Lanes; lane++ {
		tag := r.tag()
		for rank := range r.world.Size() {
			if rank != r.world.Rank() && !r.isHead() {
				continue
			}
			f := &feed{rank: rank, lane: lane, tag: tag, tiles: plan.heldBy(rank)}
			if lane != heldLane {
				f.tiles = cut(plan.lanesOf(rank, r.plan.Lanes)[lane], plan.TileRows)
			}
			feeds = append(feeds, f)
		}
	}
	move := r.sendFeed
	if r.isHead() {
		r.sink.order.expect(feeds, plan.Ahead)
		buffers := new(rowBuffers)
		move = func(ctx context.Context, f *feed) error { return r.writeFeed(ctx, f, buffers) }
	}
	for _, f := range feeds {
		g.Go(func() error { return move(ctx, f) })
	}
	// While the segments of one tile are in transit, the next tile is encoded.
	buffers := make([][2]encoded, r.plan.Lanes)
	return func(lane int, tile kernels.Rows, rows [][]byte) (_ [][]byte, err error) {
		message := joinRows(rows[:tile.Len()])
		turn := &buffers[lane]
		if r.encoder == nil {
			r.checkpoints.store(stage, tile, rows[:tile.Len()], false)
			r.checkpoints.commit(nil)
		} else if message, err = r.encodeNew(turn[1], tile, rows); err != nil {
			return nil, err
		} else {
			turn[0], turn[1] = message, turn[0]
		}
		r.probe.at("gather", stage)
		defer r.meter.time(gather)()
		return out.send(lane, computedTile{tile, rows}, [][][]byte{{message}})
	}
}

// feed is the way of a lane's tiles to the sink.
type feed struct {
	rank, lane int
	tag        comm.Tag
	tiles      []kernels.Rows
	due        chan struct{} // on the head: has a value for each tile that the sink would take now
}

// nextTile waits for the next tile in one of this rank's feeds: its segments, or its rows if OUTPUT is not
// compressed.
func (r *Rank) nextTile(ctx context.Context, f *feed, tile kernels.Rows) ([]byte, error) {
	if f.lane == heldLane {
		return r.heldTile(tile)
	}
	select {
	case message := <-r.out.parts[f.lane]:
		return message[0], nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// sendFeed sends the head each tile when it asks for it.
func (r *Rank) sendFeed(ctx context.Context, f *feed) error {
	for _, tile := range f.tiles {
		message, err := r.nextTile(ctx, f, tile)
		if err == nil {
			err = r.world.SendAsked(ctx, r.job.Head, f.tag, message)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// writeFeed gives the sink each tile when it is due.
func (r *Rank) writeFeed(ctx context.Context, f *feed, buffers *rowBuffers) error {
	for _, tile := range f.tiles {
		select {
		case <-f.due:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		if err := r.writeTile(ctx, f, tile, buffers); err != nil {
			return err
		}
		if f.lane != heldLane {
			r.meter.countTaken(r.world.Epoch(), f.rank)
		}
	}
	return nil
}

func (r *Rank) writeTile(ctx context.Context, f *feed, tile kernels.Rows, buffers *rowBuffers) (err error) {
	var message []byte
	switch out := r.picture.Output; {
	case f.rank == r.world.Rank():
		message, err = r.nextTile(ctx, f, tile)
	case r.encoder != nil:
		message, err = r.world.RecvBytes(ctx, f.rank, f.tag, math.MaxInt)
	default:
		buffer := buffers.get(1, tile.Len()*out.Width*out.PixelBytes())
		defer buffers.put(buffer)
		message = buffer[0]
		_, err = r.world.Recv(ctx, f.rank, f.tag, message)
	}
	if err != nil {
		return err
	}
	for rows, segment := range r.split(tile, message) {
		if err := r.writeSegment(rows, segment); err != nil {
			return err
		}
	}
	return nil
}

func (r *Rank) writeSegment(rows kernels.Rows, segment []byte) error {
	r.probe.at("write", len(r.plan.Stages)-1)
	err := r.sink.order.put(rows, segment, func(rows kernels.Rows, segment []byte) error {
		defer r.meter.time(write)()
		if err := r.probe.fault("write"); err != nil {
			return err
		}
		if w, ok := r.sink.Writer.(*raster.SegmentWriter); ok {
			return w.WriteSegment(rows.Lo, segment)
		}
		return r.sink.WriteRows(rows.Lo, rowsIn(segment, rows.Len(), len(segment)/rows.Len()))
	})
	if err == nil {
		r.add(&r.written, rows)
	}
	return r.outputError(err)
}
