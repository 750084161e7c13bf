package sink

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/internal/codec/pyramid"
	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/rowset"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/kernels"
	"halorun/ranks/group"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
)

// levels is the sink of an OUTPUT in chunks, such as a pyramid. Its pieces are the chunk rows of all levels.
//
//	threads: whole chunk rows, and ──► seams: chunk rows that need ──► all place their pieces
//	the levels below them            fragments of several members
//
// A fragment is rows at half the size that wait to become part of a chunk row of the next level. An
// item is a fragment, an encoded chunk row or the table of a plane.
// The items that the members have, in memory and in checkpoints, decide what a new plan contains.
type levels struct {
	*member
	cascade *cascade.Cascade
	threads []*cascade.Thread // one more than the rank has, for seams that are closed while it computes
	to      placer

	todo    cascade.Todo              // for all members together
	left    map[cascade.ChunkRow]bool // on the head: chunk rows of reduced levels that no member has reported as made
	load    []int                     // on the head: the width of the seams that each member has got
	closed  map[cascade.ChunkRow]bool // those that the head has reported as made, if this member had fragments of them
	adopted map[cascade.ChunkRow]int  // writers of the restored chunk rows of level 0, or -1
}

func newLevels(m *member) *levels {
	// Fragments take less than a chunk row for each thread. Encoded chunks only wait for a disk, so few need memory.
	shape := m.planes()
	items := int64(m.Threads)*shape.ChunkRowBytes() + raster.ChunksBudget
	if shape.Deep() { // the fragments of a whole slab wait for the next one, and would fill any memory
		items = min(items, 2*raster.ChunksBudget)
	}
	banded, ok := shape.Forms[0].Container.(pyramid.Banded)
	if ok && banded.BandRows() > 0 { // chunks of JPEG are small beside the fragments
		items = max(int64(m.Threads)*shape.ChunkRowBytes()*3/4, raster.ChunksBudget/2)
		// The fragments of a wide image would take a third of a rank's memory. The scratch file costs 5 % of the
		// CPU time instead. More threads would wait for each other there.
		if m.Threads <= 2 && shape.ChunkRowBytes() > raster.ChunksBudget/2 && scratch.Works(m.Output.Scratch) {
			items = raster.ChunksBudget / 8
		}
	}
	c := cascade.New(shape, min(m.SpillBytes, items), m.Output.Scratch)
	s := &levels{member: m, cascade: c, adopted: make(map[cascade.ChunkRow]int)}
	for range m.Threads {
		s.threads = append(s.threads, c.NewThread(m.ChunkRowBytes/int64(m.Threads)))
	}
	s.threads = append(s.threads, c.NewThread(min(m.SpillBytes, c.ChunkRowBytes()/2)))
	if c.Folder != nil {
		s.to = folderPlacer(m, s)
	} else {
		s.to = filePlacer(m, s)
	}
	m.Ledger.KeepItemsOf(c)
	return s
}

// planes returns the pyramids of an OUTPUT in chunks.
func (m *member) planes() *cascade.Planes {
	shape := m.Output.Planes()
	if m.Occupied != nil {
		shape.LeaveEmpty(m.Occupied, m.Blank)
	}
	return shape
}

// Open implements Sink.
func (s *levels) Open(ctx context.Context, g *group.Group, resumed bool) (o plan.Output, err error) {
	s.group, o = g, plan.Output{ChunkHeight: s.cascade.Forms[0].Chunk.Height}
	tables, err := s.survey(ctx, resumed)
	if err != nil {
		return o, err
	}
	if s.complete {
		o.Done = rowset.Set{{Hi: s.cascade.Top(s.cascade.Count())}}
		return o, nil
	}
	for plane := 0; (resumed || s.Occupied != nil) && plane < s.cascade.Count(); plane++ {
		lacksTable := func(plane int) bool { return !tables.Has(rowset.One(s.TableAt(plane))) }
		if s.Table == nil || !slices.ContainsFunc(s.cascade.Slab(plane), lacksTable) {
			addDone(&o, s.cascade.Planes, s.todo, plane)
		}
	}
	return o, s.to.open(ctx, resumed)
}

