package table

import (
	"path"
	"strings"
)

// Format is the format of a table's file, by its usual extension.
type Format string

// The formats.
const (
	FormatCSV     Format = ".csv"
	FormatParquet Format = ".parquet"
	FormatGeoJSON Format = ".geojson"
)

// FormatOf returns the format of a table with this name. named reports whether the extension is that of the format.
func FormatOf(name string) (_ Format, named bool) {
	f := Format(strings.ToLower(path.Ext(name)))
	if f == FormatParquet || f == FormatGeoJSON {
		return f, true
	}
	return FormatCSV, f == FormatCSV
}

// MediaType returns the type that IANA has registered.
func (f Format) MediaType() string {
	switch f {
	case FormatParquet:
		return "application/vnd.apache.parquet"
	case FormatGeoJSON:
		return "application/geo+json"
	}
	return "text/csv"
}
