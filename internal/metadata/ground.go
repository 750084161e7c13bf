package metadata

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

// Ground has the units of a map and of its heights, as in kernels.Ground. What the file does not state is 0.
type Ground struct {
	Metres  float64 // of the unit of coordinates that are lengths
	Degrees float64 // of the unit of coordinates that are angles
	Radius  float64 // of the equator, in metres; 0 for all of EPSG's codes, which are on Earth
	Height  float64 // the metres of the first band's unit
	Scale   float64 // of the first band
	Unlike  int     // how many bands have another Height or Scale
	Unknown string  // the first band's unit, unless it is a known length
}

// Keys of GeoTIFF for units.
const (
	keyAngularUnitSize = 2055
	keyVerticalUnit    = 4099
)

// The item of GDAL's XML, and its value, for longitudes and latitudes without a CRS.
const UnitsItem, InDegrees = "COORDINATE_UNITS", "degrees"

// ground reads the units of the CRS. A key for a unit counts first, then WKT in the citation, and then the EPSG code.
func (m Metadata) ground() (g Ground) {
	keys := m.geoTag(tagGeoKeys)
	if m.crsKey() == 0 && bytes.Contains(m.geoTag(tagGDALMetadata).Data, []byte(UnitsItem+`">`+InDegrees)) {
		return Ground{Degrees: 1}
	}
	if keys.Data == nil {
		return g
	}
	key := func(number uint16) uint16 { return geoKey(keys, number) % userDefined } // which is no code
	text := parseWKT("ALL[" + m.citedWKT() + "]")                                   // ESRI puts VERTCS after the CRS
	place := text.horizontal()
	code := cmp.Or(m.crsKey()%userDefined, place.code())
	implied := unitOfCode(code, placeUnits)
	switch {
	case strings.HasPrefix(place.kind, "GEO"), key(keyModel) == modelGeographic, unitDegrees[implied] > 0,
		code > 0 && code == key(keyGeographicCRS):
		radians := cmp.Or(m.geoDouble(keyAngularUnitSize), place.unit())
		g.Degrees = cmp.Or(unitDegrees[key(keyAngularUnit)], usable(snapped(radians*180/math.Pi)), unitDegrees[implied], 1)
		if code == 0 {
			g.Radius = usable(cmp.Or(m.geoDouble(keySemiMajorAxis), place.find("SPHEROID", "ELLIPSOID").number(1)))
		}
	default:
		g.Metres = cmp.Or(unitMetres[key(keyLinearUnit)], usable(m.geoDouble(keyLinearUnitSize)), usable(place.unit()), unitMetres[implied])
	}
	heights := text.find("VERT_CS", "VERTCS", "VERTCRS")
	if i := slices.IndexFunc(place.parts, func(axis wkt) bool { return slices.Index(axis.values, "up") == 1 }); i >= 0 {
		heights = place.parts[i]
	}
	unit := cmp.Or(key(keyVerticalUnit), unitOfCode(key(keyVerticalCRS), heightUnits), listedUnit(code, heightUnits))
	g.Height = cmp.Or(unitMetres[unit], usable(heights.unit()))
	return g
}

// withBands returns g with what the bands say, which counts more than the CRS, as in GDAL.
func (g Ground) withBands(bands []Meaning) Ground {
	ofCRS := g.Height
	for i, b := range bands {
		height, scale := cmp.Or(lengthOf(b.Unit), ofCRS), cmp.Or(b.Scale, 1)
		if i == 0 {
			g.Height, g.Scale = height, scale
			if lengthOf(b.Unit) == 0 {
				g.Unknown = b.Unit
			}
		} else if height != g.Height || scale != g.Scale {
			g.Unlike++
		}
	}
	return g
}

// lengthOf returns the metres of a unit as people spell it, or 0.
func lengthOf(unit string) float64 {
	word := strings.Replace(strings.TrimSuffix(strings.ToLower(unit), "s"), "metre", "meter", 1)
	return cmp.Or(metresIn[unit], metresIn[word], map[string]float64{
		"centimeter": 0.01, "decimeter": 0.1, "kilometer": 1e3, "foot": foot, "feet": foot,
		"us survey foot": surveyFoot, "us survey feet": surveyFoot, "us-ft": surveyFoot, "ftu": surveyFoot, "foot u": surveyFoot,
		"international foot": foot, "international feet": foot, "yard": 3 * foot, "fathom": 6 * foot,
	}[strings.ReplaceAll(word, "_", " ")])
}

// unit names the unit of the coordinates, or returns "". Sizes in WKT are rounded.
func (g Ground) unit() string {
	return map[float32]string{1: "m", foot: "ft", surveyFoot: "US survey ft", 1000: "km"}[float32(g.Metres)] +
		map[float32]string{1: "degree", 0.9: "grad", 180 / math.Pi: "radian"}[float32(g.Degrees)]
}

// ImpliedUnit returns the unit of a map's coordinates if only its WKT or an EPSG code says it, and otherwise "". Earlier versions
// knew only the codes of web maps and of WGS 84's UTM zones.
func (m Metadata) ImpliedUnit() string {
	keys := m.geoTag(tagGeoKeys)
	named := geoKey(keys, keyLinearUnit) != 0 || geoKey(keys, keyModel) == modelGeographic
	if named || inRanges(m.crsKey(), "3857 32601-32660 32701-32760") {
		return ""
	}
	return m.ground().unit()
}

// CitesHeightCode reports whether the CRS is kept as WKT although its heights have a code. Earlier versions kept only that code.
// It is also true if the keys may come from one of compoundCodes, which those versions did not split.
func (m Metadata) CitesHeightCode() bool {
	parts := fmt.Sprintf("=%d+%d", m.crsKey(), geoKey(m.geoTag(tagGeoKeys), keyVerticalCRS))
	split := m.geoTag(tagGeoTexts).Data == nil && strings.Contains(compoundCodes, parts)
	return split || parseWKT(m.citedWKT()).part("VERT_CS", "VERTCRS").code() != 0
}

// usable returns size if it is plausible for a unit or a radius, and otherwise 0.
func usable(size float64) float64 {
	if size > 1e-30 && size < 1e30 {
		return size
	}
	return 0
}

// find returns the first object of one of the kinds, at any depth, or one without a kind.
func (w wkt) find(kinds ...string) wkt {
	if slices.Contains(kinds, w.kind) {
		return w
	}
	for _, part := range w.parts {
		if found := part.find(kinds...); found.kind != "" {
			return found
		}
	}
	return wkt{}
}

// horizontal returns the CRS without its heights and its transformation to another one.
func (w wkt) horizontal() wkt {
	return w.find("PROJCS", "PROJCRS", "GEOGCS", "GEOGCRS", "GEODCRS", "LOCAL_CS", "ENGCRS")
}

// unit returns the metres or radians of the unit of a CRS or an axis, or 0.
func (w wkt) unit() float64 {
	kinds := []string{"UNIT", "LENGTHUNIT", "ANGLEUNIT"}
	return cmp.Or(w.part(kinds...).number(1), w.part("AXIS").part(kinds...).number(1))
}
