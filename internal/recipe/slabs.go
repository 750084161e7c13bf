package recipe

import (
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/regions"
)

// With option block-z, a chunk of OUTPUT spans several planes along z, which are called a slab. One
// thread computes the same rows of all of them. So a slab must lie within one layer: a group of
// planes that are computed together, one range of rows (a turn) after the other.

// errFlatBlocks returns the error for option block-z on an image without z.
func errFlatBlocks(why notice.Text) error {
	return option.Errorf("block-z", " needs planes along z, but %s", why)
}

// setOutputZ sets Output.Z of each form to the longest axis z among its volumes, so that the form's
// memory can be estimated.
func (s *Stack) setOutputZ() error {
	if s.Input.Series == nil {
		return errFlatBlocks("the planes of INPUT fit no axes: " + notice.Quote(s.Input.NoAxes))
	}
	if !slices.ContainsFunc(s.Input.Series, func(series metadata.Series) bool { return series.Z.Size > 1 }) {
		return errFlatBlocks("the job has none; if the axes of INPUT are misnamed, name them with option axes, as in axes=zyx")
	}
	for _, series := range s.Result.Series {
		for i := range series.Places {
			out := &s.Plane(s.Source(series.Plane(i))).Output
			if series.Z.Size > out.Z.Size {
				out.Z = series.Z
			}
		}
	}
	return nil
}

// continuesSlab reports whether a plane of OUTPUT shares its chunks with the one before it along z.
func (s *Stack) continuesSlab(plane int) bool { return s.Out.Slab(plane)[0] != plane }

// orderSlabs sets Order, with the smallest layers that divide neither a slab nor a layer of INPUT. input has the layer of
// each plane of INPUT, or is nil.
func (s *Stack) orderSlabs(input []int) {
	// Union-find over planes: start with the slabs, and merge those that share a layer of INPUT.
	parent, firsts := make([]int, s.Input.Count), make(map[int]int)
	for plane := range parent {
		parent[plane] = s.Out.Slab(plane)[0]
	}
	find := func(plane int) int {
		for ; parent[plane] != plane; plane = parent[plane] {
			parent[plane] = parent[parent[plane]]
		}
		return plane
	}
	for plane, layer := range input {
		first, ok := firsts[layer]
		if ok {
			parent[find(plane)] = find(first)
		} else {
			firsts[layer] = plane
		}
	}
	var layers [][]int
	var forms []regions.Form
	layerOf := make(map[int]int)
	for plane := range parent {
		if s.continuesSlab(plane) {
			continue
		}
		i, ok := layerOf[find(plane)]
		if !ok {
			i, layerOf[find(plane)] = len(layers), len(layers)
			layers, forms = append(layers, nil), append(forms, regions.Form{})
		}
		for _, member := range s.Out.Slab(plane) {
			f := s.slabForm(member)
			if f.Step > forms[i].Step {
				forms[i] = f
			}
			layers[i] = append(layers[i], member)
		}
	}
	all := make([]regions.Form, len(parent))
	for plane := range all {
		all[plane] = forms[layerOf[find(plane)]]
		all[plane].Joins = s.continuesSlab(plane)
	}
	s.Order = regions.InLayers(layers, func(plane int) regions.Form { return all[plane] })
}

// slabForm returns the form with the lowest turns that suit a plane.
func (s *Stack) slabForm(plane int) regions.Form {
	p := s.Plane(plane)
	f := p.regionForm(s.Out.Of(plane).Chunk.Height)
	// Without a Strip, each turn would decode the chunks at its borders again.
	if s.StripOf(plane) == nil && p.Least > 0 {
		f.Step = f.Height
	}
	return f
}
