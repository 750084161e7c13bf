package ranks

import (
	"cmp"
	"math"
	"slices"

	"halorun/kernels"
)

// This file divides the rows of one stage among the lanes.

// bandedPlan gives each lane its share. A lane continues its former runs as far as its share goes, so
// new lanes get the far ends of the longest runs.
func bandedPlan(stage int, s kernels.Stage, d division, need rowSet, former [][]kernels.Rows) StagePlan {
	lanes := d.ranks * d.lanes
	p, tiles := d.tiles(stage, autoRows(s), need)
	borders := d.shares(0, len(tiles), max(len(tiles), s.Out.Height/p.TileRows), d.blockStarts(stage, s, tiles))
	taken := make([]bool, len(tiles))
	if stage == 0 && d.blocks.Any() {
		former = nil // a new plan has an empty cache, so continuing a run saves nothing
	}
	take := func(l, from, end int) int {
		for ; from < len(tiles) && tiles[from].Lo < end && len(p.Runs[l]) < borders[l+1]-borders[l]; from++ {
			if !taken[from] {
				taken[from], p.Runs[l] = true, append(p.Runs[l], tiles[from])
			}
		}
		return from
	}
	for l, runs := range former[:min(len(former), lanes)] {
		for _, run := range runs {
			first, _ := slices.BinarySearchFunc(tiles, run.Lo, func(t kernels.Rows, lo int) int { return t.Lo - lo })
			take(l, first, run.Hi)
		}
	}
	next := 0
	for l := range p.Runs {
		next = take(l, next, s.Out.Height)
		p.Runs[l] = union(p.Runs[l])
	}
	return p
}

// cyclicRows is the default tile height of cyclicPlan. Each tile computes and receives its halo again, so a
// tile should be several times as high as its halo.
func cyclicRows(s kernels.Stage) int { return max(autoRows(s), 4*haloOf(s)) }

// cyclicPlan deals tiles to the lanes in turn.
func cyclicPlan(stage int, s kernels.Stage, d division, need rowSet) StagePlan {
	p, tiles := d.tiles(stage, cyclicRows(s), need)
	for i, tile := range tiles {
		l := i%d.ranks*d.lanes + i/d.ranks%d.lanes
		p.Runs[l] = append(p.Runs[l], tile)
	}
	return p
}

// turnBytes is the least input of a lane's turn in blockwisePlan, where each turn ends with a message. It is the
// most in haloTurn.
const turnBytes = 16 << 20

// blockwisePlan deals runs of whole rows of blocks to the lanes in turn, for the first stage.
func blockwisePlan(s kernels.Stage, d division, need rowSet) StagePlan {
	p, tiles := d.tiles(0, autoRows(s), need)
	return d.inTurns(p, s, tiles, d.blockStarts(0, s, tiles), max(8*haloOf(s), cmp.Or(d.turn, turnBytes)/s.In.RowBytes()))
}

// haloTurn returns how many rows of input a turn needs so that reading and computing its halo again costs
// little. It is 0 if a tile of cyclicPlan has as many.
func haloTurn(s kernels.Stage) int {
	rows := min(24*haloOf(s), turnBytes/s.In.RowBytes()) // repeats 4 % of the rows
	if rows <= s.InRows(kernels.Rows{Hi: min(cyclicRows(s), s.Out.Height)}).Len() {
		return 0
	}
	return rows
}

// encodedPlan deals runs of small tiles to the lanes in turn, for a single stage whose lanes read any rows
// and encode their results. Only segments wait for their place, so a run can be long. Several ranks
// would lose more by waiting for the head after each small tile.
func encodedPlan(s kernels.Stage, d division, need rowSet) StagePlan {
	p, tiles := d.tiles(0, rowsFor(s, localBytes), need)
	starts := make([]int, len(tiles)+1)
	for i := range starts {
		starts[i] = i
	}
	return d.inTurns(p, s, tiles, starts, haloTurn(s))
}

