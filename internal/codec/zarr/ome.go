package zarr

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

// maskKey is the attribute which says that the channel of alpha is a mask.
const maskKey = "alpha_is_mask"

// rgbKey is the attribute which says that the first three of more channels are red, green and blue.
const rgbKey = "begins_with_rgb"

// multiscale is a pyramid of OME-Zarr.
type multiscale struct {
	Version  string
	Name     any // not always a string
	Axes     []axisName
	Datasets []struct {
		Path                      string
		CoordinateTransformations transformations
	}
	CoordinateTransformations transformations // for all levels
}

type transformations []struct{ Scale, Translation []float64 }

// transform has the steps and the origin of an array. Both may be nil.
type transform struct{ steps, origin []float64 }

func (t transform) step(axis int) float64 {
	if t.steps == nil {
		return 1
	}
	return t.steps[axis]
}

// of ignores transformations that do not fit the array.
func (list transformations) of(axes int) transform {
	t := transform{slices.Repeat([]float64{1}, axes), make([]float64, axes)}
	for _, one := range list {
		for i := range axes {
			if len(one.Scale) == axes {
				t.steps[i], t.origin[i] = t.steps[i]*one.Scale[i], float64(t.origin[i]*one.Scale[i])
			}
			if len(one.Translation) == axes {
				t.origin[i] += one.Translation[i]
			}
		}
	}
	return t
}

func (list transformations) hasTranslation() bool {
	for _, one := range list {
		if one.Translation != nil {
			return true
		}
	}
	return false
}

func (m *Image) readOME(n *node, open Opener) error {
	var all []multiscale
	ome := n.ome()
	if json.Unmarshal(ome["multiscales"], &all) != nil || len(all) == 0 || len(all[0].Datasets) == 0 {
		return inFile(n.file, errors.New("its multiscales are invalid"))
	}
	s := all[0]
	ome.get("version", &s.Version)
	if s.Version != "" && !slices.Contains([]string{"0.1", "0.2", "0.3", "0.4", "0.5"}, s.Version[:min(3, len(s.Version))]) {
		return unsupportedf("OME-Zarr version %.20q; supported: 0.1 to 0.5; add the folder of a level to the path to read it as a plain array", s.Version)
	}
	if len(all) > 1 {
		m.Notices.AddDropped("other images dropped: only the first of several multiscales was read")
	}
	if s.Version != "" {
		m.Kind = fmt.Sprintf("version %.20s", s.Version)
	}
	m.Title, _ = s.Name.(string)
	m.Labels, m.legend = ome[labelKey] != nil, legendOf(ome)
	if len(m.legend) > metadata.MaxText { // every process gets a copy
		m.Notices.Add(metadata.TooLarge(metadata.LegendKeyword, int64(len(m.legend)), metadata.MaxText))
		m.legend = ""
	}
	levels := s.Datasets[:min(len(s.Datasets), maxLevels)]
	for _, d := range levels {
		if folder, err := n.childPath(d.Path); err == nil && m.remote != nil {
			m.remote.Expect(nodeFile(folder, n.Format))
		}
	}
	for i, d := range levels {
		level, err := n.arrayAt(d.Path, open, false)
		var files *chunkFiles
		if err == nil {
			files, err = level.chunkFiles(open, 2)
		}
		if err != nil {
			return err
		}
		place := slices.Concat(d.CoordinateTransformations, s.CoordinateTransformations)
		t := place.of(len(files.shape))
		if i == 0 {
			m.HasOrigin = place.hasTranslation()
			err = m.setFirstOME(files, s.Axes, level, t)
		} else if m.reducedBy(files.array) {
			m.add(files, t)
		}
		if err != nil {
			return inFile(n.file, err)
		}
	}
	thinner := func(l Level) int { return min(1, m.Levels[0].Depth-l.Depth) }
	slices.SortStableFunc(m.Levels[1:], func(a, b Level) int { return thinner(a) - thinner(b) })
	if left := len(s.Datasets) - len(m.Levels); left > 0 {
		m.Notices.Add(notice.Of("%d of %d levels left out: they differ in more than width, height and depth", left, len(s.Datasets)).
			Advise("add the folder of one to the path to read it"))
	}
	m.readChannels(ome)
	if unit := m.units[m.x]; unit != "" && unit != "pixel" && unitSymbol(unit) == "" {
		m.ignored.Addf("the unit %.40q was ignored: Halorun does not know it", unit)
	}
	m.Nodata, m.group, m.listedLevels = cmp.Or(m.Nodata, n.nodata()), n, len(levels)
	m.Masked = m.Alpha && string(n.Attributes[maskKey]) == "true" && !slices.ContainsFunc(m.Levels, func(l Level) bool { return l.files.chunk[m.band] > 1 })
	m.withoutDefaultChannels()
	m.RGB = string(n.Attributes[rgbKey]) == "true" && m.Bands > 3
	m.listRest(n.Attributes, groupKeys)
	if names := n.timeNames(); names != nil {
		c := m.newConventionReader(&node{Format: n.Format, folder: path.Join(n.folder, "0")}, open)
		if c.readTimes(names); c.storeErr != nil {
			return c.storeErr
		}
	}
	if n.Attributes[tagsKey] != nil {
		return m.readTags(n, levels[0].Path, open)
	}
	return nil
}

