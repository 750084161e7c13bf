package ranks

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/internal/rowbuf"
	"halorun/kernels"
	"halorun/ranks/meter"
	"halorun/ranks/sink"
)

// compute starts this rank's lanes.
func (r *Rank) compute(ctx context.Context, g *errgroup.Group, stage int, from supply, take sink.Consumer) {
	readers := r.openReaders(ctx, g, r.picture.Stages[stage], r.plan.Stages[stage], from)
	for lane, runs := range r.plan.Stages[stage].LanesOf(r.world.Rank(), r.plan.Lanes) {
		if len(runs) > 0 {
			g.Go(func() error { return r.runLane(ctx, stage, lane, &readers[lane], take) })
		}
	}
}

// runLane computes a lane's runs of the stage's result from top to bottom, and passes every tile to take.
func (r *Rank) runLane(ctx context.Context, stage, lane int, reader *laneReader, take sink.Consumer) error {
	st, plan, number := r.picture.Stages[stage], r.plan.Stages[stage], r.world.Rank()*r.plan.Lanes+lane
	pipeline, rows := r.picture.NewPipeline(ctx, &r.tally.watcher, st, reader.rows, r.grids[stage], func() {}), rowbuf.New(plan.MaxHeight(plan.Runs[number]), st.Out.RowBytes())
	inside, unfinished := false, 0 // the gate; rows of a chunk row that would be lost
	leave := func() {
		if inside {
			inside = false
			r.job.Gate.leave()
		}
	}
	defer func() {
		leave()
		r.meter.Rows.Add(-int64(unfinished))
		if r.picture.Counts(stage) {
			r.tally.takeBack(unfinished)
		}
	}()
	for _, s := range plan.StepsOf(number) {
		err := context.Cause(ctx)
		if !inside {
			err = r.job.Gate.enter(ctx)
		}
		if err != nil {
			return err
		}
		inside = true
		r.probe.Step(reader.step, stage)
		began := time.Now()
		reader.waited = 0
		if err := pipeline.Run(s.Tile, rows[:s.Tile.Len()]); err != nil {
			return fmt.Errorf("compute rows %v of stage %d: %w", s.Tile, stage, err)
		}
		fetched := min(time.Duration(r.fetched.Swap(0)), reader.waited)
		r.meter.Add(meter.Scatter, fetched)
		r.meter.Add(reader.kind, reader.waited-fetched)
		r.meter.Add(meter.Compute, time.Since(began)-reader.waited)
		r.countTile(stage, s.Counted)
		if !plan.Widened() {
			leave() // take may wait for the sink, which the end of an epoch interrupts without loss
		} else {
			unfinished += s.Counted.Len()
		}
		r.probe.Step("compute", stage)
		if rows, err = take(lane, s.Tile, rows); err != nil {
			return err
		}
		if s.Ends {
			unfinished = 0
			leave()
		}
		r.round.advance(s.Counted.Len(), fetched/time.Duration(r.plan.Lanes))
	}
	return nil
}

func (r *Rank) countTile(stage int, tile kernels.Rows) {
	if tile.Len() == 0 {
		return
	}
	r.tally.tiles.Add(1)
	r.tally.passed.Add(int64(tile.Len()))
	if r.picture.Counts(stage) {
		r.tally.computed.Add(int64(tile.Len()))
	}
	if stage == len(r.plan.Stages)-1 {
		r.meter.Rows.Add(int64(tile.Len()))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.computed[stage] = r.computed[stage].With(tile)
}
