package ranks

import (
	"cmp"
	"math"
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
	dealFree(of, free, d.weights)
	steal(of)
	p := StagePlan{TileRows: min(d.rows(stage, autoRows(s)), g.Height), Runs: make([][]kernels.Rows, d.ranks*d.lanes)}
	for rank, all := range of {
		for _, rows := range all {
			p.Runs[rank*d.lanes] = append(p.Runs[rank*d.lanes], need.within(rows)...)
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

// worthStealing reports whether a rank has rows of blocks that have not begun, and that cost more than least and
// more than a new plan. That plan makes every rank read, and perhaps encode, its present row again. Later rows may
// cost more than earlier ones, so the time for which another rank has been idle counts, too.
func worthStealing(paces []pace, height int64, idle, least time.Duration) bool {
	var all pace
	for _, p := range paces {
		all.Done, all.Moving = all.Done+p.Done, all.Moving+p.Moving
	}
	least = max(least, planCosts*all.Moving/time.Duration(max(1, all.Done/height)))
	return slices.ContainsFunc(paces, func(p pace) bool {
		stolen, each := (p.Left+height-1)/height/2, p.Busy/time.Duration(p.Done/height+1)
		return stolen > 0 && max(idle, each*time.Duration(stolen)-each/2) > least // half of its present row is done
	})
}

// moving returns the time so far for reading, sending and writing rows.
func (m *meter) moving() (sum time.Duration) {
	for _, a := range []activity{read, scatter, checkpoint, write} {
		sum += time.Duration(m.spent[a].Load())
	}
	return sum
}
