package metadata

import (
	"cmp"
	"slices"
)

// Meaning describes a band of an Image.
type Meaning struct {
	Channel
	Role Role `json:",omitempty"`
	// The sample v measures Scale·v + Offset of Unit. Scale is 0 if that is not known.
	Scale    float64 `json:",omitempty"`
	Offset   float64 `json:",omitempty"`
	Unit     string  `json:",omitempty"`
	Measured bool    `json:",omitempty"` // the file states one of the three
}

// Role says what a band shows.
type Role string

// The roles.
const (
	Red      Role = "red"
	Green    Role = "green"
	Blue     Role = "blue"
	Infrared Role = "infrared"
	Cyan     Role = "cyan ink"
	Magenta  Role = "magenta ink"
	Yellow   Role = "yellow ink"
	Black    Role = "black ink"
	Alpha    Role = "alpha"
	Class    Role = "class"
	Stain    Role = "stain" // a channel with a name such as DAPI
)

func (r Role) isPrimary() bool { return r == Red || r == Green || r == Blue }

// IsScaled reports whether the band is known to measure other numbers than its samples.
func (b Meaning) IsScaled() bool { return b.Scale != 0 && b.Scale != 1 || b.Offset != 0 }

// FileBand returns what is known about a stored band, from 0.
func (m Image) FileBand(i int) Meaning {
	if i < 0 || i >= len(m.FileBands) {
		return Meaning{}
	}
	return m.FileBands[i]
}

// FileChannels returns the channels of the first stored bands.
func (m Image) FileChannels(bands int) []Channel { return channelsOf(m.FileBands, bands) }

// Names returns the name of each band, or nil if none has one.
func (m Image) Names() []string { return Names(channelsOf(m.Bands, len(m.Bands))) }

func channelsOf(bands []Meaning, n int) []Channel {
	channels := make([]Channel, n)
	for i, b := range bands[:min(n, len(bands))] {
		channels[i] = b.Channel
	}
	return channels
}

// Scales returns the scale, the offset and the unit of the first stored bands. A scale is 0 only if the file's is unusable.
func (m Image) Scales(bands int) []Meaning {
	all := slices.Repeat([]Meaning{{Scale: 1}}, bands)
	for i, b := range m.FileBands[:min(bands, len(m.FileBands))] {
		if b.Measured {
			all[i] = Meaning{Scale: b.Scale, Offset: b.Offset, Unit: b.Unit}
		}
	}
	return all
}

// SetScales replaces the scales, offsets and units of the first stored bands.
func (m *Image) SetScales(from []Meaning) {
	m.padFileBands(len(from))
	for i, b := range from {
		own := &m.FileBands[i]
		own.Scale, own.Offset, own.Unit, own.Measured = b.Scale, b.Offset, b.Unit, b.Scale != 1 || b.Offset != 0 || b.Unit != ""
	}
}

// SetRoles gives the stored bands, from the given one on, roles unless they have some.
func (m *Image) SetRoles(first int, roles ...Role) {
	m.padFileBands(first + len(roles))
	for i, role := range roles {
		own := &m.FileBands[first+i]
		own.Role = cmp.Or(own.Role, role)
	}
}

// padFileBands replaces FileBands by a copy of at least n bands.
func (m *Image) padFileBands(n int) {
	m.FileBands = slices.Concat(m.FileBands, make([]Meaning, max(0, n-len(m.FileBands))))
}

// SetBands sets Bands from FileBands and from how the samples derive from those.
func (m *Image) SetBands(k Derivation) {
	m.Bands = make([]Meaning, m.Colours())
	for i, b := range k.Bands[:min(len(m.Bands), len(k.Bands))] {
		stored := m.FileBand(b.From)
		band := Meaning{Name: cmp.Or(b.Name, stored.Name), Colour: stored.Colour, Role: stored.Role}
		if stored.Measured && b.Gain != 0 {
			band.Scale, band.Offset, band.Unit = stored.Scale*b.Gain, float64(stored.Scale*b.Offset)+stored.Offset, stored.Unit
		}
		m.Bands[i] = band
	}
	if m.Transform() != nil {
		m.Ground = m.Ground.withBands(m.Bands)
	}
}

// Computed returns the description after operations that give n bands.
func (m Image) Computed(e Effect, n int) Image {
	bands := make([]Meaning, n)
	for i, b := range Stored(len(m.Bands)).Computed(e, n).Bands {
		switch {
		case b.From == mixed:
		case b.Gain == 0:
			bands[i] = Meaning{Channel: m.Bands[i].Channel, Role: m.Bands[i].Role}
		default:
			bands[i] = m.Bands[i]
		}
	}
	m.Bands = bands
	return m
}
