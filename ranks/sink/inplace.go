package sink

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/byterange"
	"halorun/internal/raster"
	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/kernels"
	"halorun/ranks/group"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
)

// inPlace is the sink of an uncompressed OUTPUT, whose rows can be written in any order. A member that can open it
// writes its own rows. The other members send theirs to the head, tile by tile, so at most three tiles per thread wait
// in memory.
type inPlace struct {
	*tiles
	site site

	// For the present plan:
	writer raster.Writer // nil if this member writes nothing
	sync   func() error  // syncs this member's writes
}

func newInPlace(m *member) *inPlace {
	s := &inPlace{tiles: newTiles(m)}
	s.site = fileSite{s}
	if storage.IsAddress(m.File.Path) {
		s.site = objectSite{s}
	}
	return s
}

// Open implements Sink.
func (s *inPlace) Open(ctx context.Context, g *group.Group, resumed bool) (o plan.Output, err error) {
	newEpoch := s.group != g
	s.group = g
	if s.file != nil {
		if err := s.site.flush(); err != nil {
			return o, s.spoil(s.File.failure(err))
		}
	}
	o, placed, err := s.survey(ctx, g, resumed)
	if err == nil && resumed && g.IsHead() {
		err = s.site.recover(ctx, o.Done, placed, newEpoch)
		o.Done = rowset.Union(o.Done, s.written)
	}
	var offered offer
	if err == nil && g.IsHead() {
		offered, err = s.writeHeader()
	}
	if err != nil {
		return o, err
	}
	if err := group.Broadcast(ctx, g, &offered); err != nil {
		return o, fmt.Errorf("broadcast the output's description: %w", err)
	}
	if o.Writers, err = group.Gather(ctx, g, g.IsHead() || s.site.join(offered)); err != nil {
		return o, fmt.Errorf("collect the file access of all ranks: %w", err)
	}
	return o, nil
}

// writeHeader begins OUTPUT on the head, and offers it.
func (s *inPlace) writeHeader() (o offer, err error) {
	defer s.Meter.Time(meter.Write)()
	opened := s.file != nil
	if err := s.open(); err != nil {
		return o, err
	}
	if file, ok := s.file.(*local.File); ok && s.Reserve && !opened {
		size, _ := s.Output.Size()
		if err := file.Reserve(size); err != nil {
			return o, s.File.failure(err)
		}
	}
	if err := raster.NewWriter(s.Life, s.file, s.Output, false).Begin(); err != nil {
		return o, s.File.failure(err)
	}
	return s.site.offer()
}

// Follow implements Sink.
func (s *inPlace) Follow(ctx context.Context, p *plan.Plan) error {
	if p.Writers[s.group.Rank()] {
		file := s.file
		s.sync = func() error { return file.Sync(s.Life) }
		s.writer = raster.NewWriter(s.Life, file, s.Output, false)
	}
	return s.tiles.Follow(ctx, p)
}

// Write implements Sink.
func (s *inPlace) Write(ctx context.Context, start Threads) error {
	g, ctx := errgroup.WithContext(ctx)
	out := newOutlet(ctx, s.plan.Threads, s.heldRows)
	for rank := range s.group.Size() {
		tag := s.group.Tag()
		if rank == s.group.Rank() || s.group.IsHead() {
			s.startTransfer(ctx, g, tag, rank, out)
		}
	}
	start(ctx, g, func(thread int, tile kernels.Rows, rows [][]byte) ([][]byte, error) {
		if s.plan.Writers[s.group.Rank()] {
			defer s.step("gather")
			return rows, s.writeTile(tile, rows[:tile.Len()])
		}
		s.step("gather")
		defer s.Meter.Time(meter.Gather)()
		defer s.Meter.Starved.Start()()
		return out.send(thread, computedTile{tile, rows}, rows[:tile.Len()])
	})
	err := g.Wait()
	s.keep(out.unsent()) // the epoch may end before the head has written them
	return err
}

// startTransfer starts this member's end of the way of a rank's rows to the head.
func (s *inPlace) startTransfer(ctx context.Context, g *errgroup.Group, tag comm.Tag, rank int, out *outlet) {
	var parts []plan.ThreadTile
	for _, t := range s.plan.Last().TilesInTurn(rank, s.plan.Threads) {
		if !s.plan.Writers[rank] || t.Thread == plan.HeldThread { // no thread writes a held tile
			parts = append(parts, t)
		}
	}
	if len(parts) == 0 {
		return
	}
	var flow comm.Flow
	for _, p := range parts {
		flow.Have = append(flow.Have, comm.Placed{Rank: rank, Rect: group.Rect(p.Tile, s.rowBytes())})
		flow.Need = append(flow.Need, comm.Placed{Rank: s.group.Head, Rect: group.Rect(p.Tile, s.rowBytes())})
	}
	mover := s.group.NewMover(tag, flow, out.lend)
	mover.Ask = true // so that no data is in transit, and lost, when the epoch ends
	if rank == s.group.Rank() {
		out.expect(parts)
		g.Go(func() error { return mover.Serve(ctx) })
	}
	if s.group.IsHead() {
		g.Go(func() error { return s.drain(ctx, mover, rank, parts) })
	}
}

// writeTile writes a tile, and records it.
func (s *inPlace) writeTile(tile kernels.Rows, rows [][]byte) error {
	s.step("write")
	if s.Probe.Wrote != nil {
		header, rowBytes := s.Output.Layout()
		s.Probe.Wrote(byterange.Range{From: header + int64(tile.Lo)*rowBytes, To: header + int64(tile.Hi)*rowBytes})
	}
	if err := s.write(func() error { return s.writer.WriteRows(tile.Lo, rows) }); err != nil {
		return err
	}
	s.add(&s.written, tile)
	return s.site.record(tile, rows)
}

// drain fetches the parts of a rank on the head, and writes them.
func (s *inPlace) drain(ctx context.Context, mover *comm.Mover, rank int, parts []plan.ThreadTile) error {
	var buffer [][]byte
	for i, p := range parts {
		if p.Tile.Len() > len(buffer) {
			buffer = rowbuf.New(p.Tile.Len(), s.rowBytes())
		}
		rows, held := buffer[:p.Tile.Len()], p.Thread == plan.HeldThread
		stop := s.Meter.Time(meter.Gather)
		err := mover.Fetch(ctx, i, rows)
		stop()
		if err != nil {
			return err
		}
		if err := s.writeTile(p.Tile, rows); err != nil {
			return err
		}
		if !held {
			s.Meter.CountTaken(s.group.Epoch(), rank)
		}
	}
	return nil
}

// Finish implements Sink.
func (s *inPlace) Finish(context.Context) error {
	s.step("finish")
	return s.end()
}
