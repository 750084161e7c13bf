package ranks

import (
	"cmp"
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/scratch"
	"halorun/kernels"
)

// An OUTPUT in blocks is made in three steps. Until the last one, every member keeps what it has encoded.
//
//	lanes: whole bands, and ──► seams: bands that need ──► all write their blocks
//	the levels below them       fragments of several members
//	pyramid.go                  seams.go                    pyramidoutput.go
//
// What the members have in memory and in checkpoints (pyramidledger.go) decides what a new plan contains.

// pyramidPart is a rank's part of an OUTPUT in blocks.
type pyramidPart struct {
	*cascade.Cascade
	lanes []*cascade.Lane       // one more than the rank has, for seams that are closed while it computes
	left  map[cascade.Band]bool // bands of reduced levels that no member has reported as made
	saved savedItems
}

// openPyramid prepares for an OUTPUT in blocks.
func (r *Rank) openPyramid() {
	if r.pyramid != nil || !r.picture.Output.InBlocks() {
		return
	}
	// Fragments take less than a band for each lane. Encoded blocks only wait for a disk, so few need memory.
	blocks := r.picture.Output.Blocks()
	shelf := min(r.shelfBytes(), int64(r.job.lanes())*blocks.BandBytes()+raster.BlocksRoom)
	p := &pyramidPart{Cascade: cascade.New(blocks, shelf, scratch.In(r.job.Scratch))}
	p.saved.tried, p.saved.adopted = make(map[string]bool), make(map[cascade.Band]int)
	room := cmp.Or(r.job.Bands, r.memory()/2) / int64(r.job.lanes())
	for range r.job.lanes() {
		p.lanes = append(p.lanes, p.NewLane(room))
	}
	p.lanes = append(p.lanes, p.NewLane(min(r.shelfBytes(), p.BandBytes()/2)))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pyramid = p
}

// finishedRows returns the rows of the bands of level 0 that need no more work.
func (p *pyramidPart) finishedRows(todo cascade.Todo) (done rowSet) {
	for row := range p.Bands(0) {
		if !todo.Wants(cascade.Band{Row: row}) {
			done = done.with(kernels.Rows{Lo: row * p.Block.Height, Hi: (row + 1) * p.Block.Height}.Clamp(p.Levels[0].Height))
		}
	}
	return done
}

// pyramidPlan is the plan of the last stage for an OUTPUT in blocks. Lanes get whole bands.
func pyramidPlan(stage int, s kernels.Stage, d division, need rowSet, former [][]kernels.Rows, inTurn bool) (p StagePlan) {
	tileRows := min(d.rows(stage, autoRows(s)), d.band)
	d.tileRows, d.shrink = d.band, 0
	if inTurn {
		p = cyclicPlan(stage, s, d, need)
	} else {
		p = bandedPlan(stage, s, d, need, former)
	}
	p.TileRows, p.InTurn = tileRows, inTurn
	return p
}

// followPlan extends the lanes' runs by the rows that their bands need of their neighbours.
func (r *Rank) followPlan() {
	p, plan := r.pyramid, &r.plan.Stages[len(r.plan.Stages)-1]
	if p == nil || r.plan.Todo == nil {
		return
	}
	p.Follow(r.plan.Todo)
	r.countAdopted(plan.TileRows)
	p.left = make(map[cascade.Band]bool)
	for b := range p.All() {
		if b.Level > 0 && r.plan.Todo.Wants(b) {
			p.left[b] = true
		}
	}
	runs := plan.Runs
	plan.Runs, plan.steps = make([][]kernels.Rows, len(runs)), make([][]step, len(runs))
	for l := range runs {
		for _, run := range union(runs[l]) {
			steps := p.steps(run, plan.TileRows)
			plan.Runs[l] = append(plan.Runs[l], kernels.Rows{Lo: steps[0].tile.Lo, Hi: steps[len(steps)-1].tile.Hi})
			if l/r.plan.Lanes == r.world.Rank() {
				plan.steps[l] = append(plan.steps[l], steps...)
			}
		}
	}
}

// steps cuts a run of whole bands into tiles. The last tile of each band ends with the last row that it needs.
func (p *pyramidPart) steps(run kernels.Rows, tileRows int) (steps []step) {
	next, counted := p.Needs(cascade.Band{Row: run.Lo / p.Block.Height}).Lo, run.Lo
	for _, band := range cut(rowSet{run}, p.Block.Height) {
		end := p.Needs(cascade.Band{Row: band.Lo / p.Block.Height}).Hi
		for _, tile := range cut(rowSet{{Lo: next, Hi: end}}, tileRows) {
			steps = append(steps, step{tile, kernels.Rows{Lo: counted, Hi: min(tile.Hi, band.Hi)}, tile.Hi == end})
			counted = steps[len(steps)-1].counted.Hi
		}
		next = end
	}
	steps[len(steps)-1].counted.Hi = run.Hi // a last band of one row has no tile of its own
	return steps
}

// deliverBlocks is deliver for an OUTPUT in blocks.
func (r *Rank) deliverBlocks(ctx context.Context, stage int, rows supply) error {
	p, made := r.pyramid, make(chan struct{}, 1)
	seams, ctx := errgroup.WithContext(ctx)
	tag := r.tag()
	if r.plan.Stages[stage].InTurn && r.world.Size() > 1 {
		// Here every band has a seam. Their fragments would add up to a quarter of the picture.
		seams.Go(func() error { return r.closeSeamsMeanwhile(ctx, tag, made) })
	}
	lanes, working := errgroup.WithContext(ctx)
	r.compute(working, lanes, stage, rows, func(lane int, tile kernels.Rows, rows [][]byte) ([][]byte, error) {
		stop := r.meter.time(write)
		madeBand, err := p.lanes[lane].Put(working, tile.Lo, rows[:tile.Len()])
		stop()
		if madeBand && err == nil {
			r.saveItems(false)
			err = r.uploadBands()
			r.probe.at("gather", stage)
			select {
			case made <- struct{}{}:
			default:
			}
		}
		return rows, err
	})
	return waitWith(seams, func() error {
		err := lanes.Wait()
		if err == nil {
			close(made)
		}
		return err
	})
}

// items returns the keys of this member's items. p may be nil.
func (p *pyramidPart) items() []cascade.Key {
	if p == nil {
		return nil
	}
	keys := p.Keys()
	slices.SortFunc(keys, func(a, b cascade.Key) int { return cmp.Or(compareBands(a.Band, b.Band), a.From-b.From) })
	return keys
}

func compareBands(a, b cascade.Band) int { return cmp.Or(a.Level-b.Level, a.Row-b.Row) }
