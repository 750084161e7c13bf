package recipe

import (
	"context"
	"fmt"
	"io"
	"io/fs"

	"halorun/internal/raster"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/rowbuf"
	"halorun/internal/tilesize"
	"halorun/kernels"
)

// Alone computes the picture's result in the calling goroutine, without other ranks. in is
// the input. put receives the rows of the result, tile by tile from top to bottom, and
// must not keep them. progress often gets the part that is done, from 0 to 1; it may be nil. Several
// goroutines may use a Picture at the same time.
func (p *Picture) Alone(ctx context.Context, in *raster.Reader, put func(y int, rows [][]byte) error, progress func(part float64)) error {
	return p.AloneWithTable(ctx, in, put, progress, nil)
}

// reader returns a reader for some rows of the input, from top to bottom.
func (p *Picture) reader(in *raster.Reader, rows kernels.Rows) (read kernels.Reader, done func()) {
	if !p.Chunks.Any() {
		return func(y int, dst [][]byte) error { return in.ReadPart(p.Columns.Lo, y, dst) }, func() {}
	}
	wanted := []chunkrows.Span{rows}
	cache := in.Cache(wanted, p.Columns, 0)
	return cache.Reader(wanted), func() { cache.Close(fs.ErrClosed) }
}

// AloneWithTable is Alone that also writes the table of objects, unless table is nil. The Request must
// then have a Table.
func (p *Picture) AloneWithTable(ctx context.Context, in *raster.Reader, put func(y int, rows [][]byte) error, progress func(part float64), table io.Writer) error {
	read, release := p.reader(in, p.Stages[0].InRows(kernels.Rows{Hi: p.Stages[0].Out.Height}))
	defer release()
	var area kernels.AreaReader
	done, all := 0, RowsOf(p.Stages)
	for i, stage := range p.Stages {
		take := put
		var decision kernels.Decision
		if g := stage.Global(); g != nil {
			var err error
			if decision, err = g.Decide(stage.Out, []kernels.Rows{{Hi: stage.Out.Height}}, kernels.Room{}); err != nil {
				return err
			}
			take = func(y int, rows [][]byte) error {
				for i, row := range rows {
					if err := decision.Put(y+i, row); err != nil {
						return err
					}
				}
				return nil
			}
		}
		if stage.Rearrange != nil {
			read = stage.Rearranged(area)
		}
		blocks := p.Caller.NewGrid(ctx, stage)
		advanced := func() {
			if progress != nil {
				progress(float64(done+blocks.Ahead()) / float64(all))
			}
		}
		pipeline := p.NewPipeline(ctx, p.Watcher, stage, read, blocks, advanced)
		height, most := min(tilesize.Rows(stage), stage.Out.Height), stepRows(stage)
		rows := rowbuf.New(height, stage.Out.RowBytes())
		for y := 0; y < stage.Out.Height; y += height {
			tile := kernels.Rows{Lo: y, Hi: min(y+height, stage.Out.Height)}
			for lo := tile.Lo; lo < tile.Hi; lo += most {
				if ctx.Err() != nil {
					return context.Cause(ctx)
				}
				step := kernels.Rows{Lo: lo, Hi: min(lo+most, tile.Hi)}
				if err := pipeline.Run(step, rows[lo-y:step.Hi-y]); err != nil {
					return fmt.Errorf("compute rows %v of stage %d: %w", step, i, err)
				}
				done += step.Len()
				advanced()
			}
			if err := take(y, rows[:tile.Len()]); err != nil {
				return err
			}
		}
		if decision == nil {
			continue // the last stage has no decision
		}
		if err := decision.Resolve(kernels.Alone{}); err != nil {
			return fmt.Errorf("resolve stage %d: %w", i, err)
		}
		if table != nil && i == p.LabelStages()-1 {
			if err := p.measureAlone(ctx, in, decision.(kernels.Labelled), table); err != nil {
				return err
			}
		}
		area = AreaOf(decision)
		read = func(y int, dst [][]byte) error {
			for i, row := range dst {
				if err := decision.Row(y+i, row); err != nil {
					return err
				}
			}
			return nil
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

// AloneMemory returns the approximate number of bytes that Alone needs, including an encoder for
// the result, also if that is another program.
func (p *Picture) AloneMemory() int64 {
	var most, kept int64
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
