package recipe

import (
	"context"
	"errors"
	"slices"

	"halorun/internal/recipe/objects"
	"halorun/kernels"
)

// In a chain that works along z, the lines of the table come from one of two places:
//
//   - A decision over the volume. The Tall picture then has the table, which is kept as that of the volume's first plane.
//   - A decision of each plane, in the last leg. The lane that computes a plane writes its table, as in any stack.
//
// In both cases, the samples of objects come from a second reading of INPUT.

// HasVolumeTables reports whether the job has a table whose rows belong to volumes, and not to planes.
func (s *Stack) HasVolumeTables() bool {
	p := s.Forms[0]
	return p.HasTable() && p.Stages[p.TableStages()-1].OverVolume
}

// checkTableAlongZ returns an error if a form of volumes cannot have its table.
func (p *Picture) checkTableAlongZ() error {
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
		return errors.New(noOutlines + "; option page=all measures each plane by itself")
	case stage.OverVolume && p.table.outlines:
		return errors.New(noOutlines)
	case !stage.OverVolume && slices.ContainsFunc(later, alongZ):
		return errors.New("option table cannot describe the objects of single planes if a later operation works along z; " +
			"find objects in the volume, as components:connectivity=26 does, or run the later operations in a job of their own")
	}
	return nil
}

// tablePass returns the last pass whose decision has the lines of a table, or -1.
func (v *Volume) tablePass() int {
	i := len(v.Passes) - 2
	for i >= 0 && !hasLines(v.Passes[i].Deciding) {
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

// labelPlaceIn returns how the labels of a volume lie on INPUT.
func (s *Stack) labelPlaceIn(v *Volume) *labelPlace {
	at := *s.Plane(v.In[0]).table
	for _, pass := range s.labelledPasses(v) {
		for _, l := range pass.legs {
			at.scaleZ, at.shiftZ = l.scaleZ, l.shiftZ
			at.unmoved = at.unmoved && l.hasPlanesOf(v)
		}
	}
	at.z = s.Input.Series[v.series].Z
	return &at
}

// sampling returns a volume whose first pass only reads INPUT, and has the numbers of the labels of v. These must be unmoved.
func (s *Stack) sampling(v *Volume) *Volume {
	passes, form := s.labelledPasses(v), *s.Plane(v.In[0])
	reading, _ := form.Measuring()
	form.Stages, form.inOrder, form.table, form.sights = []kernels.Stage{reading}, nil, nil, nil
	labelled := passes[len(passes)-1]
	pass := &Pass{legs: []leg{{Picture: &form, planes: len(v.In), scaleZ: 1}}, Layout: labelled.Layout, Order: labelled.Order}
	return &Volume{In: v.In, Passes: []*Pass{pass, labelled}}
}

// SampleReads returns the numbers of a Strip that MeasureBoxes reads for some runs.
func (p *Picture) SampleReads(runs []kernels.Rows) []kernels.Rows {
	return p.Stack.TaskReads(p.Stack.Tasks(p.Stack.sampling(p.Volume), 0, runs))
}

// MeasureBoxes is MeasureTiles for some runs of a Tall picture whose table has the samples of INPUT.
func (p *Picture) MeasureBoxes(ctx context.Context, lane *objects.Lane, labels kernels.Labelled, f *Feed, runs []kernels.Rows, step func()) error {
	s, l := p.Stack, new(Lane)
	v := s.sampling(p.Volume)
	if f.Tall == nil && s.stripOf(v.In[0]) != nil {
		defer s.decode(f, v.In[0], p.SampleReads(runs))()
	}
	measure := func(number int, row []byte) error { return lane.Row(labels, number, row) }
	for t := range s.Tasks(v, 0, runs) {
		err := s.Walk(ctx, l, f, t, func(z int, rows [][]byte) error {
			step()
			return EachRow(v.Passes[0].Layout.Number(z, t.Rows.Lo), rows, measure)
		})
		if err != nil {
			return err
		}
	}
	return lane.Finish()
}

// tallOf is Picture.Tall for a volume.
func (s *Stack) tallOf(v *Volume) *Picture {
	form := *s.Plane(v.In[0])
	form.Stack = s
	return form.Tall(v)
}

// volumeTableAlone writes the table of a volume's resolved decision, if the lane wants it. f feeds the next pass.
func (s *Stack) volumeTableAlone(ctx context.Context, l *Lane, f *Feed, v *Volume, d kernels.Decision) error {
	if s.Forms[0].OnlyTable() {
		f.Tall = func(int, [][]byte) error { return nil }
	}
	if l.Table == nil {
		return nil
	}
	p, err := s.tallOf(v).DescribedBy(f.Planes, v.In[0])
	if err != nil {
		return err
	}
	l.plane, l.again = v.Out[0], &Feed{Planes: f.Planes}
	return p.tableAlone(ctx, l, d)
}

// tablePlanes makes a walk write the table of each plane of its task, until done is called.
func (s *Stack) tablePlanes(w *walk, f *Feed, t Task) (done func()) {
	v, place := t.Volume, s.labelPlaceIn(t.Volume)
	samples, done := func(int) (Input, error) { return nil, nil }, func() {}
	if place.unmoved && s.Plane(v.In[0]).TableLayout().Bands > 0 {
		whole := Task{Volume: s.sampling(v), Box: Box{t.Planes, kernels.Rows{Hi: place.in.Height}}}
		samples, done = s.inputsOf(&Feed{Planes: f.Planes, Memory: (f.Memory + 1) / 2}, whole)
	}
	w.tabled = func(last *Picture, z int) (p *Picture, err error) {
		if p, err = last.DescribedBy(f.Planes, s.Source(v.Out[z])); err != nil {
			return nil, err
		}
		p.table, w.lane.plane = place, v.Out[z]
		w.lane.samples, err = samples(z)
		return p, err
	}
	return done
}
