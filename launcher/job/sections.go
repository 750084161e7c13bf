package job

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"halorun/internal/recipe/objects"
	"halorun/ranks/folder"
)

// section is the part of a table that belongs to one picture.
type section struct {
	picture string
	page    int // 0 unless its pages are pictures
	rows    *folder.Rows
}

// longestRow limits a line of a picture's table, in bytes.
const longestRow = 16 << 20

// joinSections writes one CSV table with the columns of all sections, and returns the number of rows. paged
// asks for the column page, even if no section has one.
func joinSections(to io.Writer, from *folder.RowsReader, all []section, paged bool) (count int64, _ error) {
	buffer := make([]byte, 64<<10)
	open := func(s section) (header string, rows *bufio.Scanner) {
		from.Start(s.rows)
		rows = bufio.NewScanner(from)
		rows.Buffer(buffer, longestRow)
		rows.Scan() // Err reports a failure
		return rows.Text(), rows
	}
	columns := new(objects.Layout).Columns()
	places := make(map[string][]int) // see placesIn; by header
	for _, s := range all {
		header, rows := open(s)
		if err := rows.Err(); err != nil {
			return 0, err
		}
		if _, known := places[header]; !known {
			columns, places[header] = union(columns, strings.Split(header, ",")), nil
		}
		paged = paged || s.page > 0
	}
	for header := range places {
		places[header] = placesIn(strings.Split(header, ","), columns)
	}
	w := bufio.NewWriterSize(to, 1<<20)
	keys := []string{"picture"}
	if paged {
		keys = append(keys, "page")
	}
	whole := strings.Join(columns, ",")
	fmt.Fprintf(w, "%s,%s\n", strings.Join(keys, ","), whole) // later writes return an error again
	var line []byte
	var cells [][]byte
	for _, s := range all {
		line = append(line[:0], textCell(s.picture)...)
		if paged {
			line = fmt.Appendf(line, ",%d", max(1, s.page))
		}
		header, rows := open(s)
		for start, isWhole, places := len(line), header == whole, places[header]; rows.Scan(); count++ {
			line = line[:start]
			if isWhole {
				line = append(append(line, ','), rows.Bytes()...)
			} else {
				cells = slices.AppendSeq(cells[:0], bytes.SplitSeq(rows.Bytes(), []byte(",")))
				line = appendCells(line, cells, places)
			}
			line = append(line, '\n')
			if _, err := w.Write(line); err != nil {
				return 0, err
			}
		}
		if err := rows.Err(); err != nil {
			return 0, err
		}
	}
	return count, w.Flush()
}

// union adds the columns of more that are new. Those of bands come before those of units, as for one picture.
func union(columns, more []string) []string {
	for _, name := range more {
		if slices.Contains(columns, name) {
			continue
		}
		at := len(columns)
		for isOfBand(name) && !isOfBand(columns[at-1]) && columns[at-1] != "centroid_y" {
			at--
		}
		columns = slices.Insert(columns, at, name)
	}
	return columns
}

func isOfBand(column string) bool {
	kind, _, _ := strings.Cut(column, "_")
	return kind == "mean" || kind == "min" || kind == "max"
}

// placesIn returns the index of each column in a header, or -1.
func placesIn(header, columns []string) (places []int) {
	for _, name := range columns {
		places = append(places, slices.Index(header, name))
	}
	return places
}

func appendCells(line []byte, cells [][]byte, places []int) []byte {
	for _, i := range places {
		line = append(line, ',')
		if 0 <= i && i < len(cells) {
			line = append(line, cells[i]...)
		}
	}
	return line
}

// textCell returns a CSV cell that spreadsheets show as text. An apostrophe comes before what they would take for
// a formula, a number or a date. Some of them also end a cell at a semicolon or a tab.
func textCell(text string) string {
	start := cmp.Or(strings.TrimLeft(text, " "), " ")[0]
	_, notNumber := strconv.ParseFloat(text, 64)
	if strings.IndexByte("=+-@\t\r\n", start) >= 0 || notNumber == nil || !strings.ContainsFunc(text, unicode.IsLetter) {
		text = "'" + text
	}
	if strings.ContainsAny(text, ",;\"\t\r\n") {
		return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
	}
	return text
}
