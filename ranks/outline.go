package ranks

import (
	"slices"

	"halorun/internal/recipe"
	"halorun/kernels"
	"halorun/ranks/plan"
	"halorun/ranks/sink"
)

// Outline is a summary of a plan for users.
type Outline struct {
	Lanes  int            `json:"lanes"` // per rank
	Stages []StageOutline `json:"stages"`
	// Sections is the number of ranges of columns, if the picture has them. The rows of each one then count.
	Sections int `json:"sections,omitempty"`
	// EmptyRows is the number of rows that no rank computes, because they are empty space.
	EmptyRows int `json:"empty_rows,omitempty"`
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
	planned, o := p, Outline{Lanes: j.lanes(), EmptyRows: known.Output.Empty}
	if p.Sections != nil {
		planned, known.Plane, known.Regions = p.Sections.Tall, plan.AllPlanes, p.Sections.Tall.Orders
		known.Output.Done = p.Sections.Numbers(known.Output.Done)
		o.Sections = p.Sections.Shape.Sections()
	}
	plan := plan.Decide(j.forPlanner(planned, known, hosts > 1))
	ops := p.StageOps()
	for i, s := range plan.Stages[p.First : p.LastStage()+1] {
		stage := StageOutline{Ops: ops[p.First+i], TileRows: s.TileRows}
		for rank := range n {
			stage.Ranks = append(stage.Ranks, shareOf(p, slices.Concat(s.LanesOf(rank, plan.Lanes)...), s.TileRows))
		}
		o.Stages = append(o.Stages, stage)
	}
	return o
}

// shareOf returns the summary of one rank's runs.
func shareOf(p *recipe.Picture, runs []kernels.Rows, tileRows int) (s Share) {
	add := func(rows kernels.Rows) {
		if s.Rows == 0 {
			s.Lo = rows.Lo
		}
		s = Share{min(s.Lo, rows.Lo), max(s.Hi, rows.Hi), s.Rows + rows.Len(), s.Tiles + (rows.Len()+tileRows-1)/tileRows}
	}
	for _, run := range runs {
		if p.Sections == nil {
			add(run)
			continue
		}
		for _, rows := range p.Sections.Regions(run) {
			add(rows)
		}
	}
	return s
}
