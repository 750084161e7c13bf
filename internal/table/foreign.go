package table

import (
	"fmt"
	"io"
	"strings"
)

// signatures has the first bytes of files that a table, report or log might be named after by
// mistake.
var signatures = []struct{ start, kind string }{
	{"SQLite format 3", "a database"}, {"PK\x03\x04", "a ZIP file or a spreadsheet"}, {"\x89HDF", "an HDF5 file"},
	{"%PDF", "a PDF"}, {"<", "XML or HTML"}, {"#!", "a script"},
	{"import ", "a script"}, {"def ", "a script"}, {"ncols ", "a map"}, {"NCOLS ", "a map"},
	{"P5\n", "an image"}, {"P6\n", "an image"}, {"SIMPLE  =", "an image"}, // these may begin without control characters
}

// CheckReplaceable returns an error if an existing file is plainly of another format than f. Any
// format may replace plain text, and a file that cannot be read. Reports and logs count as CSV.
func (f Format) CheckReplaceable(file io.ReaderAt) error {
	start := make([]byte, 1024)
	n, _ := file.ReadAt(start, 0)
	kind, format := recognise(start[:n])
	if kind == "" || format == f {
		return nil
	}
	return fmt.Errorf("it is %s, and will not be overwritten; name another file, or remove it", kind)
}

// recognise names the kind of a file by its start. kind is "" for plain text.
func recognise(start []byte) (kind string, _ Format) {
	text := strings.TrimLeft(string(start), "\ufeff \t\r\n")
	switch {
	case strings.HasPrefix(text, "\xff\xfe"), strings.HasPrefix(text, "\xfe\xff"): // UTF-16, as spreadsheets save it
		return "", ""
	case strings.HasPrefix(text, "PAR1"):
		return "a Parquet file", FormatParquet
	case strings.IndexAny(text, "{[") == 0 && (strings.Contains(text, `"FeatureCollection"`) || strings.Contains(text, `"Feature"`)):
		return "GeoJSON", FormatGeoJSON
	}
	for _, s := range signatures {
		if strings.HasPrefix(text, s.start) {
			return s.kind, ""
		}
	}

	// A log may have a run of zeros, after a power cut or after it was truncated.
	isText := func(r rune) bool { return r >= ' ' || strings.ContainsRune("\t\n\f\r\x1b", r) }
	if controls := strings.FieldsFunc(text, isText); len(controls) > 2 {
		return "a binary file of another format", ""
	}
	return "", ""
}
