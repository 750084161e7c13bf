package plan

import (
	"halorun/internal/rowset"
	"halorun/internal/tilesize"
	"halorun/kernels"
)

// gridPlan is the plan of a stage with a kernels.Grid. It only says who reads and writes each strip of blocks: the cost of
// user code is unknown, so idle ranks borrow its calls, and no later plan needs to correct this one.
//
// Each rank gets successive strips, with an equal share of the blocks that are not skipped. It has one process for the
// code, so it uses one thread. No run, and so no tile, has rows of two strips.
func gridPlan(stage int, s kernels.Stage, j Job, need rowset.Set) Stage {
	g := s.Grid()
	costs, all := make([]int, g.Strips()), 0
	for i := range costs {
		if len(need.Within(g.Strip(i))) > 0 {
			costs[i] = stripCost(g, g.Strip(i))
			all += costs[i]
		}
	}
	p := Stage{TileRows: min(j.rows(stage, tilesize.Rows(s)), g.Height), Runs: make([][]kernels.Rows, j.Ranks*j.Threads)}
	before := 0
	for i, cost := range costs {
		if cost == 0 {
			continue
		}
		thread := (before + cost/2) * j.Ranks / all * j.Threads
		if before == 0 {
			thread = 0
		}
		p.Runs[thread] = append(p.Runs[thread], need.Within(g.Strip(i))...)
		before += cost
	}
	return p
}

// stripCost counts the blocks in some rows. One that is skipped must still be written.
func stripCost(g *kernels.Grid, rows kernels.Rows) (cost int) {
	const computed, skipped = 16, 1
	blocks := g.BlocksIn(rows)
	for block := blocks.Lo; block < blocks.Hi; block++ {
		if g.Skips(block) {
			cost += skipped
		} else {
			cost += computed
		}
	}
	return cost
}
