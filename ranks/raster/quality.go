package raster

import (
	"strconv"

	"halorun/internal/option"
)

const (
	// DefaultQuality is the default quality of a JPEG.
	DefaultQuality = 95
	// KeepQuality gives a JPEG the quality of the JPEG that it is made from, and DefaultQuality to what
	// is made from another format.
	KeepQuality = -1

	keepQuality = "keep" // KeepQuality for users
)

// UsualQuality returns the default quality of a format.
func UsualQuality(format string) int {
	if format == "dzi" {
		return 75 // as in libvips
	}
	return DefaultQuality
}

// ParseQuality parses a quality from 1 to 100, or keep.
func ParseQuality(s string) (int, error) {
	if s == keepQuality {
		return KeepQuality, nil
	}
	q, err := strconv.ParseInt(option.Decimal(s), 0, 32)
	if err != nil || q < 1 || q > 100 {
		return 0, option.Errorf("quality", " %.20q: use 1 to 100, or keep", s)
	}
	return int(q), nil
}

// FormatQuality returns the text that ParseQuality reads as q.
func FormatQuality(q int) string {
	if q == KeepQuality {
		return keepQuality
	}
	return strconv.Itoa(q)
}
