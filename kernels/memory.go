package kernels

import (
	"golang.org/x/sync/errgroup"

	"halorun/kernels/internal/perpixel"
	"halorun/kernels/internal/vec"
)

// Runner applies a chain to images in memory, tile by tile and with several threads, as a single
// rank does. It allocates all its memory at creation. Only one goroutine may use a Runner at a
// time.
type Runner struct {
	stages  []Stage
	threads [][]*thread // by stage and thread
	src     [][]byte
	before  Decision // the decision whose rows the current stage reads
}

// thread is the state that one goroutine keeps for one stage.
type thread struct {
	pipeline *Pipeline
	rows     Rows // the rows of the stage's result that this thread computes
	tile     [][]byte
}

// tileBytes is the size of a tile's result. Ranks use the same size.
const tileBytes = 1 << 20

// isLarge reports whether the stage's input and result do not fit into the caches, so that the result is
// written past them.
func (s Stage) isLarge() bool {
	return s.In.Height*s.In.RowBytes()+s.Out.Height*s.Out.RowBytes() >= 32<<20
}

// NewRunner returns a Runner for 8-bit samples without alpha.
func (c Chain) NewRunner(in Shape, threads int) (*Runner, error) {
	return c.NewRunnerOf(in, Pixel{}, threads)
}

// NewRunnerOf returns a Runner for images of shape in.
func (c Chain) NewRunnerOf(in Shape, p Pixel, threads int) (*Runner, error) {
	if c.UserCode() != nil {
		return nil, errOnlyInJobs
	}
	stages, err := c.UncheckedStages(in, p, nil, false)
	if err != nil {
		return nil, err
	}
	return newRunner(stages, threads), nil
}

func newRunner(stages []Stage, threads int) *Runner {
	r := &Runner{stages: stages}
	lend := func(y int) []byte { return r.src[y] }
	read := func(y int, dst [][]byte) error {
		for i, row := range dst {
			if err := r.before.Row(y+i, row); err != nil {
				return err
			}
		}
		return nil
	}
	areas := func(a Area, dst [][]byte) error {
		if r.before != nil {
			return r.before.(*Kept).Lend(a, dst)
		}
		for i := range dst {
			dst[i] = pixelsOf(r.src[a.Rows.Lo+i], a.Columns, stages[0].In)
		}
		return nil
	}
	for i, s := range stages {
		var stageThreads []*thread
		height := s.Out.Height
		for t := range threads {
			th := &thread{rows: Rows{height * t / threads, height * (t + 1) / threads}}
			switch {
			case i == 0:
				th.pipeline = NewPipelineOver(s, lend)
			case s.Rearrange != nil:
				th.pipeline = NewPipeline(s, s.Rearranged(areas))
			default:
				th.pipeline = NewPipeline(s, read)
			}
			if s.isLarge() && i == len(stages)-1 && s.Global() == nil && len(s.Steps) > 0 {
				th.pipeline.bypassCache(s)
			}
			if s.Global() != nil {
				th.tile = makeRows(Shape{s.Out.Width, min(tileRows(s), th.rows.Len()), s.Out.Channels})
			}
			stageThreads = append(stageThreads, th)
		}
		r.threads = append(r.threads, stageThreads)
	}
	return r
}

// tileRows returns how many rows of the stage's result make a tile.
func tileRows(s Stage) int { return max(1, tileBytes/max(1, s.Out.RowBytes())) }

// Out returns the shape of the result.
func (r *Runner) Out() Shape { return r.stages[len(r.stages)-1].Out }

