package recipe

import (
	"slices"

	"halorun/internal/notice"
	"halorun/internal/regions"
	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/kernels/slabs"
)

// Pass is the part of a chain that ranks compute for a volume without communicating.
// It reads INPUT or the decision of the previous pass, and ends with a decision or with OUTPUT.
type Pass struct {
	PlaneStages []PlaneStages
	// Deciding is the stage of a plane whose Global ends the pass. The last pass has none.
	Deciding kernels.Stage
	// End is the number of stages of a plane that end in this pass or before it.
	End int
	// Layout and Order number the rows of the result. The last pass follows Stack.Order instead.
	Layout slabs.Layout
	Order  *regions.Order
	// codeImage is nil unless the pass ends with user code whose blocks have an axis z. Its only
	// stage has the Grid of that code, with the rows of all planes numbered as one tall image.
	codeImage *Image
}

// PlaneStages is stages that work on each plane by itself, and the step along z that follows them.
type PlaneStages struct {
	*Image
	Planes int
	// Position z of its planes lies at scaleZ·z + shiftZ of INPUT.
	scaleZ, shiftZ float64
	Then           kernels.Step // its Op is nil in the last PlaneStages of a pass
}

func (part PlaneStages) Along() kernels.Volumetric { return part.Then.Op.(kernels.Volumetric) }
func (part PlaneStages) In() kernels.Shape         { return part.Stages[0].In }
func (part PlaneStages) Out() kernels.Shape        { return part.Stages[len(part.Stages)-1].Out }
func (part PlaneStages) Copies() bool              { return len(part.Stages) == 1 && !part.Stages[0].Computes() }
func (part PlaneStages) StreamsRows() bool         { return len(part.Stages) == 1 && !part.RunsCode() }

// Reorders reports whether the step after part copies planes in another order.
func (part PlaneStages) Reorders() bool {
	op, ok := part.Then.Op.(interface{ Reorders() bool })
	return ok && op.Reorders()
}

// Reads returns the rows of its input that part needs for some rows of its result.
func (part PlaneStages) Reads(rows kernels.Rows) kernels.Rows {
	if len(part.Stages) > 1 {
		rows = kernels.Rows{Hi: part.Stages[0].Out.Height}
	}
	return part.Stages[0].InRows(rows)
}

// passes divides the stages of a plane into the passes of a volume with the given number of planes.
func (p *Image) passes(planes int) (all []*Pass, err error) {
	pass, transforms, scale, shift := new(Pass), p.Transforms, 1.0, 0.0
	var stages []kernels.Stage // collected for the next PlaneStages
	endPlaneStages := func(last kernels.Stage, then kernels.Step) {
		part := *p
		part.Stages, part.inOrder, part.table, part.Transforms = append(stages, last), nil, nil, transforms
		pass.PlaneStages, stages = append(pass.PlaneStages, PlaneStages{&part, planes, scale, shift, then}), nil
		for _, s := range part.Stages {
			if s.Grid() != nil {
				transforms = transforms[1:]
			}
		}
	}
	endPass := func(deciding kernels.Stage, end int) {
		pass.End = end
		pass.Deciding, pass.Layout = deciding, slabs.Layout{Depth: planes, Height: deciding.Out.Height}
		all, pass = append(all, pass), new(Pass)
	}
	whole := p.InOrder().Stages
	for i, s := range whole {
		for slices.ContainsFunc(s.Steps, kernels.Step.IsVolumetric) {
			at := slices.IndexFunc(s.Steps, kernels.Step.IsVolumetric)
			step := s.Steps[at]
			before, after := s.Around(at)
			endPlaneStages(before, step)
			s = after
			scale, shift = placeZ(scale, shift, step.Op, planes)
			given := planes
			if planes, err = step.Op.(kernels.Volumetric).OutPlanes(planes); err != nil {
				return nil, err
			}
			if op, ok := step.Op.(interface{ Notices(planes int) []string }); ok {
				p.Input.Notices.Add(notice.Plain(op.Notices(given)...)...)
			}
		}
		if !whole[i].OverVolume && i < len(whole)-1 {
			stages = append(stages, s)
			continue
		}
		g := s.Grid()
		if g == nil || !g.Code.AlongZ() {
			endPlaneStages(s.Undecided(), kernels.Step{})
			endPass(whole[i], i+1)
			continue
		}
		before, _ := s.Cut()
		endPlaneStages(before, kernels.Step{})
		if !pass.streams() || all == nil && !p.Direct { // each row of blocks would cost whole planes
			kept := before.Keeping()
			kept.OverVolume = true
			endPass(kept, i)
			endPlaneStages(Copying(before), kernels.Step{})
		}
		deep := g.InVolume(planes)
		if planes > g.Planes { // the memory of the form is that for its deepest volume
			*g = *deep
		}
		codeImage := *p
		codeImage.Stages, codeImage.inOrder, codeImage.Transforms = []kernels.Stage{s.WithGrid(deep).Tall(deep.Layout())}, nil, transforms
		pass.codeImage, transforms = &codeImage, transforms[1:]
		endPass(s.WithGrid(deep), i+1)
	}
	return all, nil
}