func (m *Image) setFirstOME(files *chunkFiles, names []axisName, level *node, t transform) error {
	switch axes := len(files.shape); {
	case names == nil && axes == 5: // before version 0.3
		names = []axisName{{Name: "t"}, {Name: "c"}, {Name: "z"}, {Name: "y"}, {Name: "x"}}
	case names == nil:
		names = level.axisNames()
	case len(names) != axes:
		return fmt.Errorf("it lists %d axes for an array of shape %s", len(names), shapeText(files.shape))
	}
	m.Nodata = level.nodata()
	return m.setFirst(files, names, t)
}

// reducedBy reports whether an array can be a level: along x, y and z it has at most the size of level 0, and along
// other axes the same size.
func (m *Image) reducedBy(a *array) bool {
	first := m.Levels[0].files
	if a.Element != first.Element || len(a.shape) != len(first.shape) {
		return false
	}
	z := m.depthAxis()
	for i, size := range a.shape {
		inSpace := i == m.x || i == m.y || z >= 0 && i == m.Axes[z].index
		if size > first.shape[i] || size < first.shape[i] && !inSpace {
			return false
		}
	}
	return true
}

// readChannels ignores what is invalid, since it only advises viewers.
func (m *Image) readChannels(ome object) {
	var omero struct{ Channels []object }
	if !ome.get("omero", &omero) || len(omero.Channels) != m.Bands {
		return
	}
	m.channels = make([]metadata.Channel, m.Bands)
	for i, from := range omero.Channels {
		var window struct{ Start, End float64 }
		c, active := &m.channels[i], true
		from.get("label", &c.Name)
		from.get("color", &c.Colour)
		from.get("active", &active)
		if from.get("window", &window) && window.Start < window.End {
			c.Window = [2]float64{window.Start, window.End}
		}
		c.Colour = strings.ToUpper(strings.TrimPrefix(c.Colour, "#"))
		if _, err := strconv.ParseUint(c.Colour, 16, 24); err != nil || len(c.Colour) != 6 {
			c.Colour = ""
		}
		m.Alpha = i > 0 && c.Name == "Alpha" && !active && slices.IndexFunc(m.channels, func(c metadata.Channel) bool { return c.Name == "Alpha" }) == i
	}
	// A Writer gives these names and colours to images that have none.
	var text string
	for _, c := range m.channels[:min(5, m.Bands)] {
		text += c.Name + c.Colour
	}
	text = strings.TrimSuffix(text, "AlphaFFFFFF")
	if m.rgb = text == "RedFF0000Green00FF00Blue0000FF"; m.rgb || text == "Channel 0FFFFFF" {
		for i, c := range m.channels {
			m.channels[i] = metadata.Channel{Window: c.Window}
		}
	}
}

// withoutDefaultChannels forgets the names and colours if a Writer has made all of them up.
func (m *Image) withoutDefaultChannels() {
	own := m.channels
	if m.Alpha {
		own = own[:len(own)-1]
	}
	for i, c := range own {
		if c.Name != defaultChannelName(i) || c.Colour != defaultColour(i) {
			return
		}
	}
	for i, c := range m.channels {
		m.channels[i] = metadata.Channel{Window: c.Window, Apart: len(own) > 1}
	}
}

