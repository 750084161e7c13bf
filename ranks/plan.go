package ranks

import (
	"cmp"
	"slices"

	"halorun/comm"
	"halorun/internal/raster"
	"halorun/internal/raster/bands"
	"halorun/internal/raster/cascade"
	"halorun/kernels"
)

// Plan defines the work of all members in an epoch. The head decides it, and all members follow it.
type Plan struct {
	Readers []bool      `json:"readers"` // by member: reads its rows of INPUT itself
	Writers []bool      `json:"writers"` // by member: writes its rows of OUTPUT itself
	Lanes   int         `json:"lanes"`   // per rank
	Stages  []StagePlan `json:"stages"`
	// Fetchers are the Readers that get the compressed bytes of INPUT from the head.
	Fetchers []int `json:"fetchers"`
	// InParts means that ranks keep their segments of OUTPUT until all are encoded (parts.go).
	InParts bool `json:"in_parts"`
	// Shared lists the parts of OUTPUT that only the head writes, although they contain bytes of
	// ranks that write themselves.
	Shared raster.Extents `json:"shared"`
	// Done lists the rows that are already in OUTPUT.
	Done []kernels.Rows `json:"done"`
	// Complete means that all rows are in OUTPUT, so there is nothing to compute.
	Complete bool `json:"complete"`
	// Todo is what is left of an OUTPUT in blocks; nil once it is written. Done and Complete then only tell of the
	// rows of level 0 that have been encoded.
	Todo cascade.Todo `json:"todo"`
	// ForTable is the number of stages that the table of objects needs, or 0 if none is left to write.
	ForTable int `json:"for_table,omitempty"`
}

// needs reports whether ranks must have the result of a stage.
func (p Plan) needs(stage int) bool { return !p.Complete || stage < p.ForTable }

// StagePlan defines which lane computes which rows of a stage's result.
type StagePlan struct {
	TileRows int `json:"tile_rows"` // tile height; the last tile of a run may be smaller
	// Runs lists the sorted runs of rows of each lane. Lane l of rank r is Runs[r*Lanes+l]. A head
	// that does not compute has no runs.
	Runs [][]kernels.Rows `json:"runs"`
	// Held lists by member the rows that it has from an earlier epoch; nil if there are none. Runs
	// and Held together contain each row of the result once, except the rows of the last stage that
	// are in OUTPUT.
	Held [][]kernels.Rows `json:"held"`
	// Moves lists the rows in Held that their member must first get from one that leaves.
	Moves []Move `json:"moves"`
	// Ahead is by how many rows a tile may be early when an OUTPUT that is written in order takes it.
	Ahead int `json:"ahead"`
	// Balanced means that idle ranks take over rows (balance.go).
	Balanced bool `json:"balanced"`
	// BlockRows is about how many rows of the result come from one row of INPUT's blocks, or 0.
	BlockRows int `json:"block_rows"`
	// InTurn means that the bands of an OUTPUT in blocks are dealt to the lanes in turn.
	InTurn bool `json:"in_turn"`

	steps [][]step // by lane, if followPlan has extended the runs
}

// tileBytes is the default size of a tile's result: large enough for fast writes and messages,
// small enough to stay in the cache until it is written.
const tileBytes = 1 << 20

// division holds the parameters for dividing the work.
type division struct {
	ranks, lanes     int
	leaving          int                 // members after the ranks that hand over their rows
	tileRows         int                 // 0: automatic
	shrink           int                 // number of times to halve the tile height
	first            int                 // first stage to compute
	forTable         int                 // as in Plan
	segment          int                 // rows per segment of OUTPUT, or 0
	band             int                 // rows of a block if OUTPUT is in blocks, or 0
	limit            func(stage int) int // largest tile height that fits into memory
	blocks           bands.Grid          // of INPUT
	turn             int                 // replaces turnBytes
	weights          []float64           // by member: the size of its share; nil if all are equal
	spread, inParts  bool                // there are several hosts; as in Plan
	sequentialInput  bool                // INPUT is decoded from top to bottom
	sequentialOutput bool                // OUTPUT is written from top to bottom
}

