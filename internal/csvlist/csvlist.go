// Package csvlist reads lists of images as spreadsheets and people write them: a CSV whose header names
// its columns, perhaps below a title, or else plain lines.
package csvlist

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
	Text  string   // all of it
}

// List is a text whose header has been looked for.
type List struct {
	// Head has the lines that were read in that search. If there is a header, it is the last of them.
	Head []string

	text      *bufio.Reader
	lines     int   // how many were read
	err       error // why no more lines can be read
	separator rune
	columns   []int // the positions of the wanted columns; nil without a header
}

// Open looks for a header above the first line that has a cell for which namesImage is true. Each
// wanted column has titles, separated by blanks, of which the earliest that the header has counts.
// Case, blanks, _ and - in the header do not matter.
func Open(text io.Reader, namesImage func(cell string) bool, titles ...string) *List {
	l := &List{text: bufio.NewReaderSize(plaintext.NewReader(text), maxLine)}
	for len(l.Head) <= maxTitles {
		line, ok := l.readLine()
		if !ok {
			break
		}
		l.Head = append(l.Head, line)
		if namesImage(line) || l.takeHeader(line, titles) || HasCell(line, namesImage) {
			break
		}
	}
	return l
}

// HasHeader reports whether rows have Cells.
func (l *List) HasHeader() bool { return l.columns != nil }

// readLine returns the next line without its end. A line that an error has cut short does not count.
func (l *List) readLine() (line string, ok bool) {
	if l.err != nil {
		return "", false
	}
	var b []byte
	if b, l.err = l.text.ReadSlice('\n'); l.err == bufio.ErrBufferFull {
		l.err = fmt.Errorf("a line is longer than %d bytes; each line must name an image", maxLine)
	}
	l.lines++
	isLast := l.err == io.EOF && len(b) > 0
	return strings.TrimSuffix(string(b), "\n"), l.err == nil || isLast
}

var plainTitle = strings.NewReplacer(" ", "", "_", "", "-", "")

// takeHeader reports whether a line has all wanted columns, and then notes them.
func (l *List) takeHeader(line string, titles []string) bool {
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
			if len(cells) == 1 { // the names of a single column may have commas without quotes
				separator = noSeparator
			}
			l.separator, l.columns = separator, columns
			return true
		}
	}
	return false
}

// Read calls take for each row below the header, or for each line if there is no header.
func (l *List) Read(take func(Row) error) error {
	for i, line := range l.Head {
		if l.HasHeader() {
			break
		}
		if err := take(Row{Line: i + 1, Text: line}); err != nil {
			return err
		}
	}

	for line, ok := l.readLine(); ok; line, ok = l.readLine() {
		row := Row{Line: l.lines, Text: line}
		if err := l.addCells(&row); err != nil {
			return err
		}
		if err := take(row); err != nil {
			return err
		}
	}
	if l.err == io.EOF {
		return nil
	}
	return l.err
}

// addCells completes a row if there is a header. A cell in quotes may go on in the next lines.
func (l *List) addCells(row *Row) error {
	if !l.HasHeader() {
		return nil
	}
	for endsInQuotes(row.Text, l.separator) {
		next, ok := l.readLine()
		if !ok || len(row.Text) > maxLine {
			return fmt.Errorf("line %d: a quotation mark is not closed; put the cell in quotes, and double the quotes within it", row.Line)
		}
		row.Text += "\n" + next
	}

	cells := Split(row.Text, l.separator)
	row.Cells = make([]string, len(l.columns))
	for i, column := range l.columns {
		if column < len(cells) {
			row.Cells[i] = cells[column]
		}
	}
	return nil
}

func endsInQuotes(text string, separator rune) bool {
	if strings.Count(text, `"`)%2 == 0 {
		return false
	}
	_, err := newCSV(text, separator).Read()
	return errors.Is(err, csv.ErrQuote)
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
		if cells, err := newCSV(strings.TrimRight(line, " "), separator).Read(); err == nil {
			return cells
		}
	}
	cells := strings.Split(line, string(separator))
	for i := 1; i < len(cells); i++ {
		cells[i] = strings.TrimLeft(cells[i], " ") // as newCSV does
	}
	return cells
}

func newCSV(text string, separator rune) *csv.Reader {
	r := csv.NewReader(strings.NewReader(text))
	r.Comma, r.FieldsPerRecord = separator, -1
	r.TrimLeadingSpace = separator != '\t' // it would drop empty cells
	return r
}
