package metadata

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/lazy"
	"halorun/internal/metadata/xmltext"
)

// gdalItems matches the items of GDAL's XML, each with the space after it. An item without an end takes
// the rest, which would otherwise be searched again for each later item.
var gdalItems = lazy.Regexp(`(?s)<Item\b[^>]*?(/>|>.*?(</Item>|$))\s*`)

// Names of items, which GDAL takes from other formats, too.
var (
	gdalOfValues = lazy.Regexp(`(?i)(^|#)(scale|offset|unittype|units?|scale_factor|add_offset|(valid|actual)_(range|min|max)|_FillValue|missing_value|nodata_values|nbits|default_raster_attribute_table)$`)
	gdalOfUnits  = lazy.Regexp(`(?i)(^|#)unit(type|s)?$`)
	gdalOfBands  = lazy.Regexp(`(?i)^(band_?(\d+|names?)|wavelengths?|fwhm|nodata_values|netcdf_dim_.*)$`)
)

// gdal returns GDAL's XML for k. What it says about a band follows that band.
func (k Derivation) gdal(text []byte, losses *lossReport) []byte {
	factors := make(map[[2]string]float64) // by band and role
	for _, item := range gdalItems().FindAll(text, -1) {
		if n := xmltext.Parse(item); n != nil {
			if v, err := strconv.ParseFloat(n.Content(), 64); err == nil {
				factors[[2]string{n.Attr("sample"), n.Attr("role")}] = v
			}
		}
	}
	return gdalItems().ReplaceAllFunc(text, func(item []byte) []byte {
		if (k.Resampled || k.Revalued) && bytes.Contains(item, []byte(`name="STATISTICS_`)) {
			return nil
		}
		n := xmltext.Parse(item)
		if n == nil {
			return item
		}
		items := k.gdalItem(n, factors, losses)
		losses.corrected = losses.corrected || !bytes.Equal(items, item)
		return items
	})
}

// namesInfrared reports whether a colour interpretation of GDAL is NIR, SWIR or the like.
func namesInfrared(text string) bool { return strings.HasSuffix(text, "IR") }

// gdalItem returns the items that replace one.
func (k Derivation) gdalItem(n *xmltext.Node, factors map[[2]string]float64, losses *lossReport) (items []byte) {
	name, role, sample := n.Attr("name"), n.Attr("role"), n.Attr("sample")
	valueProperty := gdalOfValues().MatchString(name) || strings.HasPrefix(name, "STATISTICS_")
	switch {
	case role == "colorinterp" && !k.inOrder() && !namesInfrared(n.Content()):
		return nil
	case sample != "":
	case valueProperty && !k.sameUnits(), gdalOfBands().MatchString(name) && !k.sameBands(), n.Attr("domain") == "TILING_SCHEME" && k.Moved:
		losses.lose("GDAL's item " + strconv.Quote(name))
		return nil
	default:
		return n.Source
	}
	scale, hasScale := factors[[2]string{sample, "scale"}]
	offset, hasOffset := factors[[2]string{sample, "offset"}]
	for i, b := range k.Bands {
		if b.From == mixed && i == 0 {
			losses.lose(ofMixedBands)
			losses.scaled = losses.scaled || hasScale || hasOffset
		}
		if b.From == mixed || strconv.Itoa(b.From) != sample {
			continue
		}
		edits := n.Set("sample", i)
		switch {
		case !valueProperty || b.sameUnit():
		case b.Gain == 0 || !hasScale || !hasOffset || !slices.Contains([]string{"scale", "offset", "unittype"}, role):
			losses.lose("GDAL's scale, offset and unit of samples")
			continue
		case role == "scale":
			edits = append(edits, xmltext.Edit{Range: n.Inner, Text: decimal(scale * b.Gain)})
		case role == "offset":
			edits = append(edits, xmltext.Edit{Range: n.Inner, Text: decimal(float64(scale*b.Offset) + offset)})
		}
		items = append(items, xmltext.Edited(n.Source, edits)...)
	}
	return items
}

// allGDALItems returns the items of GDAL's XML.
func (m Metadata) allGDALItems() [][]byte {
	return gdalItems().FindAll(m.geoTag(tagGDALMetadata).Data, -1)
}

// withGDALItems replaces GDAL's XML. Without items there is none.
func (m Metadata) withGDALItems(items [][]byte) Metadata {
	m.Geo = slices.DeleteFunc(slices.Clone(m.Geo), func(t Tag) bool { return t.Number == tagGDALMetadata })
	if len(items) == 0 {
		return m
	}
	for i, item := range items {
		items[i] = bytes.TrimSpace(item)
	}
	m.Geo = append(m.Geo, textTag(tagGDALMetadata, "<GDALMetadata>\n  "+string(bytes.Join(items, []byte("\n  ")))+"\n</GDALMetadata>"))
	slices.SortFunc(m.Geo, ByNumber)
	return m
}

// HasMeasures reports whether any band has a scale, an offset or a unit.
func (m Metadata) HasMeasures() bool {
	return slices.ContainsFunc(m.gdalBands().FileBands, func(b Meaning) bool { return b.Measured })
}

// gdalBands returns an image that has only what GDAL's XML says about the bands.
func (m Metadata) gdalBands() Image {
	stated := Image{Meta: Metadata{Geo: m.Geo}}
	stated.setFileBands(nil)
	return stated
}

// OfBand returns the metadata for a page that has one of the bands, from 0. Of GDAL's items it has that band's scale,
// offset and unit. It does not parse the others, since there may be a thousand bands.
func (m Metadata) OfBand(band int) Metadata {
	var items [][]byte
	for _, role := range []string{"offset", "scale", "unittype"} {
		_, rest, _ := bytes.Cut(m.geoTag(tagGDALMetadata).Data, fmt.Appendf(nil, `sample="%d" role=%q>`, band, role))
		if value, _, ok := bytes.Cut(rest, []byte("<")); ok {
			items = append(items, fmt.Appendf(nil, `<Item name=%q sample="0" role=%q>%s</Item>`, strings.ToUpper(role), role, value))
		}
	}
	return m.withGDALItems(items)
}

// WithoutScales returns the metadata of samples to which the scales and offsets were applied. Of what GDAL says about
// their values, only the units still hold.
func (m Metadata) WithoutScales() Metadata {
	if text := m.description(); isImageJ(text) {
		m.setDescription([]byte(strings.Join(readImageJ(text).uncalibrated(), "")))
	}
	return m.withGDALItems(slices.DeleteFunc(m.allGDALItems(), func(item []byte) bool {
		n := xmltext.Parse(item)
		if n == nil {
			return false
		}
		name, role := n.Attr("name"), n.Attr("role")
		valueProperty := gdalOfValues().MatchString(name) || strings.HasPrefix(name, "STATISTICS_")
		return role == "scale" || role == "offset" || valueProperty && !gdalOfUnits().MatchString(name)
	}))
}

// withoutUnits returns the metadata without GDAL's units of samples.
func (m Metadata) withoutUnits() Metadata {
	return m.withGDALItems(slices.DeleteFunc(m.allGDALItems(), func(item []byte) bool {
		n := xmltext.Parse(item)
		return n != nil && gdalOfUnits().MatchString(n.Attr("name"))
	}))
}

// HasMissingColour reports whether GDAL takes pixels for missing if all their bands have the values of an item.
func (m Metadata) HasMissingColour() bool {
	return bytes.Contains(m.geoTag(tagGDALMetadata).Data, []byte(`<Item name="NODATA_VALUES">`))
}
