package metadata

import (
	"bytes"
	"math"
	"slices"
	"strconv"

	"halorun/kernels/dtype"
)

// KeepsNoData reports whether there is a value for missing samples that still holds after Changed.
func (m Metadata) KeepsNoData() bool {
	value := m.geoTag(tagGDALNoData).Data
	spreads := m.Picture.Type.IsFloat() && bytes.HasPrefix(bytes.ToLower(value), []byte("nan"))
	return spreads || m.Picture.Copied && m.Picture.sameUnits() && value != nil
}

// LosesNoData reports whether reading alone makes that value false, as it does with the index of a palette.
func (m Metadata) LosesNoData() bool {
	return m.Picture.StoredBands == 1 && !m.Picture.sameUnits() && m.geoTag(tagGDALNoData).Data != nil
}

// WithNoData returns the metadata with GDAL's tag for that value, unless it is "".
func (m Metadata) WithNoData(n dtype.Nodata) Metadata {
	if n == "" {
		return m
	}
	if v, _ := n.Value(); v == math.Trunc(v) && math.Abs(v) <= 1<<64 { // tifffile and GDAL's 64 bits need all digits
		n = dtype.Nodata(strconv.FormatFloat(v, 'f', 0, 64))
	}
	tag := Tag{Number: tagGDALNoData, Type: 2, Count: uint64(len(n) + 1), Data: append([]byte(n), 0)}
	m.Geo = append(m.WithoutNoData().Geo, tag)
	slices.SortFunc(m.Geo, func(a, b Tag) int { return int(a.Number) - int(b.Number) })
	return m
}

// WithoutNoData returns the metadata without GDAL's tag for missing samples.
func (m Metadata) WithoutNoData() Metadata {
	m.Geo = slices.DeleteFunc(slices.Clone(m.Geo), func(t Tag) bool { return t.Number == tagGDALNoData })
	return m
}
