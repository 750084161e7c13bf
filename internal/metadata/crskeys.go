package metadata

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
)

// Keys of GeoTIFF for a CRS without an EPSG code.
const (
	tagGeoDoubles = 34736

	keyDatum             = 2050
	keySemiMajorAxis     = 2057
	keySemiMinorAxis     = 2058
	keyInverseFlattening = 2059
	keyPrimeMeridian     = 2061
	keyToWGS84           = 2062
	keyProjection        = 3074
	keyMethod            = 3075
	keyLinearUnitSize    = 3077
)

// projectionMethods has for GeoTIFF's methods the name in WKT 1, and the parameters besides false easting and northing.
var projectionMethods = map[uint16]string{
	1:  "Transverse_Mercator latitude_of_origin central_meridian scale_factor",
	7:  "Mercator_1SP central_meridian scale_factor",
	8:  "Lambert_Conformal_Conic_2SP latitude_of_origin central_meridian standard_parallel_1 standard_parallel_2",
	9:  "Lambert_Conformal_Conic_1SP latitude_of_origin central_meridian scale_factor",
	10: "Lambert_Azimuthal_Equal_Area latitude_of_center longitude_of_center",
	11: "Albers_Conic_Equal_Area latitude_of_center longitude_of_center standard_parallel_1 standard_parallel_2",
	12: "Azimuthal_Equidistant latitude_of_center longitude_of_center",
	13: "Equidistant_Conic latitude_of_center longitude_of_center standard_parallel_1 standard_parallel_2",
	14: "Stereographic latitude_of_origin central_meridian scale_factor",
	15: "Polar_Stereographic latitude_of_origin central_meridian scale_factor",
	16: "Oblique_Stereographic latitude_of_origin central_meridian scale_factor",
	17: "Equirectangular latitude_of_origin central_meridian standard_parallel_1",
	18: "Cassini_Soldner latitude_of_origin central_meridian",
	21: "Orthographic latitude_of_origin central_meridian",
	22: "Polyconic latitude_of_origin central_meridian",
	23: "Robinson longitude_of_center",
	24: "Sinusoidal longitude_of_center",
	28: "Cylindrical_Equal_Area standard_parallel_1 central_meridian",
}

// parameterKeys has the keys that may give a parameter. Programs differ in which of them they write.
var parameterKeys = map[string][]uint16{
	"latitude_of_origin": {3081, 3085, 3089}, "latitude_of_center": {3089, 3081, 3085},
	"central_meridian": {3095, 3080, 3084, 3088}, "longitude_of_center": {3088, 3080, 3084},
	"standard_parallel_1": {3078}, "standard_parallel_2": {3079}, "scale_factor": {3092, 3093},
	"false_easting": {3082, 3086, 3090}, "false_northing": {3083, 3087, 3091},
}

// geoDoubles returns the values of the first of the keys that has any.
func (m Metadata) geoDoubles(numbers ...uint16) []float64 {
	values, le := doubles(m.geoTag(tagGeoDoubles)), binary.LittleEndian
	for _, number := range numbers {
		for b := m.geoTag(tagGeoKeys).Data; len(b) >= 16; b = b[8:] {
			key := b[8:]
			count, at := int(le.Uint16(key[4:])), int(le.Uint16(key[6:]))
			if le.Uint16(key) == number && le.Uint16(key[2:]) == tagGeoDoubles && count > 0 && at+count <= len(values) {
				return values[at : at+count]
			}
		}
	}
	return nil
}

func (m Metadata) geoDouble(numbers ...uint16) float64 {
	return append(m.geoDoubles(numbers...), 0)[0]
}

func allDigits(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }

