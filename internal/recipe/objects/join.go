package objects

import (
	"bytes"
	"cmp"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Union adds the columns of more that are new. Those of bands come before those of units, as for one picture.
func Union(columns, more []string) []string {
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

// Section is a writer that turns a table into rows of a larger one. It drops the header, and moves each cell to the
// column of its name.
type Section struct {
	To            io.Writer
	Columns       []string // of the larger table
	Before, After string   // the other cells of each row, with their commas
	Rows          int64    // written so far

	places     []int // of each of Columns in a line, or -1; nil before the header
	same       bool  // the columns
	line, rows []byte
	cells      [][]byte
}

// Write takes the table in any parts. Its cells must have no commas or line breaks.
func (s *Section) Write(b []byte) (int, error) {
	s.rows = s.rows[:0]
	for part := range bytes.Lines(b) {
		s.line = append(s.line, part...)
		if line, whole := bytes.CutSuffix(s.line, []byte("\n")); whole {
			s.add(line)
			s.line = s.line[:0]
		}
	}
	if len(s.rows) == 0 {
		return len(b), nil
	}
	_, err := s.To.Write(s.rows)
	return len(b), err
}

func (s *Section) add(line []byte) {
	if s.places == nil {
		header := strings.Split(string(line), ",")
		for _, name := range s.Columns {
			s.places = append(s.places, slices.Index(header, name))
		}
		s.same = slices.Equal(header, s.Columns)
		return
	}
	s.rows = append(s.rows, s.Before...)
	if s.same {
		s.rows = append(s.rows, line...)
	} else {
		s.addCells(line)
	}
	s.rows = append(append(s.rows, s.After...), '\n')
	s.Rows++
}

func (s *Section) addCells(line []byte) {
	s.cells = slices.AppendSeq(s.cells[:0], bytes.SplitSeq(line, []byte(",")))
	for column, i := range s.places {
		if column > 0 {
			s.rows = append(s.rows, ',')
		}
		if 0 <= i && i < len(s.cells) {
			s.rows = append(s.rows, s.cells[i]...)
		}
	}
}

// TextCell returns a CSV cell that spreadsheets show as text. An apostrophe comes before what they would take for
// a formula, a number or a date. Some of them also end a cell at a semicolon or a tab.
func TextCell(text string) string {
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
