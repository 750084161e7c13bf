package ranks

import (
	"slices"

	"halorun/internal/recipe"
	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/plan"
	"halorun/ranks/sink"
)

// Outline is a summary of a plan for users.
type Outline struct {
	Lanes  int            `json:"lanes"` // per rank
	Stages []StageOutline `json:"stages"`
}

// StageOutline is the summary of one stage that ranks compute.
type StageOutline struct {
	Ops      []string `json:"ops"`       // normalised; empty if the stage only copies
	TileRows int      `json:"tile_rows"` // tile height; the last tile of a run may be smaller
	Ranks    []Share  `json:"ranks"`     // by rank
}

// Share is a rank's part of a stage: tiles between the rows Lo and Hi-1. If tiles are dealt
// cyclically, tiles of other ranks lie between them.
type Share struct {
	Lo    int `json:"lo"`
	Hi    int `json:"hi"`
	Rows  int `json:"rows"`
	Tiles int `json:"tiles"`
}

// Outline returns a summary of the plan that the head would decide for j. An unset j.Ranks means
// one rank. It assumes that all hosts can open the files. The plan depends on whether Output is a
// stream (its FD is set).
func (j Job) Outline(p *recipe.Picture, hosts int) Outline {
	n := max(1, j.Ranks)
	known := plan.Job{Input: plan.Input{Readers: make([]bool, n)}, Output: sink.Demands(j.forSink(p), hosts > 1)}
	plan := plan.Decide(j.forPlanner(p, known, hosts > 1))
	o := Outline{Lanes: plan.Lanes}
	ops := p.StageOps()
	for i, s := range plan.Stages[p.First : p.LastStage()+1] {
		stage := StageOutline{Ops: ops[p.First+i], TileRows: s.TileRows}
		for rank := range n {
			stage.Ranks = append(stage.Ranks, shareOf(s.LanesOf(rank, plan.Lanes), s.TileRows))
		}
		o.Stages = append(o.Stages, stage)
	}
	return o
}

// shareOf returns the summary of one rank's lanes.
func shareOf(lanes [][]kernels.Rows, tileRows int) Share {
	tiles := rowset.Cut(slices.Concat(lanes...), tileRows)
	slices.SortFunc(tiles, func(a, b kernels.Rows) int { return a.Lo - b.Lo })
	if len(tiles) == 0 {
		return Share{}
	}
	s := Share{Lo: tiles[0].Lo, Hi: tiles[len(tiles)-1].Hi, Tiles: len(tiles)}
	for _, t := range tiles {
		s.Rows += t.Len()
	}
	return s
}
