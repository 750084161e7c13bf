package zarr

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/samples"
)

// Axis is an axis along which pages lie.
type Axis struct {
	Name string `json:"name"` // "" if the Zarr has none
	Size int    `json:"size"`

	index int
	role  role
}

// role is the meaning of an axis. Pages are sorted by it.
type role int

const (
	otherRole role = iota
	timeRole
	depthRole
	bandRole
	rowRole
	columnRole
)

var roleNames = [...]string{
	timeRole: "t time frame frames", depthRole: "z depth slice slices plane planes",
	bandRole: "c ch channel channels band bands s sample samples rgb rgba color colour",
	rowRole:  "y lat latitude row rows height northing", columnRole: "x lon longitude col cols column columns width easting",
}

// axisName is an entry of OME's axes. Version 0.3 has only names.
type axisName struct{ Name, Type, Unit string }

func (a *axisName) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		return json.Unmarshal(text, &a.Name)
	}
	type plain axisName
	return json.Unmarshal(text, (*plain)(a))
}

func (a axisName) role() role {
	named := slices.IndexFunc(roleNames[:], func(names string) bool { return slices.Contains(strings.Fields(names), strings.ToLower(a.Name)) })
	if a.Type == "space" && (role(named) == timeRole || role(named) == bandRole) {
		return otherRole
	}
	return cmp.Or(typeRoles[a.Type], role(max(0, named)))
}

// typeRoles has OME's types, and the letters of CF's attribute axis.
var typeRoles = map[string]role{"time": timeRole, "channel": bandRole, "t": timeRole, "z": depthRole, "y": rowRole, "x": columnRole}

// mayHaveCoordinates reports whether the array with the axis's coordinates may be opened.
// References leaves out those of z.
func (a axisName) mayHaveCoordinates() bool { return a.role() != depthRole }

// statedAxis returns the letter that GeoZarr or CF's coordinates give to an axis, or "".
func (c *conventionReader) statedAxis(a axisName) string {
	var spatial []string
	c.array.Attributes.get("spatial:dimensions", &spatial)
	if i := slices.Index(spatial, a.Name); i >= 0 {
		return []string{"y", "x"}[i%2]
	}
	if !a.mayHaveCoordinates() || a.role() == timeRole {
		return ""
	}
	n, _ := c.variable(a.Name) // reading the coordinates reports it
	o := cmp.Or(n, new(node)).Attributes
	return cmp.Or(o.lowerText("axis"), axisLetters[o.lowerText("standard_name")], axisLetters[strings.TrimLeft(strings.TrimPrefix(o.lowerText("units"), "degree"), "s_")])
}

// axisLetters has CF's standard names, and the ends of its units such as degrees_east and degreeN.
var axisLetters = map[string]string{
	"longitude": "x", "grid_longitude": "x", "projection_x_coordinate": "x", "east": "x", "e": "x",
	"latitude": "y", "grid_latitude": "y", "projection_y_coordinate": "y", "north": "y", "n": "y",
}

// applyStatedAxes lets the attributes of GeoZarr or CF override the roles that the names of the axes
// suggest. It first checks only the presumed rows and columns, whose coordinates are read anyway,
// and stops if the attributes confirm both or say nothing.
func (c *conventionReader) applyStatedAxes() {
	var named Image
	if c.names == nil || c.given != "" || named.assign(c.array.Shape, c.names) != nil {
		return
	}
	rows := c.names[named.y]
	y := c.statedAxis(rows)
	if y == "" && c.nodes[c.array.siblingPath(rows.Name)] == nil {
		return
	}
	if both := y + "," + c.statedAxis(c.names[named.x]); both == "," || both == "y,x" {
		return
	}
	for i, a := range c.names {
		c.names[i].Type = c.statedAxis(a)
	}
	c.addCorrection("stated axes of Zarr")
}

// assignGiven decides which axes are columns, rows, bands and pages, taking the user's Store.Axes
// into account. These replace the names of a plain array, and must agree with those of an OME-Zarr.
func (m *Image) assignGiven(shape []int, names []axisName) error {
	switch {
	case m.given == "":
		m.NamesAxes = names != nil
		return m.assign(shape, names)
	case !m.Plain && names != nil:
		if err := m.assign(shape, names); err != nil {
			return err
		}
		return m.checkGiven(shape)
	case len(m.given) != len(shape):
		return option.Errorf("axes", " %s names %d dimensions, but the array has %d: its shape is %s", m.given, len(m.given), len(shape), shapeText(shape))
	}
	names = nil
	for _, letter := range m.given {
		names = append(names, axisName{Name: string(letter)})
	}
	return m.assign(shape, names)
}

// checkGiven compares Store.Axes with the assigned axes. It may leave out those of length 1.
func (m *Image) checkGiven(shape []int) error {
	own, needed := m.letters(len(shape)), ""
	for i, letter := range own {
		if shape[i] > 1 || strings.ContainsRune(m.given, letter) {
			needed += string(letter)
		}
	}
	if needed != m.given {
		return option.Errorf("axes", " %s: this OME-Zarr names its own axes, %s; leave the option out", m.given, own)
	}
	return nil
}

