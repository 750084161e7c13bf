package ranks

import (
	"slices"

	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/kernels"
	"halorun/ranks/plan"
	"halorun/ranks/sink"
)

// Outline is a summary of a plan for users.
type Outline struct {
	Threads int            `json:"lanes"` // per rank
	Stages  []StageOutline `json:"stages"`
	// Sections is the number of ranges of columns, if the image has them. The rows of each one then count.
	Sections int `json:"sections,omitempty"`
	// EmptyRows is the number of rows that no rank computes, because they are empty space.
	EmptyRows int `json:"empty_rows,omitempty"`
	// Page is not 0 if ranks share the planes or volumes of a stack one after the other. Stages are then those of the
	// one that begins with this page of INPUT.
	Page int `json:"page,omitempty"`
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
	// Planes and Columns have the first one that its tasks touch, and the one after the last. The planes of a volume
	// count along z.
	Planes  [2]int `json:"planes,omitzero"`
	Columns [2]int `json:"columns,omitzero"`
	Pixels  int64  `json:"pixels"`
}

// Outline returns a summary of the plan that the head would decide for j. An unset j.Ranks means
// one rank. It assumes that all hosts can open the files. The plan depends on whether Output is a
// stream (its FD is set).
func (j Job) Outline(p *recipe.Image, hosts int) Outline {
	n := max(1, j.Ranks)
	known := plan.Job{Input: plan.Input{Readers: make([]bool, n)}, Output: sink.Demands(j.forSink(p), n, hosts > 1)}
	part := compute.NewLayout(p).Next(j.state(known.Output, n))
	o := Outline{Threads: j.threads(), Sections: sectionsOf(p), EmptyRows: known.Output.Empty, Page: part.Page}
	known.ForTable = part.Image.TableStages()
	plan, ops := plan.Decide(j.forPlanner(p, part, known, hosts > 1)), part.Ops()
	for i := part.Image.First; i <= part.Image.LastStage(); i++ {
		s := plan.Stages[i]
		stage := StageOutline{Ops: append([]string{}, ops[i]...), TileRows: s.TileRows}
		for rank := range n {
			stage.Ranks = append(stage.Ranks, shareOf(part.Tasks(i, slices.Concat(s.ThreadsOf(rank, plan.Threads)...)), s.TileRows))
		}
		o.Stages = append(o.Stages, stage)
	}
	return o
}

// shareOf returns the summary of one rank's tasks.
func shareOf(tasks []compute.Task, tileRows int) (s Share) {
	if tasks == nil {
		return s
	}
	hull := func(a, b kernels.Rows) kernels.Rows { return kernels.Rows{Lo: min(a.Lo, b.Lo), Hi: max(a.Hi, b.Hi)} }
	all := tasks[0]
	for _, t := range tasks {
		all = compute.Task{Planes: hull(all.Planes, t.Planes), Rows: hull(all.Rows, t.Rows), Columns: hull(all.Columns, t.Columns)}
		s.Rows += t.Len()
		s.Tiles += t.Planes.Len() * ((t.Rows.Len() + tileRows - 1) / tileRows)
		s.Pixels += int64(t.Len()) * int64(t.Columns.Len())
	}
	s.Lo, s.Hi = all.Rows.Lo, all.Rows.Hi
	s.Planes, s.Columns = [2]int{all.Planes.Lo, all.Planes.Hi}, [2]int{all.Columns.Lo, all.Columns.Hi}
	return s
}
