package ranks

import (
	"slices"
	"time"

	"halorun/kernels"
)

// The cost of user code is unknown, and may differ a thousandfold between rows. So its rows of blocks are shared by
// work stealing: a busy rank keeps the first half of its rows, of which the first may have begun, and an idle
// rank takes the rest.

// gridPlan is the plan of a stage with a kernels.Grid. A rank has one process for the code, so it uses one lane.
// No run, and so no tile, has rows of two rows of blocks.
func gridPlan(stage int, s kernels.Stage, d division, need rowSet, former [][]kernels.Rows) StagePlan {
	g := s.Grid()
	of := make([][]kernels.Rows, d.ranks) // rows of blocks
	var free []kernels.Rows
	for _, rows := range cut(rowSet{{Hi: s.Out.Height}}, g.Height) {
		if len(need.within(rows)) == 0 {
			continue
		}
		had := slices.IndexFunc(former, func(runs []kernels.Rows) bool { return len(within(runs, rows)) > 0 })
		if rank := had / d.lanes; had >= 0 && rank < d.ranks {
			of[rank] = append(of[rank], rows)
		} else {
			free = append(free, rows)
		}
	}
	dealFree(of, free)
	steal(of)
	p := StagePlan{TileRows: min(d.rows(stage, autoRows(s)), g.Height), Runs: make([][]kernels.Rows, d.ranks*d.lanes)}
	for rank, all := range of {
		for _, rows := range all {
			p.Runs[rank*d.lanes] = append(p.Runs[rank*d.lanes], need.within(rows)...)
		}
	}
	return p
}

// dealFree divides rows of blocks among the ranks that have the fewest.
func dealFree(of [][]kernels.Rows, free []kernels.Rows) {
	fewest := len(slices.MinFunc(of, func(a, b []kernels.Rows) int { return len(a) - len(b) }))
	var takers []int
	for rank := range of {
		if len(of[rank]) == fewest {
			takers = append(takers, rank)
		}
	}
	for i, rank := range takers {
		of[rank] = append(of[rank], free[i*len(free)/len(takers):(i+1)*len(free)/len(takers)]...)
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
		if kept := (len(of[busy]) + 1) / 2; len(of[idle]) == 0 {
			of[busy], of[idle] = of[busy][:kept], of[busy][kept:]
		}
	}
}

// worthStealing reports whether a rank has rows of blocks that have not begun, and that cost more than least.
// They may cost more than those before them, so the time for which another rank has been idle counts, too.
func worthStealing(paces []pace, height int64, idle, least time.Duration) bool {
	return slices.ContainsFunc(paces, func(p pace) bool {
		stolen := (p.Left + height - 1) / height / 2
		return stolen > 0 && max(idle, p.Busy*time.Duration(stolen)/time.Duration(p.Done/height+1)) > least
	})
}