// inTurns gives p runs of tiles that begin at starts and read at least the given rows. What is left after
// the last full round is shared equally.
func (d division) inTurns(p StagePlan, s kernels.Stage, tiles []kernels.Rows, starts []int, least int) StagePlan {
	lanes := d.ranks * d.lanes
	turns := []int{0}
	for _, i := range starts {
		if first := turns[len(turns)-1]; i > first && s.InRows(kernels.Rows{Lo: tiles[first].Lo, Hi: tiles[i-1].Hi}).Len() >= least {
			turns = append(turns, i)
		}
	}
	full := (len(turns) - 1) / lanes * lanes
	turns = append(turns[:full], d.shares(turns[full], len(tiles), len(tiles), starts)...)
	for i, end := range turns[1:] {
		p.Runs[i%lanes] = append(p.Runs[i%lanes], union(tiles[turns[i]:end])...)
		p.Ahead = max(p.Ahead, 2*lanes*(end-turns[i])*p.TileRows)
	}
	return p
}

// haloOf returns how many more rows than one a stage reads for a row of its result.
func haloOf(s kernels.Stage) int {
	return s.InRows(kernels.Rows{Lo: s.Out.Height / 2, Hi: s.Out.Height/2 + 1}).Len() - 1
}

// tiles returns a plan without runs, and its tiles. auto is their default height.
func (d division) tiles(stage, auto int, need rowSet) (StagePlan, []kernels.Rows) {
	lanes := d.ranks * d.lanes
	rows := d.rows(stage, min(auto, (max(1, need.len())+lanes-1)/lanes))
	return StagePlan{TileRows: rows, Runs: make([][]kernels.Rows, lanes)}, cut(need, rows)
}

// blockStarts returns the numbers of the tiles whose input begins in another row of INPUT's blocks than
// that of the tile before, and then len(tiles). A run that begins there needs no rows from above.
func (d division) blockStarts(stage int, s kernels.Stage, tiles []kernels.Rows) (starts []int) {
	if stage > 0 || !d.blocks.Any() {
		return nil
	}
	above := math.MinInt
	for i, tile := range tiles {
		if top := d.blocks.Around(s.InRows(tile)).Lo; top > above {
			starts, above = append(starts, i), top
		}
	}
	return append(starts, len(tiles))
}

// shares returns the borders that divide the tiles from first to end-1 among the lanes. A border moves to
// the nearest of starts if that changes a lane's part of all tiles of the stage by at most a sixteenth. So with
// eight rows of blocks a lane, all runs consist of whole ones; with fewer, all lanes still have work, and more
// rows are sent.
func (d division) shares(first, end, all int, starts []int) []int {
	n := d.ranks * d.lanes
	before := make([]float64, n+1) // the weight of the lanes before each border
	for l := range n {
		before[l+1] = before[l] + 1
		if d.weights != nil {
			before[l+1] = before[l] + d.weights[l/d.lanes]
		}
	}
	borders := make([]int, n+1)
	for i := range borders {
		at := first + int(before[i]/before[n]*float64(end-first)+1e-6)
		borders[i] = at
		k, _ := slices.BinarySearch(starts, at)
		limit := (all/n + 15) / 16
		for _, start := range starts[max(0, k-1):min(k+1, len(starts))] {
			if distance := max(start-at, at-start); distance <= limit && all >= 8*n {
				borders[i], limit = start, distance
			}
		}
	}
	return borders
}

// servingWeights returns the shares of the members. The head watches the other hosts, and passes on INPUT and
// OUTPUT for those that cannot read INPUT. The costs are rough, in nanoseconds; idle ranks make up for a
// large error.
func (p *Picture) servingWeights(readers []bool, head, lanes int, inputBytes int64) []float64 {
	const watching = 0.03 // of a lane, for each other member: ssh, progress and pace
	const worked, decoded, encoded, sent, compression = 1.0 / 32, 1, 4, 1, 8
	in := float64(p.stages[0].In.RowBytes()) * float64(p.stages[0].InRows(kernels.Rows{Hi: p.stages[0].Out.Height}).Len())
	out := float64(p.Output.Width) * float64(p.Output.Height) * float64(p.Output.PixelBytes())
	work := worked*float64(p.Work()) + decoded*in
	if _, plain := p.Output.Size(); !plain {
		work, out = work+encoded*out, out/compression
	}
	if p.Packed {
		in *= float64(inputBytes) / (float64(p.Input.Width) * float64(p.Input.Height) * float64(p.Input.PixelBytes()))
	}
	weights := slices.Repeat([]float64{1}, len(readers))
	weights[head] = max(0.5, 1-watching*float64(len(readers)-1)/float64(lanes))
	for _, reads := range readers {
		if !reads {
			weights[head] = max(0.25, weights[head]-sent*(in+out)/work)
		}
	}
	return weights
}
