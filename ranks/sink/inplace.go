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
// writes its own rows, and sends the head only those that touch a shared unit. The other members send all their rows,
// tile by tile, so at most three tiles per thread wait in memory.
//
// A unit is the range of bytes that a network file system writes at once. It is shared if it has
// bytes of several members, and then only the head writes it.
type inPlace struct {
	*tiles
	site site

	// For the present plan:
	markRow    int
	sharedRows rowset.Set    // that touch a shared unit
	own        raster.Writer // writes the bytes of this member; nil if it writes none
	theirs     raster.Writer // on the head: writes the bytes of other writers in shared units
	sync       func() error  // syncs this member's writes
}

func newInPlace(m *member) *inPlace {
	s := &inPlace{tiles: newTiles(m)}
	s.site = fileSite{s}
	if storage.IsAddress(m.File.Path) {
		s.site = objectSite{s}
	}
	return s
}

// rowOffer is the offer of a draft, and the row at which its mark is.
type rowOffer struct {
	offer
	MarkRow int
}

// Open implements Sink.
func (s *inPlace) Open(ctx context.Context, g *group.Group, resumed bool) (o plan.Output, err error) {
	newEpoch := s.group != g
	s.group = g
	if s.file != nil && !g.IsHead() && s.site.buffers() {
		if err := s.file.Sync(s.Life); err != nil {
			return o, s.File.failure(err)
		}
	}
	o, placed, err := s.survey(ctx, g, resumed)
	if err == nil && resumed && g.IsHead() {
		err = s.site.recover(ctx, o.Done, placed, newEpoch)
		o.Done = rowset.Union(o.Done, s.written)
	}
	var offered rowOffer
	if err == nil && g.IsHead() {
		offered, err = s.writeHeader(o.Done)
	}
	if err != nil {
		return o, err
	}
	if err := group.Broadcast(ctx, g, &offered); err != nil {
		return o, fmt.Errorf("broadcast the output's description: %w", err)
	}
	s.markRow = offered.MarkRow
	if o.Writers, err = group.Gather(ctx, g, g.IsHead() || s.site.join(offered.offer)); err != nil {
		return o, fmt.Errorf("collect the file access of all ranks: %w", err)
	}
	return o, nil
}

// writeHeader begins OUTPUT on the head, and offers it. The rows in done are finished.
func (s *inPlace) writeHeader(done rowset.Set) (o rowOffer, err error) {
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
	return s.site.offer(done)
}

// Follow implements Sink. It restricts this member's writes to the bytes that the plan gives it.
func (s *inPlace) Follow(ctx context.Context, p *plan.Plan) error {
	shared := s.site.shared(p)
	s.sharedRows = touched(shared, s.Output)
	if p.Writers[s.group.Rank()] {
		file := s.file
		s.sync = func() error { return file.Sync(s.Life) }
		s.own = raster.NewWriter(s.Life, file, s.Output, false)
		switch {
		case len(shared) == 0 && s.Probe.Wrote == nil:
		case s.group.IsHead():
			s.own, s.theirs = s.clipped(byterange.Set(nil).Outside), s.clipped(shared.Inside)
		default:
			s.own = s.clipped(shared.Outside)
		}
	}
	return s.tiles.Follow(ctx, p)
}

// clipped returns a writer of the bytes that clip returns.
func (s *inPlace) clipped(clip func(byterange.Range) byterange.Set) raster.Writer {
	return raster.Clipped(s.own, func(x byterange.Range) byterange.Set {
		parts := clip(x)
		for i := 0; s.Probe.Wrote != nil && i < len(parts); i++ {
			s.Probe.Wrote(parts[i])
		}
		return parts
	})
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
		handed := s.partsForHead(s.group.Rank(), tile)
		if s.plan.Writers[s.group.Rank()] {
			if err := s.writeOwn(tile, rows[:tile.Len()], handed); err != nil {
				return nil, err
			}
		}
		s.step("gather")
		defer s.Meter.Time(meter.Gather)()
		var parts [][][]byte
		for _, part := range handed {
			parts = append(parts, rows[part.Lo-tile.Lo:part.Hi-tile.Lo])
		}
		return out.send(thread, computedTile{tile, rows}, parts)
	})
	err := g.Wait()
	s.keep(out.unsent()) // the epoch may end before the head has written them
	return err
}

// partsForHead returns the parts of a computed tile that a rank sends to the head.
func (s *inPlace) partsForHead(rank int, tile kernels.Rows) rowset.Set {
	switch {
	case !s.plan.Writers[rank]:
		return rowset.Set{tile}
	case rank == s.group.Head:
		return nil
	}
	return s.sharedRows.Within(tile)
}

// startTransfer starts this member's end of the way of a rank's rows to the head.
func (s *inPlace) startTransfer(ctx context.Context, g *errgroup.Group, tag comm.Tag, rank int, out *outlet) {
	var parts []plan.ThreadTile
	for _, t := range s.plan.Last().TilesInTurn(rank, s.plan.Threads) {
		if t.Thread == plan.HeldThread { // no thread writes it, so the head writes all of it
			parts = append(parts, t)
			continue
		}
		for _, rows := range s.partsForHead(rank, t.Tile) {
			parts = append(parts, plan.ThreadTile{Tile: rows, Thread: t.Thread})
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

// writeOwn writes a tile on a rank that writes itself. It records the tile as written only if the head writes none of
// its bytes. Otherwise the ledger gets its rows, if user code has computed them.
func (s *inPlace) writeOwn(tile kernels.Rows, rows [][]byte, handed rowset.Set) error {
	if err := s.writeRows(s.own, tile, rows); err != nil {
		return err
	}
	for _, part := range (rowset.Set{tile}).Without(handed) {
		s.add(&s.written, part)
	}
	for _, part := range handed {
		s.add(&s.partly, part)
	}
	if len(handed) == 0 {
		return s.site.record(tile, rows)
	}
	if s.FromCode {
		s.Ledger.Keep(s.Stage, tile, rows, true)
		s.Ledger.Commit(nil)
	}
	return nil
}

func (s *inPlace) writeRows(w raster.Writer, tile kernels.Rows, rows [][]byte) error {
	s.step("write")
	return s.write(func() error { return w.WriteRows(tile.Lo, rows) })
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
		whole := held || !s.plan.Writers[rank]
		w, taken := s.own, &s.written
		if !whole {
			w, taken = s.theirs, &s.shared
		}
		if err := s.writeRows(w, p.Tile, rows); err != nil {
			return err
		}
		s.add(taken, p.Tile)
		if !held {
			s.Meter.CountTaken(s.group.Epoch(), rank)
		}
		if whole {
			if err := s.site.record(p.Tile, rows); err != nil {
				return err
			}
		}
	}
	return nil
}

// Finish implements Sink.
func (s *inPlace) Finish(context.Context) error {
	s.step("finish")
	return s.end()
}
