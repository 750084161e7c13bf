package raster

import (
	"cmp"
	"slices"
	"strings"

	"halorun/internal/codec/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
)

// Methods of Options.Project.
const (
	ProjectMax, ProjectMin, ProjectMean   = "max", "min", "mean"
	ProjectMedian, ProjectSum, ProjectStd = "median", "sum", "std"
)

// ProjectMethods lists the methods of Options.Project.
func ProjectMethods() []string {
	return []string{ProjectMax, ProjectMin, ProjectMean, ProjectMedian, ProjectSum, ProjectStd}
}

// ParseProject checks a value of Options.Project, which is [AXIS:]METHOD.
func ParseProject(s string) (string, error) {
	if _, method := splitProject(s); !slices.Contains(ProjectMethods(), method) {
		return "", option.Errorf("project", " %.20q: use %s; z: or t: before it names the axis", s, enumerate(ProjectMethods(), "or"))
	}
	return s, nil
}

// splitProject returns the parts of Options.Project. The axis may be "".
func splitProject(s string) (axis, method string) {
	if strings.HasPrefix(s, "z:") || strings.HasPrefix(s, "t:") {
		return s[:1], s[2:]
	}
	return "", s
}

// projected is the view of Options.Project. Each plane has the metadata of the first one that it reduces.
type projected struct {
	Arrangement
	source       planeSource
	file         file
	axis, method string
	stacks       [][]int // the planes of the source for each plane, in the order of their first ones
	guessed      bool    // the file names no axes
}

func (f file) projected(source planeSource, o Options) (planeSource, error) {
	all := source.arrangement()
	p := &projected{source: source, file: f}
	p.axis, p.method = splitProject(o.Project)
	p.axis = cmp.Or(p.axis, o.usualAxis(all))
	p.guessed = len(all.Series) > 0 && all.Series[0].Guessed
	if all.Count == 1 && f.Reads.pages == nil && o.Axes == "" && o.Along == "" {
		return nil, option.Errorf("project", " works only with the pages of a TIFF or Zarr, not with %s; "+
			"option axes names the planes of an array, and option stack joins files", f.Title)
	}
	switch {
	case all.Series == nil:
		return nil, option.Errorf("project", ": %s; name the axes with option axes", all.NoAxes)
	case p.axis == "t" && p.guessed && all.Series[0].T.Size <= 1 && all.Count > 1:
		return nil, option.Errorf("project", " %s: the file names no axis t; name it with option axes, such as option axes=tyx", o.Project)
	}
	p.Arrangement, p.stacks = all.without(p.axis)
	p.setLayers()
	p.Projected = p.axis == "z"
	for i := 0; i < p.Count && p.Projected && all.Pages != nil; i++ {
		p.Pages = append(p.Pages, all.Pages[p.stacks[i][0]])
	}
	return p, nil
}

// usualAxis returns the axis of a projection that names none.
func (o Options) usualAxis(a *Arrangement) string {
	named := o.Along + o.Axes
	if named == "" || strings.Contains(named, "z") || slices.ContainsFunc(a.Series, func(s metadata.Series) bool { return s.Z.Size > 1 }) {
		return "z"
	}
	return "t"
}

// without returns the planes that are left if an axis is reduced, and for each the planes along that axis, in their order.
func (a *Arrangement) without(axis string) (left Arrangement, along [][]int) {
	type stack struct {
		series int
		at     metadata.Place
		planes []int
	}
	var stacks []stack
	left = Arrangement{Groups: a.Groups, Alike: a.Alike, Banded: a.Banded, Notices: a.Notices, Index: a.Index}
	for n, series := range a.Series {
		found := make(map[metadata.Place]int)
		for i, at := range series.Places {
			*placeAlong(&at, axis) = 0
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

// placeAlong returns the coordinate for an axis: z, c or t.
func placeAlong(at *metadata.Place, axis string) *int {
	switch axis {
	case "c":
		return &at.C
	case "t":
		return &at.T
	}
	return &at.Z
}

// setLayers puts planes into one layer if their stacks pass through the same layers of the source.
func (p *projected) setLayers() {
	all, first := p.source.arrangement(), make([]int, p.Count)
	for i, stack := range p.stacks {
		first[i] = stack[0]
	}
	var models [][]int // the first stack of each layer
	layers := all.layersOf(first)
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

func (p *projected) arrangement() *Arrangement { return &p.Arrangement }

func (p *projected) parse(plane int, o Options, bare bool) (*header, error) {
	stack := p.stacks[plane]
	if len(stack) > 1 {
		h, _, err := p.reduce([][]int{stack}, o, bare)
		return h, err
	}
	n := notice.Hint.Of("there is only one plane along %s", p.axis)
	if p.axis == "z" {
		n = n.Use("project=t:"+p.method, "{} reduces time")
	}
	if p.method == ProjectStd {
		return nil, option.Errorf("project", " %s: %s", o.Project, n)
	}
	h, err := p.source.parse(stack[0], o, bare)
	if err != nil {
		return nil, err
	}
	n.Fact = "option project changes nothing: " + n.Fact
	h.Projected, h.Notices = 1, append(h.Notices, n)
	return h, nil
}

func (p *projected) layer(planes []int, o Options) (*layerReader, error) {
	var stacks [][]int
	var first []int
	for _, plane := range planes {
		stacks, first = append(stacks, p.stacks[plane]), append(first, p.stacks[plane][0])
	}
	if len(stacks[0]) == 1 {
		return p.source.(layerSource).layer(first, o)
	}
	h, all, err := p.reduce(stacks, o, true)
	if err != nil {
		return nil, err
	}
	return &layerReader{Grid: h.chunks.Grid, read: all.read, prefetch: h.chunks.prefetch, work: h.chunks.work, decoded: all.pixels.Load, close: h.close}, nil
}

// reduce returns the projection of stacks that have the same layers, and the header of the first.
func (p *projected) reduce(stacks [][]int, o Options, bare bool) (*header, *projection, error) {
	o.file = p.file.in
	h, all, err := newProjection(p.source, stacks, p.method, o, bare)
	if err != nil {
		return nil, nil, err
	}
	h.Projected = len(stacks[0])
	if p.guessed && p.axis == "z" {
		h.Notices.Addf("%s of all %d pages, since the file names no axes", p.method, h.Projected)
	} else {
		h.Notices.Addf("%s of %d planes along %s", p.method, h.Projected, p.axis)
	}
	return h, all, nil
}
