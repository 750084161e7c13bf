package recipe

import (
	"math"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/kernels"
)

// Code whose blocks have an axis z ends a pass. The PlaneStages before it give the input of each
// row of blocks as a box:
//
//	PlaneStages ─► box with halos ─► blocks ─► calls ─► rows, labels or a table in the decision
//
// Code that gets the blocks of single planes is an ordinary stage of a PlaneStages.

// Calling returns the image whose only stage has the Grid at the end of a pass.
func (s *Stack) Calling(v *Volume, pass int) *Image {
	own := *v.Passes[pass].codeImage
	own.AxisZ = s.axisZ(v, v.Passes[pass].end())
	g := s.maskedCalls[volumePass{v, pass}]
	if g != nil {
		own.Stages = []kernels.Stage{own.Stages[0].WithGrid(g)}
	}
	return &own
}

// axisZ returns the axis z on which the planes of part lie, after any crop or resize along z.
func (s *Stack) axisZ(v *Volume, part PlaneStages) metadata.Axis {
	return s.Input.Series[v.series].Z.Placed(part.scaleZ, part.shiftZ)
}

// tallStage returns the stage that ranks plan for a pass before the last one.
func (s *Stack) tallStage(v *Volume, pass int) kernels.Stage {
	p := v.Passes[pass]
	if p.codeImage != nil {
		return s.Calling(v, pass).Stages[0]
	}
	return p.Deciding.Tall(p.Layout)
}

// TrialVolume returns the volume that has a plane of INPUT, with the passes of p, and the axis z of its result. The chain
// works along z.
func (p *Image) TrialVolume(in *raster.StackInfo, plane int, chain kernels.Chain) (v *Volume, z metadata.Axis, err error) {
	s := &Stack{Input: in, Forms: []*Image{p}}
	if err := s.findVolumes(); err != nil {
		return nil, z, errNoZ(chain, notice.TextOf(err))
	}
	v = s.VolumeFrom(plane)
	if v.Passes, err = p.passes(len(v.In)); err != nil {
		return nil, z, err
	}
	z = s.axisZ(v, v.last())
	z.Size = v.last().Planes
	return v, z, nil
}

// VolumeFrom returns the volume that has a plane of INPUT.
func (s *Stack) VolumeFrom(plane int) *Volume {
	return s.Volumes[slices.IndexFunc(s.Volumes, func(v *Volume) bool { return slices.Contains(v.In, plane) })]
}

// ResultAt returns where along z a plane of INPUT lies in the result, which may be outside it.
func (v *Volume) ResultAt(plane int) int {
	edge := slices.Index(v.In, plane)
	if v.isMirrored() {
		edge++
	}
	return int(math.Floor((float64(edge) - v.last().shiftZ) / v.last().scaleZ))
}
