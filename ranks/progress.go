package ranks

import (
	"context"
	"fmt"
	"slices"

	"halorun/internal/raster/cascade"
	"halorun/internal/storage"
	"halorun/kernels"
)

// firstEpoch is the number of a job's first epoch.
const firstEpoch = 1

// progress is the state of the stages' results at the start of an epoch.
type progress struct {
	held [][][]kernels.Rows // by stage and member: rows that the member has, in any order
	runs [][][]kernels.Rows // by stage and lane: the runs of the previous plan
	done rowSet             // rows that are in OUTPUT
	todo cascade.Todo       // as in Plan
}

// claim is what a member has at the start of an epoch.
type claim struct {
	Held     [][]kernels.Rows   // by stage
	Runs     [][][]kernels.Rows // by stage and lane, in the previous plan
	Written  rowSet             // as in results
	Partly   rowSet
	Shared   rowSet
	Complete bool
	Items    []cascade.Key // of an OUTPUT in blocks
	ledgerView
}

// collectProgress collects the results that the members have. Only the head gets them.
func (r *Rank) collectProgress(ctx context.Context) (prior progress, err error) {
	if r.world.Epoch() == firstEpoch && r.plans == 0 && !r.job.Checkpoint.Resume {
		if r.pyramid != nil {
			prior.todo = r.pyramid.Missing(nil)
		}
		return prior, nil // no member has any results yet
	}
	if err := r.syncOutput(); err != nil {
		return prior, err
	}
	own := r.claim()
	own.Mirrored = r.listMirror(ctx)
	claims, err := allgather(ctx, r.world, own)
	if err != nil {
		return prior, fmt.Errorf("collect the results of all ranks: %w", err)
	}
	done := r.inOutput(claims)
	stages := len(r.picture.stages)
	have := make([]rowSet, stages)
	have[stages-1] = done
	items := make(map[cascade.Key]bool)
	for _, c := range claims {
		for i, held := range c.Held {
			have[i] = union(have[i], held)
		}
		for _, k := range c.Items {
			items[k] = true
		}
	}
	restored, err := r.loadLedger(ctx, claims, have, items)
	if err != nil || !r.isHead() {
		return prior, err
	}
	prior.held, prior.runs = make([][][]kernels.Rows, stages), make([][][]kernels.Rows, stages)
	for i := range prior.held {
		for m, c := range claims {
			lanes := make([][]kernels.Rows, r.job.lanes())
			if i < len(c.Runs) {
				copy(lanes, c.Runs[i])
			}
			prior.runs[i] = append(prior.runs[i], lanes...)
			var held []kernels.Rows
			if i < len(c.Held) {
				held = c.Held[i]
			}
			if restored != nil && i < len(restored[m].Stored) {
				held = append(held, restored[m].Stored[i]...)
			}
			prior.held[i] = append(prior.held[i], held)
		}
	}
	prior.done = done
	if r.pyramid != nil && !r.complete {
		for _, found := range restored {
			for _, k := range found.Items {
				items[k] = true
			}
		}
		prior.todo = r.pyramid.Missing(items)
		prior.done = r.pyramid.finishedRows(prior.todo)
	}
	if r.direct() {
		if !r.job.Output.inStore() {
			err = r.verifyInPlace(restored, done)
		} else if r.round == nil && !r.job.Output.Private { // within an epoch, the members know what they have written
			err = r.findUploaded(ctx, done)
		}
		if err != nil {
			return prior, err
		}
		prior.done = union(done, r.written)
	}
	return prior, nil
}

// inOutput returns the rows that are in OUTPUT according to the members.
func (r *Rank) inOutput(claims []claim) rowSet {
	head := claims[r.job.Head]
	switch {
	case head.Complete:
		return rowSet{{Hi: r.picture.Output.Height}}
	case r.pyramid != nil:
		return nil
	case !r.direct():
		return head.Written // rows that a lost sink received are lost too
	}
	var partly, shared, written [][]kernels.Rows
	for _, c := range claims {
		partly, shared, written = append(partly, c.Partly), append(shared, c.Shared), append(written, c.Written)
	}
	return union(append(written, union(partly...).and(union(shared...)))...)
}

