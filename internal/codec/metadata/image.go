package metadata

import "strings"

// Image says what the samples of a picture mean and where they lie, in no format's words. Reading fills it for every
// format, even if the metadata is stripped, and operations update it.
type Image struct {
	Kind      Kind            `json:",omitempty"`
	Bands     []Meaning       `json:",omitempty"` // without alpha
	Map       *Georeferencing `json:",omitempty"`
	CRS       string          `json:",omitempty"` // of Map, as GDAL and PROJ take it: EPSG:N or WKT
	PixelSize *PixelSize      `json:",omitempty"`
	// Metres is the length of the unit of PixelSize. It is 0 if that is unknown or for printing, and without Metadata.ToScale.
	Metres float64 `json:",omitempty"`
	Ground Ground  `json:",omitzero"` // of Map
}

// Kind says what the bands of an Image are.
type Kind int

// The kinds.
const (
	Colours      Kind = iota // grey, or red, green and blue
	Channels                 // they count as Colours, although the file or the user calls them channels
	Measurements             // bands that are never mixed as colours
	Labels                   // numbers of objects or classes
)

// Meaning describes a band of an Image.
type Meaning struct {
	Name   string `json:",omitempty"`
	Colour string `json:",omitempty"` // as in Channel
	// The sample v measures Scale·v + Offset of Unit. Scale is 0 if that is not known.
	Scale  float64 `json:",omitempty"`
	Offset float64 `json:",omitempty"`
	Unit   string  `json:",omitempty"`
}

// IsScaled reports whether the band is known to measure other numbers than its samples.
func (b Meaning) IsScaled() bool { return b.Scale != 0 && b.Scale != 1 || b.Offset != 0 }

// Transform returns how the pixels lie on the map, or nil.
func (m Image) Transform() *Placement {
	if m.Map == nil || len(m.Map.Transform) != 6 {
		return nil
	}
	t := m.Map.Transform
	return &Placement{t[1], t[2], t[0], t[4], t[5], t[3]}
}

// Names returns the name of each band, or nil if none has one.
func (m Image) Names() []string {
	channels := make([]Channel, len(m.Bands))
	for i, b := range m.Bands {
		channels[i].Name = b.Name
	}
	return Names(channels)
}

// Placed returns the description of an image that lies on m as p says.
func (m Image) Placed(p Placement) Image {
	if p = p.tidy(); p == Identity {
		return m
	}
	unit := ""
	if s := m.PixelSize; s != nil {
		unit = s.Unit
		x, y := s.X, s.Y
		if p.transposes() {
			x, y = y, x
		}
		m.PixelSize = nil
		if wider, higher, ok := p.stretch(y/x, skew); ok && finite(x*wider, y*higher) {
			m.PixelSize = &PixelSize{x * wider, y * higher, s.Unit, s.Source}
		}
	}
	if m.Map != nil && len(m.Map.Transform) == 6 {
		g, t := *m.Map, m.Map.Transform
		g.Transform = []float64{
			sum(t[1], p[2], t[2], p[5], t[0]), sum(t[1], p[0], t[2], p[3], 0), sum(t[1], p[1], t[2], p[4], 0),
			sum(t[4], p[2], t[5], p[5], t[3]), sum(t[4], p[0], t[5], p[3], 0), sum(t[4], p[1], t[5], p[4], 0),
		}
		if !finite(g.Transform...) {
			g.Transform = nil
		}
		m.Map = &g
		if m.Metres > 0 {
			snap(g.Transform, 1, 2, 4, 5)
		}
		m.PixelSize = g.pixelSize(unit)
	}
	if s := m.PixelSize; s != nil && m.Metres > 0 {
		s.X, s.Y = snapped(s.X), snapped(s.Y)
	}
	return m
}

// Computed returns the description after operations that give n bands.
func (m Image) Computed(e Effect, n int) Image {
	bands := make([]Meaning, n)
	for i, b := range Stored(len(m.Bands)).Computed(e, n).Bands {
		switch {
		case b.From == mixed:
		case b.Gain == 0:
			bands[i] = Meaning{Name: m.Bands[i].Name, Colour: m.Bands[i].Colour}
		default:
			bands[i] = m.Bands[i]
		}
	}
	m.Bands = bands
	return m
}

// Image describes the first bands of m.Picture.
func (m Metadata) Image(kind Kind, bands int) Image {
	image := Image{Kind: kind, Bands: make([]Meaning, bands), Map: m.Georeferencing(), PixelSize: m.PixelSize()}
	image.Metres = m.metres(image.PixelSize)
	if image.CRS = m.crs(); !strings.HasPrefix(image.CRS, "EPSG:") {
		image.CRS = m.crsText()
	}
	k := m.Picture
	channels, measures := k.follow(m.planeAxes().Channels), m.gdalMeasures()
	for i, b := range k.Bands[:min(bands, len(k.Bands))] {
		band := Meaning{Name: channels[i].Name, Colour: channels[i].Colour}
		if stored, ok := measures[b.From]; ok && b.Gain != 0 {
			band.Scale, band.Offset, band.Unit = stored.Scale*b.Gain, float64(stored.Scale*b.Offset)+stored.Offset, stored.Unit
		}
		image.Bands[i] = band
	}
	if image.Transform() != nil {
		image.Ground = m.ground().withBands(image.Bands)
	}
	return image
}
