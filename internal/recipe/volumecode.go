package recipe

import (
	"context"
	"iter"

	"halorun/internal/codec/metadata"
	"halorun/internal/raster"
	"halorun/internal/rowset"
	"halorun/internal/tilesize"
	"halorun/internal/worker/grid"
	"halorun/kernels"
)

// Code whose blocks have an axis z ends a pass. The legs before it give the input of each row of blocks as a box:
//
//	legs ─► box with halos ─► blocks ─► calls ─► rows, labels or a table in the decision
//
// Code that gets the blocks of single planes is a part of its leg.

// calling returns the picture whose only stage has the Grid at the end of a pass.
func (s *Stack) calling(v *Volume, pass int) *Picture {
	own := *v.Passes[pass].calling
	own.axisZ = s.axisZ(v, v.Passes[pass].end())
	g := s.maskedCalls[volumePass{v, pass}]
	if g != nil {
		own.Stages = []kernels.Stage{own.Stages[0].WithGrid(g)}
	}
	return &own
}

// axisZ returns that of a leg's planes.
func (s *Stack) axisZ(v *Volume, l leg) metadata.Axis {
	return s.Input.Series[v.series].Z.Placed(l.scaleZ, l.shiftZ)
}

// stepZ returns worker.Info.StepZ.
func stepZ(z metadata.Axis, image metadata.Image) float64 {
	if image.PixelSize == nil {
		return 0
	}
	return z.StepIn(image.PixelSize.Unit)
}

// tallStage returns the stage that ranks plan for a pass before the last one.
func (s *Stack) tallStage(v *Volume, pass int) kernels.Stage {
	p := v.Passes[pass]
	if p.calling != nil {
		return s.calling(v, pass).Stages[0]
	}
	return p.Deciding.Tall(p.Layout)
}

// blockTasks is Tasks for a pass that ends with a Grid. It yields what a grid.Source is asked for the strips of the runs.
func (s *Stack) blockTasks(v *Volume, pass int, runs []kernels.Rows) iter.Seq[Task] {
	g := s.tallStage(v, pass).Grid()
	var strips rowset.Set
	for _, run := range runs {
		strips = strips.With(kernels.Rows{Lo: g.Strip(g.StripAt(run.Lo)).Lo, Hi: g.Strip(g.StripAt(run.Hi - 1)).Hi})
	}
	return func(yield func(Task) bool) {
		for _, run := range strips {
			for row := g.RowAt(run.Lo); row <= g.RowAt(run.Hi-1); row++ {
				planes, rows := g.Reach(row)
				t := Task{Volume: v, Pass: pass, Box: Box{planes.Clamp(g.Planes), rows.Clamp(g.In.Height)}}
				if !g.SkipsRow(row) && !yield(t) {
					return
				}
			}
		}
	}
}

// BeforeGrid returns the input of the Grid at the end of a pass. f is as for Walk.
func (s *Stack) BeforeGrid(ctx context.Context, l *Lane, f *Feed, v *Volume, pass int) grid.Source {
	return func(planes, rows kernels.Rows, use func(int, kernels.Reader) error) error {
		t := Task{Volume: v, Pass: pass, Box: Box{planes, rows}}
		return s.walk(l, f, t, func(w *walk) error { return w.read(ctx, use) })
	}
}

// callAlone fills the decision of a pass that ends with a Grid.
func (s *Stack) callAlone(ctx context.Context, l *Lane, f *Feed, v *Volume, pass int, d kernels.Decision, advance func(rows int)) error {
	p, done := s.calling(v, pass), 0
	all := kernels.Rows{Hi: p.Stages[0].Out.Height}
	reach := func(part float64) {
		rows := int(part * float64(all.Len()))
		advance(rows - done)
		done = rows
	}
	defer reach(1)
	joining := &Lane{Caller: l.Caller, Watcher: l.Watcher, Progress: reach} // another goroutine uses l
	tiles := rowset.Cut(rowset.Set{all}, tilesize.Rows(copying(p.Stages[0])))
	put := func(y int, rows [][]byte) error { return EachRow(y, rows, d.Put) }
	return p.computeBlocks(ctx, joining, 0, s.BeforeGrid(ctx, l, f, v, pass), tiles, put, d)
}

// callerAlone returns c for a volume, which its first plane describes.
func (s *Stack) callerAlone(c Caller, in *raster.Stack, v *Volume) (Caller, error) {
	if !s.Plane(v.In[0]).RunsCode() {
		return c, nil
	}
	p, err := s.Plane(v.In[0]).DescribedBy(in, v.In[0])
	if err == nil {
		c.Page, c.Plane = s.Input.Page(v.In[0]), &p.Input.Image
	}
	return c, err
}

// describeLeg implements walk.describe. After the first pass a rank may be unable to read INPUT, so the lane's Caller
// must describe the volume.
func (s *Stack) describeLeg(l *Lane, f *Feed, t Task, of leg, z int) (*Picture, error) {
	plane, own := t.Volume.sourceAt(of, z), s.maskedLeg(t.Volume, of, z)
	l.Caller.Page = s.Input.Page(plane)
	if t.Pass > 0 {
		return own, nil
	}
	own, err := own.DescribedBy(f.Planes, plane)
	if err == nil {
		l.Caller.Plane = &own.Input.Image
	}
	return own, err
}
