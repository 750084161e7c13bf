package ranks

import (
	"context"
	"io/fs"
	"slices"
	"time"

	"halorun/comm"
	"halorun/internal/recipe"
	"halorun/internal/regions"
	"halorun/internal/rowset"
	"halorun/internal/tilesize"
	"halorun/kernels"
	"halorun/ranks/group"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
)

// scatterRegions is scatter for the regions of a stack. One member decodes each chunk row, for all planes that share it,
// and sends others what they need of it. If planes differ in size or chunks, each lane decodes what it needs.
func (r *Rank) scatterRegions(ctx context.Context, use func(context.Context, supply) error) error {
	return r.supplyStack(ctx, r.reading(0), func(runs []kernels.Rows) []kernels.Rows { return r.inputRuns(0, runs) }, use)
}

// supplyStack supplies the lanes of a stage with INPUT. reads returns the numbers of the Strip that a lane reads for its runs.
func (r *Rank) supplyStack(
	ctx context.Context, stage plan.Stage, reads func(runs []kernels.Rows) []kernels.Rows, use func(context.Context, supply) error,
) error {
	stack, lanes := r.image.Stack, r.plan.Lanes
	s := supply{kind: meter.Read, step: "read", owned: make([]rowset.Set, r.world.Size()), asks: r.plan.Readers}
	s.reads, s.rowBytes = make([][]kernels.Rows, len(stage.Runs)), stack.Forms[0].Stages[0].In.RowBytes()
	if stack.Strip == nil {
		return use(ctx, s)
	}
	byMember := make([]rowset.Set, r.world.Size())
	for l, runs := range stage.Runs {
		s.reads[l] = reads(runs)
		byMember[l/lanes] = rowset.Union(byMember[l/lanes], s.reads[l])
	}
	s.owned = plan.ShareChunkRows(byMember, stack.Strip.Tall().Height)
	for m, runs := range s.owned {
		for _, rows := range runs {
			s.have = append(s.have, comm.Placed{Rank: m, Rect: group.Rect(rows, s.rowBytes)})
		}
	}
	self := r.world.Rank()
	if !stage.Computes(self, lanes) {
		return use(ctx, s)
	}
	wanted := make([][]kernels.Rows, len(s.reads))
	for l, reads := range s.reads {
		wanted[l] = rowset.Set(reads).And(s.owned[self])
	}
	cache, done := r.source.Stack().Cache(stack.Strip, recipe.Spans(slices.Concat(wanted...)), stack.Forms[0].Columns, r.heldBytes())
	cache.Only(stack.Sparse(stack.Strip))
	defer done()
	defer cache.Close(fs.ErrClosed)
	s.begin = r.using(cache)
	s.read = func(lane int) kernels.Reader {
		return cache.Ranger(recipe.Spans(rowset.Union(wanted[self*lanes+lane])))
	}
	s.lend = func(y int, dst [][]byte) error {
		r.probe.Step("scatter", 0)
		defer r.meter.Time(meter.Read)()
		return cache.Take(y, dst)
	}
	return use(ctx, s)
}

// runRegions is run for the regions of a stack.
func (w *laneWork) runRegions(ctx context.Context, runs []kernels.Rows) error {
	stack := w.image.Stack
	l := &recipe.Lane{Caller: w.caller(), Watcher: &w.tally.watcher, Room: w.laneRoom()}
	if w.image.HasTable() {
		l.Table = w.keepTable
	}
	feed := w.feed(w.reader, w.stage > 0)
	if stack.Volumes != nil {
		return w.runBoxes(ctx, l, feed, runs)
	}
	var rest kernels.Rows // of the present run
	for region := range stack.Fed(feed, runs) {
		for rest.Len() == 0 {
			rest, runs = runs[0], runs[1:]
		}
		if err := w.computeRegion(ctx, l, feed, region, rest.Lo); err != nil {
			return err
		}
		rest.Lo += region.Len()
	}
	return nil
}

// feed returns the Feed of a lane. decided says that its rows come from a decision, and not from INPUT.
func (r *Rank) feed(from *laneReader, decided bool) *recipe.Feed {
	f := &recipe.Feed{Memory: max(1, r.heldBytes()/int64(r.plan.Lanes))}
	if r.source != nil {
		f.Planes = r.source.Stack()
	}
	if decided || r.image.Stack.Strip != nil {
		f.Tall = from.rows
	}
	return f
}

// stepsIn returns the tiles of a region of OUTPUT. If planes share chunks, only the end of their turn leaves nothing unfinished.
func (w *laneWork) stepsIn(region regions.Region, tileRows int) []plan.Step {
	stack := w.image.Stack
	steps := plan.StepsIn(region.Rows, tileRows, stack.Out.Of(region.Plane).Shape)
	if len(stack.Out.Slab(region.Plane)) == 1 {
		return steps
	}
	for i := range steps {
		steps[i].Ends = i == len(steps)-1 && stack.EndsSlab(region.Plane)
	}
	return steps
}

// computeRegion computes a region whose first row has the given number in the plan.
func (w *laneWork) computeRegion(ctx context.Context, l *recipe.Lane, feed *recipe.Feed, region regions.Region, number int) error {
	stack := w.image.Stack
	p, tileRows := stack.Plane(region.Plane), w.plan.Stages[0].TileRows
	if w.job.TileRows == 0 { // planes may differ in width
		tileRows = min(tileRows, tilesize.Rows(p.Stages[len(p.Stages)-1]))
	}
	steps := w.stepsIn(region, tileRows)
	for i := 0; !p.Streams() && i < len(steps)-1; i++ {
		steps[i].Ends = false // the rest of a plane would cost as much as all of it
	}
	l.Put = w.stepper(ctx, steps, number, stack.Out.Top(region.Plane))
	if err := w.begin(ctx); err != nil {
		return err
	}
	began := time.Now()
	if err := stack.Compute(ctx, l, feed, region, plan.TilesOf(steps)); err != nil {
		return err
	}
	if feed.Copied {
		w.tally.resume(rowset.Set{{Lo: region.Plane, Hi: region.Plane + 1}})
	}
	w.tally.work(region.Plane, time.Since(began), region.Hi == p.Output.Height)
	return nil
}

// stepper returns the Put of a lane that computes steps. The plan has the given number for their first row, and the sink
// has top for row 0.
func (w *laneWork) stepper(ctx context.Context, steps []plan.Step, number, top int) func(int, [][]byte) error {
	return func(_ int, rows [][]byte) error {
		s := steps[0]
		steps = steps[1:]
		w.countTile(0, kernels.Rows{Lo: number, Hi: number + s.Counted.Len()})
		number += s.Counted.Len()
		if _, err := w.finish(s, top, rows); err != nil || len(steps) == 0 {
			return err
		}
		return w.begin(ctx)
	}
}
