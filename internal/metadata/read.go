package metadata

import (
	"bytes"
	"cmp"
	"html"
	"slices"
	"strings"

	"halorun/internal/metadata/xmltext"
)

// Dialect says who has written a description.
type Dialect int

// The dialects. Those from OME on have axes.
const (
	FreeText Dialect = iota // or none
	OtherProgram
	OME
	ImageJ
	Scanner
	Unwritten // no text has the axes, so a writer renders the typed fields
)

func dialectOf(text []byte) Dialect {
	switch {
	case isOME(text):
		return OME
	case isImageJ(text):
		return ImageJ
	case isSlide(text):
		return Scanner
	case bytes.ContainsAny(text, "=<{"):
		return OtherProgram
	}
	return FreeText
}

// Read sets the typed fields from what Meta states about an image with so many stored bands.
func (m *Image) Read(bands int) {
	meta := &m.Meta
	meta.Resolution, meta.Dialect = meta.exactResolution(), dialectOf(meta.description())
	axes, size := meta.planeAxes(bands), meta.pixelSize()
	if meta.Axes != nil {
		axes, size = meta.Axes.rounded()
		if axes.known() {
			meta.Dialect = Unwritten
		}
		meta.Axes, meta.Derivation.Channels = nil, axes.Channels
	}

	m.Z, m.T = axes.Z, axes.T
	m.Z.Size, m.T.Size = 0, 0
	m.Place = cmp.Or(axes.Place, placeOf(axes, size))
	m.readMap()
	m.setFileBands(axes.Channels)
}

// ReadBands sets FileBands again, after a view has given Meta other stored bands.
func (m *Image) ReadBands(bands int) { m.setFileBands(m.Meta.planeAxes(bands).Channels) }

// placeOf returns the place of an image that is not a map. size may be nil.
func placeOf(a Axes, size *PixelSize) Affine {
	s := cmp.Or(size, &PixelSize{Unit: a.X.Unit})
	place := AffineOf(Placement{s.X, 0, a.X.Origin, 0, s.Y, a.Y.Origin}, s.Unit, s.Source)
	place.HasOrigin = a.HasOrigin || a.X.Origin != 0 || a.Y.Origin != 0
	place.Nominal = size.isNominal()
	return place
}

// readMap reads the GeoTIFF tags. Their place replaces any other.
func (m *Image) readMap() {
	meta := m.Meta
	m.Map = Map{Tagged: Metadata{Geo: meta.Geo}.HasPosition()}
	g := meta.Georeferencing()
	if g == nil {
		return
	}
	m.Map = Map{Tagged: m.Map.Tagged, Code: g.CRS, ControlPoints: g.ControlPoints, RPC: g.RPC, NoData: g.NoData}
	m.Heights = int(geoKey(meta.geoTag(tagGeoKeys), keyVerticalCRS))
	if m.CRS = g.CRS; !strings.HasPrefix(m.CRS, "EPSG:") {
		m.CRS = meta.crsText()
	}
	if t := g.Transform; t != nil {
		m.Ground = meta.ground()
		m.Place = AffineOf(Placement{t[1], t[2], t[0], t[4], t[5], t[3]}, m.Ground.unit(), ByGeoTIFF)
	}
}

// setFileBands joins the channels with what GDAL's XML says about the bands.
func (m *Image) setFileBands(channels []Channel) {
	m.FileBands = nil
	band := func(i int) *Meaning {
		m.FileBands = append(m.FileBands, make([]Meaning, max(0, i+1-len(m.FileBands)))...)
		return &m.FileBands[i]
	}
	for i, c := range channels {
		band(i).Channel = c
	}

	const mostBands = 1 << 16
	described := false
	for _, item := range m.Meta.allGDALItems() {
		n := xmltext.Parse(item)
		if n == nil || n.Count("sample", mostBands) >= mostBands {
			continue
		}
		text := html.UnescapeString(html.UnescapeString(n.Content())) // GDAL escapes twice
		switch i, role := n.Count("sample", 0), n.Attr("role"); role {
		case "description":
			band(i).Name, described = text, true
		case "colorinterp":
			if namesInfrared(text) {
				band(i).Role = Infrared
			} else if colour := Role(strings.ToLower(text)); colour.isPrimary() {
				band(i).Role = colour
			}
		case "scale", "offset", "unittype":
			band(i).measure(role, text)
		}
	}

	// GDAL's descriptions name the bands of satellites, unless they are marked as those of channels.
	areChannels := !described || bytes.Contains(m.Meta.geoTag(tagGDALMetadata).Data, []byte(channelMark))
	for i := range m.FileBands {
		if areChannels && namesStain(m.FileBands[i].Name, i) {
			band(i).Role = Stain
		}
	}
	if m.NoScales {
		m.Unscale(m.NoUnits)
	}
}

// measure sets the scale, the offset or the unit from an item of GDAL.
func (b *Meaning) measure(role, text string) {
	if !b.Measured {
		b.Measured, b.Scale = true, 1
	}
	switch role {
	case "scale":
		b.Scale = parseFinite(text)
	case "offset":
		b.Offset = parseFinite(text)
	default:
		b.Unit = text
	}
}

// planeAxes returns what the description says about its one plane, with a channel for each of so many stored bands
// that it describes. Without a step, a position is in µm or seconds, and one of ImageJ is in pixels.
func (m Metadata) planeAxes(bands int) (a Axes) {
	a.X, a.Y = m.pixelSize().axes()
	switch text := m.description(); {
	case isOME(text):
		a.X.Unit, a.Y.Unit = cmp.Or(a.X.Unit, "µm"), cmp.Or(a.Y.Unit, "µm")
		a.Z.Unit, a.T.Unit = "µm", "s"
		if images := omeImages(xmltext.Parse(text), bands); len(images) > 0 {
			images[0].fill(&a)
		}
	case isImageJ(text):
		readImageJ(text).fill(&a)
	case isSlide(text) && bands == 1:
		a.Channels = []Channel{{Name: AperioSlide(text).channelName()}}
	}
	if m.Derivation.Channels != nil {
		a.Channels = slices.Clone(m.Derivation.Channels)
	}
	return a
}

// pixelSize returns the size of a pixel apart from GeoTIFF tags, or nil if it is unknown.
func (m Metadata) pixelSize() *PixelSize {
	description, r := m.description(), m.exactResolution()
	if isOME(description) {
		if s := firstPixel(description).size(ByOME); s != nil {
			return s
		}
	}
	if d := readImageJ(description); isImageJ(description) && d.scaled() && r.Valid() {
		return pixel{1 / r.X, 1 / r.Y, d.value("unit"), cmp.Or(d.value("yunit"), d.value("unit"))}.size(ByImageJ)
	}
	microns, source := r.Microns(), ByResolution
	if m.Microscopic || isSlide(description) {
		source = BySlide
	} else if m.HasVipsResolution() || m.HasUnitResolution() {
		return nil
	}
	return pixel{microns[0], microns[1], "µm", "µm"}.size(source)
}

// Written returns what a reader will find in the metadata of an output with so many bands. With it, a codec translates
// one dialect into another.
func (m Metadata) Written(bands int) Image {
	found := Image{Meta: m}
	found.Meta.Axes, found.Meta.Derivation = nil, Derivation{}
	if m.Axes != nil {
		found.Meta.Derivation.Channels = m.Axes.Channels
	}
	found.Read(bands)
	return found
}
