package ranks

import (
	"context"
	"fmt"
	"slices"

	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/checkpoint"
	"halorun/ranks/group"
	"halorun/ranks/plan"
)

// claim tells the head before a plan which finished rows a member has. It leaves out the rows of
// the last stage, which the sink reports.
type claim struct {
	Plane  int                // of the part that the other fields are about
	Held   [][]kernels.Rows   // by stage
	Runs   [][][]kernels.Rows // by stage and thread, in the previous plan
	Called []rowset.Set       // by stage: the strips of those runs for which it has results of user code
}

// ledgerContents is what a member has found in its share of the ledger.
type ledgerContents struct {
	Stored    [][]kernels.Rows // by stage: tiles that the member can now supply
	InputSums []byte
}

// collectClaims gives the head the claims of all members, and loads the ledger. All members get the planes that any
// of them has had a plan for.
func (r *Rank) collectClaims(ctx context.Context) (claims []claim, begun []int, err error) {
	own := claim{Plane: r.part.Plane, Held: make([][]kernels.Rows, len(r.decisions)), Runs: r.runs}
	for i, d := range r.decisions {
		if d != nil && !(d.fromBlocks() && r.world.IsLeaving()) { // it hands over the blocks instead
			own.Held[i] = d.have
		}
	}
	for i, runs := range r.runs {
		own.Called = append(own.Called, r.grids[i].Called(rowset.Union(runs...)))
	}
	begun, err = group.Agree(ctx, r.world, own, func(all []claim) (planes []int, _ error) {
		claims = all
		for _, c := range all {
			if c.Runs != nil && !slices.Contains(planes, c.Plane) {
				planes = append(planes, c.Plane)
			}
		}
		return planes, nil
	})
	if err != nil {
		return nil, nil, fmt.Errorf("collect the results of all ranks: %w", err)
	}
	return claims, begun, r.ledger.Load(ctx, r.world)
}

// addProgress adds to what the head knows the rows that each member holds, and what it did under the previous plan.
func (r *Rank) addProgress(ctx context.Context, known *plan.Job, claims []claim) error {
	last := len(r.part.Image.Stages) - 1
	held, former, called := make([][][]kernels.Rows, last), make([][][]kernels.Rows, last+1), make([]rowset.Set, last+1)
	known.Held, known.Former, known.Called = held, former, called
	for _, c := range claims {
		if c.Plane != r.part.Plane || len(c.Held) == 0 {
			c = claim{Held: make([][]kernels.Rows, last)}
		}
		for i := range held {
			held[i] = append(held[i], c.Held[i])
		}
		for i := range former {
			threads := make([][]kernels.Rows, r.job.threads())
			if i < len(c.Runs) {
				copy(threads, c.Runs[i])
				called[i] = rowset.Union(called[i], c.Called[i])
			}
			former[i] = append(former[i], threads...)
		}
	}
	if !r.ledger.Found() {
		return nil
	}
	return r.addRecorded(ctx, held)
}

// addRecorded adds the tiles that members find in the ledger to those that they hold.
func (r *Rank) addRecorded(ctx context.Context, held [][][]kernels.Rows) error {
	have := make([]rowset.Set, len(held))
	for i := range held {
		have[i] = rowset.Union(held[i]...)
	}
	if err := group.Broadcast(ctx, r.world, &have); err != nil {
		return fmt.Errorf("broadcast the results of all ranks: %w", err)
	}
	own := ledgerContents{Stored: make([][]kernels.Rows, len(held)), InputSums: r.ledger.InputSums()}
	for i, s := range r.part.Image.Stages[:len(held)] {
		own.Stored[i] = r.ledger.Offer(checkpoint.Wanted{Stage: r.ledgerStage(i), Height: s.Out.Height, RowBytes: s.LocalBytes(), Have: have[i]})
	}
	sums, err := group.Agree(ctx, r.world, own, func(all []ledgerContents) (sums []byte, _ error) {
		for m, f := range all {
			sums = append(sums, f.InputSums...)
			for i := range held {
				held[i][m] = append(held[i][m], f.Stored[i]...)
			}
		}
		return sums, nil
	})
	if err != nil {
		return fmt.Errorf("collect the contents of the ledger from all ranks: %w", err)
	}
	r.ledger.ExpectInput(sums)
	return nil
}

// countPlan notes this rank's runs for the next plan, and counts the tiles that must be computed again.
func (r *Rank) countPlan() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.round == nil { // later plans of an epoch only move its work
		r.tally.plan(r.part, r.firstStage(), r.plan, r.world.Epoch())
	}
	laterPart := r.round != nil && r.runs == nil
	r.runs = nil
	for i, s := range r.plan.Stages {
		r.runs = append(r.runs, s.ThreadsOf(r.world.Rank(), r.plan.Threads))
		if !r.part.Counts(i) {
			continue
		}
		if laterPart && i < len(r.plan.Stages)-1 { // the ledger has the rows that the plan lacks
			r.tally.subtractLeft(r.part.Image.Stages[i].Out.Height - rowset.Union(s.Runs...).Len())
		}
		again := r.computed[r.ledgerStage(i)].And(rowset.Union(s.Runs...))
		r.computed[r.ledgerStage(i)] = r.computed[r.ledgerStage(i)].Without(again)
		// Scripts take tiles_redone on one host for a sign of a failure, so load balancing must not add to it.
		if r.round == nil || r.world.Spread() {
			r.tally.redone.Add(int64((again.Len() + s.TileRows - 1) / s.TileRows))
		}
	}
}
