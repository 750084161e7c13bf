package ranks

import (
	"context"
	"fmt"

	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/checkpoint"
	"halorun/ranks/group"
)

// claim is what a member has before a plan, besides the rows of the last stage, which its sink knows.
type claim struct {
	Held   [][]kernels.Rows   // by stage
	Runs   [][][]kernels.Rows // by stage and lane, in the previous plan
	Ledger checkpoint.View
}

// recorded is what a member has found in its share of the ledger.
type recorded struct {
	Stored    [][]kernels.Rows // by stage: tiles that the member can now supply
	InputSums []byte
}

// collectProgress loads the ledger, and returns plan.Job's Held and Former.
func (r *Rank) collectProgress(ctx context.Context) (held, former [][][]kernels.Rows, err error) {
	last := len(r.picture.Stages) - 1
	own := claim{Held: make([][]kernels.Rows, last), Runs: r.runs, Ledger: r.ledger.View(ctx, r.world)}
	for i, d := range r.decisions[:last] {
		if d != nil {
			own.Held[i] = d.have
		}
	}
	claims, err := group.Allgather(ctx, r.world, own)
	if err != nil {
		return nil, nil, fmt.Errorf("collect the results of all ranks: %w", err)
	}
	held, former = make([][][]kernels.Rows, last), make([][][]kernels.Rows, last+1)
	var views []checkpoint.View
	for _, c := range claims {
		views = append(views, c.Ledger)
		for i := range held {
			held[i] = append(held[i], c.Held[i])
		}
		for i := range former {
			lanes := make([][]kernels.Rows, r.job.lanes())
			if i < len(c.Runs) {
				copy(lanes, c.Runs[i])
			}
			former[i] = append(former[i], lanes...)
		}
	}
	if err := r.ledger.Load(ctx, r.world, views); err != nil || !r.ledger.Found() {
		return held, former, err
	}
	return held, former, r.addRecorded(ctx, held)
}

// addRecorded adds the tiles that members find in the ledger to those that they hold.
func (r *Rank) addRecorded(ctx context.Context, held [][][]kernels.Rows) error {
	own := recorded{Stored: make([][]kernels.Rows, len(held)), InputSums: r.ledger.InputSums()}
	for i, s := range r.picture.Stages[:len(held)] {
		own.Stored[i] = r.ledger.Offer(checkpoint.Wanted{Stage: i, Height: s.Out.Height, RowBytes: s.LocalBytes(), Have: rowset.Union(held[i]...)})
	}
	all, err := group.Allgather(ctx, r.world, own)
	if err != nil {
		return fmt.Errorf("collect the contents of the ledger from all ranks: %w", err)
	}
	for m, found := range all {
		r.ledger.ExpectInput(found.InputSums)
		for i := range held {
			held[i][m] = append(held[i][m], found.Stored[i]...)
		}
	}
	return nil
}

// countPlan notes this rank's runs for the next plan, and counts the tiles that must be computed again.
func (r *Rank) countPlan() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.round == nil { // later plans of an epoch only move its work
		r.tally.plan(r.picture, r.firstStage(), r.plan, r.world.Epoch())
	}
	r.runs = nil
	for i, s := range r.plan.Stages {
		r.runs = append(r.runs, s.LanesOf(r.world.Rank(), r.plan.Lanes))
		if !r.picture.Counts(i) {
			continue
		}
		again := r.computed[i].And(rowset.Union(s.Runs...))
		r.computed[i] = r.computed[i].Without(again)
		r.tally.redone.Add(int64((again.Len() + s.TileRows - 1) / s.TileRows))
	}
}
