package ranks

import (
	"context"
	"fmt"
	"io/fs"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/raster"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/recipe/compute"
	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/checkpoint"
	"halorun/ranks/group"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
)

// scatter is the supplier of the first stage. Ranks that can read INPUT do so, and the head sends
// the other ranks their rows. If INPUT has chunks, one member decodes each chunk row, and sends its
// neighbours their halo. Otherwise each rank reads or receives its halo with its tiles.
func (r *Rank) scatter(ctx context.Context, use func(context.Context, supply) error) error {
	return r.withInput(ctx, func(ctx context.Context) error {
		if r.readsColumns() {
			return use(ctx, supply{turned: r.columnReader, kind: meter.Read, step: "read"})
		}
		return r.scatterPart(ctx, r.part, r.readingPlan(0), use)
	})
}

// scatterPart supplies the first stage of any part that reads INPUT.
func (r *Rank) scatterPart(ctx context.Context, part compute.Part, planned plan.Stage, use func(context.Context, supply) error) error {
	switch {
	case part.Orders == nil:
		return use(ctx, r.scatterPlane(part.Image.Stages[0], planned, readsOf(part, 0, planned)))
	case part.Input == nil:
		return use(ctx, supply{kind: meter.Read, step: "read"})
	}
	s, done := r.scatterTall(part.Input, readsOf(part, 0, planned))
	defer done()
	return use(ctx, s)
}

// scatterTall returns the supply of an INPUT whose planes or sections are numbered as one tall
// image. One member decodes each chunk row, for all planes that share it, and sends the others what
// they need of it.
func (r *Rank) scatterTall(in *compute.TallInput, reads [][]kernels.Rows) (s supply, done func()) {
	s = supply{kind: meter.Read, step: "read", onDemand: r.plan.Readers, reads: reads, rowBytes: in.RowBytes}
	var byMember []rowset.Set
	for threads := range slices.Chunk(reads, r.plan.Threads) {
		byMember = append(byMember, rowset.Union(threads...))
	}
	s.setDecoders(plan.ShareChunkRows(byMember, in.ChunkRows))
	self := r.world.Rank()
	if len(byMember[self]) == 0 {
		return s, func() {}
	}
	wanted := s.wantedOf(self)
	cache, closePlanes := in.Cache(r.input.reader(), slices.Concat(wanted...), r.budget().heldBytes())
	s.begin, s.readForPeer = r.cacheStarter(cache), r.timedScatter(cache.Take)
	s.read = func(thread int) kernels.Reader {
		return cache.Ranger(compute.Spans(rowset.Union(wanted[self*r.plan.Threads+thread])))
	}
	return s, func() {
		cache.Close(fs.ErrClosed)
		closePlanes()
	}
}

// timedScatter wraps a reader of INPUT for rows that go to other ranks, and measures its time.
func (r *Rank) timedScatter(read kernels.Reader) kernels.Reader {
	return func(y int, dst [][]byte) error {
		r.probe.Step("scatter", 0)
		defer r.meter.Time(meter.Read)()
		return read(y, dst)
	}
}

// scatterPlane returns the supply of a stage that reads one plane of INPUT.
func (r *Rank) scatterPlane(st kernels.Stage, plan plan.Stage, reads [][]kernels.Rows) supply {
	p, in := r.part.Image, st.In
	all := kernels.Rows{Hi: in.Height}
	s := supply{owned: make([]rowset.Set, r.world.Size()), kind: meter.Scatter, step: "scatter", reads: reads, rowBytes: in.RowBytes()}
	if self := r.world.Rank(); p.Chunks.Any() && plan.OwnHalos {
		own := reads[self*r.plan.Threads:][:r.plan.Threads]
		s.reads, s.owned[self] = make([][]kernels.Rows, len(reads)), rowset.Union(own...)
		copy(s.reads[self*r.plan.Threads:], own)
	} else if p.Chunks.Any() {
		s.setDecoders(r.plan.Decoders(st, plan, p.Chunks, r.job.Head))
		s.onDemand = r.plan.Readers
		// With one run each, a thread's last halo lies in the chunk row with which the next one begins.
		oneRunEach := !slices.ContainsFunc(plan.Runs, func(runs []kernels.Rows) bool { return len(runs) > 1 })
		if oneRunEach && st.Rearrange == nil {
			s.onDemand = make([]bool, r.world.Size()) // ranks still ask, but two messages ahead
		}
	} else {
		s.have = []comm.Placed{{Rank: r.job.Head, Rect: group.Rect(all, in.RowBytes())}}
		for m, reads := range r.plan.Readers {
			if reads {
				s.owned[m] = rowset.Set{all}
			}
		}
	}
	if !r.plan.Readers[r.world.Rank()] {
		return s
	}
	s.kind, s.step, s.serial = meter.Read, "read", !p.Direct
	take := func(y int, dst [][]byte) error { return r.input.source.ReadPart(p.Columns.Lo, y, dst) }
	s.read = func(int) kernels.Reader { return r.checkedReader(st, take) }
	if p.Chunks.Any() || !p.Direct {
		take = r.cache(st, plan, &s).Take
	} else {
		r.input.source.Share(r.sharedRows(st, plan))
		if r.hasEntries {
			r.input.reader().Entries().Expect(compute.Spans(rowset.Union(reads[r.world.Rank()*r.plan.Threads:][:r.plan.Threads]...)))
		}
	}
	if p.Areas {
		s.area, s.withAreas = r.readArea, r.input.source.WithAreas
	}
	s.readForPeer = r.timedScatter(r.checkedReader(st, take))
	return s
}

