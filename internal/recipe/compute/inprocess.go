package compute

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"golang.org/x/sync/errgroup"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/scratch"
	"halorun/internal/tilesize"
	"halorun/kernels"
)

// All computes a whole job from t.Input in the calling goroutine. put gets the tiles of the result from top to bottom, and
// must not keep them. The rows of a stack are numbered through all planes, and come as recipe.Stack.Order says. Unless table
// is nil, it gets the table of the job. Several goroutines may use p at the same time.
func (t Thread) All(ctx context.Context, p *recipe.Image, put func(y int, rows [][]byte) error, table io.Writer) error {
	if table != nil && p.ListsPieces() {
		if err := p.ListPieces(table); err != nil {
			return err
		}
	}
	if c := t.Caller.Call; c != nil {
		t.window = c.input
	}
	if p.Stack == nil {
		t = t.forPlane(t.decoding(p, 0))
		t.Table = func(_ int, fill func(io.Writer) error) error {
			return cmp.Or(BeginPage(table, p, t.Input), fill(table))
		}
	} else if table != nil {
		sorted := NewStackTable(p.Stack, t.Input, "").sortedTo(table)
		defer sorted.spill.Close()
		t.Table = sorted.add
	}
	if table == nil {
		t.Table = nil
	}
	t.buffers = new(buffers)
	progress := shares{to: t.Progress, all: int(p.Rows())}
	take := Judged(p, t.Watcher, func(tile Tile, rows [][]byte) ([][]byte, error) { return rows, put(tile.Lo, rows[:tile.Len()]) })
	for part := range inWholeRows(p).parts {
		if !part.IsLast() && p.RunsCode() {
			if _, err := t.describe(part.Image, part.Source); err != nil {
				return err
			}
		}
		rows := part.todo()[0]
		t.Progress = progress.next(rows.Len())
		if err := t.allStages(ctx, part, rows, take); err != nil {
			return err
		}
	}
	return nil
}

// All computes a whole job without user code or a table in the calling goroutine. put gets the
// tiles of the result, and must not keep them.
func All(ctx context.Context, p *recipe.Image, in *raster.Reader, put func(y int, rows [][]byte) error) error {
	return Thread{Input: in}.All(ctx, p, put, nil)
}

// allStages computes some rows of a part's last stage, and all rows of the stages before it, without other threads.
func (t Thread) allStages(ctx context.Context, p Part, rows kernels.Rows, put Consumer) error {
	stages, last := p.Image.Stages, len(p.Image.Stages)-1
	progress := shares{to: t.Progress, all: RowsOf(stages[:last]) + rows.Len()}
	for i, stage := range stages[:last] {
		if t.window != nil && i < p.Image.HeldStage() { // the window has its result
			continue
		}
		decision, err := t.newDecision(p, stage)
		if err != nil {
			return err
		}
		defer decision.Close()
		t.Progress = progress.next(stage.Out.Height)
		if err := t.decide(ctx, p, i, decision); err != nil {
			return err
		}
		switch {
		case i == p.Image.LastStage(): // the next stage only stands for the work
			t.Rows = func(int, [][]byte) error { return nil }
		case stages[i+1].Rearrange != nil:
			t.Rows = stages[i+1].Rearranged(t.Watcher.WatchAreas(stages[i+1], AreaOf(decision)))
		default:
			t.Rows = func(y int, dst [][]byte) error { return EachRow(y, dst, decision.Row) }
		}
	}
	t.Progress = progress.next(rows.Len())
	return t.oneStage(ctx, p, last, rows, put, nil)
}

func (t Thread) newDecision(p Part, stage kernels.Stage) (kernels.Decision, error) {
	if stage.Measures() {
		return NewMeasured(p.Image, linesBudget), nil
	}
	if t.Budget.Scratch == nil && p.decisionBytes > 0 {
		t.Budget = kernels.Room{Bytes: p.decisionBytes, Scratch: func() (kernels.Scratch, error) { return scratch.New(p.Image.Output.Scratch) }}
	}
	return stage.Decide(allRows(stage), t.Budget)
}

