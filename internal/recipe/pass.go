package recipe

import (
	"slices"

	"halorun/internal/regions"
	"halorun/kernels"
	"halorun/kernels/slabs"
)

// Pass is the part of a chain that ranks compute for a volume without communicating.
type Pass struct {
	legs []leg
	// Deciding is the stage of a plane whose Global ends the pass. The last pass has none.
	Deciding kernels.Stage
	// Layout and Order number the rows of the result. The last pass follows Stack.Order instead.
	Layout slabs.Layout
	Order  *regions.Order
	// calling is nil unless Deciding has a Grid of the volume, for which the legs give the input. Its stage is Tall.
	calling *Picture
}

// leg is stages that work on each plane by itself, and the step along z that follows them.
type leg struct {
	*Picture
	planes int
	// Position z of its planes lies at scaleZ·z + shiftZ of INPUT.
	scaleZ, shiftZ float64
	then           kernels.Step // its Op is nil in the last leg of a pass
}

func (l leg) along() kernels.Volumetric { return l.then.Op.(kernels.Volumetric) }
func (l leg) in() kernels.Shape         { return l.Stages[0].In }
func (l leg) out() kernels.Shape        { return l.Stages[len(l.Stages)-1].Out }
func (l leg) copies() bool              { return len(l.Stages) == 1 && !l.Stages[0].Computes() }
func (l leg) streams() bool             { return len(l.Stages) == 1 && !l.RunsCode() }

// reads returns the rows of its input that the leg needs for some rows of its result.
func (l leg) reads(rows kernels.Rows) kernels.Rows {
	if len(l.Stages) > 1 {
		rows = kernels.Rows{Hi: l.Stages[0].Out.Height}
	}
	return l.Stages[0].InRows(rows)
}

// passes cuts the stages of a plane, for a volume of so many.
func (p *Picture) passes(planes int) (all []*Pass, err error) {
	pass, sights, scale, shift := new(Pass), p.sights, 1.0, 0.0
	var stages []kernels.Stage // of the leg that has begun
	endLeg := func(last kernels.Stage, then kernels.Step) {
		part := *p
		part.Stages, part.inOrder, part.table, part.sights = append(stages, last), nil, nil, sights
		pass.legs, stages = append(pass.legs, leg{&part, planes, scale, shift, then}), nil
		for _, s := range part.Stages {
			if s.Grid() != nil {
				sights = sights[1:]
			}
		}
	}
	endPass := func(deciding kernels.Stage) {
		pass.Deciding, pass.Layout = deciding, slabs.Layout{Depth: planes, Height: deciding.Out.Height}
		all, pass = append(all, pass), new(Pass)
	}
	whole := p.InOrder().Stages
	for i, s := range whole {
		for slices.ContainsFunc(s.Steps, kernels.Step.IsVolumetric) {
			at := slices.IndexFunc(s.Steps, kernels.Step.IsVolumetric)
			step := s.Steps[at]
			before, after := s.Around(at)
			endLeg(before, step)
			s = after
			scale, shift = placeZ(scale, shift, step.Op, planes)
			if planes, err = step.Op.(kernels.Volumetric).OutPlanes(planes); err != nil {
				return nil, err
			}
		}
		if !whole[i].OverVolume && i < len(whole)-1 {
			stages = append(stages, s)
			continue
		}
		g := s.Grid()
		if g == nil || !g.Code.AlongZ() {
			endLeg(s.Undecided(), kernels.Step{})
			endPass(whole[i])
			continue
		}
		before, _ := s.Cut()
		endLeg(before, kernels.Step{})
		if !pass.streams() || all == nil && !p.Direct { // each row of blocks would cost whole planes
			kept := before.Keeping()
			kept.OverVolume = true
			endPass(kept)
			endLeg(copying(before), kernels.Step{})
		}
		deep := g.InVolume(planes)
		if planes > g.Planes { // the memory of the form is that for its deepest volume
			*g = *deep
		}
		calling := *p
		calling.Stages, calling.inOrder, calling.sights = []kernels.Stage{s.WithGrid(deep).Tall(deep.Layout())}, nil, sights
		pass.calling, sights = &calling, sights[1:]
		endPass(s.WithGrid(deep))
	}
	return all, nil
}