// addDone adds the rows of a plane that no chunk row needs any more.
func addDone(o *plan.Output, all *cascade.Planes, todo cascade.Todo, plane int) {
	p := all.Of(plane)
	height := p.Levels[0].Height
	for section := range p.Sections() {
		top := all.Top(plane) + section*height
		for row := range p.ChunkRows(0) {
			b := all.ChunkRowOf(plane, section, row)
			rows := kernels.Rows{Lo: top + row*p.Chunk.Height, Hi: top + min((row+1)*p.Chunk.Height, height)}
			if !todo.Wants(b) {
				o.Done = o.Done.With(rows)
			}
			if all.IsEmpty(b) {
				o.Empty += rows.Len()
			}
		}
	}
}

// Follow implements Sink.
func (s *levels) Follow(ctx context.Context, p *plan.Plan) error {
	if !s.complete {
		s.cascade.Follow(s.todo)
		s.countAdopted(p.Last().TileRows)
		s.beginSeams()
		if p.Plane != plan.AllPlanes {
			p.Last().Widen(s.cascade.Of(p.Plane).Shape)
		}
	}
	s.plan = *p
	if s.group.Leaving == 0 {
		return nil
	}
	if err := s.handOver(ctx); err != nil {
		return fmt.Errorf("hand over blocks: %w", err)
	}
	return s.group.Leave(ctx, func() {
		for _, k := range s.items() {
			s.cascade.Drop(k)
		}
		s.Ledger.SaveItems(true) // removes the files of what others have now
	})
}

// countAdopted counts the chunk rows from the ledger as restored tiles.
func (s *levels) countAdopted(tileRows int) {
	for b, writer := range s.adopted {
		if s.todo.Wants(b) {
			continue
		}
		p := s.cascade.Of(b.Plane)
		height := min(p.Chunk.Height, p.Levels[0].Height) * p.PlanesOf(b).Len()
		s.Meter.Rows.Add(int64(height))
		for range (height-1)/tileRows + 1 {
			s.Meter.CountRestored(writer)
		}
	}
	clear(s.adopted)
}

// handOver gives the items of the members that leave to the others, in equal shares.
func (s *levels) handOver(ctx context.Context) error {
	var mine []cascade.Key
	if s.group.IsLeaving() {
		if err := s.to.pause(ctx); err != nil { // it will forget what it sends
			return err
		}
		mine = s.items()
	}
	moves, err := group.Consult(ctx, s.group, mine, func(all [][]cascade.Key) ([][]itemMove, error) {
		moves := make([][]itemMove, len(all))
		for from, keys := range all {
			for i, k := range keys {
				m := itemMove{k, from, i * s.group.Staying() / len(keys)}
				moves[m.Sender], moves[m.Receiver] = append(moves[m.Sender], m), append(moves[m.Receiver], m)
			}
		}
		return moves, nil
	})
	if err != nil {
		return err
	}
	if err = s.moveItems(ctx, s.group.Tag(), moves); err == nil {
		s.Ledger.SaveItems(true)
	}
	return err
}

