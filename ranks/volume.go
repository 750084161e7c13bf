package ranks

import (
	"context"
	"time"

	"halorun/internal/recipe"
	"halorun/internal/regions"
	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/plan"
)

// A chain that works along z takes the line of a stack. Each of its passes is a stage of the tall picture, and a lane's
// run stands for boxes: the same rows of successive planes. A box reads its halo planes like halo rows, from the rank
// that has decoded or decided them.

// inputRuns returns the numbers that a lane reads for its runs in a stage of a tall picture.
func (r *Rank) inputRuns(stage int, runs []kernels.Rows) []kernels.Rows {
	stack := r.image.Stack
	if stack.Volumes == nil {
		return stack.Reads(runs)
	}
	return stack.TaskReads(stack.Tasks(r.picture.Volume, stage, runs))
}

// runBoxes is runRegions for volumes.
func (w *laneWork) runBoxes(ctx context.Context, l *recipe.Lane, feed *recipe.Feed, runs []kernels.Rows) error {
	stack := w.image.Stack
	for t := range stack.Tasks(w.picture.Volume, w.stage, runs) {
		if err := w.begin(ctx); err != nil {
			return err
		}
		computed, number, began := stack.ComputedBox(t).Rows, t.Number, time.Now()
		err := stack.Walk(ctx, l, feed, t, func(z int, rows [][]byte) error {
			steps, top := w.stepsOf(t, z, number)
			for i, s := range steps {
				w.countTile(w.stage, kernels.Rows{Lo: number, Hi: number + s.Counted.Len()})
				number += s.Counted.Len()
				if _, err := w.finish(s, top, rows[s.Tile.Lo-computed.Lo:s.Tile.Hi-computed.Lo]); err != nil {
					return err
				}
				if i == len(steps)-1 && t.IsLast() {
					w.tally.work(t.Volume.Out[z], time.Since(began), t.Rows.Hi == t.Volume.Passes[t.Pass].Layout.Height)
					began = time.Now()
				}
				if i == len(steps)-1 && z == t.Planes.Hi-1 {
					break
				}
				if err := w.begin(ctx); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// stepsOf returns the tiles of plane z of a task, and the number that take has for row 0. number is the plan's for the first row.
func (w *laneWork) stepsOf(t recipe.Task, z, number int) (steps []plan.Step, top int) {
	tileRows := w.plan.Stages[w.stage].TileRows
	if t.IsLast() {
		plane := t.Volume.Out[z]
		return w.stepsIn(regions.Region{Plane: plane, Rows: t.Rows}, tileRows), w.image.Stack.Out.Top(plane)
	}
	for _, tile := range rowset.Cut(rowset.Set{t.Rows}, tileRows) {
		steps = append(steps, plan.Step{Tile: tile, Counted: tile, Ends: true})
	}
	return steps, number - t.Rows.Lo
}

// volumeRows returns the rows of the passes before the last one: of all volumes, and those that are left. Both are added
// to those of the last pass.
func (r *Rank) volumeRows() (all, left int) {
	for _, v := range r.image.Stack.Volumes {
		all += v.RowsBefore()
		if v != r.picture.Volume && r.lackingVolumes[v] {
			left += v.RowsBefore()
		}
	}
	left += r.rowsBeforeLastStage()
	if r.image.OnlyTable() && r.image.Stack.HasVolumeTables() { // the last pass is never computed
		return all - r.image.Stack.Order.Len(), left - r.lackingRows
	}
	return all, left
}

// rowsBeforeLastStage returns how many rows the plan computes in its other stages.
func (r *Rank) rowsBeforeLastStage() (n int) {
	for _, s := range r.plan.Stages[:len(r.plan.Stages)-1] {
		n += rowset.Union(s.Runs...).Len()
	}
	return n
}
