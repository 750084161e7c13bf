package labels

import (
	"bytes"
	"encoding/csv"
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"halorun/internal/plaintext"
)

// row is a line of a table that is neither empty nor a header.
type row struct {
	line        int
	image, kind string
	single      bool // the line has one cell only
}

// Headings by which columns are found in any order. The first one that a header has counts.
var (
	imageHeadings = []string{"picture", "path", "file", "filename", "file name", "file_name", "image", "photo", "name"}
	kindHeadings  = []string{"kind", "label", "class", "category"}
)

// readRows splits a table into rows. Names may contain separators, so each line is split at the
// separator that gives an indexed image.
func readRows(text []byte, indexed func(name string) bool) (rows []row, err error) {
	text = plaintext.Decode(text)
	if bytes.IndexByte(text, 0) >= 0 {
		return nil, errors.New("not a text file; save the table as CSV or as text with tabs")
	}
	if !utf8.Valid(text) { // Excel's default in western countries
		if text, err = charmap.Windows1252.NewDecoder().Bytes(text); err != nil {
			return nil, err
		}
	}
	image, kind := 0, 1
lines:
	for i, line := range strings.Split(string(text), "\n") {
		r := row{line: i + 1, image: strings.TrimSpace(line), single: true}
		for _, separator := range "\t;,|" {
			cells := split(line, separator)
			if len(cells) < 2 {
				continue
			}
			cells = append(cells, make([]string, max(image, kind))...)
			found := indexed(cells[image])
			if found || r.single {
				r.image, r.kind, r.single = cells[image], cells[kind], false
			}
			if found {
				break
			}
			if p, k := column(cells, imageHeadings), column(cells, kindHeadings); p >= 0 && k >= 0 {
				image, kind = p, k
				continue lines
			}
		}
		if strings.TrimSpace(r.image+r.kind) != "" {
			rows = append(rows, r)
		}
	}
	return rows, nil
}

// split returns the cells of a line. Quotes that are not those of CSV belong to the text.
func split(line string, separator rune) []string {
	if strings.Contains(line, `"`) {
		r := csv.NewReader(strings.NewReader(strings.TrimRight(line, " ")))
		r.Comma, r.TrimLeadingSpace = separator, separator != '\t'
		if cells, err := r.Read(); err == nil {
			return cells
		}
	}
	return strings.Split(line, string(separator))
}

// column returns the position of a heading among the cells, or -1.
func column(cells, headings []string) int {
	for _, heading := range headings {
		if i := slices.IndexFunc(cells, func(cell string) bool { return strings.EqualFold(strings.TrimSpace(cell), heading) }); i >= 0 {
			return i
		}
	}
	return -1
}
