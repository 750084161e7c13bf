package table

import (
	"slices"
	"strings"
	"testing"
)

func TestCheckReplaceable(t *testing.T) {
	all := []Format{FormatCSV, FormatParquet, FormatGeoJSON}
	for content, mayReplace := range map[string][]Format{
		"":                                 all,
		"\ufefflabel;größe\r\n1;2\r\n":     all,
		"label,gr\xf6\xdfe\n":              all,
		"\xff\xfea\x00,\x00b\x00\n\x00":    all,
		`{"state": "done"}`:                all,
		"\x00\x00\x00\x00level=INFO\n":     all,
		"PAR1\x15\x04a\x15b\x00":           {FormatParquet},
		` {"type": "FeatureCollection"}`:   {FormatGeoJSON},
		"SQLite format 3\x00":              nil,
		`<?xml version="1.0"?><kml>`:       nil,
		"\x00\x00'\n\x00\x00\x002\xe8\x03": nil, // a shapefile
	} {
		for _, f := range all {
			err := f.CheckReplaceable(strings.NewReader(content))
			if (err == nil) != slices.Contains(mayReplace, f) {
				t.Errorf("%s over %q: %v", f, content, err)
			}
		}
	}
}
