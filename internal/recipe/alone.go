package recipe

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/internal/raster"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/internal/scratch"
	"halorun/internal/tilesize"
	"halorun/internal/worker/grid"
	"halorun/kernels"
)

// Alone computes the picture's result in the calling goroutine, without other ranks. in is
// the input. put receives the rows of the result, tile by tile from top to bottom, and
// must not keep them. The rows of a stack are numbered through all planes, and come as Stack.Order says. progress
// often gets the part that is done, from 0 to 1; it may be nil. Several goroutines may use a Picture at the same time.
func (p *Picture) Alone(ctx context.Context, in *raster.Reader, put func(y int, rows [][]byte) error, progress func(part float64)) error {
	return p.AloneWithTable(ctx, in, put, progress, nil)
}

// AloneWithTable is Alone that also writes the table of objects, unless table is nil. The Request must
// then have a Table.
func (p *Picture) AloneWithTable(ctx context.Context, in *raster.Reader, put func(y int, rows [][]byte) error, progress func(part float64), table io.Writer) error {
	l := &Lane{Caller: p.Caller, Watcher: p.Watcher}
	if p.Stack != nil {
		return p.Stack.alone(ctx, l, in.Stack(), put, progress, table)
	}
	if table != nil {
		l.Table = func(_ int, fill func(io.Writer) error) error { return fill(table) }
	}
	l.Input, l.Put, l.Progress = p.inputFrom(in, 0), put, progress
	last := p.Stages[len(p.Stages)-1]
	return p.Compute(ctx, l, rowset.Cut([]kernels.Rows{{Hi: last.Out.Height}}, tilesize.Rows(last)))
}

// Lane is what one goroutine needs to compute pictures without other ranks.
type Lane struct {
	Caller  Caller
	Watcher *kernels.Watcher // may be nil
	Room    kernels.Room     // of each decision
	Input   Input
	// Put gets the rows of each tile of the result, and must not keep them.
	Put      func(y int, rows [][]byte) error
	Progress func(part float64) // may be nil
	// Table, unless nil, calls fill with the writer for the table of objects. In a stack, plane is a result of Stack.TableAt.
	Table func(plane int, fill func(io.Writer) error) error

	plane int // for Table
	// In a chain that works along z, these give the samples of INPUT for the table of a volume, or of a plane.
	again   *Feed
	samples Input

	tile   []byte
	planes planePool
}

// Input returns a reader for some rows of the input, from top to bottom. It may leave out what is not needed.
type Input func(rows kernels.Rows, needed kernels.Sparse) (read kernels.Reader, done func() error)

// inputFrom returns a Lane.Input for an open picture. memory is as for raster.Reader.Cache.
func (p *Picture) inputFrom(in *raster.Reader, memory int64) Input {
	return func(rows kernels.Rows, needed kernels.Sparse) (kernels.Reader, func() error) {
		if !p.Chunks.Any() {
			return func(y int, dst [][]byte) error { return in.ReadPart(p.Columns.Lo, y, dst) }, func() error { return nil }
		}
		wanted := []chunkrows.Span{rows}
		cache := in.Cache(wanted, p.Columns, memory)
		cache.Only(needed)
		return cache.Reader(wanted), func() error {
			cache.Close(fs.ErrClosed)
			return nil
		}
	}
}

// read calls use with a reader for some rows of the input.
func (l *Lane) read(rows kernels.Rows, needed kernels.Sparse, use func(kernels.Reader) error) error {
	return l.Input.use(rows, needed, use)
}

func (in Input) use(rows kernels.Rows, needed kernels.Sparse, use func(kernels.Reader) error) error {
	read, done := in(rows, needed)
	return cmp.Or(use(read), done())
}

