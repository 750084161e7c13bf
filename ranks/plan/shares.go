package plan

import (
	"cmp"
	"math"
	"slices"

	"halorun/internal/rowset"
	"halorun/internal/tilesize"
	"halorun/kernels"
)

// This file divides the rows of one stage among the threads.

// contiguousPlan gives each thread its share. A thread continues its former runs as far as its share goes, so
// new threads get the far ends of the longest runs.
func contiguousPlan(stage int, s kernels.Stage, j Job, need rowset.Set, former [][]kernels.Rows) Stage {
	threads := j.Ranks * j.Threads
	p, tiles := j.tiles(stage, tilesize.Rows(s), need)
	all := max(len(tiles), s.Out.Height/p.TileRows)
	if s.Measures() { // most work is decoding, which is shared by whole chunk rows anyway, so borders may move further
		all *= 4
	}
	starts := j.chunkStarts(stage, s, tiles)
	if j.sharesChunkRows(len(starts) - 1) {
		tiles, starts = joined(tiles, starts), nil
	} else if starts != nil && j.Output.ChunkHeight == 0 { // a new plan decodes again, but the fragments of a pyramid stay
		former = nil
	}
	borders, taken := j.shares(0, len(tiles), all, starts), make([]bool, len(tiles))
	wants := func(l int) bool { return len(p.Runs[l]) < borders[l+1]-borders[l] }
	take := func(l, from, end int) int {
		for ; from < len(tiles) && tiles[from].Lo < end && wants(l); from++ {
			if !taken[from] {
				taken[from], p.Runs[l] = true, append(p.Runs[l], tiles[from])
			}
		}
		return from
	}
	after := slices.Repeat([]int{len(tiles)}, threads) // the tile after each thread's former runs
	for l, runs := range former[:min(len(former), threads)] {
		for _, run := range runs {
			first, _ := slices.BinarySearchFunc(tiles, run.Lo, func(t kernels.Rows, lo int) int { return t.Lo - lo })
			after[l] = take(l, first, run.Hi)
		}
	}

	// Threads that want more take the free tiles after their last run. A new run would need more halos.
	for l, i := range after {
		for i < len(tiles) && !taken[i] && wants(l) {
			i = take(l, i, tiles[i].Hi)
		}
	}

	next := 0
	for l := range p.Runs {
		next = take(l, next, s.Out.Height)
		p.Runs[l] = rowset.Union(p.Runs[l])
	}
	return p
}

// sharesChunkRows reports whether threads get only whole chunk rows, of so many. Decoded rows would take longer on a link than a
// thread loses by that. Threads then continue their runs, since their hosts have the bytes.
func (j Job) sharesChunkRows(chunkRows int) bool {
	const least = 3 // for each thread
	return j.Spread && chunkRows > 0 && (chunkRows >= least*j.Ranks*j.Threads || j.Link > 0)
}

// joined joins the tiles from each of starts to the next one, except across gaps.
func joined(tiles []kernels.Rows, starts []int) (all []kernels.Rows) {
	for i, end := range starts[1:] {
		all = append(all, rowset.Union(tiles[starts[i]:end])...)
	}
	return all
}

// cyclicRows is the default tile height of cyclicPlan. Each tile computes and receives its halo again, so a
// tile should be several times as high as its halo.
func cyclicRows(s kernels.Stage) int {
	if s.Measures() { // each tile divides the objects at its borders
		return max(tilesize.Rows(s), 32)
	}
	return max(tilesize.Rows(s), 4*tilesize.Halo(s))
}

// cyclicPlan deals tiles to the threads in turn.
func cyclicPlan(stage int, s kernels.Stage, j Job, need rowset.Set) Stage {
	p, tiles := j.tiles(stage, j.turnRows(stage, s), need)
	if j.decodesAlone(stage) {
		j.Weights = j.Input.Turns
	}
	if j.Link > 0 { // the request for a tile that is due would wait behind rows
		p.Ahead = leastTurnShare * j.Ranks * j.Threads * p.TileRows
	}
	dealt := make([]int, j.Ranks)
	for rank := range turns(j.rankWeights()) {
		if len(tiles) == 0 {
			break
		}
		l := rank*j.Threads + dealt[rank]%j.Threads
		p.Runs[l], tiles = append(p.Runs[l], tiles[0]), tiles[1:]
		dealt[rank]++
	}
	return p
}

