package metadata

import (
	"math"
	"slices"
	"strconv"
)

// PrintDPI is the finest resolution that does not count as a scale. Cameras and editors write up to 350 dpi for any
// photograph.
const PrintDPI = 400

// ToScale returns m for a job that chooses the size of its pixels. A fine resolution is then a scale, and Image has Metres.
func (m Metadata) ToScale() Metadata {
	m.Picture.ToScale, m.Microscopic = true, m.Microscopic || m.PixelSize().dpi() > PrintDPI
	return m
}

// metresIn has the lengths of units as OME-XML, ImageJ and geoUnit spell them.
var metresIn = map[string]float64{
	"pm": 1e-12, "\u00c5": 1e-10, "\u212b": 1e-10, `\u00C5`: 1e-10, "nm": 1e-9, "µm": 1e-6, "mm": 1e-3, "cm": 1e-2, "dm": 0.1, "m": 1, "km": 1e3,
	"nanometer": 1e-9, "micrometer": 1e-6, "millimeter": 1e-3, "meter": 1,
	"in": metresPerInch, "inch": metresPerInch, "ft": 0.3048, "US survey ft": 1200.0 / 3937,
}

// metres returns Image.Metres for the size of m's pixels, which may be nil.
func (m Metadata) metres(s *PixelSize) float64 {
	if s == nil || s.Source == "resolution" || !m.Picture.ToScale {
		return 0
	}
	if s.Source != "geotiff" || s.Unit != "" {
		return metresIn[s.Unit]
	}
	keys := m.geoTag(tagGeoKeys)
	code := geoKey(keys, keyProjectedCRS)
	if geoKey(keys, keyLinearUnit) == 0 && code > 0 && code < userDefined && !inRanges(int(code), notMetricCodes) {
		return 1
	}
	if size := m.geoDouble(keyLinearUnitSize); size > 0 && finite(size) {
		return size
	}
	return 0
}

func inRanges(code int, ranges [][2]uint16) bool {
	return slices.ContainsFunc(ranges, func(r [2]uint16) bool { return int(r[0]) <= code && code <= int(r[1]) })
}

// snapped returns the short decimal from which v differs only by rounding, or else v. The product of a pixel's size and a
// quotient may miss the size that the user has chosen by its last bit.
func snapped(v float64) float64 {
	short, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'g', 9, 64), 64)
	if math.Abs(short-v) < 1e-12*math.Abs(v) {
		return short
	}
	return v
}

// exact returns the size of a pixel, snapped if the user has chosen it.
func (k Picture) exact(size float64) float64 {
	if k.ToScale {
		return snapped(size)
	}
	return size
}

// snappedGeo returns GeoTIFF tags with a snapped size of pixels.
func snappedGeo(tags []Tag) []Tag {
	tags = slices.Clone(tags)
	for i, t := range tags {
		if sizes, ok := map[uint16][]int{tagPixelScale: {0, 1}, tagTransformation: {0, 1, 4, 5}}[t.Number]; ok {
			values := doubles(t)
			snap(values, sizes...)
			tags[i] = ofDoubles(t.Number, values)
		}
	}
	return tags
}

// snap applies snapped to some of the values, as far as they exist.
func snap(values []float64, indexes ...int) {
	for _, i := range indexes {
		if i < len(values) {
			values[i] = snapped(values[i])
		}
	}
}

// notMetricCodes has ranges of EPSG's codes outside of which all projected CRSs count metres. A file need not name the unit
// of its code.
var notMetricCodes = [][2]uint16{
	{2066, 2066}, {2136, 2136}, {2155, 2160}, {2194, 2194}, {2204, 2204}, {2222, 2289}, {2314, 2314}, {2867, 2930}, {2964, 2968},
	{2992, 2994}, {3080, 3080}, {3089, 3091}, {3102, 3102}, {3139, 3140}, {3167, 3167}, {3359, 3365}, {3404, 3407}, {3417, 3446},
	{3451, 3459}, {3479, 3553}, {3560, 3570}, {3582, 3593}, {3598, 3600}, {3605, 3700}, {3728, 3739}, {3753, 3760}, {3991, 3992},
	{4217, 4217}, {4399, 4457}, {5472, 5472}, {5588, 5625}, {5646, 5646}, {5654, 5655}, {6128, 6202}, {6391, 6391}, {6405, 6633},
	{6785, 6925}, {6966, 7070}, {7119, 7370}, {7587, 7645}, {8035, 8036}, {8065, 8068}, {8091, 8387}, {8518, 8540}, {9748, 9749},
	{10481, 10516}, {10622, 10622}, {10911, 10916}, {10980, 10987}, {20050, 20050}, {22300, 22300}, {23301, 23333}, {24100, 24100},
	{24370, 24382}, {24571, 24571}, {26729, 26870}, {27291, 27292}, {29371, 29385}, {29871, 29872}, {30200, 30200}, {32001, 32099},
	{32164, 32167}, {32664, 32667},
}
