package metadata

import (
	"encoding/binary"
	"slices"

	"halorun/internal/metadata/exif"
)

// Strip says what a result must not state. Operations and user code see the typed fields all the same.
type Strip int

// The values of Strip.
const (
	StripNothing Strip = iota
	StripPlace         // where on Earth the image was taken or lies
	StripText          // all foreign text
	StripAll           // also the typed fields, unless the user has given them
)

// Strip drops the foreign text that no writer will need. It keeps the profile.
func (m *Image) Strip(s Strip) {
	m.Stripped = s
	if s < StripText {
		return
	}

	old := m.Meta
	m.Meta = Metadata{ICC: old.ICC, Colours: old.Colours}
	given := m.Calibration.X > 0
	if s == StripText || given {
		m.Meta.Derivation = old.Derivation
	}
	if s == StripAll {
		m.OnGrid, m.Meta.Derivation.Channels, m.Meta.Derivation.Paged = nil, nil, false
		if given {
			m.Meta.Dialect = Unwritten
		}
		return
	}

	m.Meta.Geo = old.Geo
	if old.Dialect != ImageJ || m.Place.Source == ByResolution { // else its unit is in the dropped text
		m.Meta.Resolution, m.Meta.Microscopic = old.Resolution, old.Microscopic
	}
	channels := m.FileChannels(old.Derivation.StoredBands)
	named := !m.IsMap() && slices.ContainsFunc(channels, Channel.Named)
	if named {
		m.Meta.Derivation.Channels = channels
	}
	if named || m.PhysicalSize() != nil || m.Z.Step+m.T.Step > 0 || old.Dialect >= OME {
		m.Meta.Dialect = Unwritten
	}
}

// Stated returns the image without the typed fields that results must not state.
func (m Image) Stated() Image {
	switch m.Stripped {
	case StripPlace:
		m.dropMap()
	case StripAll:
		m.dropMap()
		m.FileBands, m.T = nil, Axis{Size: m.T.Size}
		m.Z.Origin = 0
		if m.Place.InSpace() {
			m.Place = placeOf(Axes{}, m.PixelSize())
		}
		m.Place.SetOrigin([2]float64{})
		if m.Calibration.X == 0 {
			m.Place = Affine{}
		}
		if m.Calibration.Z == 0 {
			m.Z = Axis{Size: m.Z.Size}
		}
	}
	return m
}

// geoWithoutText returns GeoTIFF tags with GDAL's items only for the typed fields of the bands. Citations stay only where
// they define the CRS.
func (m Image) geoWithoutText(meta Metadata) []Tag {
	var bands []GDALBand
	for i, b := range m.Scales(len(m.FileBands)) {
		bands = append(bands, GDALBand{Unit: b.Unit, Scale: b.Scale, Offset: b.Offset})
		if m.IsMap() {
			bands[i].Description = m.FileBands[i].Name
		}
		if m.FileBand(0).Role != Red { // otherwise the file is marked as RGB
			bands[i].Role = m.FileBands[i].Role
		}
	}
	tags := WithGDALBands(meta.Geo, bands)
	i := slices.IndexFunc(tags, func(t Tag) bool { return t.Number == tagGeoKeys && t.Type == exif.TypeShort && t.Count >= 4 })
	if i < 0 || meta.citedWKT() != "" {
		return tags
	}

	const keyBytes = 8 // also the size of the header
	le := binary.LittleEndian
	kept := slices.Clone(tags[i].Data[:keyBytes])
	for key := range slices.Chunk(tags[i].Data[keyBytes:], keyBytes) {
		if len(key) == keyBytes && le.Uint16(key[2:]) != tagGeoTexts {
			kept = append(kept, key...)
		}
	}
	le.PutUint16(kept[6:], uint16(len(kept)/keyBytes-1))
	tags[i].Data, tags[i].Count = kept, uint64(len(kept)/2)
	return slices.DeleteFunc(tags, func(t Tag) bool { return t.Number == tagGeoTexts })
}
