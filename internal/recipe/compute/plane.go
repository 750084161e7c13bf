package compute

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/internal/worker/grid"
	"halorun/kernels"
)

// plane is the Layout of one image. A task is a run of its rows.
type plane struct {
	image  *recipe.Image
	result target // of the last stage
}

func (l plane) part() Part {
	p := Part{Layout: l, Staged: l, Image: l.image, Counts: l.image.Counts}
	if l.image.OnlyTable() { // nobody knows the size of a table in advance
		p.decisionBytes = math.MaxInt64
	}
	return p
}

func (l plane) parts(yield func(Part) bool) { yield(l.part()) }

func (l plane) Next(s State) Part {
	if s.ChunkRows > 0 {
		l.result.chunks = new(l.image.Output.Chunks().Shape)
	}
	p := l.part()
	p.Done, p.ChunkRows = s.Done, s.ChunkRows
	return p
}

func (l plane) Memory(int) Memory { return Memory{Forms: []*recipe.Image{l.image}} }

func (l plane) Tasks(stage int, runs []kernels.Rows) (all []Task) {
	columns := kernels.Rows{Hi: l.image.Stages[stage].Out.Width}
	for _, run := range runs {
		all = append(all, Task{Stage: stage, Planes: rowset.One(0), Rows: run, Columns: columns, Number: run.Lo})
	}
	return all
}

// Reads names the rows that two successive tasks share only once, because the thread's pipeline still has them.
func (l plane) Reads(tasks []Task) (all []kernels.Rows) {
	seen := 0
	for _, t := range tasks {
		need := l.image.Stages[t.Stage].InRows(l.target(t.Stage).computed(t.Rows))
		need.Lo, seen = max(need.Lo, seen), max(need.Hi, seen)
		if need.Lo < need.Hi {
			all = append(all, need)
		}
	}
	return all
}

func (l plane) target(stage int) target {
	if stage < len(l.image.Stages)-1 {
		return target{}
	}
	return l.result
}

func (l plane) Run(ctx context.Context, t *Thread, task Task, put Consumer) (err error) {
	stage, to := l.image.Stages[task.Stage], l.target(task.Stage)
	done, all := 0, to.computed(task.Rows).Len()
	if t.pipeline == nil {
		t.pipeline = l.newPipeline(ctx, t, stage, func() { t.advance(done, all) })
	}
	for rows, tile := range to.tiles(task.Rows, t.TileRows) {
		if err := t.begin(ctx, rows.Lo); err != nil {
			return err
		}
		if len(t.tile) < rows.Len() {
			height, rowBytes := max(rows.Len(), min(t.TileRows, t.highest)), stage.Out.RowBytes()
			t.buffers.tile = rowbuf.Resized(t.buffers.tile, tileOffset+height*rowBytes)
			t.tile = rowbuf.In(t.buffers.tile[tileOffset:], height, rowBytes)
		}
		for _, step := range rowset.Cut(rowset.Set{rows}, cmp.Or(t.stepRows, rows.Len())) {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if err := t.pipeline.Run(step, t.tile[step.Lo-rows.Lo:step.Hi-rows.Lo]); err != nil {
				return fmt.Errorf("compute rows %v of stage %d: %w", step, task.Stage, err)
			}
			done += step.Len()
			t.advance(done, all)
		}
		if t.tile, err = put(tile, t.tile); err != nil {
			return err
		}
	}
	return nil
}

// newPipeline returns the pipeline of a stage, or of what follows its blocks. These call advanced after each batch.
func (l plane) newPipeline(ctx context.Context, t *Thread, s kernels.Stage, advanced func()) *kernels.Pipeline {
	if t.Blocks == nil {
		return watched(t.Watcher, s, t.Rows)
	}
	_, after := s.Cut()
	return watched(t.Watcher, after, t.Blocks.Reader(ctx, advanced))
}

// watched returns a pipeline that reports to w, unless w is nil.
func watched(w *kernels.Watcher, s kernels.Stage, read kernels.Reader) *kernels.Pipeline {
	pipeline := kernels.NewPipeline(s, read)
	if w != nil {
		w.Watch(pipeline)
	}
	return pipeline
}

func readerOf(p *kernels.Pipeline) kernels.Reader {
	return func(y int, dst [][]byte) error { return p.Run(kernels.Rows{Lo: y, Hi: y + len(dst)}, dst) }
}

func (l plane) BeforeCalls(_ context.Context, t Thread, stage int) grid.Source {
	if t.window != nil && stage == l.image.HeldStage() {
		return t.window.read
	}
	before, _ := l.image.Stages[stage].Cut()
	if len(before.Steps) == 0 && stage == 0 && l.image.Input.T.Video() != nil { // a pipeline would ask for a frame in parts
		return grid.FromRows(t.Rows)
	}
	return grid.FromRows(readerOf(watched(t.Watcher, before, t.Rows)))
}

func (l plane) stageOps() [][]string                             { return l.image.StageOps() }
func (l plane) Sampling() Part                                   { return plane{image: l.image.Sampled()}.part() }
func (l plane) TableImage(*raster.Reader) (*recipe.Image, error) { return l.image, nil }
func (l plane) calling(stage int) (*recipe.Image, int)           { return l.image, stage }
func (l plane) afterCalls() plane                                { return l }

// tileOffset is where a tile begins in its page of memory. AMD's Zen 3 copies three times slower to
// an address that is 1 to 31 bytes further into its page than the source. At offset 0, rows of
// whole pages would meet this case in each write to a file with a short header.
const tileOffset = 512
