package ranks

import (
	"context"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/kernels"
	"halorun/ranks/checkpoint"
	"halorun/ranks/sink"
)

// Run does this rank's part in the epoch of w. Every member of w calls it with the same job, except that
// members on other hosts than the head pass the result of [Job.Elsewhere].
//
// An error that only follows from another rank's failure wraps a *comm.RankError. Run may then be called
// again with the world of a later epoch.
func (r *Rank) Run(ctx context.Context, w *comm.World, key []byte, job Job) error {
	r.enter(w, key, job)
	return checkpoint.Unrestored(r.run(ctx))
}

// run computes the parts of the job one after the other.
func (r *Rank) run(ctx context.Context) error {
	err := r.begin(ctx)
	for more := true; more && err == nil; {
		if err = r.runStages(ctx); err == nil {
			more, err = r.nextPart(ctx)
		}
	}
	if err == nil && r.world.IsHead() && r.job.Table.Name != "" && r.image.ListsPieces() {
		err = r.table().Replace(ctx, r.image.ListPieces)
	}
	if err != nil {
		return err
	}
	return r.sink.Finish(ctx)
}

// runStages computes the stages of the present part. The data follows this path:
//
//	source → scatter → [ halo → kernels → ledger ] per stage → sink
func (r *Rank) runStages(ctx context.Context) error {
	rows, last := r.scatter, len(r.part.Image.Stages)-1
	for stage := r.firstStage(); stage < last && r.plan.Needs(stage); stage++ {
		if err := r.computeBalanced(ctx, stage, rows, r.collect); err != nil {
			return err
		}
		if err := r.resolve(ctx, stage); err != nil {
			return err
		}
		if err := r.writeTable(ctx, stage); err != nil {
			return err
		}
		rows = r.halo(stage)
	}
	return r.computeBalanced(ctx, last, rows, r.deliver)
}

// collect computes a stage that ends in a global operation. Its rows go to the decision, and to the ledger.
func (r *Rank) collect(ctx context.Context, stage int, from supply) error {
	if r.part.Image.Stages[stage].Measures() {
		return r.collectSubtotals(ctx, stage, from)
	}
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

// deliver computes the last stage. Its rows go to the sink.
func (r *Rank) deliver(ctx context.Context, stage int, from supply) error {
	return r.sink.Write(ctx, func(ctx context.Context, g *errgroup.Group, take sink.Consumer) {
		r.compute(ctx, g, stage, from, take)
	})
}
