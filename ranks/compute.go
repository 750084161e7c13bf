package ranks

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/internal/rowbuf"
	"halorun/internal/storage"
	"halorun/internal/worker/grid"
	"halorun/kernels"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
	"halorun/ranks/sink"
)

// compute starts this rank's lanes.
func (r *Rank) compute(ctx context.Context, g *errgroup.Group, stage int, from supply, take sink.Consumer) {
	readers := r.openReaders(ctx, g, r.picture.Stages[stage], r.reading(stage), from)
	if r.grids[stage] != nil {
		(&laneWork{Rank: r, stage: stage, reader: &readers[0], take: take}).computeBlocks(ctx, g)
		return
	}
	for lane, runs := range r.plan.Stages[stage].LanesOf(r.world.Rank(), r.plan.Lanes) {
		if len(runs) == 0 {
			continue
		}
		g.Go(func() error {
			w := &laneWork{Rank: r, lane: lane, stage: stage, reader: &readers[lane], take: take}
			defer w.end()
			if r.image.Sections != nil {
				return w.runSections(ctx, runs)
			}
			if r.isTall() {
				return w.runRegions(ctx, runs)
			}
			return w.run(ctx)
		})
	}
}

// laneWork is a lane's part of a stage.
type laneWork struct {
	*Rank
	lane, stage int
	reader      *laneReader
	take        sink.Consumer
	blocks      *grid.Run // nil unless the stage has a Grid

	inside     bool      // the gate
	unfinished int       // rows of a chunk row that would be lost
	since      time.Time // when the present tile began
}

// run computes the lane's runs of the stage's result from top to bottom, and passes every tile to take.
func (w *laneWork) run(ctx context.Context) (err error) {
	st, plan, number := w.picture.Stages[w.stage], w.plan.Stages[w.stage], w.world.Rank()*w.plan.Lanes+w.lane
	pipeline := w.picture.NewPipeline(ctx, &w.tally.watcher, st, w.reader.rows, w.blocks, func() {})
	rows, top := rowbuf.New(plan.MaxHeight(plan.Runs[number]), st.Out.RowBytes()), 0
	if w.stage == len(w.plan.Stages)-1 {
		top = w.top()
	}
	for _, s := range plan.StepsOf(number) {
		if err := w.await(ctx, s.Tile); err != nil {
			return err
		}
		if err := w.begin(ctx); err != nil {
			return err
		}
		if err := pipeline.Run(s.Tile, rows[:s.Tile.Len()]); err != nil {
			return fmt.Errorf("compute rows %v of stage %d: %w", s.Tile, w.stage, err)
		}
		w.countTile(w.stage, s.Counted)
		if !plan.Widened() {
			w.leave() // take may wait for the sink, which the end of an epoch interrupts without loss
		}
		if rows, err = w.finish(s, top, rows); err != nil {
			return err
		}
	}
	return nil
}

// await waits for the calls of user code that a tile needs. Their results outlast the epoch, so it does not enter the gate.
func (w *laneWork) await(ctx context.Context, tile kernels.Rows) error {
	if w.blocks == nil {
		return nil
	}
	w.since = time.Now()
	defer w.account()
	return w.blocks.Await(ctx, tile.Lo, func() {})
}

// begin begins a tile.
func (w *laneWork) begin(ctx context.Context) error {
	err := context.Cause(ctx)
	if !w.inside {
		err = w.job.Gate.enter(ctx)
	}
	if err != nil {
		return err
	}
	w.inside = true
	w.probe.Step(w.reader.step, w.stage)
	w.since = time.Now()
	return nil
}

// account gives the meter the time since w.since, and returns for how long the lane has waited for the head.
func (w *laneWork) account() (fetched time.Duration) {
	took := time.Since(w.since)
	waited := min(time.Duration(w.reader.waited.Swap(0)), took) // blocks are read while the lane does other things
	fetched = min(time.Duration(w.fetched.Swap(0)), waited)
	w.meter.Add(meter.Scatter, fetched)
	w.meter.Add(w.reader.kind, waited-fetched)
	w.meter.Add(meter.Compute, took-waited)
	return fetched
}

// finish passes a computed tile to take. top is the number that take has for row 0.
func (w *laneWork) finish(s plan.Step, top int, rows [][]byte) (next [][]byte, err error) {
	starved := w.account()
	if w.source != nil {
		starved += storage.Waited(w.source.file.Object)
	}
	if w.inside {
		w.unfinished += s.Counted.Len()
	}
	w.probe.Step("compute", w.stage)
	if next, err = w.take(w.lane, kernels.Rows{Lo: top + s.Tile.Lo, Hi: top + s.Tile.Hi}, rows); err != nil {
		return nil, err
	}
	if s.Ends {
		w.unfinished = 0
		w.leave()
	}
	w.round.advance(w.lane, s.Counted.Len(), starved)
	return next, nil
}

func (w *laneWork) leave() {
	if w.inside {
		w.inside = false
		w.job.Gate.leave()
	}
}

// end takes back the rows that were computed in vain.
func (w *laneWork) end() {
	w.leave()
	w.meter.Rows.Add(-int64(w.unfinished))
	if w.counts(w.stage) {
		w.tally.takeBack(w.unfinished)
	}
}

// counts reports whether the rows of a stage count as progress. In a stack, only those of OUTPUT and of volumes do.
func (r *Rank) counts(stage int) bool {
	if r.image.Stack != nil {
		return r.isTall() || stage == r.picture.LastStage()
	}
	return r.picture.Counts(stage)
}

func (r *Rank) countTile(stage int, tile kernels.Rows) {
	if tile.Len() == 0 {
		return
	}
	r.tally.tiles.Add(1)
	if r.image.Stack == nil || r.counts(stage) {
		r.tally.passed.Add(int64(tile.Len()))
	}
	if r.counts(stage) {
		r.tally.computed.Add(int64(tile.Len()))
	}
	if stage == r.picture.LastStage() {
		r.meter.Rows.Add(int64(tile.Len()))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.computed[r.recorded(stage)] = r.computed[r.recorded(stage)].With(tile)
}
