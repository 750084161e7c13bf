package ranks

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/raster/bands"
	"halorun/kernels"
)

// scatter returns the supply for the first stage. Ranks that can read INPUT do so, and the source sends
// the other ranks their rows. If INPUT has blocks, one member decodes each row of blocks, and sends its
// neighbours their halo. Otherwise each rank reads or receives its halo with its tiles.
func (r *Rank) scatter() supply {
	if r.readsColumns() {
		return supply{turned: r.columnReader, kind: read, step: "read"}
	}
	return r.scatterFor(r.picture.stages[0], r.plan.Stages[0])
}

// scatterFor is scatter for any stage that reads rows of INPUT.
func (r *Rank) scatterFor(st kernels.Stage, plan StagePlan) supply {
	p, in := r.picture, st.In
	all := kernels.Rows{Hi: in.Height}
	s := supply{owned: make([]rowSet, r.world.Size()), kind: scatter, step: "scatter"}
	if p.Blocks.Any() {
		s.owned, s.asks = r.plan.decoders(st, plan, p.Blocks, r.job.Head), r.plan.Readers
		for m, runs := range s.owned {
			for _, rows := range runs {
				s.have = append(s.have, comm.Placed{Rank: m, Rect: rect(rows, in.RowBytes())})
			}
		}
	} else {
		s.have = []comm.Placed{{Rank: r.job.Head, Rect: rect(all, in.RowBytes())}}
		for m, reads := range r.plan.Readers {
			if reads {
				s.owned[m] = rowSet{all}
			}
		}
	}
	if !r.plan.Readers[r.world.Rank()] {
		return s
	}
	s.kind, s.step = read, "read"
	take := func(y int, dst [][]byte) error { return r.source.ReadPart(p.columns.Lo, y, dst) }
	s.read = func(int) kernels.Reader { return r.checked(take) }
	if p.Blocks.Any() || !p.Direct {
		take = r.cache(st, plan, &s).Take
	}
	if p.Areas {
		s.area = r.readArea
	}
	s.lend = func(y int, dst [][]byte) error {
		r.probe.at("scatter", 0)
		defer r.meter.time(read)()
		return r.checked(take)(y, dst)
	}
	return s
}

// decoders returns by member the rows of INPUT that it decodes: whole rows of blocks. If several runs need
// a row of blocks, the lowest one gets it, because that run begins with it while the others end with it.
// The head decodes what no reader needs.
func (p Plan) decoders(st kernels.Stage, plan StagePlan, blocks bands.Grid, head int) []rowSet {
	of, end := make([]rowSet, len(p.Readers)), st.In.Height
	for _, run := range slices.Backward(plan.sortedRuns(p.Lanes)) {
		need := st.InRows(run.tile)
		rows := kernels.Rows(blocks.Around(need)).Clamp(end)
		if !run.held && p.Readers[run.rank] && need.Len() > 0 && rows.Len() > 0 {
			of[run.rank] = append(of[run.rank], rows)
			of[head] = append(of[head], kernels.Rows{Lo: rows.Hi, Hi: end})
			end = rows.Lo
		}
	}
	of[head] = append(of[head], kernels.Rows{Hi: end})
	for m := range of {
		of[m] = union(of[m])
	}
	return of
}

// readArea reads an area of INPUT.
func (r *Rank) readArea(a kernels.Area, dst [][]byte) error {
	return r.source.ReadArea(a.Rows.Lo, a.Columns.Lo*r.picture.stages[0].In.Channels, dst)
}

// cache makes the lanes read through a cache, which keeps each row that this member decodes until all lanes
// of all ranks have taken it.
func (r *Rank) cache(st kernels.Stage, plan StagePlan, s *supply) *bands.Cache {
	self := r.world.Rank()
	wanted := make([][]bands.Span, len(plan.Runs))
	for l, runs := range plan.Runs {
		for _, rows := range rowSet(chunks(st, runs, nil, st.In.Height)).and(s.owned[self]) {
			wanted[l] = append(wanted[l], rows)
		}
	}
	c := r.source.Cache(slices.Concat(wanted...), r.picture.columns, r.cacheBytes(st, plan))
	s.begin = func(ctx context.Context, g *errgroup.Group) {
		context.AfterFunc(ctx, func() { c.Close(context.Cause(ctx)) })
		if !r.picture.Direct {
			g.Go(c.Ahead())
		}
	}
	s.read = func(lane int) kernels.Reader { return r.checked(c.Reader(wanted[self*r.plan.Lanes+lane])) }
	return c
}
