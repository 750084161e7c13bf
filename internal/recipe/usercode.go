package recipe

import (
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/readable"
	"halorun/internal/worker/grid"
	"halorun/kernels"
)

// codeNamesNodata reports whether a call of python or exec has the result's nodata value as a parameter.
func codeNamesNodata(stages []kernels.Stage) bool {
	return slices.ContainsFunc(stages, func(s kernels.Stage) bool {
		g := s.Grid()
		return g != nil && g.Code.NamesNodata() && g.OutPixel.Nodata == stages[len(stages)-1].OutPixel.Nodata
	})
}

// missingRules returns what python and exec need to know about missing pixels.
func (r Recipe) missingRules(in raster.Info, chain kernels.Chain) kernels.Holes {
	if chain.UserCode() == nil {
		return kernels.Holes{}
	}
	// In arrays, alpha would be one more band.
	writes := raster.Named(r.Format).Writes
	apart := writes.Masks != raster.NoMasks || !writes.AnyBands
	return kernels.Holes{
		AlphaIsMask: in.Mask == metadata.MaskIsAlpha,
		AddsAlpha:   apart && raster.HoldsAlpha(r.alphaFormat()),
	}
}

// RunsCode reports whether the chain has python or exec.
func (p *Image) RunsCode() bool {
	return slices.ContainsFunc(p.Stages, func(s kernels.Stage) bool { return s.Grid() != nil })
}

// bufferAroundCode adds stages that store the rows before and after user code, so that ranks can
// compute its strips of blocks in any order. The code's input is stored if INPUT can only be read
// from top to bottom, or if operations on a JPEG come first. Its result is stored unless OUTPUT takes strips in any order.
func (p *Image) bufferAroundCode(stream bool) {
	if !p.RunsCode() {
		return
	}
	p.inOrder = slices.Clone(p.Stages)
	if n := len(p.Stages) - 1; p.Stages[n].Grid() != nil && !p.acceptsStrips(p.Stages[n].Grid(), stream) {
		p.Stages = append(p.Stages[:n], p.Stages[n].Keeping(), Copying(p.Stages[n]))
	}

	first := p.Stages[0]
	if first.Grid() == nil || first.Grid().Strips() <= 1 || p.Direct && !p.Entered {
		return
	}
	before, _ := first.Cut()
	first.Steps, first.In, first.InPixel = first.Steps[len(before.Steps):], before.Out, before.OutPixel
	p.recorded = slices.Concat([]kernels.Stage{before.Keeping(), first}, p.Stages[1:])
	if p.Direct && !before.Computes() {
		p.Stages[0].Joins++ // checkpoints still count the stage that would keep the rows
	} else {
		p.Stages, p.recorded = p.recorded, nil
	}
}

// Recorded returns the stages as checkpoints know them. These must suit any number of ranks, and a single one may read a JPEG
// only from top to bottom.
func (p *Image) Recorded() []kernels.Stage {
	if p.recorded == nil {
		return p.Stages
	}
	return p.recorded
}

// InOrder returns the image without the rows that bufferAroundCode keeps. Only a single thread can
// compute it.
func (p *Image) InOrder() *Image {
	if p.inOrder == nil {
		return p
	}
	plain := *p
	plain.Stages = p.inOrder
	return &plain
}

// acceptsStrips reports whether OUTPUT can be written a strip of g's blocks at a time, in any
// order.
func (p *Image) acceptsStrips(g *kernels.Grid, stream bool) bool {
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

// stretchNotices says what is assumed about a result with a size of its own, if a crop in the code
// would make that wrong.
func (p *Image) stretchNotices(in raster.Info) (notices notice.List) {
	for _, g := range p.Grids() {
		if g.Stretches && (in.IsMap() || in.Stated().PhysicalSize() != nil || g.PassesPartners) {
			notices.Add(notice.Of("%s has changed the size, and its result is taken to cover the same area", g.Code.Op).
				Advise("to keep the place of a part, use crop instead"))
		}
		losesHoles := g.HidesMask || (g.InPixel.Nodata != "" && g.OutPixel.Nodata != g.InPixel.Nodata)
		if g.Stretches && losesHoles && !g.Keeps && !g.Code.MayFill() {
			notices.Add(notice.Of("%s has changed the size, so missing pixels became valid", g.Code.Op).
				Advise("add missing=keep if its result covers the same area"))
		}
	}
	return slices.Compact(notices)
}

// GridNotices returns advice if the image has fewer calls than the given number of ranks.
func (p *Image) GridNotices(ranks int) (notices notice.List) {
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
				Advise(notice.Textf("a smaller block, such as block=%d, keeps more of them busy", smaller.Code.Block)))
		}
	}
	return slices.Compact(notices)
}