// layOut completes Layout, and sets Order.
func (p *Pass) layOut(step int) {
	p.Layout.Thick, p.Layout.Step = p.Layout.Depth, min(step, p.Layout.Height)
	if p.codeImage != nil {
		p.Layout = p.Deciding.Grid().Layout()
	}
	p.Order = regions.OfVolume(p.Layout, p.form())
}

func (p *Pass) form() regions.Form {
	return regions.Form{Height: p.Layout.Height, RowBytes: p.Deciding.Out.RowBytes(), Step: p.Layout.Step}
}

// end returns the last PlaneStages of the pass.
func (p *Pass) end() PlaneStages { return p.PlaneStages[len(p.PlaneStages)-1] }

// Calls reports whether the pass ends with user code whose blocks have an axis z.
func (p *Pass) Calls() bool { return p.codeImage != nil }

// HandsOnRows reports whether the rows of a pass go to its Grid as they are read, without any plane in memory.
func (p *Pass) HandsOnRows() bool { return p.codeImage != nil && len(p.PlaneStages) == 1 }

// streams reports whether some rows of the result cost only their share of the whole.
func (p *Pass) streams() bool {
	return !slices.ContainsFunc(p.PlaneStages, func(l PlaneStages) bool { return !l.StreamsRows() })
}

// Box is the same rows of successive planes of a volume.
type Box struct{ Planes, Rows kernels.Rows }

// Trace returns the box that each of the PlaneStages must compute for a box of the result.
func (p *Pass) Trace(b Box) []Box {
	all := make([]Box, len(p.PlaneStages))
	for i, l := range slices.Backward(p.PlaneStages) {
		if l.Then.Op != nil {
			first, last := l.Along().InPlanes(b.Planes.Lo, l.Planes), l.Along().InPlanes(b.Planes.Hi-1, l.Planes)
			for z := b.Planes.Lo; z < b.Planes.Hi && l.Reorders(); z++ {
				in := l.Along().InPlanes(z, l.Planes)
				first.Lo, last.Hi = min(first.Lo, in.Lo), max(last.Hi, in.Hi)
			}
			b = Box{kernels.Rows{Lo: first.Lo, Hi: last.Hi}.Clamp(l.Planes), l.Then.Op.InRows(b.Rows).Clamp(l.Then.In.Height)}
		}
		all[i] = b
		b.Rows = l.Reads(b.Rows)
		if b.Rows.Len() == 0 { // as in a frame around the image
			break
		}
	}
	return all
}

// Reads returns the box of its input that the pass reads for a box of its result, plane by plane.
func (p *Pass) Reads(b Box) Box {
	first := p.Trace(b)[0]
	if first.Rows.Len() == 0 {
		return Box{}
	}
	return Box{first.Planes, p.PlaneStages[0].Reads(first.Rows)}
}

// middle returns a box of one plane in the middle of the result.
func (p *Pass) middle(rows int) Box {
	height := p.end().Out().Height // before any zoom of a Grid
	z, y := p.Layout.Depth/2, max(0, height-rows)/2
	return Box{rowset.One(z), kernels.Rows{Lo: y, Hi: y + max(1, rows)}.Clamp(height)}
}

// haloRows returns about how many rows of the result the halo of a box is worth.
func (p *Pass) haloRows() int {
	more := p.Reads(p.middle(1)).Rows.Len() - 1
	return more * p.Layout.Height / max(p.Layout.Height, p.PlaneStages[0].In().Height)
}

// memory returns about how many bytes a thread needs for boxes of a height, besides those of its stages and decisions.
func (p *Pass) memory(rows int) (n int64) {
	if p.HandsOnRows() {
		return 0
	}
	if p.codeImage != nil {
		_, reach := p.Deciding.Grid().Reach(0)
		rows = reach.Len()
	}
	for i, b := range p.Trace(p.middle(rows)) {
		l, planes := p.PlaneStages[i], 1
		if r := l.Reducer(); r != nil {
			n += l.reducingBytes(r, b.Rows.Len())
		} else if l.Then.Op != nil {
			depth := p.PlaneStages[i+1].Planes
			window := l.Along().InPlanes(depth/2, l.Planes).Len() + 1
			planes = min(window, l.Planes)
			n += l.Then.PlanesBytes(b.Rows.Len(), window)
		}
		n += int64(planes) * int64(b.Rows.Len()) * int64(l.Out().RowBytes())
		if i > 0 && !l.Copies() {
			n += int64(l.Reads(b.Rows).Len()) * int64(l.In().RowBytes())
		}
	}
	return n
}