// mostSharing is the number of threads beyond which they would wait for one decoder longer than they take to find entry points.
const mostSharing = 3

// sharedRows returns how many rows of INPUT the threads read in one round of turns, or 0 if they should not share a decoder.
func (r *Rank) sharedRows(st kernels.Stage, plan plan.Stage) (rows int) {
	threads := plan.ThreadsOf(r.world.Rank(), r.plan.Threads)
	if r.world.Size() > 1 || len(threads) < 2 || len(threads) > mostSharing || len(threads[0]) < 2 || st.Rearrange != nil {
		return 0
	}
	for _, run := range threads[0] {
		rows = max(rows, len(threads)*st.InRows(run).Len())
	}
	// Short turns do not keep the threads in step.
	rows = max(rows, leastAhead/st.In.RowBytes())
	if int64(rows)*int64(st.In.RowBytes()) > r.budget().cacheBytes(st, plan) {
		return 0
	}
	return rows
}

// readArea lends an area of INPUT.
func (r *Rank) readArea(a kernels.Area, dst [][]byte) error {
	return r.input.source.LendArea(a.Rows.Lo, a.Columns.Lo*r.part.Image.Stages[0].In.Channels, dst)
}

// cache makes the threads read through a cache, which keeps each row that this member decodes until all threads
// of all ranks have taken it.
func (r *Rank) cache(st kernels.Stage, plan plan.Stage, s *supply) *chunkrows.Cache {
	self := r.world.Rank()
	wanted := s.wantedOf(self)
	c := r.input.source.Cache(compute.Spans(slices.Concat(wanted...)), r.part.Image.Columns, r.budget().cacheBytes(st, plan))
	c.Only(st.Input())
	s.begin = r.cacheStarter(c)
	s.read = func(thread int) kernels.Reader {
		return r.checkedReader(st, c.Reader(compute.Spans(wanted[self*r.plan.Threads+thread])))
	}
	return c
}

// cacheStarter returns a function that closes the cache when the stage's context ends. If INPUT can only
// be read in order, the function also starts decoding ahead.
func (r *Rank) cacheStarter(c *chunkrows.Cache) func(context.Context, *errgroup.Group) {
	return func(ctx context.Context, g *errgroup.Group) {
		context.AfterFunc(ctx, func() { c.Close(context.Cause(ctx)) })
		if !r.part.Image.Direct {
			g.Go(c.Ahead())
		}
	}
}

// checkedReader returns a reader of INPUT for a stage, which fails if rows differ from an earlier read.
func (r *Rank) checkedReader(st kernels.Stage, read kernels.Reader) kernels.Reader {
	if r.sharesPlane() { // the ledger has the checksums of one plane
		return read
	}
	in := checkpoint.Input{Shape: r.part.Image.Stages[0].In, Narrowed: r.part.Image.Narrowed, ForTable: r.job.Table.Name != "", Recorded: r.input.source.Direct(), Needed: st.Input()}
	if z := r.input.zones(); z != nil {
		in.Needed = z.Columns
	}
	return func(y int, dst [][]byte) error {
		if err := read(y, dst); err != nil {
			return err
		}
		if rows := r.ledger.CheckInput(in, y, dst); rows.Len() > 0 {
			return &raster.InputError{Name: r.job.Input.Name, Err: fmt.Errorf("rows %d to %d: %w", rows.Lo, rows.Hi-1, ErrTwoVersions)}
		}
		return nil
	}
}