// division returns the parameters for a world of the given size. encoder is that of OUTPUT, or nil.
// direct reports whether rows of OUTPUT can be written in any order.
func (j Job) division(p *Picture, size int, encoder raster.Encoder, direct, spread bool) division {
	inParts := (spread && p.Direct || j.uploads(p)) && encoder != nil && j.Output.FD == 0 && raster.Named(j.Format).Writes.Parts
	band := 0
	if p.Output.InBlocks() {
		band, direct = p.Output.Blocks().Block.Height, true
	}
	return division{
		spread: spread, inParts: inParts, band: band,
		first: p.first, ranks: j.ranks(size) - j.Leaving, leaving: j.Leaving, lanes: j.lanes(), tileRows: j.TileRows, shrink: j.Shrink,
		segment: segmentRows(encoder), blocks: p.Blocks, sequentialInput: !p.Direct, sequentialOutput: !direct && !inParts,
		limit: func(stage int) int {
			return j.mostTileRows(p, p.stages[stage], encoder != nil && stage == len(p.stages)-1, size)
		},
	}
}

// rows returns the tile height of a stage. auto is the default.
func (d division) rows(stage, auto int) int {
	rows := d.tileRows
	if rows == 0 {
		rows = min(auto, d.limit(stage))
	}
	rows = max(1, rows>>min(d.shrink, 30))
	if d.segment > 0 {
		rows = max(1, rows/d.segment) * d.segment
	}
	return rows
}

// decide makes the plan for the given stages. There are as many members as readers and writers.
//
// If rows can be read and written in any order, each lane gets one contiguous band, which needs the
// fewest halo rows. If INPUT or OUTPUT is sequential, tiles are dealt to the lanes cyclically.
// Otherwise some lanes would wait until half of the picture is decoded or written. In both cases
// runs begin where rows of INPUT's blocks do.
func decide(stages []kernels.Stage, readers, writers []bool, prior progress, d division) Plan {
	p := Plan{Readers: readers, Writers: writers, Lanes: d.lanes, Done: prior.done, InParts: d.inParts, ForTable: d.forTable}
	last := len(stages) - 1
	inTurn := func(i int) bool {
		switch {
		case d.ranks*d.lanes == 1:
			return false // a single lane works from top to bottom in any case
		case stages[i].Grid() != nil:
			return false // see Picture.aroundGrid
		case i == d.first && d.sequentialInput:
			return true
		case i == last-1 && !stages[last].Computes() && d.segment > 0:
			return d.sequentialOutput // the last stage only encodes the rows of this one
		}
		return i == last && d.sequentialOutput
	}
	all := rowSet{{Hi: stages[last].Out.Height}}
	p.Complete = all.without(prior.done).len() == 0
	for i, s := range stages {
		need := rowSet{{Hi: s.Out.Height}}
		if i == last {
			need = need.without(prior.done)
		}
		if !p.needs(i) || i < d.first {
			need = nil
		}
		var held, former [][]kernels.Rows
		if prior.held != nil {
			former = prior.runs[i]
			held, need = assign(prior.held[i], need)
		}
		g := s.Grid()
		balanced := (d.spread || g != nil) && d.ranks > 1 && d.leaving == 0 && !inTurn(i) && p.needs(i) && !stages[0].Forgets()
		if i > d.first && g == nil && !inTurn(i-1) && s.Rearrange == nil && s.In.Height == s.Out.Height {
			former = p.Stages[i-1].byLane(d.lanes, former)
		}
		inBlocks := i == last && d.band > 0
		if i > 0 && !inBlocks && !s.Computes() && stages[i-1].Grid() == nil && held == nil && p.Stages[i-1].Held == nil && len(prior.done) == 0 {
			same := p.Stages[i-1] // nothing to compute, so rows stay on their ranks
			same.TileRows, same.Balanced = d.rows(i, autoRows(s)), balanced
			p.Stages = append(p.Stages, same)
			continue
		}
		switch {
		case g != nil:
			p.Stages = append(p.Stages, gridPlan(i, s, d, need, former))
		case inBlocks:
			p.Stages = append(p.Stages, pyramidPlan(i, s, d, need, former, inTurn(i)))
		case inTurn(i) && i == 0 && d.blocks.Any():
			p.Stages = append(p.Stages, blockwisePlan(s, d, need))
		case inTurn(i) && last == 0 && d.segment > 0 && !d.sequentialInput && d.ranks == 1 && haloTurn(s) > 0:
			p.Stages = append(p.Stages, encodedPlan(s, d, need))
		case inTurn(i):
			p.Stages = append(p.Stages, cyclicPlan(i, s, d, need))
		default:
			p.Stages = append(p.Stages, bandedPlan(i, s, d, need, former))
		}
		plan := &p.Stages[i]
		plan.Runs = append(plan.Runs, make([][]kernels.Rows, len(readers)*d.lanes-len(plan.Runs))...)
		plan.Held, plan.Balanced = held, balanced
		if i == 0 {
			plan.BlockRows = d.blocks.Height * s.Out.Height / max(1, s.InRows(kernels.Rows{Hi: s.Out.Height}).Len())
		}
		if inBlocks {
			plan.BlockRows = max(plan.BlockRows, d.band)
		}
		plan.handOver(d.ranks, d.leaving)
	}
	return p
}

