package recipe

import (
	"errors"
	"fmt"
	"slices"

	"halorun/internal/notice"
	"halorun/kernels"
)

// Timeline is the planes along t that share their series, channel and z.
type Timeline struct {
	Planes []int
	At     int // the index of the plane that it describes
}

// SpansImages reports whether the code of a stage has halo-t or batch-images.
func SpansImages(s kernels.Stage) bool {
	g := s.Grid()
	return g != nil && (g.Code.Frames > 0 || g.Code.Images > 0)
}

// BatchImages returns the number of planes in a window of batch-images, or 0.
func (p *Image) BatchImages() (n int) {
	for _, g := range p.Grids() {
		n = max(n, g.Code.Images)
	}
	return n
}

// BatchBytes returns the memory for the input, the blocks and the results of such a window.
func (p *Image) BatchBytes() (n int64) {
	for _, g := range p.Grids() {
		n += 3 * int64(g.Code.Images) * int64(g.BlockBytes())
	}
	return n
}

// HoldsFrames reports whether the calls for a plane of the Stack need other planes.
func (p *Image) HoldsFrames() bool { return p.Stack.Volumes == nil && p.HeldStage() >= 0 }

// HeldStage returns the last stage that SpansImages, or -1. Its input is computed ahead, and held.
func (p *Image) HeldStage() int {
	for i, s := range slices.Backward(p.Stages) {
		if SpansImages(s) {
			return i
		}
	}
	return -1
}

// BeforeCode returns the image whose result is the input of a stage's code.
func (p *Image) BeforeCode(stage int) *Image {
	own := *p
	before, _ := p.Stages[stage].Cut()
	own.Stages = append(p.Stages[:stage:stage], before)
	own.table = nil
	return &own
}

// findTimelines sets Timelines if the chain has halo-t.
func (p *Image) findTimelines() error {
	s, stage := p.Stack, p.HeldStage()
	switch {
	case stage < 0:
		return nil
	case p.HasTable() && p.TableStages() <= stage:
		return errors.New("batch-images and halo-t cannot follow the objects of a table; use two jobs")
	case !slices.ContainsFunc(p.Grids(), func(g *kernels.Grid) bool { return g.Code.Frames > 0 }):
		if s != nil && s.Volumes != nil {
			p.Input.Notices.Addf("batch-images gives batches of one beside project or work along z; use two jobs")
		}
		return nil
	case s == nil:
		return notice.Errorf("halo-t needs a stack along t, but the job reads single planes; " +
			"write one video, table, OME-Zarr, TIFF or .npy, and use option axes=tyx for an array")
	case s.Volumes != nil:
		return errors.New("halo-t does not work beside project or work along z; use two jobs")
	}

	p.Timelines = make([]Timeline, s.Input.Count)
	for _, series := range s.Input.Series {
		known := make(map[[2]int][]int)
		for i, at := range series.Places {
			key := [2]int{at.C, at.Z}
			if known[key] == nil {
				known[key] = slices.Repeat([]int{series.Plane(i)}, max(1, series.T.Size))
			}
			first, plane := known[key][at.T], series.Plane(i)
			if !slices.EqualFunc(s.Plane(first).Grids(), s.Plane(plane).Grids(), haveSameInput) {
				return fmt.Errorf("halo-t: pages %d and %d differ in size or samples; make them equal with resize or cast",
					s.Input.Page(first), s.Input.Page(plane))
			}
			known[key][at.T] = plane
			p.Timelines[plane] = Timeline{known[key], at.T}
		}
	}
	if !slices.ContainsFunc(p.Timelines, func(t Timeline) bool { return t.At > 0 }) {
		return notice.Errorf("halo-t needs several planes along t; name the axes of INPUT, as with option axes=tyx, or use halo-z")
	}
	return nil
}

func haveSameInput(a, b *kernels.Grid) bool {
	return a.Code.Frames == 0 || (a.In == b.In && a.InPixel == b.InPixel && slices.Equal(a.With, b.With))
}
