package metadata

import (
	"cmp"
	"fmt"
	"html"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/metadata/xmltext"
	"halorun/internal/notice"
)

// Axes says where the planes of an image or stack lie and what their bands show, in no format's words.
type Axes struct {
	X, Y, Z, T Axis
	Channels   []Channel // one for each band of each plane that differs only by channel
	// NoData is a value for missing samples that a float64 cannot hold, with all its digits. Usually it is "".
	NoData    string `json:",omitempty"`
	HasOrigin bool   `json:",omitempty"` // as in Affine
	Place     Affine `json:",omitzero"`  // of a scan; see SetPlace
}

// Axis is a direction in space, or time.
type Axis struct {
	Size   int     `json:",omitempty"` // planes along Z or T; 0 counts as 1
	Step   float64 `json:",omitempty"` // from one pixel or plane to the next; 0: unknown
	Origin float64 `json:",omitempty"` // of the centre of the first one
	Unit   string  `json:",omitempty"` // of both, as in OME-XML: µm, m, s, …
	// Downsample is set for the Z axis of a pyramid level with fewer planes than level 0: it is the
	// level's step divided by the step of level 0. Otherwise it is 0.
	Downsample float64 `json:",omitempty"`
	// Coordinates has one for each plane along T, or is nil.
	Coordinates *Coordinates `json:",omitempty"`
}

// Axes returns the axes of the plane alone, with a channel for each stored band that is described.
func (m Image) Axes() (a Axes) {
	a.X, a.Y = m.PixelSize().axes()
	origin := m.Place.Origin()
	if p := m.Transform(); p != nil && p.isAxisAligned() && p[0] > 0 && p[4] < 0 { // viewers count y downwards
		origin = [2]float64{p[2] + p[0]/2, -(p[5] + p[4]/2)}
	}
	a.X.Origin, a.Y.Origin = origin[0], origin[1]
	if a.X.Step == 0 || m.Place.Nominal {
		a.X, a.Y = Axis{}, Axis{}
	}
	a.Z, a.T = m.Z.ofPlane(m.At.Z), m.T.ofPlane(m.At.T)
	a.Channels = m.FileChannels(len(m.FileBands))
	return a
}

// ofPlane returns the axis that begins with a plane, without a size.
func (a Axis) ofPlane(i int) Axis {
	own := Axis{Coordinates: a.Coordinates.Slice(i, i+1)}
	if a.Step > 0 {
		own.Step, own.Unit = a.Step, a.Unit
		own.Origin = a.Origin + float64(a.Step*float64(i))
	}
	if c := own.Coordinates; c != nil && seconds[c.Unit] > 0 {
		own.Unit = cmp.Or(own.Unit, c.Unit)
		own.setOrigin(c.Values[0], c.Unit)
	}
	return own
}

// rounded returns the axes that a format has stated, without the noise of computing them, and the size of their pixels.
func (a Axes) rounded() (Axes, *PixelSize) {
	for _, axis := range []*Axis{&a.X, &a.Y, &a.Z, &a.T} {
		axis.Step, axis.Origin = parseFinite(decimal(axis.Step)), parseFinite(decimal(axis.Origin))
		if axis != &a.T && axis.Step > 0 {
			axis.Unit = cmp.Or(axis.Unit, "reference frame")
		}
	}
	size, y := pixel{a.X.Step, a.Y.Step, a.X.Unit, a.Y.Unit}.size(ByOME), a.Y
	a.Y = Axis{Unit: a.X.Unit}
	a.Y.setOrigin(y.Origin, y.Unit)
	return a, size
}

// known reports whether the axes say anything.
func (a Axes) known() bool {
	return a.X.Step+a.Y.Step+a.Z.Step+a.T.Step > 0 || a.Z.Size > 1 || a.T.Size > 1 || slices.ContainsFunc(a.Channels, Channel.Named)
}

// WithAxes returns m for a format that holds Axes instead of descriptions, and notices about what is lost. read
// is the image before any operation, and the result lies on it as p says.
func (m Metadata) WithAxes(format string, read Image, p Placement) (_ Metadata, notices notice.List) {
	a, k := read.Axes(), m.Derivation
	if p = p.tidy(); p.scales() {
		a.X, a.Y = a.X.Placed(p[0], p[2]), a.Y.Placed(p[4], p[5])
	} else if a.X.Step > 0 {
		if (a.X.Origin != 0 || a.Y.Origin != 0) && !read.IsMap() {
			notices.AddDropped("position dropped: %s cannot hold that of a turned or mirrored image", format)
		}
		a.X, a.Y = read.Placed(p).PixelSize().axes()
		a.X.Step, a.Y.Step = parseFinite(decimal(a.X.Step)), parseFinite(decimal(a.Y.Step))
	}
	a.X.Step, a.Y.Step = k.snappedIfChosen(a.X.Step), k.snappedIfChosen(a.Y.Step)
	a.Channels, m.Derivation.Channels = k.channelsOfBands(a.Channels), nil
	if text := m.description(); hasScale(text) {
		root := xmltext.Parse(text)
		for _, name := range m.exifNames() {
			if !strings.HasPrefix(name, "description") {
				m.Rest.Saw("%s", name)
			}
		}
		m.EXIF = nil
		if isSlide(text) || root != nil && saysMoreThanAxes(root) {
			notices.AddDropped("description dropped: %s holds only its axes, pixel size, position and channels", format)
		}
	}
	a.NoData = m.longNoData()
	if a.NoData != "" {
		m = m.WithoutNoData()
	}
	m.Axes, m.Resolution = &a, nil
	return m, notices
}

