package sink

import (
	"cmp"
	"context"
	"math"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/raster"
	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/group"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
)

// stream is the sink of an OUTPUT that is written from top to bottom. The threads encode their tiles, which consist of
// whole segments, and the head joins the segments. What a lost head has received is lost, too,
// unless segments.recover restores it from the draft.
type stream struct {
	*tiles
	// On the head:
	writer raster.Writer // nil before the first plan
	order  *order
	wrote  func(row int, segment []byte) // unless nil, gets each segment after it is written
}

func newStream(m *member) *stream {
	t := newTiles(m)
	return &stream{tiles: t, order: &order{early: make(map[int]kernels.Rows), spill: t.spill}}
}

// Open implements Sink.
func (s *stream) Open(ctx context.Context, g *group.Group, resumed bool) (plan.Output, error) {
	o, _, err := s.survey(ctx, g, resumed)
	if err != nil {
		return o, err
	}
	return o, s.writeHeader()
}

// writeHeader begins OUTPUT on the head, once.
func (s *stream) writeHeader() error {
	if !s.group.IsHead() || s.complete || s.writer != nil {
		return nil
	}
	if err := s.begin(); err != nil {
		return err
	}
	defer s.Meter.Time(meter.Write)()
	s.writer = raster.NewWriter(s.Life, s.file, s.Output, s.File.Stream)
	return s.spoil(s.File.failure(s.writer.Begin()))
}

// Write implements Sink.
func (s *stream) Write(ctx context.Context, start Threads) error {
	g, ctx := errgroup.WithContext(ctx)
	out := newOutlet(ctx, s.plan.Threads, nil)
	feeds, move := s.feeds(out), s.sendFeed
	if s.group.IsHead() {
		s.order.expect(feeds, s.plan.Last().Ahead)
		buffers := new(rowbuf.Pool)
		move = func(ctx context.Context, f *feed) error { return s.writeFeed(ctx, f, buffers) }
	}
	for _, f := range feeds {
		g.Go(func() error { return move(ctx, f) })
	}
	// While the segments of one tile are in transit, the next tile is encoded.
	buffers := make([][2]encoded, s.plan.Threads)
	start(ctx, g, func(thread int, tile kernels.Rows, rows [][]byte) (_ [][]byte, err error) {
		message := rowbuf.Join(rows[:tile.Len()])
		if s.encoder == nil {
			s.Ledger.Keep(s.Stage, tile, rows[:tile.Len()], false)
			s.Ledger.Commit(nil)
		} else {
			turn := &buffers[thread]
			if s.wrote != nil && !s.FromCode && s.Ledger.TrustsDraft() {
				message, err = s.encode(turn[1], tile, rows)
			} else {
				message, err = s.encodeNew(turn[1], tile, rows, false)
			}
			if err != nil {
				return nil, err
			}
			turn[0], turn[1] = message, turn[0]
		}
		s.step("gather")
		defer s.Meter.Time(meter.Gather)()
		defer s.Meter.Starved.Start()()
		return out.send(thread, computedTile{tile, rows}, [][]byte{message})
	})
	err := g.Wait()
	s.keep(out.unsent()) // the epoch may end before the head has written them
	return cmp.Or(s.spoil(s.File.failure(s.order.err)), err)
}

// feed is the way of a thread's tiles to the head.
type feed struct {
	rank, thread int
	tag          comm.Tag
	tiles        []kernels.Rows
	out          *outlet       // of this member
	due          chan struct{} // on the head: has a value for each tile that it would take now
}

// feeds returns the feeds of this member. On the head it returns the feeds of all members.
func (s *stream) feeds(out *outlet) (feeds []*feed) {
	stage := s.plan.Last()
	for thread := plan.HeldThread; thread < s.plan.Threads; thread++ {
		tag := s.group.Tag()
		for rank := range s.group.Size() {
			if rank != s.group.Rank() && !s.group.IsHead() {
				continue
			}
			f := &feed{rank: rank, thread: thread, tag: tag, tiles: stage.HeldBy(rank), out: out}
			if thread != plan.HeldThread {
				f.tiles = rowset.Cut(stage.ThreadsOf(rank, s.plan.Threads)[thread], stage.TileRows)
			}
			feeds = append(feeds, f)
		}
	}
	return feeds
}

// nextTile waits for the next tile in one of this member's feeds: its segments, or its rows if OUTPUT is not
// compressed.
func (s *stream) nextTile(ctx context.Context, f *feed, tile kernels.Rows) ([]byte, error) {
	if f.thread == plan.HeldThread {
		return s.heldTile(tile)
	}
	select {
	case message := <-f.out.parts[f.thread]:
		return message[0], nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// sendFeed sends the head each tile when it asks for it.
func (s *stream) sendFeed(ctx context.Context, f *feed) error {
	for _, tile := range f.tiles {
		message, err := s.nextTile(ctx, f, tile)
		if err == nil {
			err = s.group.SendAsked(ctx, s.group.Head, f.tag, message)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// writeFeed takes each tile when it is due.
func (s *stream) writeFeed(ctx context.Context, f *feed, buffers *rowbuf.Pool) error {
	for _, tile := range f.tiles {
		select {
		case <-f.due:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		if err := s.writeTile(ctx, f, tile, buffers); err != nil {
			return err
		}
		if f.thread != plan.HeldThread {
			s.Meter.CountTaken(s.group.Epoch(), f.rank)
		}
	}
	return nil
}

func (s *stream) writeTile(ctx context.Context, f *feed, tile kernels.Rows, buffers *rowbuf.Pool) (err error) {
	var message []byte
	switch {
	case f.rank == s.group.Rank():
		message, err = s.nextTile(ctx, f, tile)
	case s.encoder != nil:
		message, err = s.group.RecvBytes(ctx, f.rank, f.tag, math.MaxInt)
	default:
		buffer := buffers.Get(1, tile.Len()*s.rowBytes())
		defer buffers.Put(buffer)
		message = buffer[0]
		_, err = s.group.Recv(ctx, f.rank, f.tag, message)
	}
	if err != nil {
		return err
	}
	for rows, segment := range s.split(tile, message) {
		s.step("write")
		if err := s.order.put(rows, segment, s.writeSegment); err != nil {
			return s.File.failure(err)
		}
		s.add(&s.written, rows)
	}
	return nil
}

func (s *stream) writeSegment(rows kernels.Rows, segment []byte) error {
	defer s.Meter.Time(meter.Write)()
	if err := s.Probe.Fail("write"); err != nil {
		return err
	}
	w, ok := s.writer.(*raster.SegmentWriter)
	if !ok {
		return s.writer.WriteRows(rows.Lo, rowbuf.In(segment, rows.Len(), s.rowBytes()))
	}
	err := w.WriteSegment(rows.Lo, segment)
	if err == nil && s.wrote != nil {
		s.wrote(rows.Lo, segment)
	}
	return err
}

// Finish implements Sink.
func (s *stream) Finish(context.Context) error {
	s.step("finish")
	if s.group.IsHead() && !s.finished {
		stop := s.Meter.Time(meter.Write)
		err := s.writer.Finish()
		stop()
		if err != nil {
			return s.File.failure(err)
		}
		s.finished = true
	}
	return s.end()
}

// Close implements Sink.
func (s *stream) Close() {
	if s.writer != nil {
		s.writer.Abort()
	}
	s.tiles.Close()
}