// userDefinedWKT returns WKT 1 for the keys of a usual projection, or "".
func (m Metadata) userDefinedWKT() string {
	keys, earth := m.geoTag(tagGeoKeys), m.geographicWKT()
	if earth == "" || geoKey(keys, keyModel) == modelGeographic {
		return earth
	}
	unit := map[uint16]string{0: `"metre",1`, 9001: `"metre",1`, 9002: `"foot",0.3048`, 9003: `"US survey foot",0.304800609601219`,
		9036: `"kilometre",1000`}[geoKey(keys, keyLinearUnit)]
	if size := m.geoDouble(keyLinearUnitSize); unit == "" && size > 0 {
		unit = `"unknown",` + allDigits(size)
	}
	method, values := geoKey(keys, keyMethod), map[string]float64{}
	for name, numbers := range parameterKeys {
		values[name] = m.geoDouble(numbers...)
	}
	const utmNorth, utmSouth = 160, 161 // the hundreds of the codes for zones
	code := int(geoKey(keys, keyProjection))
	if zone := code % 100; (code/100 == utmNorth || code/100 == utmSouth) && zone >= 1 && zone <= 60 && unit == `"metre",1` {
		method, values = 1, map[string]float64{
			"central_meridian": float64(6*zone - 183), "scale_factor": 0.9996, "false_easting": 5e5, "false_northing": float64(code/100-utmNorth) * 1e7,
		}
	}
	words := projectionMethods[method]
	if strings.HasPrefix(words, "Mercator") && m.geoDoubles(parameterKeys["standard_parallel_1"]...) != nil {
		words = "Mercator_2SP central_meridian standard_parallel_1"
	}
	if words == "" || unit == "" {
		return ""
	}
	values["scale_factor"] = cmp.Or(values["scale_factor"], 1)
	name, parameters, _ := strings.Cut(words+" false_easting false_northing", " ")
	text := fmt.Sprintf(`PROJCS["unknown",%s,PROJECTION[%q]`, earth, name)
	for _, name := range strings.Fields(parameters) {
		text += fmt.Sprintf(`,PARAMETER[%q,%s]`, name, allDigits(values[name]))
	}
	return text + ",UNIT[" + unit + "]]"
}

// geographicWKT returns the geographic CRS, or "" unless it has a known ellipsoid and counts degrees from Greenwich.
func (m Metadata) geographicWKT() string {
	const degree, fromDatum = 9102, 2000 // the code of an old datum is that of its CRS plus this
	keys := m.geoTag(tagGeoKeys)
	code, datum := geoKey(keys, keyGeographicCRS), geoKey(keys, keyDatum)
	if (code == 0 || code == userDefined) && datum/1000 == 6 {
		code = datum - fromDatum
	}
	major, flattening := m.geoDouble(keySemiMajorAxis), m.geoDouble(keyInverseFlattening)
	if minor := m.geoDouble(keySemiMinorAxis); flattening == 0 && minor > 0 && minor < major {
		flattening = major / (major - minor)
	}
	if code == 4326 {
		major, flattening = 6378137, 298.257223563
	}
	if !(major > 0) || cmp.Or(geoKey(keys, keyAngularUnit), degree) != degree || m.geoDouble(keyPrimeMeridian) != 0 {
		return ""
	}
	name := map[uint16]string{
		4326: "WGS_1984", 4269: "North_American_Datum_1983", 4267: "North_American_Datum_1927", 4258: "European_Terrestrial_Reference_System_1989",
	}[code]
	var shift, id string
	if by := m.geoDoubles(keyToWGS84); len(by) == 3 || len(by) == 7 {
		shift = ",TOWGS84" + strings.ReplaceAll(fmt.Sprint(by), " ", ",")
	}
	if code > 0 && code < userDefined {
		id = "," + authority(code)
	}
	return fmt.Sprintf(`GEOGCS["unknown",DATUM[%q,SPHEROID["unknown",%s,%s]%s],PRIMEM["Greenwich",0],UNIT["degree",0.0174532925199433]%s]`,
		cmp.Or(name, "unknown"), allDigits(major), allDigits(flattening), shift, id)
}