// layOut completes Layout, and sets Order.
func (p *Pass) layOut(step int) {
	p.Layout.Thick, p.Layout.Step = p.Layout.Depth, min(step, p.Layout.Height)
	if p.calling != nil {
		p.Layout = p.Deciding.Grid().Layout()
	}
	p.Order = regions.OfVolume(p.Layout, p.form())
}

func (p *Pass) form() regions.Form {
	return regions.Form{Height: p.Layout.Height, RowBytes: p.Deciding.Out.RowBytes(), Step: p.Layout.Step}
}

// end returns the last leg.
func (p *Pass) end() leg { return p.legs[len(p.legs)-1] }

// handsOnRows reports whether the rows of a pass go to its Grid as they are read, without any plane in memory.
func (p *Pass) handsOnRows() bool { return p.calling != nil && len(p.legs) == 1 }

// streams reports whether some rows of the result cost only their share of the whole.
func (p *Pass) streams() bool {
	return !slices.ContainsFunc(p.legs, func(l leg) bool { return !l.streams() })
}

// Box is the same rows of successive planes of a volume.
type Box struct{ Planes, Rows kernels.Rows }

// trace returns what each leg computes for a box of the result.
func (p *Pass) trace(b Box) []Box {
	all := make([]Box, len(p.legs))
	for i, l := range slices.Backward(p.legs) {
		if l.then.Op != nil {
			first, last := l.along().InPlanes(b.Planes.Lo, l.planes), l.along().InPlanes(b.Planes.Hi-1, l.planes)
			b = Box{kernels.Rows{Lo: first.Lo, Hi: last.Hi}.Clamp(l.planes), l.then.Op.InRows(b.Rows).Clamp(l.then.In.Height)}
		}
		all[i] = b
		b.Rows = l.reads(b.Rows)
		if b.Rows.Len() == 0 { // as in a frame around the picture
			break
		}
	}
	return all
}

// Reads returns the box of its input that the pass reads for a box of its result, plane by plane.
func (p *Pass) Reads(b Box) Box {
	first := p.trace(b)[0]
	if first.Rows.Len() == 0 {
		return Box{}
	}
	return Box{first.Planes, p.legs[0].reads(first.Rows)}
}

// middle returns a box of one plane in the middle of the result.
func (p *Pass) middle(rows int) Box {
	z, y := p.Layout.Depth/2, max(0, p.Layout.Height-rows)/2
	return Box{kernels.Rows{Lo: z, Hi: z + 1}, kernels.Rows{Lo: y, Hi: y + max(1, rows)}.Clamp(p.Layout.Height)}
}

// haloRows returns about how many rows of the result the halo of a box is worth.
func (p *Pass) haloRows() int {
	more := p.Reads(p.middle(1)).Rows.Len() - 1
	return more * p.Layout.Height / max(p.Layout.Height, p.legs[0].in().Height)
}

// memory returns about how many bytes a lane needs for boxes of a height, besides those of its stages and decisions.
func (p *Pass) memory(rows int) (n int64) {
	if p.handsOnRows() {
		return 0
	}
	if p.calling != nil {
		_, reach := p.Deciding.Grid().Reach(0)
		rows = reach.Len()
	}
	for i, b := range p.trace(p.middle(rows)) {
		l, planes := p.legs[i], 1
		if l.then.Op != nil {
			depth := p.legs[i+1].planes
			window := l.along().InPlanes(depth/2, l.planes).Len() + 1
			planes = min(window, l.planes)
			n += l.then.PlanesBytes(b.Rows.Len(), window)
		}
		n += int64(planes) * int64(b.Rows.Len()) * int64(l.out().RowBytes())
		if i > 0 && !l.copies() {
			n += int64(l.reads(b.Rows).Len()) * int64(l.in().RowBytes())
		}
	}
	return n
}
