package kernels

import "slices"

// HasSections reports whether a range of the result's columns can be computed as a picture of its own.
func (s Stage) HasSections() bool {
	_, ok := s.sectionReach()
	return ok && s.Rearrange == nil && s.Global() == nil
}

// sectionReach is besideAll for a stage that may also leave out rows.
func (s Stage) sectionReach() (reach int, ok bool) {
	s.Steps = slices.DeleteFunc(slices.Clone(s.Steps), func(step Step) bool {
		_, crops := step.Op.(crop)
		return crops && step.Out.Width == step.In.Width
	})
	return besideAll(s)
}

// Section returns the same stage for an input that has only the columns have. They include out, in which the result is
// that of the whole picture. HasSections must be true.
func (s Stage) Section(out Rows) (section Stage, have Rows) {
	reach, _ := s.sectionReach()
	have = wholeRuns(out.Grow(reach)).Clamp(s.In.Width)
	section = s.narrow(have.Len())
	if s.empty == nil {
		return section, have
	}
	own := &emptiness{blank: s.empty.blank}
	for _, p := range s.empty.patches {
		var columns []Rows
		for _, run := range p.columns {
			columns = append(columns, run.Intersect(out).shifted(-have.Lo))
		}
		columns = Merged(columns)
		if len(columns) > 0 {
			own.patches = append(own.patches, patch{p.rows, columns})
		}
	}
	return section.leaving(own), have
}
