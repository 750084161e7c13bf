package labels

import (
	"bytes"
	"strings"

	"halorun/internal/csvlist"
)

// row is a line of a table that is neither empty nor a header.
type row struct {
	line        int
	image, kind string
	single      bool // the line has one cell only
}

// Titles by which columns are found in any order, for csvlist.Open.
const (
	imageTitles = "picture path file filename image photo name"
	kindTitles  = "kind label class category"
)

// readRows splits a table into rows.
func readRows(text []byte, indexed func(name string) bool) (rows []row, err error) {
	table := csvlist.Open(bytes.NewReader(text), indexed, imageTitles, kindTitles)
	err = table.Read(func(from csvlist.Row) error {
		r := row{line: from.Line}
		// A line that 'halorun label' has appended may have another separator than the header.
		if table.HasHeader() && (indexed(from.Cells[0]) || from.Cells[1] != "") {
			r.image, r.kind = from.Cells[0], from.Cells[1]
		} else {
			r.split(from.Text, indexed)
		}
		if strings.TrimSpace(r.image+r.kind) != "" {
			rows = append(rows, r)
		}
		return nil
	})
	return rows, err
}

// split takes the image and the kind from the first two cells of a line. Names may contain separators,
// so the separator that gives an indexed image counts.
func (r *row) split(line string, indexed func(name string) bool) {
	r.image, r.single = strings.TrimSpace(line), true
	for _, separator := range csvlist.Separators {
		cells := csvlist.Split(line, separator)
		if len(cells) < 2 {
			continue
		}
		found := indexed(cells[0])
		if found || r.single {
			r.image, r.kind, r.single = cells[0], cells[1], false
		}
		if found {
			return
		}
	}
}
