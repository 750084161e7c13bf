package plan

import (
	"slices"

	"halorun/internal/rowset"
	"halorun/internal/tilesize"
	"halorun/kernels"
)

// gridPlan is the plan of a stage with a kernels.Grid. It only says who reads and writes each strip of blocks: the cost of
// user code is unknown, so idle ranks borrow its calls. A later plan corrects this one only if a link is the limit.
//
// Each rank gets successive strips, with its share of the blocks that are not skipped. It has one process for the
// code, so it uses one thread. No run, and so no tile, has rows of two strips.
func gridPlan(stage int, s kernels.Stage, j Job, need rowset.Set, former [][]kernels.Rows) Stage {
	g := s.Grid()
	costs, called := make([]int, g.Strips()), make([]bool, g.Strips())
	for i := range costs {
		if len(need.Within(g.Strip(i))) > 0 {
			costs[i], called[i] = stripCost(g, g.Strip(i)), j.Called != nil && j.Called[stage].Has(g.Strip(i))
		}
	}
	p := Stage{TileRows: min(j.rows(stage, tilesize.Rows(s)), g.Result().Height), Runs: make([][]kernels.Rows, j.Ranks*j.Threads)}
	if j.Link == 0 {
		j.Weights = nil
	}
	for strip, rank := range stripOwners(costs, formerOwners(g, j, former), called, j.rankWeights()) {
		if costs[strip] > 0 {
			p.Runs[rank*j.Threads] = append(p.Runs[rank*j.Threads], need.Within(g.Strip(strip))...)
		}
	}
	return p
}

// sparesLink reports whether calls take less time than their samples and results would on the link,
// and whether the results of a strip would also take over a second.
func (j Job) sparesLink(s kernels.Stage) (keepsCalls, repeatsCalls bool) {
	const leastBytes = 1 << 20 // fewer say nothing about a link
	g := s.Grid()
	if g == nil || j.Link == 0 || 2*float64(s.In.RowBytes())*slices.Max(j.rankWeights()) <= j.Link {
		return false, false
	}
	return true, !g.GivesBlocks() && float64(g.Strip(0).Len())*float64(s.Out.RowBytes()) > max(j.Link, leastBytes)
}

// formerOwners returns the rank that had each strip in the previous plan, or -1.
func formerOwners(g *kernels.Grid, j Job, former [][]kernels.Rows) []int {
	owners := slices.Repeat([]int{-1}, g.Strips())
	for thread, runs := range former[:min(len(former), j.Ranks*j.Threads)] {
		for _, run := range runs {
			for strip := g.StripAt(run.Lo); strip <= g.StripAt(run.Hi-1); strip++ {
				owners[strip] = thread / j.Threads
			}
		}
	}
	return owners
}

// stripOwners returns the rank of each strip that has a cost. A rank keeps the strips that are called, since their
// results would have to travel, and its others as far as its share goes. The other strips fill up the shares, in order.
func stripOwners(costs, former []int, called []bool, weights []float64) []int {
	all, weight := 0.0, 0.0
	for _, cost := range costs {
		all += float64(cost)
	}
	for _, w := range weights {
		weight += w
	}

	// Shares are in units of 1/weight.
	owners, room := slices.Repeat([]int{-1}, len(costs)), make([]float64, len(weights))
	for rank, w := range weights {
		room[rank] = all * w
	}
	for strip, rank := range former {
		size := float64(costs[strip]) * weight
		if rank >= 0 && (called[strip] || room[rank] > size/2 || weights[rank] == slices.Max(weights) && room[rank] > 0) {
			owners[strip], room[rank] = rank, max(0, room[rank]-size)
		}
	}

	rank := max(0, slices.IndexFunc(room, func(n float64) bool { return n > 0 }))
	filled, end := 0.0, room[rank]
	for strip, cost := range costs {
		if cost == 0 || owners[strip] >= 0 {
			continue
		}
		for filled > 0 && filled+float64(cost/2)*weight >= end && rank < len(room)-1 {
			rank++
			end += room[rank]
		}
		owners[strip] = rank
		filled += float64(cost) * weight
	}
	return owners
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