// findUploaded counts the rows of an uncompressed OUTPUT as written whose parts the store has.
func (r *Rank) findUploaded(ctx context.Context, done rowSet) error {
	w, err := r.job.Output.write(ctx)
	if err != nil {
		return r.outputError(err)
	}
	defer w.Close()
	file := w.(storage.PartWriter)
	parts, err := file.Parts(ctx)
	slices.SortFunc(parts, func(a, b storage.Part) int { return a.Number - b.Number })
	header, rowBytes := r.picture.Output.Layout()
	var stored rowSet
	var from, to int64
	for _, p := range parts {
		if at := int64(p.Number-1) * file.Grid(); at != to {
			from, to = at, at
		}
		to += p.Size
		stored = stored.with(kernels.Rows{Lo: int((max(0, from-header) + rowBytes - 1) / rowBytes), Hi: int(max(0, to-header) / rowBytes)})
	}
	for _, rows := range stored.without(done) {
		r.add(&r.written, rows)
		r.meter.countRestored(-1)
		r.meter.rows.Add(int64(rows.Len()))
	}
	return r.outputError(err)
}

// syncOutput makes this rank's writes visible to the head on another host, or to the launcher.
func (r *Rank) syncOutput() error {
	if r.sink == nil || r.isHead() || r.pyramid != nil || !r.job.Output.inStore() && r.world.Host(r.world.Rank()) == r.world.Host(r.job.Head) {
		return nil
	}
	return r.outputError(r.sink.sync())
}

// direct reports whether rows of OUTPUT can be written in any order.
func (r *Rank) direct() bool {
	return r.encoder == nil && r.pyramid == nil && r.job.Output.FD == 0
}

func (r *Rank) claim() claim {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := claim{Runs: r.runs, Written: r.written, Partly: r.partly, Shared: r.shared, Complete: r.complete, Items: r.pyramid.items()}
	c.ledgerView = r.viewLedger()
	c.Held = make([][]kernels.Rows, len(r.decisions))
	for i, d := range r.decisions {
		if d != nil {
			c.Held[i] = append(c.Held[i], d.have...)
		}
	}
	last := len(r.decisions) - 1
	if len(r.shelved) > 0 {
		c.Held[last] = cut(r.shelved, r.plan.Stages[last].TileRows)
	}
	for tile := range r.kept {
		c.Held[last] = append(c.Held[last], tile)
	}
	return c
}

// dropUnplanned drops results that the plan does not use, and counts the tiles that must be
// computed again.
func (r *Rank) dropUnplanned() {
	r.mu.Lock()
	defer r.mu.Unlock()
	last := len(r.plan.Stages) - 1
	// The mark may overwrite written rows that are not in Done. The head is responsible for the
	// rows in Done.
	r.partly, r.shared, r.written = nil, nil, r.written.and(r.plan.Done)
	if r.isHead() {
		r.written = union(r.plan.Done)
	}
	for tile := range r.kept {
		if !r.isLeaving() && len(within(r.plan.Stages[last].heldBy(r.world.Rank()), tile)) == 0 {
			delete(r.kept, tile)
		}
	}
	if r.round == nil { // later plans of an epoch only move its work
		r.meter.plan(r.picture, r.firstStage(), r.plan, r.world.Epoch())
	}
	r.runs = nil
	for i, s := range r.plan.Stages {
		r.runs = append(r.runs, s.lanesOf(r.world.Rank(), r.plan.Lanes))
		if !r.picture.counts(i) {
			continue
		}
		again := r.computed[i].and(union(s.Runs...))
		r.computed[i] = r.computed[i].without(again)
		r.meter.redone.Add(int64((again.len() + s.TileRows - 1) / s.TileRows))
	}
}

// heldRows returns rows of a tile of the last stage that this rank holds.
func (r *Rank) heldRows(rows kernels.Rows) ([][]byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for tile, kept := range r.kept {
		if tile.Lo <= rows.Lo && rows.Hi <= tile.Hi {
			all, err := kept()
			return all[rows.Lo-tile.Lo : rows.Hi-tile.Lo], err
		}
	}
	return r.restore(len(r.plan.Stages)-1, rows)
}
