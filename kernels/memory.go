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
	stages []Stage
	lanes  [][]*lane // by stage and thread
	src    [][]byte
	before Decision // the decision whose rows the current stage reads
}

// lane is the state of one thread for one stage.
type lane struct {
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
	stages, err := c.StagesOf(in, p)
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
	areas := func(a Area, dst [][]byte) error { return r.before.(*Kept).Area(a, dst) }
	for i, s := range stages {
		var lanes []*lane
		height := s.Out.Height
		for t := range threads {
			l := &lane{rows: Rows{height * t / threads, height * (t + 1) / threads}}
			switch {
			case i == 0:
				l.pipeline = NewPipelineOver(s, lend)
			case s.Rearrange != nil:
				l.pipeline = NewPipeline(s, s.Rearranged(areas))
			default:
				l.pipeline = NewPipeline(s, read)
			}
			if s.isLarge() && i == len(stages)-1 && s.Global() == nil && len(s.Steps) > 0 {
				l.pipeline.bypassCache(s)
			}
			if s.Global() != nil {
				l.tile = makeRows(Shape{s.Out.Width, min(tileRows(s), l.rows.Len()), s.Out.Channels})
			}
			lanes = append(lanes, l)
		}
		r.lanes = append(r.lanes, lanes)
	}
	return r
}

// tileRows returns how many rows of the stage's result make a tile.
func tileRows(s Stage) int { return max(1, tileBytes/max(1, s.Out.RowBytes())) }

// Out returns the shape of the result.
func (r *Runner) Out() Shape { return r.stages[len(r.stages)-1].Out }

// OutPixel returns the pixel of the result.
func (r *Runner) OutPixel() Pixel { return r.stages[len(r.stages)-1].OutPixel }

// Run computes the result for the image src into dst. Both have one slice for each row, and
// must not overlap.
func (r *Runner) Run(dst, src [][]byte) error {
	r.src, r.before = src, nil
	for _, lanes := range r.lanes {
		for _, l := range lanes {
			l.pipeline.forget()
		}
	}
	for i, s := range r.stages {
		g := s.Global()
		if g == nil { // true only for the last stage
			return r.each(i, func(l *lane, tile Rows) error { return l.pipeline.Run(tile, dst[tile.Lo:tile.Hi]) })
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
	return r.each(len(r.stages)-1, func(_ *lane, tile Rows) error {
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
	rows := func(l *lane, tile Rows) ([][]byte, error) { return l.tile, l.pipeline.Run(tile, l.tile[:tile.Len()]) }
	switch op, ok := g.(levels); {
	case ok && op.copies && i == 0 && len(s.Steps) == 1:
		d = op.decideOver(r.src[:s.Out.Height])
		rows = func(_ *lane, tile Rows) ([][]byte, error) { return r.src[tile.Lo:], nil }
	case ok && !op.extremes && i == len(r.stages)-1:
		d = op.decideOver(dst)
		for _, l := range r.lanes[i] {
			if s.isLarge() {
				l.pipeline.bypassCache(s)
			}
		}
		rows = func(l *lane, tile Rows) ([][]byte, error) {
			return dst[tile.Lo:], l.pipeline.Run(tile, dst[tile.Lo:tile.Hi])
		}
	default:
		if d, err = g.Decide(s.Out, []Rows{{0, s.Out.Height}}, Room{}); err != nil {
			return nil, err
		}
	}
	return d, r.each(i, func(l *lane, tile Rows) error {
		local, err := rows(l, tile)
		for y := tile.Lo; err == nil && y < tile.Hi; y++ {
			err = d.Put(y, local[y-tile.Lo])
		}
		return err
	})
}

// each calls do for each tile of a stage's result, with one goroutine for each thread.
func (r *Runner) each(stage int, do func(*lane, Rows) error) error {
	var g errgroup.Group
	for _, l := range r.lanes[stage] {
		n := tileRows(r.stages[stage])
		if n > l.pipeline.block {
			n -= n % l.pipeline.block // a short block costs a large filter nearly as much as a whole one
		}
		g.Go(func() error {
			defer perpixel.StoreFence()
			for y := l.rows.Lo; y < l.rows.Hi; y += n {
				if err := do(l, Rows{y, min(y+n, l.rows.Hi)}); err != nil {
					return err
				}
			}
			return nil
		})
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
