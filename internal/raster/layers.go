package raster

import (
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/kernels"
)

// findStrips sets the Strip of each Form that can have one. A Strip is not a strip of a TIFF: it
// numbers the rows of a form's planes as one tall image, in which rows that share chunks lie
// together. first reads plane 0.
func (s *Stack) findStrips(first source.Source) error {
	// A layer has the stored samples, without the views over its planes.
	deepest := make([][]int, len(s.Forms))
	for _, planes := range s.Layers() {
		if i := s.FormOf(planes[0]); len(planes) > len(deepest[i]) && !first.Describe().Altered {
			deepest[i] = planes
		}
	}
	for i, planes := range deepest {
		f := &s.Forms[i]
		strip := &source.Strip{Grid: f.Reading.Chunks, Depth: 1}
		switch {
		case len(s.Forms) > 1 && len(planes) <= 1, planes == nil && !f.Reading.Direct:
			continue
		case planes != nil:
			layer, err := s.openLayer(planes)
			if err != nil {
				return err
			}
			strip = &source.Strip{Grid: layer.Chunks().Grid, Depth: len(planes), Work: layer.Chunks().Work}
			layer.Close()
		default:
			strip.Work, strip.Shared = first.Chunks().Work, first.Chunks().Shared
		}
		if strip.Any() && strip.Top == 0 {
			strip.Height = min(strip.Height, f.Info.Height)
			strip.Down = (f.Info.Height-1)/strip.Height + 1
			f.Strip = strip
		}
	}
	return nil
}

// Cache returns a cache that decodes each chunk once, for rows that n numbers across planes. It
// must be closed before done is called.
func (s *Stack) Cache(n *Numbering, wanted []chunkrows.Span, columns chunkrows.Span, memory int64) (_ *chunkrows.Cache, done func()) {
	tall := s.view().Tall(n)
	c := source.Cache(tall, wanted, columns, memory)
	if n.Info.Zones != nil {
		c.Only(n.Sparse(s.underZones))
	}
	return c, tall.Close
}

// underZones returns which pixels of a plane are measured. Each plane may have its own polygons and
// place.
func (s *Stack) underZones(plane int) kernels.Sparse {
	if known, ok := s.zones.Load(plane); ok {
		return known.(kernels.Sparse)
	}
	all := []kernels.Rows{{Hi: s.Forms[s.FormOf(plane)].Info.Width}}
	needed := kernels.Sparse(func(kernels.Rows) []kernels.Rows { return all })
	if r, err := s.lend(plane, true); err == nil { // otherwise reading reports the error
		if z := r.Describe().Zones; z != nil {
			needed = z.Columns
		}
		r.Close()
	}
	known, _ := s.zones.LoadOrStore(plane, needed)
	return known.(kernels.Sparse)
}

// view returns the stack for the views that read all its planes.
func (s *Stack) view() view.Stack {
	plane := func(plane int) (source.Source, error) { return s.lend(plane, true) }
	return view.Stack{StackInfo: s.StackInfo, Plane: plane, Layer: s.lendLayer, Prefetches: s.prefetches, Budget: s.options.Budget()}
}

// lendLayer opens a layer for a caller that closes it. Its errors name the pages, and its decoded
// pixels and damage count for the stack.
func (s *Stack) lendLayer(planes []int) (source.Source, error) {
	name := source.MessagePrefix(s.name) + s.PagesText(planes)
	layer, err := s.openLayer(planes)
	if err != nil {
		return nil, &InputError{Name: name, Err: err}
	}
	return s.counted(source.Checked(layer, name)), nil
}

// join makes r read all planes of its stack as one; see Info.Joined.
func (r *Reader) join() error {
	s := r.stack
	s.options.ByPlane = s.Numbering() == nil
	all, err := s.view().Join(r.source, view.ChannelsOf(s.planes.Planes))
	if err != nil {
		return err
	}
	r.source = source.Checked(all, r.name)
	return nil
}
