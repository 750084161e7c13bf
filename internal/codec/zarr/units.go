package zarr

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
)

// unitWords has OME-Zarr's words for units. Others are left out.
var unitWords = map[string]string{
	"pm": "picometer", "Å": "angstrom", "nm": "nanometer", "µm": "micrometer", "mm": "millimeter", "cm": "centimeter", "dm": "decimeter",
	"m": "meter", "km": "kilometer", "in": "inch", "inch": "inch", "ft": "foot", "yd": "yard", "mi": "mile",
	"fs": "femtosecond", "ps": "picosecond", "ns": "nanosecond", "µs": "microsecond", "ms": "millisecond", "s": "second",
	"min": "minute", "h": "hour", "d": "day",
}

// unitSpellings has other words and symbols that files use.
var unitSpellings = map[string]string{"um": "µm", "micron": "µm", "microns": "µm", "\u03bcm": "µm"}

// unitSymbol returns the symbol for a unit in OME-Zarr, or "" if the unit is unknown.
func unitSymbol(unit string) string {
	for symbol, word := range unitWords {
		if (unit == symbol || strings.TrimSuffix(unit, "s") == word) && symbol != "inch" {
			return symbol
		}
	}
	return unitSpellings[unit]
}

var looseSpellings = strings.NewReplacer("metre", "meter", "feet", "foot", "inches", "inch", "ångström", "angstrom", "å", "angstrom",
	"Mm", "megameter", "Ms", "megasecond", "Pm", "petameter", "Ps", "petasecond", "US_survey_", "")

// looseSymbol returns the symbol for a unit in other formats than OME-Zarr. These have more
// spellings, and ImageJ has escapes such as \u00C5.
func looseSymbol(unit string) string {
	unit, _ = strconv.Unquote(`"` + unit + `"`)
	return unitSymbol(looseSpellings.Replace(strings.ToLower(looseSpellings.Replace(unit))))
}

const unitsCorrection = "units in Zarr"

// CheckUnits returns notices for the units that a Writer leaves out, and corrections for those that earlier versions left out.
func CheckUnits(units ...string) (notices notice.List, corrections []string) {
	for _, unit := range slices.Compact(units) {
		switch {
		case unit == "", unit == "pixel", unit == "reference frame":
		case looseSymbol(unit) == "":
			notices.Add(notice.Dropped.Of("unit %.40q dropped: Halorun does not know it in OME-Zarr", unit))
		case unitWords[unit] == "", unit == "Å": // which may have been escaped
			corrections = []string{unitsCorrection}
		}
	}
	return notices, corrections
}

// convertToCRSUnit gives coordinates the unit of the CRS. Without a CRS, only units above a metre become metres.
func (c *conventionReader) convertToCRSUnit(along *coordinates, crs string) {
	factor, name := 1.0, along.unit
	_, _ = fmt.Sscan(name, &factor, &name) // as in "1000 metre"; other units stay
	metres := metadata.Axis{Step: factor, Unit: looseSymbol(name)}.StepIn("m")
	target := min(metres, 1)
	if crs != "" {
		tags, _ := metadata.GDAL{SRS: crs, Transform: []float64{0, 1, 0, 0, 0, -1}}.Tags()
		stated := metadata.Image{Meta: metadata.Metadata{Geo: tags}}
		stated.Read(0)
		target = stated.Ground.Metres
	}
	switch by := metres / target; {
	case metres*target > 0 && math.Abs(by-1) > 1e-5: // files seldom tell the foot from that of the US survey
		along.first, along.last = along.first*by, along.last*by
		along.rounding *= by
		c.addCorrection(unitsCorrection)
	case metres*target > 0, crs == "", name == "", metres == 1, target == 0 && strings.Contains(name, "eg"): // degrees
	default:
		c.ignored.Addf("the unit %.40q of the coordinates was ignored: they count as being in the unit of the CRS", along.unit)
		c.ignored = slices.Compact(c.ignored) // x and y usually have the same
	}
}

// inDegrees reports whether the coordinates of the columns were read, and are angles.
func (c *conventionReader) inDegrees() bool {
	if c.names == nil {
		return false
	}
	x := cmp.Or(c.nodes[c.array.siblingPath(c.names[c.x].Name)], new(node)).Attributes
	return strings.HasPrefix(x.lowerText("units"), "degree") || x["units"] == nil && x.lowerText("standard_name") == "longitude"
}