// Compute computes successive tiles of the result. Stages before the last one are computed whole.
func (p *Picture) Compute(ctx context.Context, l *Lane, tiles []kernels.Rows) error {
	var before kernels.Decision
	room := l.Room
	if room.Scratch == nil && p.OnlyTable() { // nobody knows the size of a table in advance
		room = p.roomAlone(math.MaxInt64)
	}
	for i, stage := range p.Stages {
		var decision kernels.Decision
		var err error
		mine, take := tiles, l.Put
		if stage.Global() != nil {
			all := []kernels.Rows{{Hi: stage.Out.Height}}
			if stage.Measures() {
				decision = p.NewMeasured(aloneBudget)
			} else if decision, err = stage.Decide(all, room); err != nil {
				return err
			}
			defer decision.Close()
			mine, take = rowset.Cut(all, tilesize.Rows(stage)), func(y int, rows [][]byte) error { return EachRow(y, rows, decision.Put) }
		}
		run := func(read kernels.Reader) error {
			if stage.Grid() != nil {
				return p.computeBlocks(ctx, l, i, p.BeforeGrid(l.Watcher, stage, read), mine, take, decision)
			}
			return p.computeStage(ctx, l, i, read, nil, mine, take)
		}
		switch {
		case i == 0:
			err = l.read(stage.InRows(kernels.Rows{Lo: mine[0].Lo, Hi: mine[len(mine)-1].Hi}), stage.Input(), run)
		case i > p.LastStage():
			err = run(func(int, [][]byte) error { return nil })
		case stage.Rearrange != nil:
			err = run(stage.Rearranged(AreaOf(before)))
		default:
			err = run(func(y int, dst [][]byte) error { return EachRow(y, dst, before.Row) })
		}
		if err != nil || decision == nil { // the last stage has no decision
			return err
		}
		if err := decision.Resolve(untilDone{ctx: ctx}); err != nil {
			return fmt.Errorf("resolve stage %d: %w", i, err)
		}
		l.Watcher.Resolved(decision, l.Caller.Page, i)
		if l.Table != nil && p.HasTable() && i == p.TableStages()-1 {
			if err := p.tableAlone(ctx, l, decision); err != nil {
				return err
			}
		}
		before = decision
	}
	return nil
}

// roomAlone returns the room of a decision that uses a scratch file beyond some bytes.
func (p *Picture) roomAlone(bytes int64) kernels.Room {
	return kernels.Room{Bytes: bytes, Scratch: func() (kernels.Scratch, error) { return scratch.New(p.Output.Scratch) }}
}

// computeBlocks is computeStage for a stage with user code. Labels and rows go to the decision instead of take.
func (p *Picture) computeBlocks(
	ctx context.Context, l *Lane, i int, in grid.Source, tiles []kernels.Rows, take func(y int, rows [][]byte) error, decision kernels.Decision,
) error {
	g, ctx := errgroup.WithContext(ctx)
	op, blocks := p.Stages[i].Grid(), l.Caller.NewGrid(ctx, p, i, l.Watcher)
	defer blocks.Close()
	run := blocks.Start(tiles, nil)
	defer run.End()
	g.Go(func() error { return run.Load(ctx, in, false) })
	g.Go(func() error { return run.Work(ctx) })
	g.Go(func() (err error) {
		if !op.GivesBlocks() {
			return p.computeStage(ctx, l, i, nil, run, tiles, take)
		}
		for strip := 0; strip < op.Strips() && err == nil; strip++ {
			y := op.Strip(strip).Lo
			err = run.Blocks(ctx, y, func() { p.advance(l, i, y, run) }, decision.(kernels.FromBlocks).PutBlock)
		}
		return err
	})
	return g.Wait()
}

// advance tells the lane that some rows of stage i are done. blocks may be nil.
func (p *Picture) advance(l *Lane, i, rows int, blocks *grid.Run) {
	if l.Progress == nil {
		return
	}
	if blocks != nil {
		rows += blocks.Ahead()
	}
	l.Progress(float64(RowsOf(p.Stages[:i])+rows) / float64(RowsOf(p.Stages)))
}

