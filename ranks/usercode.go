package ranks

import (
	"context"
	"fmt"

	"halorun/internal/codec/metadata"
	"halorun/internal/rowset"
	"halorun/internal/worker/grid"
	"halorun/kernels"
	"halorun/ranks/group"
	"halorun/ranks/plan"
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
	for i := range grids {
		grids[i] = r.newGrid(i)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.grids = grids
}

// newGrid returns the blocks of a stage of the subject, or nil.
func (r *Rank) newGrid(stage int) *grid.Grid {
	c := r.job.Caller
	if r.described != nil {
		c.Page, c.Plane = r.image.Stack.Input.Page(r.plane), r.described
	}
	return c.NewGrid(r.life, r.picture, stage, &r.tally.watcher)
}

// describePlane tells the code of all members about the plane that they share. Only the head is sure to read INPUT.
func (r *Rank) describePlane(ctx context.Context) error {
	if r.image.Stack == nil || r.plane == plan.AllPlanes || !r.picture.RunsCode() {
		return nil
	}
	var image metadata.Image
	if r.world.IsHead() {
		in, err := r.source.Stack().Described(r.plane)
		if err != nil {
			return err
		}
		image = in.Info().Image
		in.Close()
	}
	if err := group.Broadcast(ctx, r.world, &image); err != nil {
		return fmt.Errorf("broadcast the plane's description: %w", err)
	}
	if r.described == nil {
		r.described = &image
		r.openGrids()
	}
	return nil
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
	r.grids[stage] = r.newGrid(stage)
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