// axis returns an axis of level 0, beginning with the value at of the given level. A step of 1 without a unit says
// nothing. If the level has fewer planes, the step along z is its own.
func (m *Image) axis(index, level, at int) metadata.Axis {
	l := m.Levels[level]
	a := metadata.Axis{Step: m.Levels[0].step(index), Unit: unitSymbol(m.units[index])}
	step := l.step(index)
	if index != m.x && index != m.y && l.files.shape[index] < m.Levels[0].files.shape[index] {
		step = a.Step * m.downsample(level, index)
		a.Step = step
	}
	if l.origin != nil {
		a.Origin = l.origin[index] + float64(float64(at)*step)
	}
	invalid := !(a.Step > 0) || math.IsInf(a.Step+a.Origin, 0) || a.Origin != a.Origin
	countsPixels := a.Step == 1 && a.Unit == "" && a.Origin == float64(at)
	if invalid || countsPixels {
		return metadata.Axis{}
	}
	return a
}

// axes returns the axes that begin with a page.
func (m *Image) axes(level, page int) (a metadata.Axes) {
	a.X, a.Y = m.axis(m.x, level, 0), m.axis(m.y, level, 0)
	a.Channels = append(slices.Clone(m.channels), make([]metadata.Channel, m.Bands-len(m.channels))...)
	for i, c := range a.Channels {
		a.Channels[i].Apart = c.Apart || c.Name == "" && m.Bands > 1 && m.Type != dtype.Uint8 && !m.rgb
	}
	if m.Masked {
		a.Channels = a.Channels[:m.Bands-1]
	}
	first := 0
	for i, at := range m.place(page) {
		if own, to := m.Axes[i], map[role]*metadata.Axis{timeRole: &a.T, depthRole: &a.Z}[m.Axes[i].role]; to != nil {
			*to = m.axis(own.index, level, at)
			to.Size = own.Size
			if own.role == timeRole {
				first = at
			}
		}
	}
	a.T.Coordinates = m.times.Slice(first, first+1)
	return a
}

// Metadata describes a page of level 0, but with the corner of the given level.
func (m *Image) Metadata(level, page int) metadata.Metadata {
	a := m.axes(level, page)
	if place := (metadata.Metadata{Geo: m.geo}).Georeferencing(); place != nil && place.Transform != nil {
		a.X, a.Y = metadata.Axis{}, metadata.Axis{} // they repeat it for viewers
	}
	for _, axis := range []struct {
		*metadata.Axis
		index int
	}{{&a.X, m.x}, {&a.Y, m.y}} {
		axis.Origin -= float64(axis.Step * (m.downsample(level, axis.index) - 1) / 2)
	}
	a.HasOrigin = m.HasOrigin
	all := metadata.Metadata{Axes: &a, Derivation: metadata.Stored(len(a.Channels)), Rest: m.rest}
	all.Geo, all.Ignored = m.geo, slices.Clip(m.ignored)
	if m.legend != "" {
		all.Texts = []metadata.Text{{Keyword: metadata.LegendKeyword, Text: m.legend}}
	}
	return all.WithNoData(m.Nodata)
}

// Planes returns where the pages lie. Without z and time, axes of unknown meaning count as z.
func (m *Image) Planes() (p metadata.Planes, err error) {
	a := m.axes(m.level, 0)
	p.Z, p.T = a.Z, a.T
	p.T.Coordinates = m.times
	if m.level > 0 {
		p.Z.Downsample = m.downsample(m.level, m.Axes[m.depthAxis()].index)
	}
	depth, times := max(1, a.Z.Size), max(1, a.T.Size)
	others := m.Pages() / depth / times
	if p.Guessed = others > 1 && depth*times == 1; p.Guessed {
		p.Z, depth = metadata.Axis{}, others
	} else if others > 1 {
		return p, unsupportedf("Zarr stack with further axes besides z, channels and time; choose a plane with option page")
	}
	p.Z.Size, p.T.Size = depth, times
	p.Places = Places(depth, times)
	return p, nil
}

// Places returns the places of the pages of an image with the given sizes along z and time.
func Places(depth, times int) metadata.Places {
	places := make(metadata.Places, depth*times)
	for page := range places {
		places[page] = metadata.Place{Z: page % depth, T: page / depth}
	}
	return places
}
