package view

import (
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/raster/source"
)

// subset is the view of some planes of a source: a series, or chosen pages.
type subset struct {
	source.Arrangement
	source source.Planes
	planes []int // of the source, in ascending order
}

// newSubset returns a view without axes.
func newSubset(from source.Planes, planes []int) *subset {
	all := from.Arranged()
	s := &subset{source.Arrangement{Count: len(planes), Alike: all.Alike, Notices: slices.Clip(all.Notices), Index: all.Index, Banded: all.Banded}, from, planes}
	s.Layer = layersOf(all, planes)
	return s
}

func (s *subset) Open(plane int, o source.Request) (source.Source, error) {
	return s.source.Open(s.planes[plane], o)
}

func (s *subset) OpenLayer(planes []int, o source.Request) (source.Source, error) {
	stored := make([]int, len(planes))
	for i, plane := range planes {
		stored[i] = s.planes[plane]
	}
	return s.source.(source.Layers).OpenLayer(stored, o)
}

// layersOf returns Layer for a view whose planes lie in the layers of the given ones.
func layersOf(a *source.Arrangement, planes []int) (layers metadata.Numbers) {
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

// Series returns the planes of one series, from 0, or all for -1.
func Series(from source.Planes, n int) (source.Planes, error) {
	all := from.Arranged()
	switch {
	case n < 0, n == 0 && len(all.Series) == 1 && all.Groups == nil:
		return from, nil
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
	s := newSubset(from, planes)
	s.Series = []metadata.Series{series}
	return s, nil
}

// Pages returns the planes from first to last, which count from 1, at the chosen times. If they do not fill the axes,
// they lie along z, and fit is false.
func Pages(from source.Planes, first, last int, times Times) (_ source.Planes, fit bool, err error) {
	all := from.Arranged()
	var planes, ends []int
	if times == (Times{}) {
		for plane := first - 1; plane < last; plane++ {
			planes = append(planes, plane)
		}
		ends = make([]int, len(all.Series))
	} else if planes, ends, err = times.choose(all, first-1, last); err != nil {
		return nil, false, err
	}
	cutsSound := times.To > 0 && len(all.Series) == 1 && all.Series[0].T.Video() != nil
	if len(planes) == all.Count && !cutsSound {
		return from, true, nil
	}

	s, locations := newSubset(from, planes), all.LocationsIn(first-1, last)
	s.Chosen = planes
	for _, plane := range planes {
		s.InWhole = append(s.InWhole, locations[plane-first+1])
	}
	s.Series = seriesWithin(all.Series, planes, ends)
	if cutsSound && s.Series != nil { // the next frame may come much later, or never
		s.Series[0].T.EndVideoBy(all.Series[0].T.Coordinates.Values[0] + times.To.Seconds())
	}
	if last-first+1 == all.Count && len(s.Series) == len(all.Series) { // a plate stays a plate
		s.Groups = all.Groups
		for n := range s.Series {
			s.Series[n].Path = all.Series[n].Path
		}
	}
	if s.Series != nil {
		return s, true, nil
	}
	along := metadata.Planes{Z: metadata.Axis{Size: s.Count}, T: metadata.Axis{Size: 1}, Places: make(metadata.Places, s.Count)}
	for z := range along.Places {
		along.Places[z].Z = z
	}
	s.Series, s.Alike = []metadata.Series{{Planes: along}}, all.Alike && len(all.Series) <= 1
	return s, s.Count == 1, nil
}

// seriesWithin returns the parts of all series that some planes have, or nil if a part has gaps. ends is as from
// Times.choose.
func seriesWithin(all []metadata.Series, planes, ends []int) (parts []metadata.Series) {
	for n, series := range all {
		part := metadata.Series{Planes: series.Planes, Name: series.Name}
		part.Places = nil
		for stored, at := range series.Within(planes[0], planes[len(planes)-1]+1) {
			if plane, ok := slices.BinarySearch(planes, stored); ok {
				part.Places, part.Of = append(part.Places, at), append(part.Of, plane)
			}
		}
		if part.Places == nil {
			continue
		}
		part.FitTimes(ends[n])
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

// fitAxes shrinks z and c of a stack that had a number of channels to its places, and reports whether these fill them.
func fitAxes(p *metadata.Planes, channels int) bool {
	lo, hi := p.Places[0], p.Places[0]
	for _, at := range p.Places {
		lo = metadata.Place{Z: min(lo.Z, at.Z), C: min(lo.C, at.C)}
		hi = metadata.Place{Z: max(hi.Z, at.Z), C: max(hi.C, at.C)}
	}
	for i, at := range p.Places {
		p.Places[i] = metadata.Place{Z: at.Z - lo.Z, C: at.C - lo.C, T: at.T}
	}
	p.Z.Size, p.Z.Origin = hi.Z-lo.Z+1, p.Z.Origin+float64(p.Z.Step*float64(lo.Z))
	for _, list := range []*[]string{&p.Names, &p.Colours} {
		if each := len(*list) / channels; each > 0 {
			*list = (*list)[lo.C*each : (hi.C+1)*each]
		}
	}
	return len(p.Places) == p.Z.Size*p.T.Size*(hi.C-lo.C+1)
}

// ChannelsOf returns where each plane lies along c. A range of pages keeps the channels of the whole stack.
func ChannelsOf(from source.Planes) metadata.Numbers {
	channels := make(metadata.Numbers, from.Arranged().Count)
	for plane, at := range from.Arranged().Locations() {
		channels[plane] = at.C
	}
	return channels
}
