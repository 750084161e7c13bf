package plan

import (
	"halorun/internal/codec/pyramid"
	"halorun/internal/raster/cascade"
	"halorun/internal/rowset"
	"halorun/kernels"
)

// Step is a tile that a lane computes.
type Step struct {
	Tile    kernels.Rows
	Counted kernels.Rows // as its work; each row of the result is counted once
	Ends    bool         // nothing is lost if the lane stops after it
}

// TilesOf returns the tiles of some steps.
func TilesOf(steps []Step) []kernels.Rows {
	tiles := make([]kernels.Rows, len(steps))
	for i, s := range steps {
		tiles[i] = s.Tile
	}
	return tiles
}

// StepsOf returns the tiles of a lane from top to bottom.
func (p Stage) StepsOf(lane int) (steps []Step) {
	if p.steps != nil {
		return p.steps[lane]
	}
	for _, tile := range rowset.Cut(p.Runs[lane], p.TileRows) {
		steps = append(steps, Step{tile, tile, true})
	}
	return steps
}

// RowsToCount returns how many rows count as work of a lane.
func (p Stage) RowsToCount(lane int) (n int) {
	for _, s := range p.StepsOf(lane) {
		n += s.Counted.Len()
	}
	return n
}

// Widened reports whether Widen was called. The work of several tiles is then lost together.
func (p Stage) Widened() bool { return p.steps != nil }

// Widen extends runs that consist of chunk rows by the rows that these need of their neighbours. Afterwards, StepsOf knows
// only the lanes of member.
func (p *Stage) Widen(member, lanes int, shape cascade.Shape) {
	runs := p.Runs
	p.Runs, p.steps = make([][]kernels.Rows, len(runs)), make([][]Step, len(runs))
	for l := range runs {
		for _, run := range rowset.Union(runs[l]) {
			steps := StepsIn(run, p.TileRows, shape)
			p.Runs[l] = append(p.Runs[l], kernels.Rows{Lo: steps[0].Tile.Lo, Hi: steps[len(steps)-1].Tile.Hi})
			if l/lanes == member {
				p.steps[l] = append(p.steps[l], steps...)
			}
		}
	}
}

// StepsIn cuts a run of whole chunk rows into tiles. The last tile of each ends with the last row that it needs.
func StepsIn(run kernels.Rows, tileRows int, shape cascade.Shape) (steps []Step) {
	height := shape.Chunk.Height
	needs := func(row int) pyramid.Span { return shape.Needs(shape.InSection(0, row)) }
	next, counted := needs(run.Lo/height).Lo, run.Lo
	for _, chunkRow := range rowset.Cut(rowset.Set{run}, height) {
		end := needs(chunkRow.Lo / height).Hi
		for _, tile := range rowset.Cut(rowset.Set{{Lo: next, Hi: end}}, tileRows) {
			steps = append(steps, Step{tile, kernels.Rows{Lo: counted, Hi: min(tile.Hi, chunkRow.Hi)}, tile.Hi == end})
			counted = steps[len(steps)-1].Counted.Hi
		}
		next = end
	}
	steps[len(steps)-1].Counted.Hi = run.Hi // a last chunk row of one row has no tile of its own
	return steps
}
