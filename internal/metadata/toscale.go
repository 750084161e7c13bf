package metadata

import (
	"math"
	"slices"
	"strconv"
)

// PrintDPI is the finest resolution that does not count as a scale. Cameras and editors write up to 350 dpi for any
// photograph.
const PrintDPI = 400

// ToScale prepares the image for a job that chooses the size of its pixels, and sets Metres. A fine resolution is then a
// scale. So is that of oblong pixels, as in a fax, since no program writes it by default.
func (m *Image) ToScale() {
	m.Meta.Derivation.ToScale = true
	if s := m.PixelSize(); s.dpi() > PrintDPI || s.isOblong() {
		m.Place.Source, m.Place.Nominal, m.Meta.Microscopic = BySlide, false, true
	}
	switch m.Place.Source {
	case "", ByResolution:
	case ByGeoTIFF:
		m.Metres = m.Ground.Metres
	default:
		m.Metres = metresIn[m.Place.Unit]
	}
}

// dpi returns the whole pixels per inch, or 0 if the size does not come from a resolution for printing. s may be nil.
func (s *PixelSize) dpi() float64 {
	if s == nil || s.Source != ByResolution {
		return 0
	}
	return math.Round(25400 / s.X)
}

// isNominal reports whether the size is that of a resolution which programs write if they know no better.
func (s *PixelSize) isNominal() bool { return s.dpi() == 72 || s.dpi() == 96 }

// isOblong reports whether a resolution for printing differs along x and y.
func (s *PixelSize) isOblong() bool { return s.dpi() > 0 && math.Abs(s.X/s.Y-1) > 0.01 }

// HasUnitResolution reports whether the resolution is one pixel per inch or centimetre, with which programs say that they
// know none.
func (m Metadata) HasUnitResolution() bool {
	r := m.exactResolution()
	return r != nil && r.Unit != NoUnit && (r.X == 1 || math.Round(r.In(Inch).X) == 1)
}

// HasVipsResolution reports whether the resolution is a pixel per millimetre, which libvips writes if it knows none.
func (m Metadata) HasVipsResolution() bool {
	return math.Round(25400/m.exactResolution().Microns()[0]) == 25
}

// metresIn has the lengths of units as OME-XML, ImageJ and Ground.unit spell them.
var metresIn = map[string]float64{
	"pm": 1e-12, "\u00c5": 1e-10, "nm": 1e-9, "µm": 1e-6, "mm": 1e-3, "cm": 1e-2, "dm": 0.1, "m": 1, "km": 1e3,
	"nanometer": 1e-9, "micrometer": 1e-6, "millimeter": 1e-3, "meter": 1,
	"in": metresPerInch, "inch": metresPerInch, "ft": foot, "US survey ft": surveyFoot,
}

// snapped returns the short decimal from which v differs only by rounding, or else v. The product of a pixel's size and a
// quotient may miss the size that the user has chosen by its last bit.
func snapped(v float64) float64 { return shortDecimal(v, 9, 1e-12) }

// shortDecimal returns v rounded to some digits if the relative change is below tolerance, or else v.
func shortDecimal(v float64, digits int, tolerance float64) float64 {
	short, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'g', digits, 64), 64)
	if math.Abs(short-v) < tolerance*math.Abs(v) {
		return short
	}
	return v
}

// Snapped returns the axis with a snapped step.
func (a Axis) Snapped() Axis {
	a.Step = snapped(a.Step)
	return a
}

// snappedIfChosen returns the size of a pixel, snapped if the user has chosen it.
func (k Derivation) snappedIfChosen(size float64) float64 {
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
			tags[i] = doublesTag(t.Number, values)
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
