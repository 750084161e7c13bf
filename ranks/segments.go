package ranks

import (
	"cmp"
	"context"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/kernels"
	"halorun/ranks/raster"
)

// gatherInOrder is gather for an OUTPUT that is written from top to bottom. The lanes encode their tiles,
// which consist of whole segments, and the sink joins the segments. An uncompressed tile is one segment.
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
		r.sink.order.expect(feeds, plan.Ahead, r.earlyBytes())
		buffers := new(rowBuffers)
		move = func(ctx context.Context, f *feed) error { return r.writeFeed(ctx, f, buffers) }
	}
	for _, f := range feeds {
		g.Go(func() error { return move(ctx, f) })
	}
	// While the segments of one tile are in transit, the next tile is encoded.
	buffers := make([][2]segments, r.plan.Lanes)
	return func(lane int, tile kernels.Rows, rows [][]byte) ([][]byte, error) {
		r.checkpoints.store(stage, tile, rows[:tile.Len()])
		r.checkpoints.commit(nil)
		turn := &buffers[lane]
		turn[0], turn[1] = turn[1], turn[0]
		if err := r.encode(&turn[0], tile, rows); err != nil {
			return nil, err
		}
		r.probe.at("gather", stage)
		defer r.meter.time(gather)()
		return out.send(lane, computedTile{tile, rows}, [][][]byte{turn[0].each})
	}
}

// feed is the way of a lane's tiles to the sink.
type feed struct {
	rank, lane int
	tag        comm.Tag
	tiles      []kernels.Rows
	due        chan struct{} // on the head: has a value for each tile that the sink would take now
	held       segments      // for heldLane
}

// segmentRows returns the rows per segment, or 0 without an encoder.
func segmentRows(e raster.Encoder) int {
	if e == nil {
		return 0
	}
	return e.SegmentRows()
}

// segmentsIn returns the rows of each segment of a tile.
func (r *Rank) segmentsIn(tile kernels.Rows) []kernels.Rows {
	return cut(rowSet{tile}, cmp.Or(segmentRows(r.encoder), tile.Len()))
}

// segments holds the segments of a tile. Its memory is used again for later tiles.
type segments struct {
	all  []byte
	each [][]byte
}

// encode encodes the segments of a tile, whose rows are adjacent in memory.
func (r *Rank) encode(s *segments, tile kernels.Rows, rows [][]byte) (err error) {
	defer r.meter.time(write)()
	s.all, s.each = s.all[:0], s.each[:0]
	if r.encoder == nil {
		s.each = append(s.each, rows[0][:tile.Len()*len(rows[0])])
		return nil
	}
	var ends []int
	for _, part := range r.segmentsIn(tile) {
		if s.all, err = r.encoder.Encode(s.all, part.Lo, rows[part.Lo-tile.Lo:part.Hi-tile.Lo]); err != nil {
			return &OutputError{r.job.Output.Name, err}
		}
		ends = append(ends, len(s.all))
	}
	from := 0
	for _, to := range ends {
		s.each = append(s.each, s.all[from:to])
		from = to
	}
	return nil
}

// segmentsOf waits for the segments of the next tile in one of this rank's feeds.
func (r *Rank) segmentsOf(ctx context.Context, f *feed, tile kernels.Rows) ([][]byte, error) {
	if f.lane == heldLane {
		rows, err := r.heldRows(tile)
		if err == nil {
			err = r.encode(&f.held, tile, rows)
		}
		return f.held.each, err
	}
	select {
	case segs := <-r.out.parts[f.lane]:
		return segs, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// sendFeed sends the head each segment when it asks for it.
func (r *Rank) sendFeed(ctx context.Context, f *feed) error {
	for _, tile := range f.tiles {
		segs, err := r.segmentsOf(ctx, f, tile)
		for i := 0; err == nil && i < len(segs); i++ {
			err = r.world.SendAsked(ctx, r.job.Head, f.tag, segs[i])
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

func (r *Rank) writeTile(ctx context.Context, f *feed, tile kernels.Rows, buffers *rowBuffers) error {
	parts := r.segmentsIn(tile)
	if f.rank == r.world.Rank() {
		segs, err := r.segmentsOf(ctx, f, tile)
		for i := 0; err == nil && i < len(parts); i++ {
			err = r.writeSegment(parts[i], segs[i])
		}
		return err
	}
	bound := tile.Len() * r.picture.Output.Width * r.picture.Output.Channels
	if r.encoder != nil {
		bound = r.encoder.Bound()
	}
	buffer := buffers.get(1, bound)
	defer buffers.put(buffer)
	for _, rows := range parts {
		n, err := r.world.Recv(ctx, f.rank, f.tag, buffer[0])
		if err == nil {
			err = r.writeSegment(rows, buffer[0][:n])
		}
		if err != nil {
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
	return r.sink.failed(err)
}
