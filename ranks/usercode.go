package ranks

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"halorun/internal/machine"
	"halorun/internal/raster/cascade"
	"halorun/internal/readable"
	"halorun/internal/worker"
	"halorun/internal/worker/grid"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// A stage with python or exec has a kernels.Grid. Its unit of work is a row of blocks, which one rank computes
// once:
//
//   - Trial calls find the type of the result before the first plan (trial.go).
//   - Rows are kept before or after the stage if INPUT or OUTPUT needs another order (aroundGrid).
//   - Idle ranks take rows of blocks that have not begun (steal.go).
//   - Calls go on while ranks plan again (package grid), and all their results get checkpoints.

// Caller is what a picture needs to run the operations python and exec.
type Caller struct {
	Workers Workers `json:"-"`              // of this process
	Name    string  `json:"name,omitempty"` // as in worker.Info, like Page
	Page    int     `json:"page,omitempty"`
}

// Workers is a *worker.Pool, except in tests.
type Workers interface {
	Start(context.Context, []kernels.UserCode) error
	Try(context.Context, kernels.UserCode, worker.Block) (dtype.Type, int, error)
	Call(ctx context.Context, code kernels.UserCode, b worker.Block, result []byte) error
}

// newGrid returns the blocks of a stage, or nil if it runs no code.
func (c Caller) newGrid(life context.Context, s kernels.Stage) *grid.Grid {
	if s.Grid() == nil {
		return nil
	}
	return grid.New(life, s.Grid(), func(ctx context.Context, code kernels.UserCode, b worker.Block, result []byte) error {
		b.Name, b.Page = c.Name, c.Page
		return c.Workers.Call(ctx, code, b, result)
	})
}

// newPipeline is kernels.NewPipeline for a stage that may have blocks. It calls advanced after each of them.
func (p *Picture) newPipeline(ctx context.Context, w *kernels.Watcher, s kernels.Stage, read kernels.Reader, blocks *grid.Grid, advanced func()) *kernels.Pipeline {
	if blocks == nil {
		return p.watched(w, s, read)
	}
	before, after := s.Cut()
	first := p.watched(w, before, read)
	return p.watched(w, after, blocks.Reader(ctx, func(y int, dst [][]byte) error {
		return first.Run(kernels.Rows{Lo: y, Hi: y + len(dst)}, dst)
	}, advanced))
}

// runsCode reports whether the chain has python or exec.
func (p *Picture) runsCode() bool {
	return slices.ContainsFunc(p.stages, func(s kernels.Stage) bool { return s.Grid() != nil })
}

// aroundGrid lets ranks compute rows of blocks in any order. A sequential INPUT is kept before. The result is kept
// afterwards, unless OUTPUT takes each row of blocks by itself.
func (p *Picture) aroundGrid(stream bool) {
	if p.runsCode() {
		p.inOrder = slices.Clone(p.stages)
	}
	if first := p.stages[0]; first.Grid() != nil && first.Grid().Down() > 1 && !p.Direct {
		before, _ := first.Cut()
		first.Steps, first.In, first.InPixel = first.Steps[len(before.Steps):], before.Out, before.OutPixel
		p.stages = slices.Replace(p.stages, 0, 1, before.Keeping(), first)
	}
	if n := len(p.stages) - 1; p.stages[n].Grid() != nil && !p.takes(p.stages[n].Grid(), stream) {
		p.stages = append(p.stages[:n], p.stages[n].Keeping(), copying(p.stages[n]))
	}
}

// InOrder returns the picture without the rows that aroundGrid keeps. Only Alone can compute it.
func (p *Picture) InOrder() *Picture {
	if p.inOrder == nil {
		return p
	}
	plain := *p
	plain.stages = p.inOrder
	return &plain
}

// takes reports whether OUTPUT can be written a row of g's blocks at a time, in any order.
func (p *Picture) takes(g *kernels.Grid, stream bool) bool {
	if !p.Output.InBlocks() {
		_, plain := p.Output.Size()
		return plain && !stream
	}
	blocks := p.Output.Blocks()
	for row := range blocks.Bands(0) {
		if rows := blocks.Needs(cascade.Band{Row: row}); rows.Lo/g.Height != (rows.Hi-1)/g.Height {
			return false
		}
	}
	return true
}

// checkGridMemory refuses rows of blocks that are larger than all memory of this host.
func (p *Picture) checkGridMemory() error {
	for _, s := range p.stages {
		if s.Grid() == nil {
			continue
		}
		if all, _ := machine.Memory(); s.Memory() > all {
			return &UsageError{fmt.Errorf("%s: a row of blocks with their halos needs %d MiB, and a host has only %d MiB; use a smaller block or halo",
				s.Grid().Code.Op, s.Memory()>>20, all>>20)}
		}
	}
	return nil
}

// openGrids prepares this rank for the stages that run code.
func (r *Rank) openGrids() {
	grids, layout := make([]*grid.Grid, len(r.picture.stages)), ""
	for i, s := range r.picture.stages {
		grids[i], layout = r.job.Caller.newGrid(r.life, s), fmt.Sprint(layout, len(s.Steps), s.Out, s.OutPixel)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.grids = grids
	if b := r.checkpoints; b != nil && r.picture.runsCode() {
		// The job's identity has neither the results of the trial calls nor the stages that aroundGrid adds.
		b.ID, b.costly = sha256.Sum256(append(b.ID[:], layout...)), true
	}
}

// dropBlocks drops the rows of blocks that the plan does not give to this rank.
func (r *Rank) dropBlocks() {
	// Among several ranks, another one might steal a second row of blocks that has begun.
	overlap := r.job.ranks(r.world.Size()) == 1 && r.job.Memory == 0
	for i, g := range r.grids {
		mine := r.plan.Stages[i].lanesOf(r.world.Rank(), r.plan.Lanes)[0]
		g.Keep(func(rows kernels.Rows) int { return rowSet(mine).within(rows).len() }, overlap)
	}
}

// closeGrid frees the blocks of a stage that has ended.
func (r *Rank) closeGrid(stage int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.grids[stage] = r.job.Caller.newGrid(r.life, r.picture.stages[stage])
}

// rowsAhead returns the progress within the rows of blocks that are being computed. It may be called at any time.
func (r *Rank) rowsAhead() (rows int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, g := range r.grids {
		rows += int64(g.Ahead())
	}
	return rows
}

// GridNotices returns advice if the picture has too few rows of blocks to keep the given number of ranks busy.
func (p *Picture) GridNotices(ranks int) (notices []string) {
	const small, least = 64, 8 // pixels; smaller blocks cost many calls, so they are only for ranks that get none
	for _, s := range p.stages {
		g := s.Grid()
		if g == nil || g.Code.Block == 0 {
			continue
		}
		rounds, block := (g.Down()+ranks-1)/ranks, g.Code.Block
		for block/2 >= small && g.In.Height < 4*ranks*block || block/2 >= least && g.Down() < ranks && g.In.Height < ranks*block {
			block /= 2
		}
		if 4*g.Down() <= 3*rounds*ranks && block < min(g.Code.Block, g.In.Height) {
			notices = append(notices, fmt.Sprintf("%s has only %s of blocks for %d ranks, so some will be idle; a smaller block, such as block=%d, keeps more of them busy",
				g.Code.Op, readable.Count(g.Down(), "row"), ranks, block))
		}
	}
	return slices.Compact(notices)
}
