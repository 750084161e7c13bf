package table

import (
	"fmt"
	"path"
	"slices"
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

// otherFormats are the extensions of tables and of polygons that Halorun does not write.
const otherFormats = ".arrow .db .dbf .fcs .feather .fgb .geoparquet .gml .gpkg .gz .h5 .h5ad .hdf5" +
	" .json .jsonl .kml .mat .npz .ods .pkl .pq .rds .shp .sqlite .tsv .xls .xlsx .xml .zip"

// NameNotice returns a notice if the name of a table promises a format that it does not get, or else "".
func NameNotice(name string) string {
	ext := strings.ToLower(path.Ext(name))
	if !slices.Contains(strings.Fields(otherFormats), ext) {
		return ""
	}
	return fmt.Sprintf("the table %s is CSV, although its name ends in %s; name a .csv, .parquet or .geojson file", name, ext)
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
