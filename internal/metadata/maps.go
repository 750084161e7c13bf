package metadata

import (
	"cmp"
	"slices"

	"halorun/internal/metadata/exif"
	"halorun/internal/notice"
)

// GDAL returns the CRS, the geotransform and the properties of the first bands, from the GeoTIFF
// tags. Items stays empty. SRS may be a URL, which CRSAsWKT converts.
func (m Metadata) GDAL(bands int) (g GDAL) {
	if place := m.Georeferencing(); place != nil && (place.Transform != nil || place.ControlPoints == 0) {
		g.SRS, g.Transform = m.crsText(), place.Transform
	}
	stated := m.gdalBands()
	for i := range bands {
		b := stated.FileBand(i)
		g.Bands = append(g.Bands, GDALBand{Description: b.Name, Unit: b.Unit, Scale: cmp.Or(b.Scale, 1), Offset: b.Offset})
	}
	return g
}

// holdsGeo reports whether a format holds the tags of m. One with Axes does if they place or measure the samples.
func (can Capacity) holdsGeo(m Metadata) bool {
	return can.Geo > 0 || can.Axes && (slices.ContainsFunc(m.Geo, isGeoTIFF) || m.HasMeasures())
}

// WithGDALBands returns the tags with other bands, and without other items of GDAL.
func WithGDALBands(tags []Tag, bands []GDALBand) []Tag {
	items, _ := GDAL{Bands: bands}.Tags()
	tags = append(Metadata{Geo: tags}.withGDALItems(nil).Geo, items...)
	return slices.SortedFunc(slices.Values(tags), ByNumber)
}

// AreGeo reports whether tags from a file that is not a TIFF can be Metadata.Geo. Other tags would damage a TIFF.
func AreGeo(tags []Tag) bool {
	const text = 2
	types := map[uint16]uint16{
		tagPixelScale: exif.TypeDouble, tagTiepoints: exif.TypeDouble, tagTransformation: exif.TypeDouble, tagRPC: exif.TypeDouble,
		tagGeoKeys: exif.TypeShort, tagGeoDoubles: exif.TypeDouble, tagGeoTexts: text, tagGDALMetadata: text,
	}
	return checkGeo(tags) == nil && !slices.ContainsFunc(tags, func(t Tag) bool { return types[t.Number] != t.Type })
}

// BeyondGDAL names what GDAL does not find in a Zarr with these tags and bands, or returns "".
func (m Metadata) BeyondGDAL(bands int) string {
	var names []string
	g, place := m.GDAL(bands), cmp.Or(m.Georeferencing(), new(Georeferencing))
	add := func(name string, is bool) {
		if is {
			names = append(names, name)
		}
	}
	add("user-defined CRS", place.CRS != "" && m.crsText() == "")
	srs, _ := CRSAsWKT(g.SRS)
	named, _ := GDAL{SRS: srs}.Tags()
	add("unit of heights", srs != "" && Metadata{Geo: named}.ground().Height != m.ground().Height)
	add("rotated geotransform", g.Transform != nil && (g.Transform[2] != 0 || g.Transform[4] != 0))
	add(m.nameOfItems(), m.freeItems() != nil)
	add("control points", place.ControlPoints > 0)
	add("RPC coefficients", place.RPC)
	add("scales and offsets that differ between bands", slices.ContainsFunc(g.Bands, func(b GDALBand) bool {
		return b.Scale != g.Bands[0].Scale || b.Offset != g.Bands[0].Offset
	}))
	if names == nil {
		return ""
	}
	return notice.Enumerate(names)
}