// Run computes the result for the image src into dst. Both have one slice for each row, and
// must not overlap.
func (r *Runner) Run(dst, src [][]byte) error {
	r.src, r.before = src, nil
	for _, stageThreads := range r.threads {
		for _, th := range stageThreads {
			th.pipeline.forget()
		}
	}
	for i, s := range r.stages {
		if i == 0 && s.OnlyKeeps() && r.stages[1].Rearrange != nil { // as in a rank that maps INPUT
			continue
		}
		g := s.Global()
		if g == nil { // true only for the last stage
			return r.each(i, func(th *thread, tile Rows) error { return th.pipeline.Run(tile, dst[tile.Lo:tile.Hi]) })
		}
		d, err := r.collect(i, g, dst)
		if err != nil {
			return err
		}
		if err := d.Resolve(Alone{}); err != nil {
			return err
		}
		r.before = d
	}
	if l, ok := r.before.(*levelsDecision); ok && l.final.uncached != nil && !l.holds(0, dst[0]) && r.stages[len(r.stages)-1].isLarge() {
		l.final.row = l.final.uncached
	}
	return r.each(len(r.stages)-1, func(_ *thread, tile Rows) error {
		for y := tile.Lo; y < tile.Hi; y++ {
			if err := r.before.Row(y, dst[y]); err != nil {
				return err
			}
		}
		return nil
	})
}

// collect returns the decision of stage i with all rows. Levels need no memory of their own if they can
// read the source again, or wait in dst.
func (r *Runner) collect(i int, g Global, dst [][]byte) (d Decision, err error) {
	s := r.stages[i]
	rows := func(th *thread, tile Rows) ([][]byte, error) {
		return th.tile, th.pipeline.Run(tile, th.tile[:tile.Len()])
	}
	switch op, ok := g.(levels); {
	case ok && op.copies && i == 0 && len(s.Steps) == 1:
		d = op.decideOver(r.src[:s.Out.Height])
		rows = func(_ *thread, tile Rows) ([][]byte, error) { return r.src[tile.Lo:], nil }
	case ok && !op.extremes && i == len(r.stages)-1:
		d = op.decideOver(dst)
		for _, th := range r.threads[i] {
			if s.isLarge() {
				th.pipeline.bypassCache(s)
			}
		}
		rows = func(th *thread, tile Rows) ([][]byte, error) {
			return dst[tile.Lo:], th.pipeline.Run(tile, dst[tile.Lo:tile.Hi])
		}
	default:
		if d, err = g.Decide(s.Out, []Rows{{0, s.Out.Height}}, Room{}); err != nil {
			return nil, err
		}
	}
	return d, r.each(i, func(th *thread, tile Rows) error {
		local, err := rows(th, tile)
		for y := tile.Lo; err == nil && y < tile.Hi; y++ {
			err = d.Put(y, local[y-tile.Lo])
		}
		return err
	})
}

// each calls do for each tile of a stage's result, with one goroutine for each thread.
func (r *Runner) each(stage int, do func(*thread, Rows) error) error {
	var g errgroup.Group
	for _, th := range r.threads[stage] {
		n := tileRows(r.stages[stage])
		if n > th.pipeline.block {
			n -= n % th.pipeline.block // a short block costs a large filter nearly as much as a whole one
		}
		work := func() error {
			defer perpixel.StoreFence()
			for y := th.rows.Lo; y < th.rows.Hi; y += n {
				if err := do(th, Rows{y, min(y+n, th.rows.Hi)}); err != nil {
					return err
				}
			}
			return nil
		}
		if len(r.threads[stage]) == 1 { // waking another thread takes as long as a small image
			return work()
		}
		g.Go(work)
	}
	return g.Wait()
}

// Alone implements Peers for a single rank.
type Alone struct{}

// SwapBorders implements Peers.
func (Alone) SwapBorders(func(int) ([]byte, error), func(int, []byte) error) error { return nil }

// Any implements Peers.
func (Alone) Any(b bool) (bool, error) { return b, nil }

// Sum implements Peers.
func (Alone) Sum([]int64) error { return nil }

// makeRows allocates the rows of an image.
func makeRows(s Shape) [][]byte { return vec.NewRows(vec.Shape(s)) }