// computeStage passes some tiles of stage i to take. Its rows come from read, or else from blocks.
func (p *Picture) computeStage(
	ctx context.Context, l *Lane, i int, read kernels.Reader, blocks *grid.Run, tiles []kernels.Rows, take func(y int, rows [][]byte) error,
) error {
	stage, done := p.Stages[i], 0
	advanced := func() { p.advance(l, i, done, blocks) }
	pipeline := p.NewPipeline(ctx, l.Watcher, stage, read, blocks, advanced)
	height, most := slices.MaxFunc(tiles, func(a, b kernels.Rows) int { return a.Len() - b.Len() }).Len(), stepRows(stage)
	if n := height * stage.Out.RowBytes(); len(l.tile) < n {
		l.tile = make([]byte, n)
	}
	rows := rowbuf.In(l.tile, height, stage.Out.RowBytes())
	for _, tile := range tiles {
		for lo := tile.Lo; lo < tile.Hi; lo += most {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			step := kernels.Rows{Lo: lo, Hi: min(lo+most, tile.Hi)}
			if err := pipeline.Run(step, rows[lo-tile.Lo:step.Hi-tile.Lo]); err != nil {
				return fmt.Errorf("compute rows %v of stage %d: %w", step, i, err)
			}
			done += step.Len()
			advanced()
		}
		if err := take(tile.Lo, rows[:tile.Len()]); err != nil {
			return err
		}
	}
	return nil
}

// EachRow calls do for the rows from y on.
func EachRow(y int, rows [][]byte, do func(y int, row []byte) error) error {
	for i, row := range rows {
		if err := do(y+i, row); err != nil {
			return err
		}
	}
	return nil
}

// stepWork is the work, as in kernels.Stage, after which Alone looks whether it was cancelled. It takes
// a few milliseconds.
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

// mostHeld is about how much of Stack.HeldBytes Alone keeps in memory.
const mostHeld = 128 << 20

// AloneMemory returns the approximate number of bytes that Alone needs, including an encoder for
// the result, also if that is another program.
func (p *Picture) AloneMemory() int64 {
	var most, kept int64
	if p.Stack != nil {
		for _, form := range p.Stack.Forms {
			most = max(most, form.InOrder().AloneMemory())
		}
		if p.Stack.ByVolume() {
			most += min(mostHeld, 4*p.ResultPixels()) * int64(len(p.Stack.Volumes[0].Passes)-1)
		}
		return most + p.Walking + min(raster.ChunksBudget, 2*p.ResultBytes()) + p.Stack.Forms[0].Least + min(p.Stack.HeldBytes(), mostHeld)
	}
	for _, s := range p.Stages {
		most = max(most, s.Memory()+max(tilesize.Bytes, int64(min(tilesize.Rows(s), s.Out.Height)*s.Out.RowBytes())))
		if g := s.Global(); g != nil {
			kept += g.DecisionBytes(s.Out)
		}
	}
	if e := p.Output.Encoder(); e != nil {
		most += int64(e.SegmentRows())*int64(p.Output.Width)*int64(p.Output.PixelBytes()) + 2*int64(e.Bound())
	}
	if p.Output.InChunks() {
		b := p.Output.Chunks()
		most += b.ChunkRowBytes() + b.LaneBytes() + min(raster.ChunksBudget, 2*int64(p.Output.Height)*int64(p.Output.Width)*int64(b.PixelBytes()))
	}
	if p.table != nil {
		most += p.TableBytes(1) + aloneBudget
	}
	return most + kept + p.Output.Beside()
}

// AreaOf returns the reader for parts of a decision's rows if they are kept for a stage that
// rearranges its input, and otherwise nil.
func AreaOf(d kernels.Decision) kernels.AreaReader {
	if kept, ok := d.(*kernels.Kept); ok {
		return kept.Area
	}
	return nil
}

// untilDone is kernels.Alone for decisions that take many rounds, as those for each band do.
type untilDone struct {
	kernels.Alone
	ctx context.Context
}

func (u untilDone) Any(b bool) (bool, error) { return b, context.Cause(u.ctx) }
func (u untilDone) Sum([]int64) error        { return context.Cause(u.ctx) }