// assign selects one member for each needed row that members claim to have, and returns the
// remaining rows as lacking. It never joins parts of two claims.
func assign(claims [][]kernels.Rows, need rowSet) (held [][]kernels.Rows, lacking rowSet) {
	var all []owned
	for m, rows := range claims {
		for _, r := range rows {
			all = append(all, owned{r, m, true})
		}
	}
	if len(all) == 0 {
		return nil, need
	}
	slices.SortFunc(all, func(a, b owned) int { return cmp.Or(a.tile.Lo-b.tile.Lo, b.tile.Hi-a.tile.Hi) })
	held = make([][]kernels.Rows, len(claims))
	taken := 0
	for _, c := range all {
		for _, part := range need.within(kernels.Rows{Lo: max(c.tile.Lo, taken), Hi: c.tile.Hi}) {
			held[c.rank] = append(held[c.rank], part)
			taken = part.Hi
		}
	}
	return held, need.without(union(held...))
}

// localBytes replaces tileBytes if the result stays on the rank. Smaller tiles fit into a faster
// cache.
const localBytes = 256 << 10

func autoRows(s kernels.Stage) int {
	if s.Global() != nil {
		return rowsFor(s, localBytes)
	}
	return rowsFor(s, tileBytes)
}

// rowsFor returns the height of a tile with about the given bytes.
func rowsFor(s kernels.Stage, bytes int) int {
	// Large filters share work between the rows of a tile, so they need several even if rows are long.
	const smallHalo, enough = 6, 32
	least := 1
	if halo := haloOf(s); halo > smallHalo {
		least = min(2*halo, enough)
	}
	if s.Labels() { // if tiles are dealt in turn, the first and last row of each one travel
		least = enough
	}
	return max(least, bytes/s.Out.RowBytes())
}

// sortedRuns returns the runs of all lanes and the held rows, from top to bottom.
func (p StagePlan) sortedRuns(lanes int) []owned {
	var runs []owned
	for m, rs := range p.Held {
		for _, run := range rs {
			runs = append(runs, owned{run, m, true})
		}
	}
	for l, rs := range p.Runs {
		for _, run := range rs {
			runs = append(runs, owned{run, l / lanes, false})
		}
	}
	slices.SortFunc(runs, func(a, b owned) int { return a.tile.Lo - b.tile.Lo })
	return runs
}

// sortedTiles returns the tiles of several lanes from top to bottom.
func (p StagePlan) sortedTiles(lanes [][]kernels.Rows) []kernels.Rows {
	var tiles []kernels.Rows
	for _, runs := range lanes {
		tiles = append(tiles, cut(runs, p.TileRows)...)
	}
	slices.SortFunc(tiles, func(a, b kernels.Rows) int { return a.Lo - b.Lo })
	return tiles
}

