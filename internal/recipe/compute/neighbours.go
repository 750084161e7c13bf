package compute

import (
	"context"
	"slices"

	"halorun/internal/recipe"
	"halorun/internal/spill"
	"halorun/kernels"
)

// Code with halo-t gets a window of frames. A thread computes each frame when a task first needs
// it, and keeps it until its last use. So tasks stay single planes, in the order of any other stack.

// frame is the input of a plane's code in a stage.
type frame struct{ plane, stage int }

// frames holds those that the later tasks of a thread need.
type frames struct {
	useCounts // that are left
	calls     map[batchWindow][]*Call
	held      map[frame]spill.Region
	space     spill.Allocator
}

type useCounts struct {
	uses     map[frame]int
	callUses map[batchWindow]int
}

// windowOf returns the frames from which the image p of a plane is computed, or nil if it reads INPUT.
func (s *stack) windowOf(p *recipe.Image, plane int) (window []frame) {
	stage := p.HeldStage()
	if stage < 0 {
		return nil
	}
	g := p.Stages[stage].Grid()
	if g.Code.Frames == 0 {
		return []frame{{plane, stage}}
	}
	line := s.image.Timelines[plane]
	for i := range g.Code.Frames {
		other := line.Planes[g.Border().At(line.At+i-g.Code.Frames/2, len(line.Planes))]
		window = append(window, frame{other, stage})
	}
	return window
}

// ascending returns each frame of a window once, in the order in which a video is decoded.
func ascending(window []frame) []frame {
	return slices.Compact(slices.SortedFunc(slices.Values(window), func(a, b frame) int { return a.plane - b.plane }))
}

// countUses adds the uses of frames for the image p of a plane, and calls read for the planes of INPUT that are new.
func (s *stack) countUses(c useCounts, p *recipe.Image, plane int, read func(plane int, rows kernels.Rows)) {
	w := s.batchWindowOf(p, plane)
	c.callUses[w]++
	for n := w.Lo; n < w.Hi && c.callUses[w] == 1; n++ {
		s.countFrames(c, s.upTo(w, n), n, read)
	}
	s.countFrames(c, p, plane, read)
}

func (s *stack) countFrames(c useCounts, p *recipe.Image, plane int, read func(int, kernels.Rows)) {
	window := s.windowOf(p, plane)
	if window == nil {
		read(plane, p.Stages[0].InRows(allRows(p.Stages[0])[0]))
	}
	for _, f := range ascending(window) {
		c.uses[f]++
		if c.uses[f] == 1 {
			s.countUses(c, s.Plane(f.plane).InOrder().BeforeCode(f.stage), f.plane, read)
		}
	}
}

// runPlane computes some rows of plane n with the thread t. outer has the rows of all planes.
func (s *stack) runPlane(ctx context.Context, outer *Thread, t Thread, l plane, n int, rows kernels.Rows, put Consumer) (err error) {
	if w := s.batchWindowOf(l.image, n); w.Len() > 0 {
		if t.Caller.Call, err = s.callOf(ctx, outer, w, n); err != nil {
			return err
		}
	}
	p := l.part()
	p.Plane = n
	return s.withFrames(ctx, outer, t, l.image, n, func(t Thread) error { return t.allStages(ctx, p, rows, put) })
}

// withFrames calls use with a copy of t that has the frames for the image p of plane n.
func (s *stack) withFrames(ctx context.Context, outer *Thread, t Thread, p *recipe.Image, n int, use func(Thread) error) error {
	window, kept := s.windowOf(p, n), t.frames
	for _, f := range ascending(window) {
		if err := s.hold(ctx, outer, f); err != nil {
			return err
		}
		defer kept.release(f)
	}
	for _, f := range window {
		t.window = append(t.window, kept.held[f])
	}
	return use(t)
}

// hold computes a frame, unless the thread has it.
func (s *stack) hold(ctx context.Context, outer *Thread, f frame) (err error) {
	if outer.frames.held[f].Size > 0 {
		return nil
	}
	t, whole := outer.forPlane(s.inputOf(outer, f.plane)), s.Plane(f.plane).InOrder()
	t.Progress, t.Begin, t.TileRows = nil, nil, 0
	p, g := whole.BeforeCode(f.stage), whole.Stages[f.stage].Grid()
	if p.RunsCode() {
		if p, err = t.describe(p, f.plane); err != nil {
			return err
		}
	}
	r, err := t.frames.alloc(g, p.Limited)
	if err != nil {
		return err
	}
	t.frames.held[f] = r
	return s.runPlane(ctx, outer, t, plane{image: p}, f.plane, kernels.Rows{Hi: g.In.Height}, into(r))
}

func into(r spill.Region) Consumer {
	return rowsTo(func(y int, row []byte) error { return r.Write(int64(y*len(row)), row) })
}

// alloc returns a region for the input of g.
func (k *frames) alloc(g *kernels.Grid, limited bool) (spill.Region, error) {
	size, budget := int64(g.In.Height*g.In.RowBytes()), int64(max(1, g.Code.Images)*g.BlockBytes())
	if !limited {
		budget += mostHeld
	}
	k.space.SetLimit(budget)
	return k.space.Allocate(size)
}

func (k *frames) release(f frame) {
	k.uses[f]--
	if k.uses[f] == 0 {
		k.space.Free(k.held[f])
		delete(k.held, f)
	}
}

// frameWindow is the samples of some frames.
type frameWindow []spill.Region

// read is a grid.Source.
func (w frameWindow) read(_, _ kernels.Rows, use func(int, kernels.Reader) error) (err error) {
	for i := 0; i < len(w) && err == nil; i++ {
		err = use(i, func(y int, dst [][]byte) error {
			return EachRow(y, dst, func(y int, row []byte) error {
				stored, err := w[i].Read(int64(y*len(row)), len(row), &row)
				copy(row, stored)
				return err
			})
		})
	}
	return err
}
