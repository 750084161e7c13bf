package ranks

import (
	"cmp"
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/internal/recipe/compute"
	"halorun/internal/rowset"
	"halorun/internal/storage"
	"halorun/internal/worker/grid"
	"halorun/kernels"
	"halorun/ranks/meter"
	"halorun/ranks/sink"
)

// compute starts this rank's threads.
func (r *Rank) compute(ctx context.Context, g *errgroup.Group, stage int, from supply, take sink.Consumer) {
	planned := r.plan.Stages[stage]
	for thread, reader := range r.openReaders(ctx, g, r.part, stage, r.readingPlan(stage), from) {
		w := &threadWork{Rank: r, thread: thread, stage: stage, reader: reader, take: take}
		w.runs = planned.Assigned(r.world.Rank()*r.plan.Threads + thread)
		if r.grids[stage] != nil { // a rank has one process for the code, and so uses one thread
			w.computeBlocks(ctx, g)
			return
		}
		if len(w.runs) > 0 {
			g.Go(func() error { return w.run(ctx, r.part) })
		}
	}
}

// newThread returns a compute.Thread with one thread's share of the rank's memory.
func (r *Rank) newThread(from *threadReader) compute.Thread {
	b := r.budget()
	t := compute.Thread{Input: r.input.reader(), Memory: max(1, b.heldBytes()/int64(r.plan.Threads)), Budget: b.threadBudget()}
	if from.received != nil {
		t.Rows = from.rows
	}
	return t
}

// threadWork is a thread's part of a stage.
type threadWork struct {
	*Rank
	thread, stage int
	runs          []kernels.Rows
	reader        *threadReader
	take          sink.Consumer
	blocks        *grid.Run // nil unless the stage has a Grid

	inGate     bool      // the thread has entered Job.Gate
	unfinished int       // rows of an incomplete chunk row of OUTPUT; lost if the thread ends now
	since      time.Time // when the present tile began; zero between tiles
}

// run computes the tasks of the thread's runs, and passes every tile to take.
func (w *threadWork) run(ctx context.Context, part compute.Part) error {
	defer w.end()
	defer w.meter.Enter(meter.Compute)()
	t := w.newThread(w.reader)
	t.Caller, t.Watcher, t.Life = w.caller(), &w.tally.watcher, w.life
	t.TileRows, t.AskedRows = w.plan.Stages[w.stage].TileRows, w.job.TileRows
	t.Blocks, t.Worked = w.blocks, w.tally.work
	t.Begin = func(y int) error { return w.begin(ctx, y) }
	t.Copied = func(plane int) { w.tally.resume(rowset.Set{rowset.One(plane)}) }
	if w.image.HasTable() {
		t.Table = w.keepTable
	}
	put := w.finish
	if w.stage == len(w.plan.Stages)-1 {
		put = compute.Judged(w.image, t.Watcher, put)
	}
	return t.Compute(ctx, part, w.stage, w.runs, put)
}

// begin begins the tile that has row y, unless it has begun.
func (w *threadWork) begin(ctx context.Context, y int) error {
	if !w.since.IsZero() {
		return nil
	}
	err := context.Cause(ctx)
	if w.blocks != nil { // the results of calls outlast the epoch, so the thread waits for them outside the gate
		w.since = time.Now()
		err = cmp.Or(w.blocks.Await(ctx, y, func() {}), err)
		w.recordTimes()
	}
	if err == nil && !w.inGate {
		err = w.job.Gate.enter(ctx)
	}
	if err != nil {
		return err
	}
	w.inGate = true
	w.probe.Step(w.reader.step, w.stage)
	w.since = time.Now()
	return nil
}

// recordTimes gives the meter the time since w.since.
func (w *threadWork) recordTimes() {
	took := time.Since(w.since)
	waited := min(time.Duration(w.reader.waited.Swap(0)), took) // blocks are read while the thread does other things
	fetched := min(time.Duration(w.input.fetched.Swap(0)), waited)
	w.meter.Add(meter.Scatter, fetched)
	w.meter.Add(w.reader.kind, waited-fetched)
	w.meter.Add(meter.Compute, took-waited)
	w.since = time.Time{}
}

// finish passes a computed tile to take.
func (w *threadWork) finish(tile compute.Tile, rows [][]byte) (next [][]byte, err error) {
	w.countTile(w.stage, tile.Counted)
	if w.stage == len(w.plan.Stages)-1 && w.part.ChunkRows > 0 {
		w.unfinished += tile.Counted.Len()
	} else {
		w.leaveGate() // take may wait for the sink, which the end of an epoch interrupts without loss
	}
	w.recordTimes()
	var starved time.Duration
	if s := w.input.source; s != nil {
		starved = storage.Waited(s.file.Object)
	}
	w.probe.Step("compute", w.stage)
	defer w.meter.Switch(meter.Compute, meter.Gather)()
	if next, err = w.take(w.thread, tile.Rows, rows); err != nil {
		return nil, err
	}
	if tile.Ends {
		w.unfinished = 0
		w.leaveGate()
	}
	w.meter.Worked()
	w.round.advance(w.thread, tile.Counted.Len(), starved)
	return next, nil
}

func (w *threadWork) leaveGate() {
	if w.inGate {
		w.inGate = false
		w.job.Gate.leave()
	}
}

// end leaves the gate, and subtracts the rows of an incomplete chunk row from the progress, since
// they must be computed again.
func (w *threadWork) end() {
	w.leaveGate()
	w.meter.Rows.Add(-int64(w.unfinished))
	if w.part.Counts(w.stage) {
		w.tally.takeBack(w.unfinished)
	}
}

func (r *Rank) countTile(stage int, tile kernels.Rows) {
	if tile.Len() == 0 {
		return
	}
	r.tally.tiles.Add(1)
	if r.part.IsLast() || r.part.Counts(stage) {
		r.tally.passed.Add(int64(tile.Len()))
	}
	if r.part.Counts(stage) {
		r.tally.computed.Add(int64(tile.Len()))
	}
	if stage == r.part.Image.LastStage() {
		r.meter.Rows.Add(int64(tile.Len()))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.computed[r.ledgerStage(stage)] = r.computed[r.ledgerStage(stage)].With(tile)
}
