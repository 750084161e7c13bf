package metadata

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"strings"

	"halorun/kernels/dtype"
)

// KeepsNoData reports whether there is a value for missing samples that still holds after Changed.
func (m Metadata) KeepsNoData() bool {
	value := m.geoTag(tagGDALNoData).Data
	spreads := m.Derivation.Type.IsFloat() && bytes.HasPrefix(bytes.ToLower(value), []byte("nan"))
	return spreads || m.Derivation.Copied && m.Derivation.sameUnits() && value != nil
}

// LosesNoData reports whether reading has converted the samples of a single band so that GDAL's
// value for missing samples no longer applies, as when palette indexes become colours.
func (m Metadata) LosesNoData() bool {
	return m.Derivation.StoredBands == 1 && !m.Derivation.sameUnits() && m.geoTag(tagGDALNoData).Data != nil
}

// NoDataOf returns the value for missing samples that a file gives as a text, whose nearest float64 is v. Integers
// lose no digit.
func NoDataOf(text string, v float64) dtype.Nodata {
	if isLongInteger(text, v) {
		return dtype.Nodata(text)
	}
	return dtype.NodataOf(v)
}

// isLongInteger reports whether a text is an integer whose nearest float64, v, may be another one.
func isLongInteger(text string, v float64) bool {
	return math.Abs(v) >= 1<<53 && strings.Trim(text, "-0123456789") == ""
}

// longNoData returns the value for missing samples if it is an integer of 64 bits, as the samples are, or else "".
func (m Metadata) longNoData() string {
	text := strings.Trim(string(m.geoTag(tagGDALNoData).Data), "\x00 ")
	if v, err := strconv.ParseInt(text, 10, 64); err == nil && m.Derivation.Type == dtype.Int64 {
		return strconv.FormatInt(v, 10)
	}
	if v, err := strconv.ParseUint(text, 10, 64); err == nil && m.Derivation.Type == dtype.Uint64 {
		return strconv.FormatUint(v, 10)
	}
	return ""
}

// WithNoData returns the metadata with n as GDAL's value for missing samples. "" changes nothing.
func (m Metadata) WithNoData(n dtype.Nodata) Metadata {
	if n == "" {
		return m
	}
	if v, _ := n.Value(); v == math.Trunc(v) && math.Abs(v) <= 1<<64 && !isLongInteger(string(n), v) { // tifffile and GDAL's 64 bits need all digits
		n = dtype.Nodata(strconv.FormatFloat(v, 'f', 0, 64))
	}
	m.Geo = append(m.WithoutNoData().Geo, textTag(tagGDALNoData, string(n)))
	slices.SortFunc(m.Geo, ByNumber)
	return m
}

// WithoutNoData returns the metadata without GDAL's tag for missing samples.
func (m Metadata) WithoutNoData() Metadata {
	m.Geo = slices.DeleteFunc(slices.Clone(m.Geo), func(t Tag) bool { return t.Number == tagGDALNoData })
	return m
}
