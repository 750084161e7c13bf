package recipe

import (
	"errors"
	"slices"

	"halorun/internal/notice"
	"halorun/kernels"
)

// In a chain that works along z, the lines of the table come from one of two places:
//
//   - A decision over the volume. The Tall image then has the table, which is kept as that of the volume's first plane.
//   - A decision of each plane, in the last PlaneStages. The thread that computes a plane writes
//     its table.
//
// In both cases, the samples of objects come from a second reading of INPUT.

// HasVolumeTables reports whether the job has a table whose rows belong to volumes, and not to planes.
func (s *Stack) HasVolumeTables() bool {
	p := s.Forms[0]
	return p.HasTable() && p.Stages[p.TableStages()-1].OverVolume
}

// checkTableAlongZ returns an error if a form of volumes cannot have its table.
func (p *Image) checkTableAlongZ() error {
	if !p.HasTable() {
		return nil
	}
	stage, later := p.Stages[p.TableStages()-1], p.Stages[p.TableStages():]
	alongZ := func(s kernels.Stage) bool {
		return s.OverVolume || slices.ContainsFunc(s.Steps, kernels.Step.IsVolumetric)
	}
	const noOutlines = "GeoJSON cannot hold the objects of a volume; name a .csv or .parquet table"
	switch {
	case stage.OverVolume && p.table.outlines && stage.Measures():
		return notice.Errorf(noOutlines + "; option page=all measures each plane by itself")
	case stage.OverVolume && p.table.outlines:
		return errors.New(noOutlines)
	case !stage.OverVolume && slices.ContainsFunc(later, alongZ):
		return notice.Errorf("option table cannot describe the objects of single planes if a later operation works along z; " +
			"find objects in the volume, as components:connectivity=26 does, or run the later operations in a job of their own")
	}
	return nil
}

// tablePass returns the last pass whose decision has the lines of a table, or -1.
func (v *Volume) tablePass() int {
	i := len(v.Passes) - 2
	for i >= 0 && !givesTable(v.Passes[i].Deciding) {
		i--
	}
	return i
}

// labelledPasses returns the passes up to the one with the labels of the table.
func (s *Stack) labelledPasses(v *Volume) []*Pass {
	if s.HasVolumeTables() {
		return v.Passes[:v.tablePass()+1]
	}
	return v.Passes
}

// labelPlacementIn returns how the labels of a volume lie on INPUT.
func (s *Stack) labelPlacementIn(v *Volume) *labelPlacement {
	at := *s.Plane(v.In[0]).table
	for _, pass := range s.labelledPasses(v) {
		for _, l := range pass.PlaneStages {
			at.scaleZ, at.shiftZ = l.scaleZ, l.shiftZ
			at.unmoved = at.unmoved && l.hasPlanesOf(v)
		}
	}
	at.z = s.Input.Series[v.series].Z
	return &at
}

// WithTableOf returns a copy of plane z of a volume that has the table of that plane.
func (s *Stack) WithTableOf(v *Volume, p *Image, z int) *Image {
	p = new(*p)
	p.table = s.labelPlacementIn(v)
	middle := float64(p.table.scaleZ*(float64(z)+0.5)) + p.table.shiftZ
	p.table.aboveZ = middle - 0.5 - float64(v.nearest(middle))
	return p
}

// Sampling returns a volume whose first pass only reads INPUT, with its rows numbered like the rows
// of v's labels. Each label must lie on its pixel of INPUT (labelPlacement.unmoved).
func (s *Stack) Sampling(v *Volume) *Volume {
	passes, form := s.labelledPasses(v), s.Plane(v.In[0]).Sampled()
	labelled := passes[len(passes)-1]
	pass := &Pass{PlaneStages: []PlaneStages{{Image: form, Planes: len(v.In), scaleZ: 1}}, Layout: labelled.Layout, Order: labelled.Order}
	return &Volume{In: v.In, Passes: []*Pass{pass, labelled}}
}

// TableAt returns the plane of OUTPUT whose table has the objects of a plane: the same, or the first of its volume.
func (s *Stack) TableAt(plane int) int {
	if s.HasVolumeTables() {
		return s.places[plane].Out[0]
	}
	return plane
}
