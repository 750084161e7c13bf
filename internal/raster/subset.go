package raster

import (
	"fmt"
	"slices"

	"halorun/internal/codec/metadata"
	"halorun/internal/option"
)

// subset is the view of some planes of a source: a series, or a range of pages.
type subset struct {
	Arrangement
	source planeSource
	planes []int // of the source, in ascending order
}

// newSubset returns a view without axes.
func newSubset(source planeSource, planes []int) *subset {
	all := source.arrangement()
	s := &subset{Arrangement{Count: len(planes), Alike: all.Alike, Notices: slices.Clip(all.Notices), Index: all.Index, Banded: all.Banded}, source, planes}
	s.Layer = all.layersOf(planes)
	return s
}

func (s *subset) arrangement() *Arrangement { return &s.Arrangement }

func (s *subset) parse(plane int, o Options, bare bool) (*header, error) {
	return s.source.parse(s.planes[plane], o, bare)
}

func (s *subset) layer(planes []int, o Options) (*layerReader, error) {
	stored := make([]int, len(planes))
	for i, plane := range planes {
		stored[i] = s.planes[plane]
	}
	return s.source.(layerSource).layer(stored, o)
}

// layersOf returns Layer for a view whose planes lie in the layers of the given ones.
func (a *Arrangement) layersOf(planes []int) (layers metadata.Numbers) {
	if a.Layer == nil {
		return nil
	}
	numbers := make(map[int]int)
	for _, plane := range planes {
		if _, ok := numbers[a.Layer[plane]]; !ok {
			numbers[a.Layer[plane]] = len(numbers)
		}
		layers = append(layers, numbers[a.Layer[plane]])
	}
	if len(numbers) == len(planes) {
		return nil
	}
	return layers
}

// oneSeries returns the view of Options.Series.
func oneSeries(source planeSource, o Options) (planeSource, error) {
	all, n := source.arrangement(), o.Series-1
	switch {
	case n < 0, n == 0 && len(all.Series) == 1 && all.Groups == nil:
		return source, nil
	case all.Series == nil:
		return nil, option.Errorf("series", " %d: the series are unknown: %s; choose planes with option page", n, all.NoAxes)
	case n > 0 && len(all.Series) == 1:
		return nil, option.Errorf("series", " %d: there is only 1 series, which has the number 0", n)
	case n >= len(all.Series):
		return nil, option.Errorf("series", " %d: there are %d series, with the numbers 0 to %d", n, len(all.Series), len(all.Series)-1)
	}
	series := all.Series[n]
	planes := make([]int, len(series.Places))
	for i := range planes {
		planes[i] = series.Plane(i)
	}
	slices.Sort(planes)
	places := make(metadata.Places, len(planes))
	for i, at := range series.Places {
		k, _ := slices.BinarySearch(planes, series.Plane(i))
		places[k] = at
	}
	series.Places, series.Of, series.Path = places, nil, ""
	s := newSubset(source, planes)
	s.Series = []metadata.Series{series}
	return s, nil
}

// pageRange returns the view of Options.Page and LastPage.
func pageRange(source planeSource, o Options) (planeSource, error) {
	all := source.arrangement()
	first, last, err := o.PagesOf(all.Count)
	if err != nil || last-first+1 == all.Count {
		return source, err
	}
	planes := make([]int, last-first+1)
	for i := range planes {
		planes[i] = first - 1 + i
	}
	s := newSubset(source, planes)
	s.First = first - 1
	if s.Series = seriesWithin(all.Series, first-1, last); s.Series != nil {
		return s, nil
	}
	along := metadata.Planes{Z: metadata.Axis{Size: s.Count}, T: metadata.Axis{Size: 1}, Places: make(metadata.Places, s.Count)}
	for z := range along.Places {
		along.Places[z].Z = z
	}
	s.Series, s.Alike = []metadata.Series{{Planes: along}}, all.Alike && len(all.Series) <= 1
	if s.Count > 1 && o.Stacking != JoinPlanes {
		s.Notices.Addf("the pages %d to %d do not fill the stack's axes, so they lie along z", first, last)
	}
	return s, nil
}

// PagesOf returns the pages, from 1, that Page and LastPage choose among count.
func (o Options) PagesOf(count int) (first, last int, err error) {
	switch last = max(o.Page, o.LastPage); {
	case o.Page == 0:
		return 1, count, nil
	case last <= count:
		return o.Page, last, nil
	case count == 1:
		return 0, 0, option.Errorf("page", " %s: there is only one page", o.PagesText())
	}
	return 0, 0, option.Errorf("page", " %s: there are only the pages 1 to %d", o.PagesText(), count)
}

// PagesText returns the value of option page, or "" if no page is chosen.
func (o Options) PagesText() string {
	switch {
	case o.Planes == AllPlanes && o.Page == 0:
		return "all"
	case o.LastPage > 0:
		return fmt.Sprintf("%d-%d", o.Page, o.LastPage)
	case o.Page > 0:
		return fmt.Sprint(o.Page)
	}
	return ""
}

// seriesWithin returns the parts of all series that the planes from lo to hi-1 have, or nil if a part has gaps.
func seriesWithin(all []metadata.Series, lo, hi int) (parts []metadata.Series) {
	for _, series := range all {
		part := metadata.Series{Planes: series.Planes, Name: series.Name}
		part.Places = nil
		for i, at := range series.Places {
			if plane := series.Plane(i); plane >= lo && plane < hi {
				part.Places, part.Of = append(part.Places, at), append(part.Of, plane-lo)
			}
		}
		if part.Places == nil {
			continue
		}
		if !fitAxes(&part.Planes, series.Channels()) {
			return nil
		}
		parts = append(parts, part)
	}
	if len(parts) == 1 && slices.IsSorted(parts[0].Of) {
		parts[0].Of = nil
	}
	return parts
}

// fitAxes shrinks the axes of a stack that had a number of channels to its places, and reports whether these fill them.
func fitAxes(p *metadata.Planes, channels int) bool {
	lo, hi := p.Places[0], p.Places[0]
	for _, at := range p.Places {
		lo = metadata.Place{Z: min(lo.Z, at.Z), C: min(lo.C, at.C), T: min(lo.T, at.T)}
		hi = metadata.Place{Z: max(hi.Z, at.Z), C: max(hi.C, at.C), T: max(hi.T, at.T)}
	}
	for i, at := range p.Places {
		p.Places[i] = metadata.Place{Z: at.Z - lo.Z, C: at.C - lo.C, T: at.T - lo.T}
	}
	p.Z.Size, p.Z.Origin = hi.Z-lo.Z+1, p.Z.Origin+float64(p.Z.Step*float64(lo.Z))
	p.T.Size, p.T.Origin = hi.T-lo.T+1, p.T.Origin+float64(p.T.Step*float64(lo.T))
	for _, list := range []*[]string{&p.Names, &p.Colours} {
		if each := len(*list) / channels; each > 0 {
			*list = (*list)[lo.C*each : (hi.C+1)*each]
		}
	}
	return len(p.Places) == p.Z.Size*p.T.Size*(hi.C-lo.C+1)
}
