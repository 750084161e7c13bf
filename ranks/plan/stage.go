package plan

import (
	"slices"

	"halorun/internal/raster/cascade"
	"halorun/internal/rowset"
	"halorun/kernels"
)

// Stage defines which thread computes which rows of a stage's result.
type Stage struct {
	TileRows int `json:"tile_rows"` // tile height; the last tile of a run may be smaller
	// Runs lists the sorted runs of rows of each thread. Thread l of rank r is Runs[r*Threads+l]. A head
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
	// Balanced means that idle threads take over rows (see Judge).
	Balanced bool `json:"balanced"`
	// ChunkRows is about how many rows of the result come from one chunk row of INPUT, or 0.
	ChunkRows int `json:"chunk_rows"`
	// OwnHalos means that members decode the chunk rows of their halos themselves, since links are slow.
	OwnHalos bool `json:"own_halos"`
	// KeepsCalls means that no rank borrows calls of user code, for the same reason.
	KeepsCalls bool `json:"keeps_calls"`
	// RepeatsCalls means that a rank does not get results from others either, but makes those calls again.
	RepeatsCalls bool `json:"repeats_calls"`
	// InTurn means that tiles or chunk rows are dealt to the threads in turn.
	InTurn bool `json:"in_turn"`

	assigned [][]kernels.Rows // Runs before Widen
}

// Widen extends runs that consist of chunk rows by the rows that these need of their neighbours.
func (p *Stage) Widen(shape cascade.Shape) {
	p.assigned, p.Runs = slices.Clone(p.Runs), make([][]kernels.Rows, len(p.Runs))
	for l, runs := range p.assigned {
		p.assigned[l] = rowset.Union(runs)
		for _, run := range p.assigned[l] {
			p.Runs[l] = append(p.Runs[l], shape.MadeFrom(run))
		}
	}
}

// Assigned returns the runs of a thread without the rows that Widen has added.
func (p Stage) Assigned(thread int) []kernels.Rows {
	if p.assigned == nil {
		return p.Runs[thread]
	}
	return p.assigned[thread]
}

// SortedRuns returns the runs of all threads and the held rows, from top to bottom.
func (p Stage) SortedRuns(threads int) []Owned {
	var runs []Owned
	for m, rs := range p.Held {
		for _, run := range rs {
			runs = append(runs, Owned{run, m, true})
		}
	}
	for l, rs := range p.Runs {
		for _, run := range rs {
			runs = append(runs, Owned{run, l / threads, false})
		}
	}
	slices.SortFunc(runs, func(a, b Owned) int { return a.Rows.Lo - b.Rows.Lo })
	return runs
}

// ThreadTile is a tile and the thread that computes it, or HeldThread.
type ThreadTile struct {
	Tile   kernels.Rows
	Thread int
}

// HeldThread is the thread number of tiles that the rank holds from an earlier epoch.
const HeldThread = -1

// TilesInTurn returns the tiles that a rank holds, and then the tiles of its threads: the first tile
// of each thread, then the second of each, and so on. This is the order of completion if all threads
// are equally fast.
func (p Stage) TilesInTurn(rank, count int) []ThreadTile {
	threads := p.ThreadsOf(rank, count)
	of := make([][]kernels.Rows, len(threads))
	for l, runs := range threads {
		of[l] = rowset.Cut(runs, p.TileRows)
	}
	var tiles []ThreadTile
	for _, t := range p.HeldBy(rank) {
		tiles = append(tiles, ThreadTile{t, HeldThread})
	}
	for i, more := 0, true; more; i++ {
		more = false
		for l := range of {
			if i < len(of[l]) {
				tiles = append(tiles, ThreadTile{of[l][i], l})
				more = true
			}
		}
	}
	return tiles
}

// MaxHeight returns the height of the highest tile of the runs.
func (p Stage) MaxHeight(runs []kernels.Rows) int {
	return min(p.TileRows, rowset.Longest(runs))
}

// ThreadsOf returns the runs of a rank by thread.
func (p Stage) ThreadsOf(rank, threads int) [][]kernels.Rows {
	return p.Runs[rank*threads : (rank+1)*threads]
}

// byThread returns for each thread the rows that its rank has after this stage, so that the next stage can
// leave them there. If the stage is over, it returns former.
func (p Stage) byThread(threads int, former [][]kernels.Rows) (all [][]kernels.Rows) {
	if len(rowset.Union(p.Runs...)) == 0 {
		return former
	}
	for m := range len(p.Runs) / threads {
		all = append(all, slices.Repeat([][]kernels.Rows{p.RowsOf(m, threads)}, threads)...)
	}
	return all
}

// sizes returns how many rows each member has after this stage.
func (p Stage) sizes(threads int) (all []float64) {
	for m := range len(p.Runs) / threads {
		all = append(all, float64(p.RowsOf(m, threads).Len()))
	}
	return all
}

// HeldBy returns the rows that a member holds.
func (p Stage) HeldBy(member int) []kernels.Rows {
	if p.Held == nil {
		return nil
	}
	return p.Held[member]
}

// RowsOf returns the rows that a member holds or computes.
func (p Stage) RowsOf(member, threads int) rowset.Set {
	return rowset.Union(slices.Concat(p.ThreadsOf(member, threads)...), p.HeldBy(member))
}

// RunsWithHeld returns by thread the rows that the ranks have after a stage.
func (p Stage) RunsWithHeld(threads int) (all [][]kernels.Rows) {
	for m := range len(p.Runs) / threads {
		if len(p.HeldBy(m)) == 0 {
			all = append(all, p.ThreadsOf(m, threads)...)
			continue
		}
		rows := p.RowsOf(m, threads)
		runs, total, before := make([][]kernels.Rows, threads), rows.Len(), 0
		for _, run := range rowset.Cut(rows, (total+threads-1)/threads) {
			l := before * threads / total
			runs[l], before = append(runs[l], run), before+run.Len()
		}
		all = append(all, runs...)
	}
	return all
}

// Move is a run of finished rows that a member who leaves gives to a rank that stays.
type Move struct {
	kernels.Rows
	From, To int
}

// handOver gives the rows that the leaving ranks hold to the others, in equal shares of tiles.
// whole says that a held run must not be divided.
func (p *Stage) handOver(staying, leaving int, whole bool) {
	for from := staying; from < staying+leaving && p.Held != nil; from++ {
		tiles := p.Held[from]
		if !whole {
			tiles = rowset.Cut(tiles, p.TileRows)
		}
		p.Held[from] = nil
		for i, tile := range tiles {
			to := i * staying / len(tiles)
			p.Moves, p.Held[to] = append(p.Moves, Move{tile, from, to}), append(p.Held[to], tile)
		}
	}
	for _, held := range p.Held {
		slices.SortFunc(held, func(a, b kernels.Rows) int { return a.Lo - b.Lo })
	}
}

// Computes reports whether a member has any runs.
func (p Stage) Computes(member, threads int) bool {
	return len(rowset.Union(p.ThreadsOf(member, threads)...)) > 0
}

// Owned is a run of rows, such as a tile, and the rank that has or computes it.
type Owned struct {
	Rows kernels.Rows
	Rank int
	Held bool // the rank has it from an earlier epoch
}