// turnRows returns the default tile height of cyclicPlan. A head that decodes for others must send
// each halo again, so tiles are higher, as far as a round of them fits into its memory. The threads begin
// their tiles one after the other, so on average half of each tile is still there.
func (j Job) turnRows(stage int, s kernels.Stage) int {
	const leastTurns = 8 // of a thread, so that all end together
	keepsTurns := stage < len(j.Stages)-1 && j.Output.Sequential
	if !j.decodesAlone(stage) || keepsTurns {
		return cyclicRows(s)
	}
	threads := j.Ranks * j.Threads
	fitting := j.Input.AheadBytes/(threads/2+1)/s.In.RowBytes() - tilesize.Halo(s)
	rows := min(haloTurn(s), fitting) * min(s.Out.Height, s.In.Height) / s.In.Height
	return max(cyclicRows(s), min(rows, s.Out.Height/(leastTurns*threads)))
}

// turnBytes is the least input of a thread's turn in chunkwisePlan, where each turn ends with a message. It is the
// most in haloTurn.
const turnBytes = 16 << 20

// chunkwisePlan deals runs of whole chunk rows to the threads in turn, for the first stage.
func chunkwisePlan(s kernels.Stage, j Job, need rowset.Set) Stage {
	p, tiles := j.tiles(0, tilesize.Rows(s), need)
	return j.inTurns(p, s, tiles, j.chunkStarts(0, s, tiles), max(8*tilesize.Halo(s), cmp.Or(j.Turn, turnBytes)/s.In.RowBytes()))
}

// haloTurn returns how many rows of input a turn needs so that reading and computing its halo again costs
// little. It is 0 if a tile of cyclicPlan has as many.
func haloTurn(s kernels.Stage) int {
	rows := min(24*tilesize.Halo(s), turnBytes/s.In.RowBytes()) // repeats 4 % of the rows
	if rows <= s.InRows(kernels.Rows{Hi: min(cyclicRows(s), s.Out.Height)}).Len() {
		return 0
	}
	return rows
}

// encodedPlan deals runs of small tiles to the threads in turn, for a single stage whose threads read any rows
// and encode their results. Only segments wait for their place, so a run can be long. Several ranks
// would lose more by waiting for the head after each small tile.
func encodedPlan(s kernels.Stage, j Job, need rowset.Set) Stage {
	p, tiles := j.tiles(0, tilesize.RowsFor(s, tilesize.LocalBytes), need)
	starts := make([]int, len(tiles)+1)
	for i := range starts {
		starts[i] = i
	}
	return j.inTurns(p, s, tiles, starts, haloTurn(s))
}

// inTurns gives p runs of tiles that begin at starts and read at least the given rows. What is left after
// the last full round is shared equally.
func (j Job) inTurns(p Stage, s kernels.Stage, tiles []kernels.Rows, starts []int, least int) Stage {
	threads := j.Ranks * j.Threads
	borders := []int{0}
	for _, i := range starts {
		if first := borders[len(borders)-1]; i > first && s.InRows(kernels.Rows{Lo: tiles[first].Lo, Hi: tiles[i-1].Hi}).Len() >= least {
			borders = append(borders, i)
		}
	}
	give := func(thread, first, end int) {
		p.Runs[thread] = append(p.Runs[thread], rowset.Union(tiles[first:end])...)
		p.Ahead = max(p.Ahead, 2*threads*(end-first)*p.TileRows)
	}

	var weights []float64
	for _, weight := range j.rankWeights() {
		weights = append(weights, slices.Repeat([]float64{weight}, j.Threads)...)
	}
	borders = borders[:(len(borders)-1)/threads*threads+1]
	for thread := range turns(weights) {
		if len(borders) == 1 {
			break
		}
		give(thread, borders[0], borders[1])
		borders = borders[1:]
	}
	rest := j.shares(borders[0], len(tiles), len(tiles), starts)
	for thread := range threads {
		give(thread, rest[thread], rest[thread+1])
	}
	return p
}

