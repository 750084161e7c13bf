package plan

import (
	"cmp"
	"math"
	"slices"

	"halorun/internal/rowset"
	"halorun/internal/tilesize"
	"halorun/kernels"
)

// The cost of user code is unknown, and may differ a thousandfold between rows. So its rows of blocks are shared by
// work stealing: a busy rank keeps the first half of its rows, of which the first may have begun, and an idle
// rank takes the rest.

// gridPlan is the plan of a stage with a kernels.Grid. A rank has one process for the code, so it uses one lane.
// No run, and so no tile, has rows of two rows of blocks.
func gridPlan(stage int, s kernels.Stage, j Job, need rowset.Set, former [][]kernels.Rows) Stage {
	g := s.Grid()
	of := make([][]kernels.Rows, j.Ranks) // rows of blocks
	var free []kernels.Rows
	for _, rows := range rowset.Cut(rowset.Set{{Hi: s.Out.Height}}, g.Height) {
		if len(need.Within(rows)) == 0 {
			continue
		}
		had := slices.IndexFunc(former, func(runs []kernels.Rows) bool { return len(rowset.Set(runs).Within(rows)) > 0 })
		if rank := had / j.Lanes; had >= 0 && rank < j.Ranks {
			of[rank] = append(of[rank], rows)
		} else {
			free = append(free, rows)
		}
	}
	dealFree(of, free, j.Weights)
	steal(of)
	p := Stage{TileRows: min(j.rows(stage, tilesize.Rows(s)), g.Height), Runs: make([][]kernels.Rows, j.Ranks*j.Lanes)}
	for rank, all := range of {
		for _, rows := range all {
			p.Runs[rank*j.Lanes] = append(p.Runs[rank*j.Lanes], need.Within(rows)...)
		}
	}
	return p
}

// dealFree divides rows of blocks among the ranks that have the fewest. weights may be nil. They do not know what
// the code costs, so they add at most an eighth to the longest of equal shares.
func dealFree(of [][]kernels.Rows, free []kernels.Rows, weights []float64) {
	fewest := len(slices.MinFunc(of, func(a, b []kernels.Rows) int { return len(a) - len(b) }))
	var takers []int
	for rank := range of {
		if len(of[rank]) == fewest {
			takers = append(takers, rank)
		}
	}
	counts, most := make([]int, len(of)), (len(free)+len(takers)-1)/len(takers)*9/8
	cost := func(rank int) float64 {
		switch {
		case counts[rank] == most:
			return math.Inf(1)
		case weights == nil:
			return float64(counts[rank])
		}
		return float64(counts[rank]+1) / weights[rank]
	}
	for range free {
		counts[slices.MinFunc(takers, func(a, b int) int { return cmp.Compare(cost(a), cost(b)) })]++
	}
	for rank, n := range counts {
		of[rank], free = append(of[rank], free[:n]...), free[n:]
		slices.SortFunc(of[rank], func(a, b kernels.Rows) int { return a.Lo - b.Lo })
	}
}

// steal gives each rank without rows of blocks the last half of the longest list.
func steal(of [][]kernels.Rows) {
	for idle := range of {
		busy := 0
		for rank := 0; len(of[idle]) == 0 && rank < len(of); rank++ {
			if len(of[rank]) > len(of[busy]) {
				busy = rank
			}
		}
		kept := (len(of[busy]) + 1) / 2
		if len(of[idle]) == 0 {
			of[busy], of[idle] = of[busy][:kept], of[busy][kept:]
		}
	}
}
