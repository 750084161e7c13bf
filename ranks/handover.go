package ranks

import (
	"context"

	"halorun/internal/rowbuf"
	"halorun/kernels"
	"halorun/ranks/meter"
)

// handOver gives the decisions of the members that leave to the others. The ledger and the sink have already handed
// over their parts.
func (r *Rank) handOver(ctx context.Context) error {
	if r.world.Leaving == 0 {
		return nil
	}
	defer r.meter.Time(meter.Gather)()
	if err := r.handOverBatches(ctx); err != nil {
		return err
	}
	for stage, s := range r.part.Image.Stages[:len(r.part.Image.Stages)-1] {
		give := func(tile kernels.Rows) ([][]byte, error) {
			rows := rowbuf.New(tile.Len(), s.LocalBytes())
			return rows, r.readHeld(stage, tile, func(y int, row []byte) error {
				copy(rows[y-tile.Lo], row)
				return nil
			})
		}
		take := func(tile kernels.Rows, rows []byte) error {
			d, err := r.prepareDecision(stage)
			if err != nil {
				return err
			}
			return r.putTile(d, stage, tile, rowbuf.In(rows, tile.Len(), s.LocalBytes()))
		}
		if s.Measures() {
			give = func(subtotal kernels.Rows) ([][]byte, error) { return r.readSubtotal(stage, subtotal) }
			take = func(subtotal kernels.Rows, b []byte) error { return r.takeSubtotal(stage, subtotal, b) }
		}
		if err := r.world.HandOver(ctx, stage, r.plan.Stages[stage].Moves, give, take); err != nil {
			return err
		}
	}
	return r.world.Leave(ctx, func() {
		for _, d := range r.decisions {
			d.close()
		}
		clear(r.decisions) // so that no later plan relies on this member
		r.openGrids()
		r.job.Drained()
		r.job.Drained = func() {} // an epoch of a stack may have further plans
	})
}
