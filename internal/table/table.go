package table

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"iter"
	"slices"
	"strings"
)

// Parts yields the lines of a table in parts. It is iterated several times, and must always yield
// the same lines. A header, constant or frame ends with its part.
type Parts = iter.Seq[io.Reader]

// Table is a table whose columns are known, and whose rows are read when they are needed.
type Table struct {
	Columns []Column // of all parts, without outlines
	Rows    int64
	Parts   Parts
	// Changes is nil if all rows have the Same columns.
	Changes error
	Notices []string // each once
	// Detections may be set before WriteGeoJSON.
	Detections Detections

	named   map[string]int // the Columns and then the hidden ones, by their names in lines
	classes map[string]int // the last Columns, by their values in histograms
	counts  Type           // of the classes
	systems []string       // each Frame.CRS of rows, or that of the first frame if there are no rows
}

// Scan reads the lines once, and returns their table.
func Scan(ctx context.Context, parts Parts) (*Table, error) {
	t := &Table{Parts: parts, classes: map[string]int{}}
	var joined []Column
	var first, noted *Frame
	same, checked := new(Same), false
	header := func(s *section) (err error) {
		if all := s.columns(); !slices.Equal(all, joined) {
			t.Columns, err = Join(t.Columns, slices.DeleteFunc(slices.Clone(all), isOutline))
			joined, err = all, s.blame(err)
		}
		if first == nil {
			first = s.frame
		}
		if s.notice != "" && !slices.Contains(t.Notices, s.notice) {
			t.Notices = append(t.Notices, s.notice)
		}
		checked = false
		return err
	}
	row := func(s *section, line []byte) error {
		if s.frame != noted && s.frame != nil && !slices.Contains(t.systems, s.frame.CRS) {
			t.systems = append(t.systems, s.frame.CRS)
		}
		if !checked && t.Changes == nil {
			t.Changes, checked = same.Check(s.header, s.place), true
		}
		t.Rows, noted = t.Rows+1, s.frame
		if s.own[len(s.own)-1] == Histogram {
			return t.noteClasses(line)
		}
		return nil
	}
	if err := read(ctx, parts, header, row); err != nil {
		return nil, err
	}
	if t.systems == nil && first != nil {
		t.systems = []string{first.CRS}
	}

	var hidden []Column
	if i := slices.IndexFunc(t.Columns, func(c Column) bool { return c.Group == hiddenGroup }); i >= 0 {
		t.Columns, hidden = t.Columns[:i:i], t.Columns[i:]
	}
	t.addClasses()
	t.named = placesOf(slices.Concat(t.Columns, hidden))
	nameMarked(t.Columns, propertyGroup, propertyMark, propertyPrefix)
	nameMarked(t.Columns, addedGroup, addedMark, "halorun_")
	nameMarked(t.Columns, namedGroup, namedMark, "group_")
	return t, nil
}

func isOutline(c Column) bool { return c.Type == Outline }

// Each calls do with the cells of each row, in the order of the Columns. do must not keep them.
func (t *Table) Each(ctx context.Context, do func([]Cell) error) error {
	r := t.newRow()
	return read(ctx, t.Parts, r.begin, func(_ *section, line []byte) error {
		if err := r.split(line); err != nil {
			return err
		}
		return do(r.cells)
	})
}

// row moves the cells of lines to the columns of a table.
type row struct {
	named   map[string]int
	classes map[string]int
	counts  Type   // of the classes
	all     []Cell // cells, then those of hidden columns, and last the outline
	cells   []Cell
	outline *Cell // its Type is "" if the section has none
	places  []int // in all, of each cell of a line
}

func (t *Table) newRow() *row {
	all := make([]Cell, len(t.named)+1)
	return &row{named: t.named, classes: t.classes, counts: t.counts, all: all, cells: all[:len(t.Columns)], outline: &all[len(t.named)]}
}

// cell returns the cell of the column with a name in lines. It is empty if there is no such column.
func (r *row) cell(name string) []byte {
	if i, ok := r.named[name]; ok {
		return r.all[i].Bytes
	}
	return nil
}

