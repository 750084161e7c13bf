package ranks

import "halorun/kernels"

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
func (p *Picture) Outline(j Job, hosts int) Outline {
	n := max(1, j.Ranks)
	encoder := p.Output.Encoder()
	direct := encoder == nil && j.Output.FD == 0
	plan := decide(p.stages, make([]bool, n), make([]bool, n), progress{}, j.division(p, n, encoder, direct, hosts > 1))
	o := Outline{Lanes: plan.Lanes}
	ops := p.stageOps()
	for i, s := range plan.Stages[p.first:] {
		stage := StageOutline{Ops: ops[p.first+i], TileRows: s.TileRows}
		for rank := range n {
			stage.Ranks = append(stage.Ranks, s.share(s.lanesOf(rank, plan.Lanes)))
		}
		o.Stages = append(o.Stages, stage)
	}
	return o
}

// share returns the summary of one rank's lanes.
func (p StagePlan) share(lanes [][]kernels.Rows) Share {
	tiles := p.sortedTiles(lanes)
	if len(tiles) == 0 {
		return Share{}
	}
	s := Share{Lo: tiles[0].Lo, Hi: tiles[len(tiles)-1].Hi, Tiles: len(tiles)}
	for _, t := range tiles {
		s.Rows += t.Len()
	}
	return s
}

// stageOps returns the operations by the stage in which they end.
func (p *Picture) stageOps() [][]string {
	ops := make([][]string, len(p.stages))
	for i := range ops {
		ops[i] = []string{} // so that JSON has a list, not null
	}
	stage, shape, pixel, ended := 0, p.stages[0].In, p.stages[0].InPixel, false
	shape.Width, shape.Height = p.Input.Width, p.Input.Height
	bands := pixel.Bands(shape)
	var open kernels.Chain // since a Grid, which only some operations may follow in its stage
	for i, op := range p.Ops {
		built := op
		if p.Untried && i >= len(p.assumed) {
			ops[len(ops)-1] = append(ops[len(ops)-1], op)
			continue
		} else if p.Untried {
			built = p.assumed[i]
		}
		chain, err := kernels.Parse([]string{built})
		if err == nil && i == 0 && p.Input.Narrowed {
			chain = chain.OnNeeded()
		}
		if err == nil {
			chain, _, err = chain.On(kernels.Canvas{Colours: bands, KeepsGrey: p.Canvas.KeepsGrey})
		}
		if err != nil {
			panic(err) // p.Ops are normalised
		}
		open = append(open, chain...)
		of, err := open.StagesOf(shape, pixel)
		if err != nil {
			panic(err) // the whole chain was valid for this picture
		}
		last := of[len(of)-1]
		if ended && len(of[0].Steps) > 0 || of[0].Grid() != nil && p.stages[stage].Grid() == nil { // see aroundGrid
			stage++
		}
		if last.Computes() {
			ended = last.Global() != nil
		}
		at := stage + len(of) - 1
		ops[at], bands = append(ops[at], op), last.OutPixel.Bands(last.Out)
		if last.Grid() == nil || ended {
			stage, shape, pixel, open = at, last.Out, last.OutPixel, nil
		}
	}
	return ops
}

// Work estimates the work of a job: the samples of all its operations, times the samples that each
// result depends on.
func (p *Picture) Work() int64 {
	var work int64
	for _, s := range p.stages {
		work += s.Work()
	}
	return work
}

// PixelsRead returns how many pixels of INPUT a job reads.
func (p *Picture) PixelsRead() int64 {
	first := p.stages[0]
	return int64(first.InRows(kernels.Rows{Hi: first.Out.Height}).Len()) * int64(p.columns.Len())
}