// Write implements Sink.
func (s *levels) Write(ctx context.Context, start Threads) error {
	if err := s.to.encoded(s.ownKeys); err != nil {
		return err
	}
	tag, made := s.group.Tag(), make(chan struct{}, 1)
	lasting, cancel := group.Lasting(ctx) // the rounds are collective calls
	defer cancel()
	seams, lasting := errgroup.WithContext(lasting)
	if s.plan.Last().InTurn && s.group.Size() > 1 {
		// Here every chunk row has a seam. Their fragments would add up to a quarter of the image.
		seams.Go(func() error { return s.closeSeamsMeanwhile(lasting, tag, made) })
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	context.AfterFunc(lasting, func() { stop(context.Cause(lasting)) })
	threads, working := errgroup.WithContext(ctx)
	start(working, threads, func(thread int, tile kernels.Rows, rows [][]byte) ([][]byte, error) {
		stop := s.Meter.Time(meter.Write)
		plane := s.cascade.PlaneAt(tile.Lo)
		madeOne, err := s.threads[thread].Put(working, plane, tile.Lo-s.cascade.Top(plane), rows[:tile.Len()])
		stop()
		if madeOne && err == nil {
			err = s.keepFresh()
			s.step("gather")
			s.early.keepUp(working)
			select {
			case made <- struct{}{}:
			default:
			}
		}
		return rows, err
	})
	return group.WaitWith(seams, func() error {
		err := group.UnlessWithdrawn(ctx, threads.Wait())
		if err == nil {
			close(made)
		}
		return err
	})
}

// keepFresh passes new chunk rows to the placer, and saves the rest in the ledger.
func (s *levels) keepFresh() error {
	defer s.Ledger.SaveItems(false)
	return s.to.encoded(s.freshKeys)
}

// Finish implements Sink.
func (s *levels) Finish(ctx context.Context) error {
	return s.finish(ctx, s.closeSeams, func() ([]piece, error) {
		return s.placePieces(ctx, s, s.to, slices.AppendSeq(slices.Collect(s.ownKeys), s.emptyKeys), nil)
	})
}

// finish makes the pieces that need several members, joins the tables, and places all pieces.
func (s *levels) finish(ctx context.Context, makeRest func(context.Context) error, place func() ([]piece, error)) error {
	if !s.complete {
		if err := makeRest(ctx); err != nil {
			return err
		}
		if s.Table != nil {
			if err := s.joinTables(ctx); err != nil {
				return err
			}
		}
		all, err := place()
		if err != nil {
			return err
		}
		s.weigh(all)
		s.finished = s.group.IsHead()
	}
	s.step("finish")
	return s.end()
}

// weigh passes the encoded size of each plane to Config.Weigh, on the head.
func (s *levels) weigh(all []piece) {
	if s.Weigh == nil || !s.group.IsHead() {
		return
	}
	bytes := make([]int64, s.cascade.Count())
	for _, p := range all {
		bytes[s.cascade.At(p.Key).Plane] += p.size()
	}
	s.Weigh(bytes)
}

// Close implements Sink.
func (s *levels) Close() {
	s.to.close()
	s.cascade.Close()
	s.abandon()
}

// items returns the keys of this member's items, sorted.
func (s *levels) items() []cascade.Key {
	keys := s.cascade.Keys()
	slices.SortFunc(keys, func(a, b cascade.Key) int { return cmp.Or(compareRows(a.ChunkRow, b.ChunkRow), a.From-b.From) })
	return keys
}

func compareRows(a, b cascade.ChunkRow) int {
	return cmp.Or(a.Plane-b.Plane, a.Level-b.Level, a.Row-b.Row)
}

// ownKeys yields the pieces that this member has.
func (s *levels) ownKeys(yield func(int) bool) {
	for _, k := range s.items() {
		if k.IsChunks() && !yield(s.cascade.Number(k.ChunkRow)) {
			return
		}
	}
}

// emptyKeys yields this member's share of the pieces that are empty space.
func (s *levels) emptyKeys(yield func(int) bool) {
	if s.Occupied == nil || s.group.Rank() >= s.group.Staying() {
		return
	}
	share := func(rank int) int { return s.count() * rank / s.group.Staying() }
	for key := share(s.group.Rank()); key < share(s.group.Rank()+1); key++ {
		if s.cascade.IsEmpty(s.cascade.At(key)) && !yield(key) {
			return
		}
	}
}

// freshKeys yields those of ownKeys that it has not yielded before.
func (s *levels) freshKeys(yield func(int) bool) {
	for _, b := range s.cascade.Fresh() {
		if !yield(s.cascade.Number(b)) {
			return
		}
	}
}

func (s *levels) count() int { return s.cascade.Len() }

func (s *levels) describe(key int) (p piece, err error) {
	p.Key = key
	if s.cascade.Folder == nil || s.Weigh != nil || s.FromCode {
		p.Sizes, err = s.cascade.Sizes(s.cascade.At(key))
	}
	return p, err
}

func (s *levels) content(key int) storage.Content { return s.cascade.Encoded(s.cascade.At(key)) }

func (s *levels) frame(all []piece) (*raster.Frame, error) {
	frame, err := s.cascade.Frame(func(b cascade.ChunkRow) ([]uint32, error) { return all[s.cascade.Number(b)].Sizes, nil })
	s.Notify(frame.Notices.Lines())
	return &frame, s.File.failure(err)
}

// putMetadata completes a folder, after the files of all pieces.
func (s *levels) putMetadata(ctx context.Context, w storage.Writer) error {
	return raster.PutMetadata(ctx, w, s.cascade.Folder)
}
