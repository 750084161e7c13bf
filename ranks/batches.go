package ranks

import (
	"context"
	"fmt"
	"math"

	"golang.org/x/sync/errgroup"

	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/checkpoint"
	"halorun/ranks/group"
)

// A batch is the blocks that one call of user code gets.
//
// Results of calls outlast plans, on the member that has made the call or that reads its record. After a new plan, members
// tell each other what they have, and send it to the ranks that own its rows now.

// batchPlan says who has and who needs the results of a stage's calls. Its sets have numbers of batches.
type batchPlan struct {
	owned    []rowset.Set // by member: the batches that it needs for its rows in this plan
	held     []rowset.Set // by member: the finished batches whose results it supplies
	known    rowset.Set   // the union of held: batches that need no call
	recorded rowset.Set   // the batches that this member has only in its ledger
}

// planBatches completes the plan for the stages that run code. resumed is false if nobody can have a result yet.
func (r *Rank) planBatches(ctx context.Context, resumed bool) error {
	r.batches = make([]batchPlan, len(r.grids))
	for stage, g := range r.grids {
		if g == nil {
			continue
		}
		p := &r.batches[stage]
		for m := range r.world.Size() {
			p.owned = append(p.owned, g.BatchesOf(r.stripsOf(stage, m)))
		}
		p.held = make([]rowset.Set, len(p.owned))
		if !resumed || !r.plan.Needs(stage) { // after a loss, the stage may be needed again
			continue
		}
		wanted := unite(p.owned)
		have := g.Keep(wanted, !r.world.IsLeaving())
		p.recorded = r.batchLedger(stage).Offer(wanted.Without(have))
		claims, err := group.Allgather(ctx, r.world, rowset.Union(have, p.recorded))
		if err != nil {
			return fmt.Errorf("collect the finished blocks of all ranks: %w", err)
		}
		p.choose(claims)
	}
	return nil
}

// choose selects one member for each result that some claim to have, and prefers its owner.
func (p *batchPlan) choose(claims []rowset.Set) {
	for m := range claims {
		p.held[m] = claims[m].And(p.owned[m])
	}
	p.known = unite(p.held)
	for m := range claims {
		others := claims[m].Without(p.known)
		p.held[m] = rowset.Union(p.held[m], others)
		for _, run := range others {
			p.known = p.known.With(run)
		}
	}
}

// calls returns by rank how many calls are left.
func (p *batchPlan) calls() (all []int) {
	for _, owned := range p.owned {
		all = append(all, owned.Without(p.known).Len())
	}
	return all
}

func unite(sets []rowset.Set) rowset.Set {
	var all []kernels.Rows
	for _, s := range sets {
		all = append(all, s...)
	}
	return rowset.Union(all)
}

func (r *Rank) batchLedger(stage int) checkpoint.Batches { return r.ledger.Batches(r.recorded(stage)) }

// moveBatches starts sending results to their owners: those of the members that leave, or those of all others. The
// owner records what it gets from a member that leaves.
func (r *Rank) moveBatches(ctx context.Context, g *errgroup.Group, stage int, leaving bool) {
	p, self, tag := &r.batches[stage], r.world.Rank(), r.world.Tag()
	blocks, ledger := r.grids[stage], r.batchLedger(stage)
	each := func(from, to int, move func(batch int) error) {
		batches := p.held[from].And(p.owned[to])
		if len(batches) == 0 || r.world.Leaves(from) != leaving {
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
	for m := range r.world.Size() {
		each(self, m, func(batch int) error {
			give := func(result []byte) error { return r.world.Send(ctx, m, tag, result) }
			if m == self {
				give = func(result []byte) error { return blocks.Put(batch, result) }
			}
			if p.recorded.Has(rowset.One(batch)) {
				result, err := ledger.Restore(batch)
				if err != nil {
					return err
				}
				return give(result)
			}
			if m == self {
				return nil
			}
			return blocks.Give(ctx, batch, give)
		})
		if m == self {
			continue
		}
		each(m, self, func(batch int) error {
			result, err := r.world.RecvBytes(ctx, m, tag, math.MaxInt)
			if err != nil {
				return err
			}
			if leaving {
				ledger.Record(batch, result, true)
			}
			return blocks.Put(batch, result)
		})
	}
}

// handOverBatches gives the results of the members that leave to the others.
func (r *Rank) handOverBatches(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	for stage, blocks := range r.grids {
		if blocks != nil {
			r.moveBatches(ctx, g, stage, true)
		}
	}
	if err := g.Wait(); err != nil {
		return fmt.Errorf("hand over finished blocks: %w", err)
	}
	return nil
}