// begin prepares for the lines of a section.
func (r *row) begin(s *section) error {
	clear(r.all)
	r.places = r.places[:0]
	for i, c := range s.columns() {
		at, ok := r.named[c.Name]
		if isOutline(c) {
			at = len(r.named)
		} else if !ok {
			return ErrDamaged
		}
		r.all[at].Type = c.Type
		if i < len(s.own) {
			r.places = append(r.places, at)
		} else {
			r.all[at].Bytes = s.cells[i-len(s.own)]
		}
	}
	return nil
}

func (r *row) split(line []byte) error {
	for i, at := range r.places {
		cell, rest, more := bytes.Cut(line, []byte(","))
		if more != (i < len(r.places)-1) || len(cell) > 0 && r.all[at].Type == Null {
			return ErrDamaged
		}
		r.all[at].Bytes, line = cell, rest
	}
	if len(r.classes) > 0 {
		r.spreadClasses()
	}
	return nil
}

// section describes consecutive rows that share a header, constants and a frame.
type section struct {
	own       []Column // nil before the first header of a part
	constants []Column
	cells     [][]byte // of the constants
	frame     *Frame
	plane     *Plane // nil unless the image is a stack
	notice    string // the latest

	// The latest header and its columns, which most sections repeat.
	header []byte
	parsed []Column
}

func (s *section) columns() []Column { return slices.Concat(s.own, s.constants) }

// apply takes a line that is not a row.
func (s *section) apply(line []byte) (err error) {
	switch {
	case bytes.Equal(line, s.header):
		s.own = s.parsed
	case line[0] == noticeMark:
		s.notice = unescaped(string(line[1:]))
	case line[0] == frameMark:
		s.frame, err = parseFrame(string(line[1:]))
		s.own = nil
	case line[0] == planeMark:
		s.plane, s.own = new(Plane), nil
		err = json.Unmarshal(line[1:], s.plane)
	case line[0] == constantMark:
		err = s.setConstant(string(line[1:]))
		s.own = nil
	case line[0] == headerMark:
		s.own, err = ParseHeader(line)
		s.header, s.parsed = append(s.header[:0], line...), s.own
	default:
		s.own = parseUntypedHeader(line)
		if s.own[0] == Page { // a stack's page replaces that of its folder
			s.dropConstant(Page)
		}
	}
	return err
}

func (s *section) setConstant(text string) error {
	column, cell, _ := strings.Cut(text, ",")
	c, err := parseColumn(column)
	s.dropConstant(c)
	s.constants, s.cells = append(s.constants, c), append(s.cells, []byte(cell))
	return err
}

func (s *section) dropConstant(c Column) {
	if i := slices.Index(s.constants, c); i >= 0 {
		s.constants, s.cells = slices.Delete(s.constants, i, i+1), slices.Delete(s.cells, i, i+1)
	}
}

// read calls header after each header or notice, and row for each row, which it passes without the line break.
func read(ctx context.Context, parts Parts, header func(*section) error, row func(*section, []byte) error) error {
	lines, s := lineReader{Reader: bufio.NewReaderSize(nil, 256<<10)}, new(section)
	for part := range parts {
		lines.Reset(part)
		*s = section{header: s.header, parsed: s.parsed}
		for {
			line, err := lines.next(ctx)
			if err == io.EOF {
				break
			}
			switch {
			case err != nil:
			case !isRow(line):
				if err = s.apply(line); err == nil && s.own != nil {
					err = header(s)
				}
			case s.own == nil:
				err = ErrDamaged
			default:
				err = row(s, line)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func isRow(line []byte) bool {
	return len(line) == 0 || !slices.Contains([]byte{headerMark, constantMark, frameMark, planeMark, noticeMark}, line[0]) && !isUntypedHeader(line)
}

// lineReader reads lines of any length.
type lineReader struct {
	*bufio.Reader
	long []byte
}

// next returns a line without its line break, or io.EOF.
func (r *lineReader) next(ctx context.Context) ([]byte, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	line, err := r.ReadSlice('\n')
	for r.long = r.long[:0]; err == bufio.ErrBufferFull; line, err = r.ReadSlice('\n') {
		r.long = append(r.long, line...)
	}
	if len(r.long) > 0 {
		r.long = append(r.long, line...)
		line = r.long
	}
	switch {
	case err == nil:
		return line[:len(line)-1], nil
	case err == io.EOF && len(line) > 0:
		return nil, ErrDamaged
	}
	return nil, err
}
