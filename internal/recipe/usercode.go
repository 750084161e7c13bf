package recipe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"halorun/internal/codec/metadata"
	"halorun/internal/machine"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/readable"
	"halorun/internal/table"
	"halorun/internal/worker"
	"halorun/internal/worker/grid"
	"halorun/kernels"
)

// Caller is what a picture needs to run the operations python and exec.
type Caller struct {
	Workers Workers `json:"-"`              // of this process
	Name    string  `json:"name,omitempty"` // as in worker.Info, like Page
	Page    int     `json:"page,omitempty"`
	// Plane is nil unless the page is a plane of a stack, which it then describes.
	Plane *metadata.Image `json:"-"`
	// Borrowed says that the trial calls were those of another picture.
	Borrowed bool `json:"borrowed,omitempty"`
}

// blame adds the page of a stack to an error of the code. One type for all planes is a demand on INPUT.
func (c Caller) blame(err error) error {
	e, ok := errors.AsType[*worker.Error](err)
	if !ok || c.Plane == nil {
		return err
	}
	e.Text = fmt.Sprintf("page %d: %s", c.Page, e.Text)
	if e.Differs {
		line, _, _ := strings.Cut(e.Text, "\n")
		return &raster.InputError{Name: c.Name, Err: errors.New(line)}
	}
	return err
}

// Workers is a *worker.Pool, except in tests.
type Workers interface {
	Start(context.Context, []kernels.UserCode) error
	Try(context.Context, kernels.UserCode, worker.Block) (worker.Result, error)
	Call(ctx context.Context, code kernels.UserCode, blocks []worker.Block, results [][]byte) ([]worker.Result, error)
}

// NewGrid returns the blocks of a stage of p, or nil if it runs no code. Their notices go to w, which may be nil.
func (c Caller) NewGrid(life context.Context, p *Picture, stage int, w *kernels.Watcher) *grid.Grid {
	op := p.Stages[stage].Grid()
	if op == nil {
		return nil
	}
	if p.Orders != nil {
		p, stage = p.Stack.calling(p.Volume, stage), 0
	}
	earlier := slices.DeleteFunc(slices.Clone(p.Stages[:stage]), func(s kernels.Stage) bool { return s.Grid() == nil })
	seen := p.sights[len(earlier)]
	image, columns := seen.of(*cmp.Or(c.Plane, &p.Input.Image)), cmp.Or(p.columns, new(table.Same))
	first := grid.CornerOf(op, max(0, slices.Index(op.Skipped, false))) // as for a trial call
	call := func(ctx context.Context, code kernels.UserCode, blocks []worker.Block, results [][]byte) ([]worker.Result, error) {
		for i := range blocks {
			b := &blocks[i]
			b.Name, b.Page, b.Image, b.WithBands = c.Name, c.Page, image, p.Input.WithBands
			b.StepZ = stepZ(p.axisZ, image)
		}
		returned, err := c.Workers.Call(ctx, code, blocks, results)
		if err != nil {
			return nil, c.blame(err)
		}
		if code.Returns == kernels.ReturnsRows {
			for i := 0; i < len(blocks) && err == nil; i++ {
				returned[i].Rows, err = c.placeRows(columns, code, blocks[i].Corner(), returned[i].Rows)
			}
			return returned, err
		}
		if b := blocks[0]; c.Borrowed && slices.Equal(b.Corner(), first) && !kindReturned(code, returned[0], b).marksAs(code) {
			return nil, &worker.Error{Text: code.Op + " returned another kind of array than for an earlier image", Differs: true}
		}
		return returned, nil
	}
	blocks := grid.New(op, grid.Config{Life: life, Call: call, Note: w.Note, Memory: op.BlockMemory(p.limited), Scratch: p.Output.Scratch})
	if seen.first {
		blocks.OwnNodata = p.Input.OwnNodata
	}
	return blocks
}

// codeNamesNodata reports whether a call of python or exec has the result's nodata value as a parameter.
func codeNamesNodata(stages []kernels.Stage) bool {
	return slices.ContainsFunc(stages, func(s kernels.Stage) bool {
		g := s.Grid()
		return g != nil && g.Code.NamesNodata() && g.OutPixel.Nodata == stages[len(stages)-1].OutPixel.Nodata
	})
}

// holes returns what python and exec need to know about missing pixels.
func (r Recipe) holes(in raster.Info, chain kernels.Chain) kernels.Holes {
	if chain.UserCode() == nil {
		return kernels.Holes{}
	}
	// In arrays, alpha would be one more band.
	writes := raster.Named(r.Format).Writes
	apart := writes.Masks != raster.NoMasks || !writes.AnyBands
	return kernels.Holes{
		Keep: r.keepsAll(chain), Masked: in.Mask == metadata.MaskIsNodata, AlphaIsMask: in.Mask == metadata.MaskIsAlpha,
		AddsAlpha: apart && raster.HoldsAlpha(r.alphaHolder()),
	}
}

// NewPipeline is kernels.NewPipeline for a stage that may have blocks. Their Run supplies the rows then, and calls
// advanced after each batch.
func (p *Picture) NewPipeline(ctx context.Context, w *kernels.Watcher, s kernels.Stage, read kernels.Reader, blocks *grid.Run, advanced func()) *kernels.Pipeline {
	if blocks == nil {
		return p.watched(w, s, read)
	}
	_, after := s.Cut()
	return p.watched(w, after, blocks.Reader(ctx, advanced))
}