// letters returns the assigned axes as Store.Axes would name them. An axis of unknown meaning counts as z, or as t
// before another one.
func (m *Image) letters(axes int) string {
	letters := slices.Repeat([]byte{'?'}, axes)
	for i, a := range m.Axes {
		switch last := len(m.Axes) - 1; {
		case a.role == timeRole, a.role == otherRole && i == last-1 && m.Axes[last].role != timeRole:
			letters[a.index] = 't'
		case a.role == depthRole, i == last:
			letters[a.index] = 'z'
		}
	}
	letters[m.x], letters[m.y] = 'x', 'y'
	if m.band >= 0 {
		letters[m.band] = 'c'
	}
	return string(letters)
}

// assign decides which axes are columns, rows, bands and pages.
func (m *Image) assign(shape []int, names []axisName) error {
	if len(names) != len(shape) {
		names = make([]axisName, len(shape))
	}
	roles := make([]role, len(shape))
	for i, a := range names {
		roles[i], m.units = a.role(), append(m.units, a.Unit)
		m.named = m.named || roles[i] != otherRole || a.Type != ""
	}
	if !m.named {
		guessBands(shape, roles)
	}
	last := func(matches func(i int) bool) int {
		for i := range slices.Backward(roles) {
			if matches(i) {
				return i
			}
		}
		return -1
	}
	// take chooses the axis for a role: the last one with that role and several values, else the
	// last one with that role, else the last one without a role that fills accepts.
	take := func(r role, fills func(i int) bool) int {
		i := last(func(i int) bool { return roles[i] == r && shape[i] > 1 })
		if i < 0 {
			i = last(func(i int) bool { return roles[i] == r })
		}
		if i < 0 {
			i = last(func(i int) bool { return roles[i] == otherRole && fills(i) })
		}
		if i >= 0 {
			roles[i] = r
		}
		return i
	}
	m.x = take(columnRole, func(int) bool { return true })
	m.y = take(rowRole, func(int) bool { return true })
	if min(m.x, m.y) < 0 {
		return unsupportedf("axes of a Zarr with shape %s: an image needs both y and x", shapeText(shape))
	}
	m.band = take(bandRole, func(i int) bool { return m.named && i > max(m.x, m.y) && shape[i] <= samples.MaxBands })
	take(depthRole, func(i int) bool { return names[i].Type == "space" })
	for i, size := range shape {
		if !m.inPage(i) {
			if roles[i] > depthRole {
				roles[i] = otherRole
			}
			m.Axes = append(m.Axes, Axis{names[i].Name, size, i, roles[i]})
		}
	}
	slices.SortStableFunc(m.Axes, func(a, b Axis) int { return cmp.Compare(a.role, b.role) })
	m.Bands = 1
	if m.band >= 0 {
		m.Bands = shape[m.band]
	}
	if m.Bands > maxBands || m.Pages() > maxPages {
		return unsupportedf("array of shape %s: the maximum is %d bands and %d pages", shapeText(shape), maxBands, maxPages)
	}
	if !m.named && (m.Pages() > 1 || m.Bands > 1 && (m.band < m.x || m.Bands > usualBands)) {
		m.Notices.Add(notice.Of("the array names no axes, so its shape %s was read as %s", shapeText(shape), m.roleText(len(shape))).
			Use("axes", "{}, dimension_names or _ARRAY_DIMENSIONS can name them"))
	}
	return nil
}

// usualBands is the most bands that a short axis is taken for, wherever it lies.
const usualBands = 4

// guessBands finds the bands among axes without names.
func guessBands(shape []int, roles []role) {
	n := len(shape)
	switch last := shape[n-1]; {
	case n == 2:
	case last <= usualBands, n < 5 && last < min(shape[n-2], shape[n-3]) && last <= samples.MaxBands:
		roles[n-1] = bandRole
	case n == 5: // as in OME-Zarr
		roles[0], roles[1], roles[2] = timeRole, bandRole, depthRole
	case shape[n-3] <= usualBands:
		roles[n-3] = bandRole
	}
}

func (m *Image) roleText(axes int) string {
	words := make([]string, axes)
	for _, a := range m.Axes {
		words[a.index] = [...]string{otherRole: "pages", timeRole: "time", depthRole: "z"}[a.role]
	}
	words[m.x], words[m.y] = "width", "height"
	if m.band >= 0 {
		words[m.band] = "bands"
	}
	return "(" + strings.Join(words, ", ") + ")"
}

// Pages returns the number of planes, each of which has all bands.
func (m *Image) Pages() int {
	n := 1
	for _, a := range m.Axes {
		n *= a.Size
	}
	return n
}

// place returns where a page lies along m.Axes.
func (m *Image) place(page int) []int {
	at := make([]int, len(m.Axes))
	for i, a := range slices.Backward(m.Axes) {
		at[i], page = page%a.Size, page/a.Size
	}
	return at
}
