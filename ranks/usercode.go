package ranks

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/internal/metadata"
	"halorun/internal/recipe/compute"
	"halorun/internal/rowset"
	"halorun/internal/worker/grid"
	"halorun/kernels"
	"halorun/ranks/group"
	"halorun/ranks/plan"
)

// A stage with python or exec has a kernels.Grid. Its unit of work is a block, or a batch of them, which one rank computes
// once:
//
//   - Trial calls find the type of the result before the first plan (trial.go).
//   - Rows are kept before or after the stage if INPUT or OUTPUT needs another order (package recipe).
//   - The plan says who reads and writes each strip of blocks. Idle ranks borrow calls (lending.go).
//   - Results have checkpoints, and move to the owners of their rows after a new plan (batches.go).

// openGrids prepares this rank for the stages that run code.
func (r *Rank) openGrids() {
	grids := make([]*grid.Grid, len(r.part.Image.Stages))
	for i := range grids {
		grids[i] = r.caller().NewGrid(r.life, r.part, i, &r.tally.watcher)
		if grids[i] != nil {
			grids[i].Ledger = r.batchLedger(i)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closeGrids()
	r.grids = grids
}

// caller returns the job's Caller for the part.
func (r *Rank) caller() compute.Caller {
	c := r.job.Caller
	if r.described != nil {
		c.Page, c.Plane = r.part.Page, r.described
	}
	return c
}

func (r *Rank) closeGrids() {
	for _, g := range r.grids {
		g.Close()
	}
}

// describePlane tells the code of all members about the plane that they share. Only the head is sure to read INPUT.
func (r *Rank) describePlane(ctx context.Context) error {
	if r.part.IsLast() || !r.image.RunsCode() {
		return nil
	}
	var image metadata.Image
	if r.world.IsHead() {
		in, err := r.input.source.Stack().Described(r.part.Source)
		if err != nil {
			return err
		}
		image = in.Info().Image
		image.Meta = metadata.Metadata{} // it may be large, and the code does not get it
		in.Close()
	}
	if err := group.Broadcast(ctx, r.world, &image); err != nil {
		return fmt.Errorf("broadcast the plane's description: %w", err)
	}
	if r.described == nil {
		r.described = &image
		r.openGrids()
	}
	return nil
}

// stripsOf returns the rows of a stage with a Grid for which a member needs the results of calls. Labels and rows fill a new
// decision for each plan, so the rows that it holds count, too.
func (r *Rank) stripsOf(stage, member int) []kernels.Rows {
	p := r.plan.Stages[stage]
	if r.part.Image.Stages[stage].Grid().GivesBlocks() {
		return p.RowsOf(member, r.plan.Threads)
	}
	return p.ThreadsOf(member, r.plan.Threads)[0]
}

// readingPlan returns the plan of a stage without the runs that need no input: those whose blocks are all known or skipped.
func (r *Rank) readingPlan(stage int) plan.Stage {
	p, g := r.plan.Stages[stage], r.grids[stage]
	if g == nil {
		return p
	}
	op, all := r.part.Image.Stages[stage].Grid(), p.Runs
	p = plan.Stage{TileRows: p.TileRows, Held: p.Held, OwnHalos: p.OwnHalos, Runs: make([][]kernels.Rows, len(all))}
	for l, runs := range all {
		for _, run := range runs { // a sink may have joined those of several strips
			for strip := op.StripAt(run.Lo); strip <= op.StripAt(run.Hi-1); strip++ {
				if part := run.Intersect(op.Strip(strip)); g.Reads(part, r.batches[stage].finished) {
					p.Runs[l] = append(p.Runs[l], part)
				}
			}
		}
	}
	return p
}

// computeBlocks starts this member's part of a stage with a Grid. w is its only thread.
func (w *threadWork) computeBlocks(ctx context.Context, outer *errgroup.Group) {
	g, ctx := errgroup.WithContext(ctx)
	st, batches, strips := w.part.Image.Stages[w.stage], &w.batches[w.stage], w.stripsOf(w.stage, w.world.Rank())
	w.blocks = w.grids[w.stage].Start(strips, batches.finished)
	w.moveBatches(ctx, g, w.stage, false)
	w.lend(ctx, g, w.stage, w.blocks, batches.callsLeft())
	if len(strips) > 0 {
		t := w.newThread(w.reader)
		t.Watcher = &w.tally.watcher
		g.Go(func() error { return w.blocks.Load(ctx, w.part.BeforeCalls(ctx, t, w.stage), true) })
		g.Go(func() (err error) {
			if st.Grid().GivesBlocks() {
				err = w.collectBlocks(ctx, strips)
			} else {
				err = w.run(ctx, w.part.AfterCalls())
			}
			if err != nil {
				return err
			}
			return w.blocks.Release(st.Out.Height)
		})
	}
	outer.Go(func() error {
		defer w.blocks.End()
		return g.Wait()
	})
}

// collectBlocks gives the results of some strips to the stage's decision.
func (w *threadWork) collectBlocks(ctx context.Context, rows rowset.Set) error {
	op, d := w.part.Image.Stages[w.stage].Grid(), w.decisions[w.stage]
	held := rowset.Union(w.plan.Stages[w.stage].HeldBy(w.world.Rank()))
	for i := range op.Strips() {
		strip := op.Strip(i)
		if !rows.Has(strip) {
			continue
		}
		w.since = time.Now()
		if err := w.blocks.Blocks(ctx, strip.Lo, func() {}, d.Decision.(kernels.FromBlocks).PutBlock); err != nil {
			return err
		}
		w.mu.Lock()
		d.have = d.have.With(strip)
		w.mu.Unlock()
		w.recordTimes()
		w.meter.Worked()
		if !held.Has(strip) {
			w.countTile(w.stage, strip)
			w.round.advance(w.thread, strip.Len(), 0)
			w.probe.Step("compute", w.stage)
		}
	}
	return nil
}

// rowsAhead returns the progress within the strips that are being computed. It may be called at any time.
func (r *Rank) rowsAhead() (rows int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, g := range r.grids {
		rows += int64(g.Ahead())
	}
	return rows
}