// tiles returns a plan without runs, and its tiles. auto is their default height.
func (j Job) tiles(stage, auto int, need rowset.Set) (Stage, []kernels.Rows) {
	threads := j.Ranks * j.Threads
	rows := j.rows(stage, min(auto, (max(1, need.Len())+threads-1)/threads))
	return Stage{TileRows: rows, Runs: make([][]kernels.Rows, threads)}, rowset.Cut(need, rows)
}

// chunkStarts returns the numbers of the tiles whose input begins in another chunk row of INPUT than
// that of the tile before, and then len(tiles). A run that begins there needs at most a halo from above.
func (j Job) chunkStarts(stage int, s kernels.Stage, tiles []kernels.Rows) (starts []int) {
	if stage > 0 || !j.Input.Chunks.Any() {
		return nil
	}
	above := math.MinInt
	for i, tile := range tiles {
		// If a run began after a high tile, all rows of that tile would be sent. So its halo does
		// not count here; Plan.Decoders leaves that to the run above.
		need := s.InRows(tile)
		if need.Len()*haloPart > j.Input.Chunks.Height {
			need.Lo += need.Len() / (haloPart + 1)
		}
		if top := j.Input.Chunks.Around(need).Lo; top > above {
			starts, above = append(starts, i), top
		}
	}
	return append(starts, len(tiles))
}

// shares returns the borders that divide the tiles from first to end-1 among the threads. A border moves to
// the nearest of starts if that changes a thread's part of all tiles of the stage by at most a sixteenth. So with
// eight chunk rows a thread, all runs consist of whole ones; with fewer, all threads still have work, and more
// rows are sent.
func (j Job) shares(first, end, all int, starts []int) []int {
	n, weights := j.Ranks*j.Threads, j.weightsBefore()
	before := make([]float64, end-first+1)
	for i := range before {
		before[i] = float64(i)
	}
	limits := newLimits(before, weights)
	leeway := (all/n + 4) / 16 // rounded up only if little is missing, since both borders may move

	borders, taken := []int{first}, 0
	for thread := range n {
		// Rounding down gives a spare tile to the last thread, whose last tile may be short.
		want := int(weights[thread+1]/weights[n]*float64(end-first) + 1e-6)
		taken = limits.clamp(thread, taken, want)
		border := nearestWithin(starts, first+taken, leeway)
		borders = append(borders, max(border, borders[thread]))
	}
	return borders
}

// nearestWithin returns the one of starts that is nearest to a tile, or the tile if none is within the limit.
func nearestWithin(starts []int, tile, limit int) int {
	nearest := tile
	k, _ := slices.BinarySearch(starts, tile)
	for _, start := range starts[max(0, k-1):min(k+1, len(starts))] {
		if distance := max(start-tile, tile-start); distance <= limit {
			nearest, limit = start, distance
		}
	}
	return nearest
}

// rankWeights returns the weights of the ranks. Not all are 0.
func (j Job) rankWeights() []float64 {
	if j.Weights == nil || slices.Max(j.Weights[:j.Ranks]) == 0 {
		return slices.Repeat([]float64{1}, j.Ranks)
	}
	return j.Weights[:j.Ranks]
}

// weightsBefore returns the weight of the threads before each thread, and then that of all.
func (j Job) weightsBefore() []float64 {
	weights, before := j.rankWeights(), make([]float64, j.Ranks*j.Threads+1)
	for l := range len(before) - 1 {
		before[l+1] = before[l] + weights[l/j.Threads]
	}
	return before
}

// pyramidPlan is the plan of the last stage for an OUTPUT in chunks. Threads get whole chunk rows.
func pyramidPlan(stage int, s kernels.Stage, j Job, need rowset.Set, former [][]kernels.Rows, inTurn bool) (p Stage) {
	tileRows := min(j.rows(stage, tilesize.Rows(s)), j.Output.ChunkHeight)
	j.TileRows, j.Shrink = j.Output.ChunkHeight, 0
	if inTurn {
		p = cyclicPlan(stage, s, j, need)
	} else {
		p = contiguousPlan(stage, s, j, need, former)
	}
	p.TileRows = tileRows
	return p
}
