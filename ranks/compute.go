package ranks

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/kernels"
)

// consumer receives a computed tile from a lane and returns memory for the rows of its next tile.
type consumer func(lane int, tile kernels.Rows, rows [][]byte) (next [][]byte, err error)

// compute starts this rank's lanes.
func (r *Rank) compute(ctx context.Context, g *errgroup.Group, stage int, from supply, take consumer) {
	readers := r.openReaders(ctx, g, r.picture.stages[stage], r.plan.Stages[stage], from)
	for lane, runs := range r.plan.Stages[stage].lanesOf(r.world.Rank(), r.plan.Lanes) {
		if len(runs) > 0 {
			g.Go(func() error { return r.runLane(ctx, stage, lane, &readers[lane], take) })
		}
	}
}

// runLane computes a lane's runs of the stage's result from top to bottom, and passes every tile to take.
func (r *Rank) runLane(ctx context.Context, stage, lane int, reader *laneReader, take consumer) error {
	st, plan, number := r.picture.stages[stage], r.plan.Stages[stage], r.world.Rank()*r.plan.Lanes+lane
	pipeline, rows := r.picture.newPipeline(ctx, &r.meter.watcher, st, reader.rows, r.grids[stage], func() {}), newRows(plan.maxHeight(plan.Runs[number]), st.Out.RowBytes())
	inside, unfinished := false, 0 // the gate; rows of a band that would be lost
	leave := func() {
		if inside {
			inside = false
			r.job.Gate.leave()
		}
	}
	defer func() {
		leave()
		r.meter.takeBack(unfinished, r.picture.counts(stage))
	}()
	for _, s := range plan.stepsOf(number) {
		err := context.Cause(ctx)
		if !inside {
			err = r.job.Gate.enter(ctx)
		}
		if err != nil {
			return err
		}
		inside = true
		r.probe.at(reader.step, stage)
		began := time.Now()
		reader.waited = 0
		if err := pipeline.Run(s.tile, rows[:s.tile.Len()]); err != nil {
			return fmt.Errorf("compute rows %v of stage %d: %w", s.tile, stage, err)
		}
		fetched := min(time.Duration(r.fetched.Swap(0)), reader.waited)
		r.meter.add(scatter, fetched)
		r.meter.add(reader.kind, reader.waited-fetched)
		r.meter.add(compute, time.Since(began)-reader.waited)
		r.countTile(stage, s.counted)
		if plan.steps == nil {
			leave() // take may wait for the sink, which the end of an epoch interrupts without loss
		} else {
			unfinished += s.counted.Len()
		}
		r.probe.at("compute", stage)
		if rows, err = take(lane, s.tile, rows); err != nil {
			return err
		}
		if s.ends {
			unfinished = 0
			leave()
		}
		r.round.advance(s.counted.Len(), fetched/time.Duration(r.plan.Lanes))
	}
	return nil
}

func (r *Rank) countTile(stage int, tile kernels.Rows) {
	if tile.Len() == 0 {
		return
	}
	r.meter.tiles.Add(1)
	r.meter.passed.Add(int64(tile.Len()))
	if r.picture.counts(stage) {
		r.meter.computed.Add(int64(tile.Len()))
	}
	if stage == len(r.plan.Stages)-1 {
		r.meter.rows.Add(int64(tile.Len()))
	}
	r.recordComputed(stage, tile)
}

// collect computes a stage that ends in a global operation, and gives the rows to its decision.
func (r *Rank) collect(ctx context.Context, stage int, from supply) error {
	decision, err := r.prepareDecision(stage)
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	r.compute(ctx, g, stage, from, func(_ int, tile kernels.Rows, rows [][]byte) ([][]byte, error) {
		return rows, r.putTile(decision, stage, tile, rows[:tile.Len()])
	})
	return g.Wait()
}

// resolve resolves the decision of a stage with all ranks.
func (r *Rank) resolve(ctx context.Context, stage int) error {
	p := r.newPeers(ctx, stage)
	began := time.Now()
	err := r.decisions[stage].Resolve(p)
	r.meter.add(compute, time.Since(began)-p.waited)
	if err != nil {
		return fmt.Errorf("resolve stage %d with all ranks: %w", stage, err)
	}
	return nil
}

// putTile adds a tile to a decision and to the ledger.
func (r *Rank) putTile(d *stageDecision, stage int, tile kernels.Rows, rows [][]byte) error {
	stop := r.meter.time(compute)
	err := putRows(tile.Lo, rows, d.Put)
	stop()
	if err != nil || r.picture.stages[stage].Forgets() {
		return err
	}
	r.add(&d.have, tile)
	if n := r.picture.stages[stage].LocalBytes(); n < len(rows[0]) {
		rows = slices.Clone(rows)
		for i := range rows {
			rows[i] = rows[i][:n]
		}
	}
	r.checkpoints.store(stage, tile, rows, r.picture.stages[stage].Grid() != nil)
	r.checkpoints.commit(nil)
	return nil
}

func putRows(y int, rows [][]byte, put func(y int, row []byte) error) error {
	for i, row := range rows {
		if err := put(y+i, row); err != nil {
			return err
		}
	}
	return nil
}

// prepareDecision returns the decision of a stage for this plan. A new one is filled with the rows that
// this rank already has.
func (r *Rank) prepareDecision(stage int) (*stageDecision, error) {
	st, plan := r.picture.stages[stage], r.plan.Stages[stage]
	before := r.decisions[stage]
	if before != nil && before.plan == r.plans {
		return before, nil
	}
	d, err := newStageDecision(st, plan.rowsOf(r.world.Rank(), r.plan.Lanes), r.room(stage, before.bytes()))
	if err != nil {
		return nil, fmt.Errorf("stage %d: %w", stage, err)
	}
	d.plan = r.plans
	var moved rowSet
	for _, m := range plan.Moves {
		moved = moved.with(m.Rows)
	}
	for _, run := range rowSet(plan.heldBy(r.world.Rank())).without(moved) {
		if err := r.readHeld(stage, run, d.Put); err != nil {
			d.close()
			return nil, err
		}
		d.have = d.have.with(run)
	}
	before.close()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.decisions[stage] = d
	return d, nil
}

// readHeld passes rows that this rank has to put, from the stage's decision or from the ledger.
func (r *Rank) readHeld(stage int, run kernels.Rows, put func(y int, row []byte) error) error {
	if d := r.decisions[stage]; d != nil && d.have.within(run).len() == run.Len() {
		row := make([]byte, r.picture.stages[stage].Out.RowBytes())
		for y := run.Lo; y < run.Hi; y++ {
			if err := d.Local(y, row); err != nil {
				return err
			}
			if err := put(y, row); err != nil {
				return err
			}
		}
		return nil
	}
	rows, err := r.restore(stage, run)
	if err != nil {
		return err
	}
	return putRows(run.Lo, rows, put)
}
