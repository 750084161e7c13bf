// Package sheet reads lists of images as spreadsheets and people write them: a CSV whose header names
// its columns, perhaps below a title, or else plain lines.
package sheet

import (
	"bufio"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"halorun/internal/plaintext"
)

// Separators may stand between cells.
const Separators = "\t;,|"

// noSeparator is a character that no name has.
const noSeparator = '\x1f'

const (
	maxLine   = 64 << 10 // bytes
	maxTitles = 32       // lines above a header
)

// Row is a line, or a record below a header.
type Row struct {
	Line  int      // from 1
	Cells []string // of the wanted columns; nil without a header
	Text  string   // the whole line, if there is no header or the record has one cell
}

// Sheet is a text whose header has been looked for.
type Sheet struct {
	// Head has the lines that were read in that search. If there is a header, it is the last of them.
	Head []string

	text      *bufio.Reader
	err       error // has ended the text
	separator rune
	columns   []int // that are wanted; nil without a header
	width     int   // cells of the header
}

// Open looks for a header above the first line that has a cell for which namesImage is true. Each
// wanted column has titles, separated by blanks, of which the earliest that the header has counts.
// Case, blanks, _ and - in the header do not matter.
func Open(text io.Reader, namesImage func(cell string) bool, titles ...string) *Sheet {
	s := &Sheet{text: bufio.NewReaderSize(plaintext.NewReader(text), maxLine)}
	for len(s.Head) <= maxTitles {
		line, ok := s.readLine()
		if !ok {
			break
		}
		s.Head = append(s.Head, line)
		if namesImage(line) || s.takeHeader(line, titles) || HasCell(line, namesImage) {
			break
		}
	}
	return s
}

// HasHeader reports whether rows have Cells.
func (s *Sheet) HasHeader() bool { return s.columns != nil }

// readLine returns the next line without its end. A line that an error has cut short does not count.
func (s *Sheet) readLine() (line string, ok bool) {
	if s.err != nil {
		return "", false
	}
	var b []byte
	if b, s.err = s.text.ReadSlice('\n'); s.err == bufio.ErrBufferFull {
		s.err = fmt.Errorf("a line is longer than %d bytes; each line must name an image", maxLine)
	}
	isLast := s.err == io.EOF && len(b) > 0
	return strings.TrimSuffix(string(b), "\n"), s.err == nil || isLast
}

var plainTitle = strings.NewReplacer(" ", "", "_", "", "-", "")

// takeHeader reports whether a line has all wanted columns, and then notes them.
func (s *Sheet) takeHeader(line string, titles []string) bool {
	for _, separator := range Separators {
		cells := Split(plainTitle.Replace(strings.ToLower(line)), separator)
		var columns []int
		for _, known := range titles {
			for title := range strings.FieldsSeq(known) {
				if i := slices.Index(cells, title); i >= 0 {
					columns = append(columns, i)
					break
				}
			}
		}
		if len(columns) == len(titles) {
			s.separator, s.columns, s.width = separator, columns, len(cells)
			return true
		}
	}
	return false
}

// Read calls take for each row below the header, or for each line if there is no header.
func (s *Sheet) Read(take func(Row) error) error {
	if s.width > 1 {
		return s.readRecords(take)
	}
	for n := 1; ; n++ {
		row, ok := Row{Line: n}, true
		if n <= len(s.Head) {
			row.Text = s.Head[n-1]
		} else if row.Text, ok = s.readLine(); !ok {
			return withoutEOF(s.err)
		}

		if s.HasHeader() {
			if n <= len(s.Head) {
				continue
			}
			row.Cells = Split(row.Text, noSeparator) // the names of a single column may have commas without quotes
		}
		if err := take(row); err != nil {
			return err
		}
	}
}

func (s *Sheet) readRecords(take func(Row) error) error {
	// Empty lines stand for the head, so that lines have their numbers.
	records := newCSV(io.MultiReader(strings.NewReader(strings.Repeat("\n", len(s.Head))), s.text), s.separator)
	for {
		cells, err := records.Read()
		isComplete := len(cells) > slices.Max(s.columns)
		switch {
		case errors.Is(err, csv.ErrBareQuote) && isComplete: // such as 12" in a later cell
		case errors.As(err, new(*csv.ParseError)):
			return fmt.Errorf("%w; put the cell in quotes, and double the quotes within it", err)
		case err != nil:
			return withoutEOF(err)
		}

		row := Row{Cells: make([]string, len(s.columns))}
		row.Line, _ = records.FieldPos(0)
		if len(cells) == 1 {
			row.Text = cells[0]
		}
		for i, column := range s.columns {
			if column < len(cells) {
				row.Cells[i] = cells[column]
			}
		}
		if err := take(row); err != nil {
			return err
		}
	}
}

func withoutEOF(err error) error {
	if err == io.EOF {
		return nil
	}
	return err
}

// HasCell reports whether a separator divides a line into cells, one of which matches.
func HasCell(line string, matches func(cell string) bool) bool {
	return strings.ContainsFunc(Separators, func(separator rune) bool {
		return strings.ContainsRune(line, separator) && slices.ContainsFunc(Split(line, separator), matches)
	})
}

// Split returns the cells of a line. Quotes that are not those of CSV belong to the text.
func Split(line string, separator rune) []string {
	if strings.Contains(line, `"`) {
		if cells, err := newCSV(strings.NewReader(strings.TrimRight(line, " ")), separator).Read(); err == nil {
			return cells
		}
	}
	return strings.Split(line, string(separator))
}

func newCSV(text io.Reader, separator rune) *csv.Reader {
	r := csv.NewReader(text)
	r.Comma, r.FieldsPerRecord = separator, -1
	r.TrimLeadingSpace = separator != '\t' // it would drop empty cells
	return r
}
