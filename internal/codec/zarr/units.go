package zarr

import "strings"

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
