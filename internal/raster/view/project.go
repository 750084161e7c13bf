package view

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	methods "halorun/kernels/projection"
)

// SplitProject returns the parts of Request.Project. The axis may be "".
func SplitProject(s string) (axis, method string) {
	if strings.HasPrefix(s, "z:") || strings.HasPrefix(s, "t:") {
		return s[:1], s[2:]
	}
	return "", s
}

// projected is the view of Request.Project. Each plane has the metadata of the first one that it reduces.
type projected struct {
	source.Arrangement
	source       source.Planes
	axis, method string
	stacks       [][]int // the planes of the source for each plane, in the order of their first ones
}

// Project reduces the planes along an axis. how is a method with an optional axis, such as "max" or
// "t:mean". usualAxis applies if how names no axis.
func Project(from source.Planes, how, usualAxis string) (source.Planes, error) {
	p := &projected{source: from}
	p.axis, p.method = SplitProject(how)
	p.axis = cmp.Or(p.axis, usualAxis)
	var err error
	if p.Arrangement, p.stacks, err = Projected(from.Arranged(), p.axis); err != nil {
		return nil, option.Errorf("project", " %s: %v", how, err)
	}
	p.setLayers()
	return p, nil
}

// Projected returns the planes of a projection along an axis, and for each the planes that it
// reduces.
func Projected(all *source.Arrangement, axis string) (left source.Arrangement, along [][]int, err error) {
	switch {
	case all.Series == nil:
		return left, nil, notice.Errorf("%s; name the axes with option axes", all.NoAxes)
	case axis == "t" && !all.HasAxes() && all.Series[0].T.Size <= 1 && all.Count > 1:
		return left, nil, notice.Errorf("the file names no axis t; name it with option axes, such as option axes=tyx")
	}

	left, along = withoutAxis(all, axis)
	left.Projected = axis == "z"
	for i := 0; i < left.Count && left.Projected && all.Pages != nil; i++ {
		left.Pages = append(left.Pages, all.Pages[along[i][0]])
	}
	return left, along, nil
}

// withoutAxis returns the planes that are left if an axis is reduced, and for each the planes along that axis, in their order.
func withoutAxis(a *source.Arrangement, axis string) (left source.Arrangement, along [][]int) {
	type stack struct {
		series int
		at     metadata.Place
		planes []int
	}
	var stacks []stack
	left = source.Arrangement{Groups: a.Groups, Alike: a.Alike, Banded: a.Banded, Notices: a.Notices, Index: a.Index}
	for n, series := range a.Series {
		found := make(map[metadata.Place]int)
		for i, at := range series.Places {
			*source.PlaceAlong(&at, axis) = 0
			k, ok := found[at]
			if !ok {
				k, found[at] = len(stacks), len(stacks)
				stacks = append(stacks, stack{series: n, at: at})
			}
			stacks[k].planes = append(stacks[k].planes, series.Plane(i))
		}
		switch axis {
		case "z":
			series.Z, series.Guessed = metadata.Axis{Size: 1}, false
		case "t":
			series.T = metadata.Axis{Size: 1}
		default:
			series.Order, series.Names, series.Colours = series.DimensionOrder(), nil, nil
		}
		series.Places, series.Of = nil, nil
		left.Series = append(left.Series, series)
	}
	for _, s := range stacks {
		slices.Sort(s.planes)
	}
	slices.SortFunc(stacks, func(a, b stack) int { return a.planes[0] - b.planes[0] })
	for plane, s := range stacks {
		series := &left.Series[s.series]
		along, series.Places = append(along, s.planes), append(series.Places, s.at)
		if len(left.Series) > 1 {
			series.Of = append(series.Of, plane)
		}
	}
	left.Count = len(along)
	return left, along
}

// setLayers fills p.Layer. A layer is the planes that share chunks, and are best read together.
// Projected planes share a layer if their stacks pass through the same layers of the source. If two
// stacks begin in one layer and then part, the view gets no layers.
func (p *projected) setLayers() {
	all, first := p.source.Arranged(), make([]int, p.Count)
	for i, stack := range p.stacks {
		first[i] = stack[0]
	}
	var models [][]int // the first stack of each layer
	layers := layersOf(all, first)
	for plane, layer := range layers {
		if layer == len(models) {
			models = append(models, p.stacks[plane])
		}
		if !slices.EqualFunc(models[layer], p.stacks[plane], func(a, b int) bool { return all.Layer[a] == all.Layer[b] }) {
			return
		}
	}
	p.Layer = layers
}

func (p *projected) Open(plane int, o source.Request) (source.Source, error) {
	stack := p.stacks[plane]
	if len(stack) > 1 || p.method == methods.Count {
		return p.reduce([][]int{stack}, o)
	}
	n := notice.Hint.Of("there is only one plane along %s", p.axis)
	if p.axis == "z" {
		n = n.Use("project=t:"+p.method, notice.Textf("{} reduces time, as does the operation project:t:%s", p.method))
	}
	if p.method == methods.Std {
		return nil, option.Errorf("project", " %s: %s", o.Project, n)
	}
	s, err := p.source.Open(stack[0], o)
	if err != nil {
		return nil, err
	}
	n.Fact = "option project changes nothing: " + n.Fact
	h := s.Describe()
	h.Notices = append(h.Notices, n)
	if p.method == methods.Sum && losesOffset(h) { // as in the job's longer stacks
		h.Unscale(true)
		h.Corrections = append(h.Corrections, unitOfSums)
	}
	markProjected(h, 1)
	return s, nil
}

// markProjected records that a header stands for so many planes.
func markProjected(h *source.Header, planes int) {
	h.Projected = planes
	if h.HasIndexes() {
		h.Corrections = append(h.Corrections, "palette of a projection")
	}
}

var errPalettes = notice.Errorf("the planes have different palettes; get their colours with option depth=8")

// PalettesDiffer is the notice of a projection that could otherwise keep a palette.
var PalettesDiffer = notice.Of("palette dropped: the planes have different palettes, so one index may stand for several colours")

func (p *projected) OpenLayer(planes []int, o source.Request) (source.Source, error) {
	var stacks [][]int
	var first []int
	for _, plane := range planes {
		stacks, first = append(stacks, p.stacks[plane]), append(first, p.stacks[plane][0])
	}
	if len(stacks[0]) == 1 && p.method != methods.Count {
		return p.source.(source.Layers).OpenLayer(first, o)
	}
	o.Bare = true
	return p.reduce(stacks, o)
}

// reduce returns the projection of stacks that have the same layers.
func (p *projected) reduce(stacks [][]int, o source.Request) (source.Source, error) {
	s, err := newProjection(p.source, stacks, p.method, o)
	differ := errors.Is(err, errPalettes)
	if differ {
		o.Policy.Palette = samples.Colours
		s, err = newProjection(p.source, stacks, p.method, o)
	}
	if err != nil {
		return nil, err
	}
	h := s.Describe()
	markProjected(h, len(stacks[0]))
	if differ {
		h.Notices.Add(PalettesDiffer)
	}
	if !p.source.Arranged().HasAxes() && p.axis == "z" {
		h.Notices.Addf("%s of all %d pages, since the file names no axes", p.method, h.Projected)
	} else {
		h.Notices.Add(notice.Detail.Of("%s of %d planes along %s", p.method, h.Projected, p.axis))
	}
	return s, nil
}
