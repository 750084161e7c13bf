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
	Plane  int                // of the subject that the next two are about
	Held   [][]kernels.Rows   // by stage
	Runs   [][][]kernels.Rows // by stage and lane, in the previous plan
	Ledger checkpoint.View
}

// found is what a member has found in its share of the ledger.
type found struct {
	Stored    [][]kernels.Rows // by stage: tiles that the member can now supply
	InputSums []byte
}

// collectClaims returns those of all members, and loads the ledger.
func (r *Rank) collectClaims(ctx context.Context) ([]claim, error) {
	own := claim{Plane: r.plane, Held: make([][]kernels.Rows, len(r.decisions)), Runs: r.runs, Ledger: r.ledger.View(ctx, r.world)}
	for i, d := range r.decisions {
		if d != nil && !(d.fromBlocks() && r.world.IsLeaving()) { // it hands over the blocks instead
			own.Held[i] = d.have
		}
	}
	claims, err := group.Allgather(ctx, r.world, own)
	if err != nil {
		return nil, fmt.Errorf("collect the results of all ranks: %w", err)
	}
	var views []checkpoint.View
	for _, c := range claims {
		views = append(views, c.Ledger)
	}
	return claims, r.ledger.Load(ctx, r.world, views)
}

// progress returns plan.Job's Held and Former for the subject.
func (r *Rank) progress(ctx context.Context, claims []claim) (held, former [][][]kernels.Rows, err error) {
	last := len(r.picture.Stages) - 1
	held, former = make([][][]kernels.Rows, last), make([][][]kernels.Rows, last+1)
	for _, c := range claims {
		if c.Plane != r.plane || len(c.Held) == 0 {
			c = claim{Held: make([][]kernels.Rows, last)}
		}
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
	if !r.ledger.Found() {
		return held, former, nil
	}
	return held, former, r.addRecorded(ctx, held)
}

// addRecorded adds the tiles that members find in the ledger to those that they hold.
func (r *Rank) addRecorded(ctx context.Context, held [][][]kernels.Rows) error {
	own := found{Stored: make([][]kernels.Rows, len(held)), InputSums: r.ledger.InputSums()}
	for i, s := range r.picture.Stages[:len(held)] {
		own.Stored[i] = r.ledger.Offer(checkpoint.Wanted{Stage: r.recorded(i), Height: s.Out.Height, RowBytes: s.LocalBytes(), Have: rowset.Union(held[i]...)})
	}
	all, err := group.Allgather(ctx, r.world, own)
	if err != nil {
		return fmt.Errorf("collect the contents of the ledger from all ranks: %w", err)
	}
	for m, f := range all {
		r.ledger.ExpectInput(f.InputSums)
		for i := range held {
			held[i][m] = append(held[i][m], f.Stored[i]...)
		}
	}
	return nil
}

// countPlan notes this rank's runs for the next plan, and counts the tiles that must be computed again.
func (r *Rank) countPlan() {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.round != nil && r.picture.Volume != nil && r.picture.Volume != r.countedVolume:
		r.tally.spare(r.picture.Volume.RowsBefore() - r.rowsBeforeLastStage()) // the ledger has them
	case r.round != nil: // later plans of an epoch only move its work
	case r.image.Stack != nil && r.image.Sections == nil:
		all, left := 0, 0
		if r.image.Stack.ByVolume() {
			all, left = r.volumeRows()
		}
		r.tally.planStack(r.image.Stack.Order.Len()+all, r.lackingRows+left, r.plan.Last().TileRows, r.world.Epoch())
	default:
		r.tally.plan(r.picture, r.firstStage(), r.plan, r.world.Epoch())
	}
	r.runs, r.countedVolume = nil, r.picture.Volume
	for i, s := range r.plan.Stages {
		r.runs = append(r.runs, s.LanesOf(r.world.Rank(), r.plan.Lanes))
		if !r.counts(i) {
			continue
		}
		again := r.computed[r.recorded(i)].And(rowset.Union(s.Runs...))
		r.computed[r.recorded(i)] = r.computed[r.recorded(i)].Without(again)
		r.tally.redone.Add(int64((again.Len() + s.TileRows - 1) / s.TileRows))
	}
}
