package view

import (
	"cmp"
	"fmt"
	"image"
	"slices"
	"sync"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
)

// Fit says how one of many files is read on their common grid. Processes exchange it as JSON.
type Fit struct {
	Placing Placing
	Level   int             `json:",omitempty"` // that is read instead of level 0
	Area    image.Rectangle // of the grid, which contains the file
	Partial bool            `json:"Holes,omitempty"` // the file leaves out a part of the grid
}

// Fit returns how an image is read on the grid, and which of the given levels is read. The Fit is
// nil if the image already has that grid. The notices do not name the image.
func (p Placing) Fit(in source.Info, levels [][2]int, filter, gridName string) (*Fit, notice.List) {
	c := p.cover(in, filter)
	if c.isIdentity() {
		return nil, nil
	}
	fit, notices := &Fit{p, p.level(levels), c.inside.Union(c.copies()[0].inside), c.isPartial()}, c.notices(gridName)
	if fit.Level > 0 {
		in.Width, in.Height = levels[fit.Level][0], levels[fit.Level][1]
		fit.Area = fit.Area.Inset(-2) // the pixels of a level are rounded, and reach further
		notices.Add(levelNotices(filter, in)...)
	}
	return fit, notices
}

// CommonGrid is the grid of many files. Processes exchange it as JSON.
type CommonGrid struct {
	Image  metadata.Image // has its place
	Chunks chunkrows.Grid
	Filter string `json:",omitempty"`

	mu    sync.Mutex
	spill *Spill // of all views, so that its limits hold for all, and cells outlast an opening of a plane
}

// Common returns the grid for views that are read in some chunks, or in the usual ones if those are zero.
func (t Grid) Common(chunks chunkrows.Grid, filter string) *CommonGrid {
	return &CommonGrid{Image: t.Image, Chunks: chunks, Filter: filter}
}

// View returns a plane on the grid. The number plane identifies its cells in the shared spill
// buffer, and views is how many views are read at the same time.
func (g *CommonGrid) View(from source.Source, fit *Fit, plane, views int) source.Source {
	stored, p := from.Describe(), fit.Placing
	if fit.Level > 0 {
		p = p.reduced(stored.Downsample)
	}
	v := newAligned(from, p.cover(stored.Info, g.Filter), 1, false)
	g.mu.Lock()
	if g.spill == nil {
		g.spill = v.newSpill(*stored.Budget, views)
	}
	v.Key, v.Spill = fmt.Sprint(plane, stored.Shape(), stored.Step.Picked), g.spill
	g.mu.Unlock()
	h := v.Header
	if h.OnLevel != nil && g.Image.Transform() != nil {
		h.Corrections = append(slices.Clip(h.Corrections), "place of a level on a grid")
	}
	h.Image = h.On(g.Image, metadata.Move{Placement: p.Relative(), Width: p.Width, Height: p.Height})
	h.Nodata, h.Downsample = stored.Nodata, [2]float64{}
	v.setChunks(cmp.Or(g.Chunks, chunkrows.Grid{Width: usualChunk, Height: usualChunk}))
	return v
}

// Close frees the cells of all views.
func (g *CommonGrid) Close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.spill != nil {
		g.spill.Close()
	}
}
