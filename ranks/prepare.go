package ranks

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"halorun/comm"
	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/internal/storage"
)

// inputOffer is what the head tells the other members about INPUT.
type inputOffer struct {
	Info raster.Info
	raster.Reading
	File  storage.Identity // identifies INPUT, if Direct
	Tried []Kind           // the results of the trial calls; nil if the job needs none
}

// outputOffer is what the head tells the other members about OUTPUT.
type outputOffer struct {
	File    *storage.Identity // set if several processes may write rows in any order
	Mark    storage.Mark      // proves to other hosts that it is the same file
	MarkRow int               // row at which the mark is
}

// access is which of the offered files a member can use directly.
type access struct{ Reads, Writes bool }

// prepare opens the files and gives all ranks the picture, the finished rows and the plan for the
// rest. A rank that can open the same files as the head reads and writes its own rows. The files'
// identity proves this, not their names.
func (r *Rank) prepare(ctx context.Context, key []byte) error {
	if err := r.job.check(r.world.Size()); err != nil {
		return err
	}
	defer func(began time.Time) {
		// The first plan has waited for the code to load, which says nothing about the next one.
		r.planning = time.Since(began)
		if r.plans == 1 && r.picture.runsCode() {
			r.planning = 0
		}
	}(time.Now())
	input, err := r.prepareInput(ctx, key)
	if err != nil {
		return err
	}
	prior, err := r.collectProgress(ctx)
	if err != nil {
		return err
	}
	output, err := r.prepareOutput(ctx, key, prior.done)
	if err != nil {
		return err
	}
	mine := access{r.reads, r.writes}
	if !r.isHead() {
		mine = access{Reads: r.joinSource(input, key), Writes: r.joinSink(output, key)}
	}
	r.reads, r.writes = mine.Reads, mine.Writes
	answers, err := gatherAt(ctx, r.world, r.job.Head, mine)
	if err != nil {
		return fmt.Errorf("collect the file access of all ranks: %w", err)
	}
	if r.isHead() {
		r.plan = r.makePlan(answers, prior, output)
	}
	if err := broadcast(ctx, r.world, r.job.Head, &r.plan); err != nil {
		return fmt.Errorf("broadcast the plan: %w", err)
	}
	r.plans++
	r.probe.planned(r.plan)
	r.limitWrites()
	r.dropUnplanned()
	r.dropBlocks()
	r.followPlan()
	return r.handOver(ctx)
}

// makePlan decides the plan on the head.
func (r *Rank) makePlan(answers []access, prior progress, output outputOffer) Plan {
	readers, writers := make([]bool, len(answers)), make([]bool, len(answers))
	for i, a := range answers {
		readers[i], writers[i] = a.Reads, a.Writes
	}
	d := r.job.division(r.picture, r.world.Size(), r.encoder, output.File != nil, r.hasRemoteMembers())
	if d.turn, d.weights = r.probe.Turn, r.weights; d.weights == nil && d.spread {
		d.weights = r.picture.servingWeights(readers, r.job.Head, d.lanes, r.storedBytes())
	}
	if r.picture.table != nil && !r.measured {
		d.forTable = r.picture.labelStages()
	}
	p := decide(r.picture.stages, readers, writers, prior, d)
	p.Todo = prior.todo
	if !r.job.Output.inStore() {
		p.Shared = p.shared(r.picture.Output, r.job.Head, output.MarkRow, r.world.Host, r.probe.block())
	}
	for m, reads := range readers {
		if !reads && r.fetches() && len(union(p.Stages[0].lanesOf(m, p.Lanes)...)) > 0 {
			p.Readers[m], p.Fetchers = true, append(p.Fetchers, m)
		}
	}
	return p
}

// prepareInput gives all ranks the description of INPUT.
func (r *Rank) prepareInput(ctx context.Context, key []byte) (o inputOffer, err error) {
	if r.isHead() {
		if o, err = r.openSource(key); err != nil {
			return o, err
		}
	}
	if o.Tried, err = r.prepareCode(ctx); err != nil {
		return o, err
	}
	if err := broadcast(ctx, r.world, r.job.Head, &o); err != nil {
		return o, fmt.Errorf("broadcast the input's description: %w", err)
	}
	if o.Tried != nil {
		err = r.describeTried(o)
	} else if r.picture == nil {
		err = r.describe(o)
	}
	if err == nil && r.world.Rank() < r.job.ranks(r.world.Size()) {
		err = r.picture.checkGridMemory()
	}
	if err != nil {
		return o, err
	}
	if r.decisions == nil {
		r.decisions = make([]*stageDecision, len(r.picture.stages))
		r.shelf = scratch.NewShelf(r.shelfBytes(), scratch.In(r.job.Scratch))
		if r.checkpoints != nil {
			r.checkpoints.last = len(r.picture.stages) - 1
		}
		r.openGrids()
	}
	r.openPyramid()
	r.inputBytes = o.File.Size
	return o, r.openUploads()
}

func (r *Rank) describe(o inputOffer) error {
	p, err := r.job.Describe(o.Info, o.Reading)
	if err == nil {
		r.Reuse(p)
	}
	return err
}

// prepareOutput opens OUTPUT on the head and describes it to the other members. The rows in done
// are finished.
func (r *Rank) prepareOutput(ctx context.Context, key []byte, done rowSet) (o outputOffer, err error) {
	if r.isHead() {
		if o, err = r.openOutput(key, done); err != nil {
			return o, err
		}
	}
	if err := broadcast(ctx, r.world, r.job.Head, &o); err != nil {
		return o, fmt.Errorf("broadcast the output's description: %w", err)
	}
	return o, nil
}

// maxNotice limits the size of a broadcast value. Plans of millions of tiles fit.
const maxNotice = 256 << 20

// broadcast copies root's value of v to all ranks.
func broadcast[T any](ctx context.Context, w *comm.World, root int, v *T) error {
	var b []byte
	if w.Rank() == root {
		var err error
		if b, err = json.Marshal(v); err != nil {
			return err
		}
	}
	b, err := w.BcastBytes(ctx, root, b, maxNotice)
	if err != nil || w.Rank() == root {
		return err
	}
	*v = *new(T) // json.Unmarshal would keep old values of missing fields
	return json.Unmarshal(b, v)
}

// allgather returns the values of all ranks, by rank.
func allgather[T any](ctx context.Context, w *comm.World, mine T) ([]T, error) {
	return exchange(mine, func(b []byte) ([][]byte, error) { return w.Allgather(ctx, b) })
}

// gatherAt is allgather for root alone.
func gatherAt[T any](ctx context.Context, w *comm.World, root int, mine T) ([]T, error) {
	return exchange(mine, func(b []byte) ([][]byte, error) { return w.GatherBytes(ctx, root, b, maxNotice) })
}

func exchange[T any](mine T, collective func([]byte) ([][]byte, error)) ([]T, error) {
	b, err := json.Marshal(mine)
	if err != nil {
		return nil, err
	}
	parts, err := collective(b)
	if err != nil {
		return nil, err
	}
	all := make([]T, len(parts))
	for i, p := range parts {
		if err := json.Unmarshal(p, &all[i]); err != nil {
			return nil, err
		}
	}
	return all, nil
}
