package ranks

import (
	"context"
	"fmt"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/internal/rowset"
	"halorun/ranks/checkpoint"
	"halorun/ranks/group"
)

// A batch is the group of blocks that one call of user code (python or exec) gets. The batches of a
// stage are numbered, and each rowset.Set in this file holds such numbers, not rows.
//
// A new plan may give the rows of a finished batch to another member. To avoid repeating the call,
// members tell each other which results they have, in the stage's grid.Grid or in the ledger
// (planBatches). They then send each result to the member that needs it now (moveBatches).

// batchPlan says which members need and which supply the results of one stage's batches.
type batchPlan struct {
	needs        []rowset.Set // by member: the batches that it needs for its rows in this plan
	supplies     []rowset.Set // by member: the finished batches whose results it supplies
	finished     rowset.Set   // the union of supplies: batches that need no call
	onlyInLedger rowset.Set   // the batches that this member has only in its ledger
}

// planBatches sets r.batches for the stages that run user code. All members call it together after
// each plan. resumed is false for the first plan of a new job, when no results exist yet.
func (r *Rank) planBatches(ctx context.Context, resumed bool) error {
	r.batches = make([]batchPlan, len(r.grids))
	for stage, g := range r.grids {
		if g == nil {
			continue
		}
		p := &r.batches[stage]
		for member := range r.world.Size() {
			p.needs = append(p.needs, g.BatchesOf(r.stripsOf(stage, member)))
		}
		p.supplies = make([]rowset.Set, len(p.needs))
		if !resumed || !r.plan.Needs(stage) { // after a loss, the stage may be needed again
			continue
		}
		wanted := unionOf(p.needs)
		if r.plan.Stages[stage].RepeatsCalls {
			wanted = p.needs[r.world.Rank()]
		}
		kept := g.Keep(wanted, !r.world.IsLeaving())
		p.onlyInLedger = r.batchLedger(stage).Offer(wanted.Without(kept))
		offers, err := group.Allgather(ctx, r.world, rowset.Union(kept, p.onlyInLedger))
		if err != nil {
			return fmt.Errorf("collect the finished blocks of all ranks: %w", err)
		}
		p.chooseSuppliers(offers)
	}
	return nil
}

// chooseSuppliers sets p.supplies and p.finished. offers has, for each member, the batches whose
// results it has. A member that needs a result itself is preferred, which saves a message.
func (p *batchPlan) chooseSuppliers(offers []rowset.Set) {
	for member := range offers {
		p.supplies[member] = offers[member].And(p.needs[member])
	}
	p.finished = unionOf(p.supplies)
	for member := range offers {
		unassigned := offers[member].Without(p.finished)
		p.supplies[member] = rowset.Union(p.supplies[member], unassigned)
		for _, run := range unassigned {
			p.finished = p.finished.With(run)
		}
	}
}

// callsLeft returns, for each member, how many of the batches that it needs are not finished.
func (p *batchPlan) callsLeft() (all []int) {
	for _, needs := range p.needs {
		all = append(all, needs.Without(p.finished).Len())
	}
	return all
}

func unionOf(sets []rowset.Set) rowset.Set {
	return rowset.Union(slices.Concat(sets...))
}

func (r *Rank) batchLedger(stage int) checkpoint.Batches {
	return r.ledger.Batches(r.ledgerStage(stage))
}

// moveBatches starts goroutines in g that send and receive this member's results of a stage. If
// fromLeaving is set, only members that are leaving the job send, and the receivers record the
// results in their own ledgers. Otherwise only members that stay send.
func (r *Rank) moveBatches(ctx context.Context, g *errgroup.Group, stage int, fromLeaving bool) {
	p, self, tag := &r.batches[stage], r.world.Rank(), r.world.Tag()
	results, ledger := r.grids[stage], r.batchLedger(stage)
	startMoves := func(from, to int, move func(batch int) error) {
		batches := p.supplies[from].And(p.needs[to])
		if len(batches) == 0 || r.world.Leaves(from) != fromLeaving {
			return
		}
		g.Go(func() error {
			for _, one := range rowset.Cut(batches, 1) {
				if err := move(one.Lo); err != nil {
					return err
				}
			}
			return nil
		})
	}
	for member := range r.world.Size() {
		startMoves(self, member, func(batch int) error {
			deliver := func(result []byte) error { return r.world.Send(ctx, member, tag, result) }
			if member == self {
				deliver = func(result []byte) error { return results.Put(batch, result) }
			}
			if p.onlyInLedger.Has(rowset.One(batch)) {
				result, err := ledger.Restore(batch)
				if err != nil {
					return err
				}
				return deliver(result)
			}
			if member == self {
				return nil
			}
			return results.Give(ctx, batch, deliver)
		})
		if member == self {
			continue
		}
		startMoves(member, self, func(batch int) error {
			result, err := r.world.RecvBytes(ctx, member, tag, math.MaxInt)
			if err != nil {
				return err
			}
			if fromLeaving {
				ledger.Record(batch, result, true)
			}
			return results.Put(batch, result)
		})
	}
}

// handOverBatches gives the results of the members that leave to the others.
func (r *Rank) handOverBatches(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	for stage, results := range r.grids {
		if results != nil {
			r.moveBatches(ctx, g, stage, true)
		}
	}
	if err := g.Wait(); err != nil {
		return fmt.Errorf("hand over finished blocks: %w", err)
	}
	return nil
}