// decide fills and resolves the decision of a stage, and writes its table.
func (t Thread) decide(ctx context.Context, p Part, stage int, d kernels.Decision) error {
	t.TileRows = 0
	if err := t.oneStage(ctx, p, stage, allRows(p.Image.Stages[stage])[0], rowsTo(d.Put), d); err != nil {
		return err
	}
	if err := d.Resolve(untilDone{ctx: ctx}); err != nil {
		return fmt.Errorf("resolve stage %d: %w", stage, err)
	}
	t.Watcher.Resolved(d, t.Caller.Page, stage)
	if t.Table == nil || !p.Image.HasTable() || stage != p.Image.TableStages()-1 {
		return nil
	}
	return t.writeTable(ctx, p, d)
}

// oneStage computes some rows of a stage. The labels and rows of user code go to the stage's decision instead of put.
func (t Thread) oneStage(ctx context.Context, p Part, i int, rows kernels.Rows, put Consumer, d kernels.Decision) error {
	stage, runs := p.Image.Stages[i], []kernels.Rows{rows}
	t.TileRows, t.stepRows = cmp.Or(t.TileRows, tilesize.Rows(stage)), stepRows(stage)
	if stage.Grid() == nil {
		return t.Compute(ctx, p, i, runs, put)
	}
	tasks := p.Tasks(i, runs)
	if t.window != nil {
		t.plane = nil // the window has read it
	}
	if tasks == nil { // a mask leaves out all blocks
		return t.callBlocks(ctx, p, i, rows, put, d)
	}
	return t.withRows(p, tasks, func(t *Thread, _ []Task) error { return t.callBlocks(ctx, p, i, rows, put, d) })
}

// callBlocks computes some rows of a stage with user code. It reads blocks, calls the code and
// passes on the results at the same time.
func (t Thread) callBlocks(ctx context.Context, p Part, i int, rows kernels.Rows, put Consumer, d kernels.Decision) error {
	g, ctx := errgroup.WithContext(ctx)
	op, blocks := p.Image.Stages[i].Grid(), t.Caller.NewGrid(cmp.Or(t.Life, ctx), p, i, t.Watcher)
	defer blocks.Close()
	in := p.BeforeCalls(ctx, t, i)
	t.Blocks = blocks.Start([]kernels.Rows{p.afterCalls().target(i).computed(rows)}, nil)
	defer t.Blocks.End()
	g.Go(func() error { return t.Blocks.Load(ctx, in, false) })
	g.Go(func() error { return t.Blocks.Work(ctx) })
	g.Go(func() (err error) {
		if !op.GivesBlocks() {
			return t.Compute(ctx, p.AfterCalls(), i, []kernels.Rows{rows}, put)
		}
		for strip := 0; strip < op.Strips() && err == nil; strip++ {
			y := op.Strip(strip).Lo
			err = t.Blocks.Blocks(ctx, y, func() { t.advance(y, rows.Len()) }, d.(kernels.FromBlocks).PutBlock)
		}
		return err
	})
	return g.Wait()
}

// stepWork is the work after which a thread checks whether it was cancelled, in samples times the
// pixels that each depends on. It takes a few milliseconds.
const stepWork = 1 << 22

// stepRows returns how many rows of a stage have this work. Fewer than 64 at a time would be slower.
func stepRows(s kernels.Stage) int {
	return int(max(64, int64(s.Out.Height)*stepWork/s.Work()))
}

// RowsOf returns the number of rows that the stages compute or copy.
func RowsOf(stages []kernels.Stage) (n int) {
	for _, s := range stages {
		n += s.Out.Height
	}
	return n
}

// AreaOf returns the reader for parts of a decision's rows if they are kept for a stage that
// rearranges its input, and otherwise nil.
func AreaOf(d kernels.Decision) kernels.AreaReader {
	if kept, ok := d.(*kernels.Kept); ok {
		return kept.Lend
	}
	return nil
}

// untilDone implements kernels.Peers for a single thread. It stops a decision that takes many
// rounds, such as one for each band, when ctx ends.
type untilDone struct {
	kernels.Alone
	ctx context.Context
}

func (u untilDone) Any(b bool) (bool, error) { return b, context.Cause(u.ctx) }

func (u untilDone) Sum([]int64) error { return context.Cause(u.ctx) }
