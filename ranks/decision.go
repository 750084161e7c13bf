package ranks

import (
	"context"
	"fmt"
	"slices"
	"time"

	"halorun/internal/recipe/compute"
	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/meter"
)

// stageDecision is a stage's decision and the rows that it contains.
// A decision collects the rows for an operation that needs the whole image, such as a histogram.
type stageDecision struct {
	kernels.Decision
	have rowset.Set
	plan int // the value of Rank.plans when the decision was made
}

// bytes returns the memory of the decision, or 0 for nil.
func (s *stageDecision) bytes() int64 {
	if s == nil {
		return 0
	}
	return s.Bytes()
}

func (s *stageDecision) fromBlocks() bool {
	_, ok := s.Decision.(kernels.FromBlocks)
	return ok
}

// close removes the decision's scratch file. s may be nil.
func (s *stageDecision) close() {
	if s != nil {
		s.Close()
	}
}

// resolve resolves the decision of a stage with all ranks.
func (r *Rank) resolve(ctx context.Context, stage int) error {
	p := r.newPeers(ctx, stage)
	began := time.Now()
	err := r.decisions[stage].Resolve(p)
	r.meter.Add(meter.Compute, max(0, time.Since(began)-time.Duration(p.waited.Load())))
	if err != nil {
		return fmt.Errorf("resolve stage %d with all ranks: %w", stage, err)
	}
	r.tally.watcher.Resolved(r.decisions[stage].Decision, r.caller().Page, stage)
	return nil
}

// putTile adds a tile to a decision and to the ledger.
func (r *Rank) putTile(d *stageDecision, stage int, tile kernels.Rows, rows [][]byte) error {
	stop := r.meter.Time(meter.Compute)
	err := compute.EachRow(tile.Lo, rows, d.Put)
	stop()
	if err != nil || r.part.Image.Stages[stage].Forgets() {
		r.ledger.Skip(tile)
		return err
	}
	r.mu.Lock()
	d.have = d.have.With(tile)
	r.mu.Unlock()
	if n := r.part.Image.Stages[stage].LocalBytes(); n < len(rows[0]) {
		rows = slices.Clone(rows)
		for i := range rows {
			rows[i] = rows[i][:n]
		}
	}
	r.ledger.Keep(r.ledgerStage(stage), tile, rows, r.part.Image.Stages[stage].Grid() != nil)
	r.ledger.Commit(nil)
	return nil
}

// prepareDecision returns the decision of a stage for this plan. A new one is filled with the rows that
// this rank already has.
func (r *Rank) prepareDecision(stage int) (*stageDecision, error) {
	st, plan := r.part.Image.Stages[stage], r.plan.Stages[stage]
	before := r.decisions[stage]
	if before != nil && before.plan == r.plans {
		return before, nil
	}
	empty, err := st.Decide(plan.RowsOf(r.world.Rank(), r.plan.Threads), r.budget().forDecision(before.bytes()))
	if err != nil {
		return nil, fmt.Errorf("stage %d: %w", stage, err)
	}
	d := &stageDecision{Decision: empty, plan: r.plans}
	var moved, held rowset.Set
	for _, m := range plan.Moves {
		moved = moved.With(m.Rows)
	}
	if !d.fromBlocks() { // collectBlocks fills that
		held = plan.HeldBy(r.world.Rank())
	}
	for _, run := range held.Without(moved) {
		if err := r.readHeld(stage, run, d.Put); err != nil {
			d.close()
			return nil, err
		}
		d.have = d.have.With(run)
	}
	before.close()
	r.decisions[stage] = d
	return d, nil
}

// readHeld passes rows that this rank has to put, from the stage's decision or from the ledger.
func (r *Rank) readHeld(stage int, run kernels.Rows, put func(y int, row []byte) error) error {
	if d := r.decisions[stage]; d != nil && d.have.Has(run) {
		row := make([]byte, r.part.Image.Stages[stage].Out.RowBytes())
		for y := run.Lo; y < run.Hi; y++ {
			if err := d.Local(y, row); err != nil {
				return err
			}
			if err := put(y, row); err != nil {
				return err
			}
		}
		return nil
	}
	rows, err := r.ledger.Restore(r.ledgerStage(stage), run)
	if err != nil {
		return err
	}
	return compute.EachRow(run.Lo, rows, put)
}