// Placed returns the axis of an image whose pixel x begins at factor·x + offset of this one.
func (a Axis) Placed(factor, offset float64) Axis {
	a.Origin += float64(a.Step * (offset + (factor-1)/2))
	a.Step *= factor
	if !finite(a.Step, a.Origin) {
		return Axis{}
	}
	return a
}

// StepIn returns the step in a unit of length, or 0 if that is unknown.
func (a Axis) StepIn(unit string) float64 {
	own := unitName(a.Unit)
	switch {
	case own == unit:
		return a.Step
	case micrometres[unit] != 0 && micrometres[own] != 0: // their ratios round less than those of metres
		return a.Step * micrometres[own] / micrometres[unit]
	case metresIn[unit] == 0:
		return 0
	}
	return a.Step * metresIn[own] / metresIn[unit]
}

// StepRatio returns how many times as long the step of a is as that of b, or 0 if that is unknown. Beside a step without a
// unit, a missing one is 1, as in the scale of an OME-Zarr.
func StepRatio(a, b Axis) float64 {
	unitless := func(a Axis) bool { return a.Unit == "" || a.Unit == "reference frame" }
	switch {
	case unitless(a) && unitless(b):
		return cmp.Or(a.Step, 1) / cmp.Or(b.Step, 1)
	case a.Step == 0 || b.Step == 0:
		return 0
	case a.Unit == b.Unit || unitless(a) || unitless(b):
		return a.Step / b.Step
	}
	own, other := metresIn[unitName(a.Unit)], metresIn[unitName(b.Unit)]
	if own == 0 || other == 0 {
		return 0
	}
	return a.Step * own / (b.Step * other)
}

// axes returns axes with the size as their steps. s may be nil.
func (s *PixelSize) axes() (x, y Axis) {
	if s == nil {
		return x, y
	}
	return Axis{Step: s.X, Unit: s.Unit}, Axis{Step: s.Y, Unit: s.Unit}
}

// fill adds what OME-XML says, apart from the size of a pixel and the numbers of planes. Only axes with a unit get a position.
func (m omeImage) fill(a *Axes) {
	p := m.pixels
	a.Z = cmp.Or(stepped(p.Attr("PhysicalSizeZ"), cmp.Or(p.Attr("PhysicalSizeZUnit"), "µm")), a.Z)
	a.T = cmp.Or(stepped(p.Attr("TimeIncrement"), cmp.Or(p.Attr("TimeIncrementUnit"), "s")), a.T)
	for _, plane := range p.ChildrenNamed("Plane") {
		if plane.Count("TheZ", 0)+plane.Count("TheC", 0)+plane.Count("TheT", 0) > 0 {
			continue
		}
		for name, axis := range map[string]*Axis{"PositionX": &a.X, "PositionY": &a.Y, "PositionZ": &a.Z, "DeltaT": &a.T} {
			if axis.Unit != "" {
				axis.setOrigin(parseFinite(plane.Attr(name)), unitName(plane.Attr(name+"Unit")))
			}
		}
		break
	}
	channels := p.ChildrenNamed("Channel")
	for _, n := range channels {
		c := Channel{Name: html.UnescapeString(n.Attr("Name"))}
		if m.bands > 1 && len(channels) != m.sizes[1]*m.bands { // it stands for red, green and blue together
			a.Channels = append(a.Channels, make([]Channel, min(m.bands, 4))...)
			continue
		}
		if rgba, err := strconv.ParseInt(n.Attr("Color"), 10, 64); err == nil {
			c.Colour = fmt.Sprintf("%06X", uint32(rgba)>>8)
		}
		a.Channels = append(a.Channels, c)
	}
}

// fill adds what ImageJ's description says, apart from the size of a pixel and the numbers of planes.
func (d imageJ) fill(a *Axes) {
	if d.scaled() {
		a.Z = stepped(d.spacing(), cmp.Or(d.value("zunit"), d.value("unit")))
	}
	a.T = stepped(d.value("finterval"), cmp.Or(d.value("tunit"), "s"))
	a.T.Unit = cmp.Or(map[string]string{"sec": "s", "msec": "ms", "usec": "µs", "µsec": "µs", "hour": "h", "hr": "h"}[a.T.Unit], a.T.Unit)
	for name, axis := range map[string]*Axis{"xorigin": &a.X, "yorigin": &a.Y, "zorigin": &a.Z} {
		step := axis.Step
		if axis != &a.Z {
			step = cmp.Or(step, 1)
		}
		axis.setOrigin(-parseFinite(d.value(name))*step, axis.Unit)
	}
	if least, most := parseFinite(d.value("min")), parseFinite(d.value("max")); least < most {
		a.Channels = []Channel{{Window: [2]float64{least, most}}}
	}
}

// stepped returns an axis with the step and unit, or the zero Axis if step is not a positive
// number.
func stepped(step, unit string) Axis {
	if v := parsePositive([]byte(step)); v > 0 {
		return Axis{Step: v, Unit: unitName(unit)}
	}
	return Axis{}
}

// seconds has the length of each unit of time in seconds.
var seconds = map[string]float64{"ns": 1e-9, "µs": 1e-6, "ms": 1e-3, "s": 1, "min": 60, "h": 3600}

// setOrigin converts a position to the unit of the step. One without a unit is taken to have that of the step.
func (a *Axis) setOrigin(v float64, unit string) {
	if unit != "" && unit != "reference frame" && unit != a.Unit {
		v *= (micrometres[unit] + seconds[unit]) / (micrometres[a.Unit] + seconds[a.Unit])
	}
	if finite(v) && v != 0 {
		a.Origin = v
	}
}

// parseFinite parses a finite number. It returns 0 for any other text.
func parseFinite(text string) float64 {
	if v, err := strconv.ParseFloat(strings.TrimSpace(text), 64); err == nil && finite(v) {
		return v
	}
	return 0
}