// BeforeGrid returns the input of a stage's Grid. read supplies that of the stage.
func (p *Picture) BeforeGrid(w *kernels.Watcher, s kernels.Stage, read kernels.Reader) grid.Source {
	before, _ := s.Cut()
	return grid.FromRows(readerOf(p.watched(w, before, read)))
}

func readerOf(p *kernels.Pipeline) kernels.Reader {
	return func(y int, dst [][]byte) error { return p.Run(kernels.Rows{Lo: y, Hi: y + len(dst)}, dst) }
}

// RunsCode reports whether the chain has python or exec.
func (p *Picture) RunsCode() bool {
	return slices.ContainsFunc(p.Stages, func(s kernels.Stage) bool { return s.Grid() != nil })
}

// aroundGrid lets ranks compute strips of blocks in any order. A sequential INPUT is kept before. The result is kept
// afterwards, unless OUTPUT takes each strip by itself.
func (p *Picture) aroundGrid(stream bool) {
	if p.RunsCode() {
		p.inOrder = slices.Clone(p.Stages)
	}
	if first := p.Stages[0]; first.Grid() != nil && first.Grid().Strips() > 1 && !p.Direct {
		before, _ := first.Cut()
		first.Steps, first.In, first.InPixel = first.Steps[len(before.Steps):], before.Out, before.OutPixel
		p.Stages = slices.Replace(p.Stages, 0, 1, before.Keeping(), first)
	}
	if n := len(p.Stages) - 1; p.Stages[n].Grid() != nil && !p.takes(p.Stages[n].Grid(), stream) {
		p.Stages = append(p.Stages[:n], p.Stages[n].Keeping(), copying(p.Stages[n]))
	}
}

// InOrder returns the picture without the rows that aroundGrid keeps. Only Alone can compute it.
func (p *Picture) InOrder() *Picture {
	if p.inOrder == nil {
		return p
	}
	plain := *p
	plain.Stages = p.inOrder
	return &plain
}

// takes reports whether OUTPUT can be written a strip of g's blocks at a time, in any order.
func (p *Picture) takes(g *kernels.Grid, stream bool) bool {
	if !p.Output.InChunks() {
		_, plain := p.Output.Size()
		return plain && !stream
	}
	blocks := p.Output.Chunks()
	for row := range blocks.ChunkRows(0) {
		if rows := blocks.Needs(cascade.ChunkRow{Row: row}); g.StripAt(rows.Lo) != g.StripAt(rows.Hi-1) {
			return false
		}
	}
	return true
}

// CheckHostMemory refuses blocks, or the halos along z of some lanes, that are larger than all memory of this host.
func (p *Picture) CheckHostMemory(lanes int) error {
	all, _ := machine.Memory()
	need := int64(lanes) * p.Walking
	if need > all {
		return &UsageError{fmt.Errorf("the halos along z need %d MiB, and a host has only %d MiB; use smaller sizes along z, a smaller option block, or fewer threads",
			need>>20, all>>20)}
	}
	for _, s := range p.Stages {
		if s.Grid() == nil {
			continue
		}
		if err := checkCall(s.Grid().Code, s.Memory()); err != nil {
			return err
		}
	}
	return nil
}

// checkCall refuses code whose calls need more bytes than this host has.
func checkCall(code kernels.UserCode, need int64) error {
	all, _ := machine.Memory()
	if need <= all {
		return nil
	}
	sizes := "block, halo"
	if code.AlongZ() {
		sizes += ", block-z, halo-z"
	}
	return &UsageError{fmt.Errorf("%s: a call needs %d MiB, and a host has only %d MiB; use a smaller %s or batch", code.Op, need>>20, all>>20, sizes)}
}

// GridNotices returns advice if the picture has fewer calls than the given number of ranks.
func (p *Picture) GridNotices(ranks int) (notices notice.List) {
	const least = 8 // pixels of a block's side
	for _, s := range p.Stages {
		g := s.Grid()
		if g == nil || g.Code.Block == 0 || p.Stack != nil {
			continue
		}
		calls, smaller := grid.Batches(g), *g
		for smaller.Skipped = nil; smaller.Code.Block/2 >= least && grid.Batches(&smaller) < ranks; {
			smaller.Code.Block /= 2
			smaller.Width, smaller.Height = min(smaller.Code.Block, g.In.Width), min(smaller.Code.Block, g.In.Height)
		}
		switch {
		case calls >= ranks || g.Skipped != nil:
		case g.Code.Batch > 1:
			notices.Add(notice.Of("%s has only %s for %d ranks, so some will be idle", g.Code.Op, readable.Count(calls, "call"), ranks).
				Advise("a smaller batch keeps more of them busy"))
		case grid.Batches(&smaller) > calls:
			notices.Add(notice.Of("%s has only %s for %d ranks, so some will be idle", g.Code.Op, readable.Count(calls, "block"), ranks).
				Advise(fmt.Sprintf("a smaller block, such as block=%d, keeps more of them busy", smaller.Code.Block)))
		}
	}
	return slices.Compact(notices)
}
