package ranks

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/raster"
	"halorun/internal/raster/chunkrows"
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
		if r.image.Sections != nil {
			return r.scatterSections(ctx, use)
		}
		if r.isTall() {
			return r.scatterRegions(ctx, use)
		}
		if r.readsColumns() {
			return use(ctx, supply{turned: r.columnReader, kind: meter.Read, step: "read"})
		}
		return use(ctx, r.scatterFor(r.picture.Stages[0], r.reading(0)))
	})
}

// scatterFor returns the supply of any stage that reads rows of INPUT.
func (r *Rank) scatterFor(st kernels.Stage, plan plan.Stage) supply {
	p, in := r.picture, st.In
	all := kernels.Rows{Hi: in.Height}
	s := supply{owned: make([]rowset.Set, r.world.Size()), kind: meter.Scatter, step: "scatter"}
	if p.Chunks.Any() {
		s.owned, s.asks = r.plan.Decoders(st, plan, p.Chunks, r.job.Head), r.plan.Readers
		for m, runs := range s.owned {
			for _, rows := range runs {
				s.have = append(s.have, comm.Placed{Rank: m, Rect: group.Rect(rows, in.RowBytes())})
			}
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
	s.kind, s.step = meter.Read, "read"
	take := func(y int, dst [][]byte) error { return r.source.ReadPart(p.Columns.Lo, y, dst) }
	s.read = func(int) kernels.Reader { return r.checked(st, take) }
	if p.Chunks.Any() || !p.Direct {
		take = r.cache(st, plan, &s).Take
	} else {
		r.source.Share(r.sharedRows(st, plan))
	}
	if p.Areas {
		s.area = r.readArea
	}
	s.lend = func(y int, dst [][]byte) error {
		r.probe.Step("scatter", 0)
		defer r.meter.Time(meter.Read)()
		return r.checked(st, take)(y, dst)
	}
	return s
}

// mostSharing is the number of lanes beyond which they would wait for one decoder longer than each takes to skip rows.
const mostSharing = 3

// sharedRows returns how many rows of INPUT the lanes read in one round of turns, or 0 if they should not share a decoder.
func (r *Rank) sharedRows(st kernels.Stage, plan plan.Stage) (rows int) {
	lanes := plan.LanesOf(r.world.Rank(), r.plan.Lanes)
	if r.world.Size() > 1 || len(lanes) < 2 || len(lanes) > mostSharing || len(lanes[0]) < 2 || st.Rearrange != nil {
		return 0
	}
	for _, run := range lanes[0] {
		rows = max(rows, len(lanes)*st.InRows(run).Len())
	}
	// Short turns do not keep the lanes in step.
	rows = max(rows, leastAhead/st.In.RowBytes())
	if int64(rows)*int64(st.In.RowBytes()) > r.cacheBytes(st, plan) {
		return 0
	}
	return rows
}

// readArea reads an area of INPUT.
func (r *Rank) readArea(a kernels.Area, dst [][]byte) error {
	return r.source.ReadArea(a.Rows.Lo, a.Columns.Lo*r.picture.Stages[0].In.Channels, dst)
}

// cache makes the lanes read through a cache, which keeps each row that this member decodes until all lanes
// of all ranks have taken it.
func (r *Rank) cache(st kernels.Stage, plan plan.Stage, s *supply) *chunkrows.Cache {
	self := r.world.Rank()
	wanted := make([][]chunkrows.Span, len(plan.Runs))
	for l, runs := range plan.Runs {
		for _, rows := range rowset.Set(inputOf(st, runs)).And(s.owned[self]) {
			wanted[l] = append(wanted[l], rows)
		}
	}
	c := r.source.Cache(slices.Concat(wanted...), r.picture.Columns, r.cacheBytes(st, plan))
	c.Only(st.Input())
	s.begin = r.using(c)
	s.read = func(lane int) kernels.Reader { return r.checked(st, c.Reader(wanted[self*r.plan.Lanes+lane])) }
	return c
}

// using returns the supply.begin for a cache.
func (r *Rank) using(c *chunkrows.Cache) func(context.Context, *errgroup.Group) {
	return func(ctx context.Context, g *errgroup.Group) {
		context.AfterFunc(ctx, func() { c.Close(context.Cause(ctx)) })
		if !r.picture.Direct {
			g.Go(c.Ahead())
		}
	}
}

// checked returns a reader of INPUT for a stage, which fails if rows differ from an earlier read.
func (r *Rank) checked(st kernels.Stage, read kernels.Reader) kernels.Reader {
	if r.image.Stack != nil { // the ledger has the checksums of one plane
		return read
	}
	in := checkpoint.Input{Shape: r.picture.Stages[0].In, Narrowed: r.picture.Narrowed, ForTable: r.job.Table.Name != "", Recorded: r.source.Direct(), Needed: st.Input()}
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
