package ranks

import (
	"halorun/internal/rowset"
	"halorun/internal/worker/grid"
	"halorun/kernels"
)

// A stage with python or exec has a kernels.Grid. Its unit of work is a row of blocks, which one rank computes
// once:
//
//   - Trial calls find the type of the result before the first plan (trial.go).
//   - Rows are kept before or after the stage if INPUT or OUTPUT needs another order (package recipe).
//   - Idle ranks take rows of blocks that have not begun (package plan).
//   - Calls go on while ranks plan again (package grid), and all their results get checkpoints.

// openGrids prepares this rank for the stages that run code.
func (r *Rank) openGrids() {
	grids := make([]*grid.Grid, len(r.picture.Stages))
	for i, s := range r.picture.Stages {
		grids[i] = r.caller().NewGrid(r.life, s)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.grids = grids
}

// dropBlocks drops the rows of blocks that the plan does not give to this rank.
func (r *Rank) dropBlocks() {
	// Among several ranks, another one might steal a second row of blocks that has begun.
	overlap := r.world.Ranks == 1 && r.job.Memory == 0
	for i, g := range r.grids {
		mine := r.plan.Stages[i].LanesOf(r.world.Rank(), r.plan.Lanes)[0]
		g.Keep(func(rows kernels.Rows) int { return rowset.Set(mine).Within(rows).Len() }, overlap)
	}
}

// closeGrid frees the blocks of a stage that has ended.
func (r *Rank) closeGrid(stage int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.grids[stage] = r.caller().NewGrid(r.life, r.picture.Stages[stage])
}

// rowsAhead returns the progress within the rows of blocks that are being computed. It may be called at any time.
func (r *Rank) rowsAhead() (rows int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, g := range r.grids {
		rows += int64(g.Ahead())
	}
	return rows
}