// laneTile is a tile and the lane that computes it, or heldLane.
type laneTile struct {
	tile kernels.Rows
	lane int
}

// heldLane is the lane number of tiles that the rank holds from an earlier epoch.
const heldLane = -1

// tilesInTurn returns the tiles that a rank holds, and then the tiles of its lanes: the first tile
// of each lane, then the second of each, and so on. This is the order of completion if all lanes
// are equally fast.
func (p StagePlan) tilesInTurn(rank, count int) []laneTile {
	lanes := p.lanesOf(rank, count)
	of := make([][]kernels.Rows, len(lanes))
	for l, runs := range lanes {
		of[l] = p.sortedTiles([][]kernels.Rows{runs})
	}
	var tiles []laneTile
	for _, t := range p.heldBy(rank) {
		tiles = append(tiles, laneTile{t, heldLane})
	}
	for i, more := 0, true; more; i++ {
		more = false
		for l := range of {
			if i < len(of[l]) {
				tiles = append(tiles, laneTile{of[l][i], l})
				more = true
			}
		}
	}
	return tiles
}

// maxHeight returns the height of the highest tile of the runs.
func (p StagePlan) maxHeight(runs []kernels.Rows) int {
	h := 0
	for _, run := range runs {
		h = max(h, min(p.TileRows, run.Len()))
	}
	return h
}

// lanesOf returns the runs of a rank by lane.
func (p StagePlan) lanesOf(rank, lanes int) [][]kernels.Rows {
	return p.Runs[rank*lanes : (rank+1)*lanes]
}

// step is a tile that a lane computes.
type step struct {
	tile    kernels.Rows
	counted kernels.Rows // as its work; each row of the result is counted once
	ends    bool         // nothing is lost if the lane stops after it
}

// stepsOf returns the tiles of a lane from top to bottom.
func (p StagePlan) stepsOf(lane int) (steps []step) {
	if p.steps != nil {
		return p.steps[lane]
	}
	for _, tile := range p.sortedTiles(p.Runs[lane : lane+1]) {
		steps = append(steps, step{tile, tile, true})
	}
	return steps
}

// rowsToCount returns how many rows count as work of a rank.
func (p StagePlan) rowsToCount(rank, lanes int) (n int) {
	for lane := range lanes {
		for _, s := range p.stepsOf(rank*lanes + lane) {
			n += s.counted.Len()
		}
	}
	return n
}

// byLane returns for each lane the rows that its rank has after this stage, so that the next stage can
// leave them there. If the stage is over, it returns former.
func (p StagePlan) byLane(lanes int, former [][]kernels.Rows) (all [][]kernels.Rows) {
	if len(union(p.Runs...)) == 0 {
		return former
	}
	for m := range len(p.Runs) / lanes {
		all = append(all, slices.Repeat([][]kernels.Rows{p.rowsOf(m, lanes)}, lanes)...)
	}
	return all
}

// heldBy returns the rows that a member holds.
func (p StagePlan) heldBy(member int) []kernels.Rows {
	if p.Held == nil {
		return nil
	}
	return p.Held[member]
}

// rowsOf returns the rows that a member holds or computes.
func (p StagePlan) rowsOf(member, lanes int) rowSet {
	return union(slices.Concat(p.lanesOf(member, lanes)...), p.heldBy(member))
}

// placements returns the rank of every run, in the form that package comm needs.
func (p StagePlan) placements(lanes, rowBytes int) []comm.Placed {
	var have []comm.Placed
	for _, run := range p.sortedRuns(lanes) {
		have = append(have, comm.Placed{Rank: run.rank, Rect: rect(run.tile, rowBytes)})
	}
	return have
}

func rect(r kernels.Rows, rowBytes int) comm.Rect {
	return comm.Rect{Y0: int64(r.Lo), Y1: int64(r.Hi), X1: int64(rowBytes)}
}
