package table

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
)

// In lines, the name of a property begins with a mark. Only Scan knows all other columns, and gives it its final name.
const (
	propertyMark   = "\x00"
	propertyGroup  = 200
	propertyPrefix = "feature_" // of a name that another column has
)

// The mark and the group of columns that are Added.
const (
	addedMark  = "\x01"
	addedGroup = 300
)

// The mark and the group of columns that are Named.
const (
	namedMark  = "\x02"
	namedGroup = -2 // that of Image
)

// Named returns the column for a named part of INPUT's pattern. It follows Image, and leaves its
// name to any other column.
func Named(name string) Column { return Column{namedMark + name, Text, 0, namedGroup} }

// Added returns a column that follows those of the user's code and polygons, and leaves its name to any of them.
func Added(name string, t Type) Column { return Column{addedMark + name, t, 0, addedGroup} }

// Properties has the cells that the features of a file add to their rows.
type Properties struct {
	columns []Column
	omitted int // 1 more than the column in cells that columns lacks, or 0
	places  map[string]int
	cells   []byte // for each: its column in two bytes, the cell and a comma
	ends    []int  // of each row in cells
}

// Add gives the present row a cell. A column with text and other types has text.
func (p *Properties) Add(name string, t Type, value string) { p.add(propertyMark+name, t, value) }

// add returns the column of the new cell, whose name has a mark.
func (p *Properties) add(name string, t Type, value string) *Column {
	if p.places == nil {
		p.places = map[string]int{}
	}
	i, known := p.places[name]
	if !known {
		i = len(p.columns)
		name := strings.Clone(name) // so the caller's name stays on its stack
		p.places[name], p.columns = i, append(p.columns, Column{name, Null, 0, propertyGroup})
	}
	p.columns[i].Type = p.columns[i].Type.with(t)
	p.cells = binary.LittleEndian.AppendUint16(p.cells, uint16(i))
	if t == Text {
		p.cells = append(p.cells, textMark)
	}
	p.cells = append(appendEscaped(p.cells, value), ',')
	return &p.columns[i]
}

// with returns the type of a property that has values of two types.
func (t Type) with(other Type) Type {
	switch {
	case t == other || other == Null:
		return t
	case t == Null:
		return other
	case t.isNumber() && other.isNumber():
		return Float64
	}
	return Text
}

// EndRow begins the next row.
func (p *Properties) EndRow() { p.ends = append(p.ends, len(p.cells)) }

// Memory returns about how many bytes the rows take.
func (p *Properties) Memory() int64 { return int64(cap(p.cells) + 8*cap(p.ends)) }

// Columns returns them in the order of their first cells. p may be nil.
func (p *Properties) Columns() []Column {
	if p == nil {
		return nil
	}
	return p.columns
}

// AppendRow appends the cells of a row, from 0, each with a comma before it. p may be nil.
func (p *Properties) AppendRow(b []byte, row int) []byte {
	if p == nil || row >= len(p.ends) {
		return b
	}
	cells, rest := make([][]byte, len(p.places)), p.cells[:p.ends[row]]
	if row > 0 {
		rest = rest[p.ends[row-1]:]
	}
	for len(rest) > 0 {
		i := binary.LittleEndian.Uint16(rest)
		cells[i], rest, _ = bytes.Cut(rest[2:], []byte(","))
	}
	for i, cell := range cells {
		if i+1 != p.omitted {
			b = append(append(b, ','), cell...)
		}
	}
	return b
}

// Values returns the type of a property, or Null if no row has it, and its text in each row.
func (p *Properties) Values(name string) (t Type, values []string) {
	column, ok := p.places[propertyMark+name]
	if !ok {
		return Null, nil
	}
	var line []byte
	for row := range p.ends {
		line = p.AppendRow(line[:0], row)
		values = append(values, TextOf(bytes.Split(line, []byte(","))[1+column]))
	}
	return p.columns[column].Type, values
}

// nameMarked removes a mark from names, and gives a prefix to those that an earlier column has. Databases ignore the
// case of names.
func nameMarked(columns []Column, group int, mark, prefix string) {
	for i, c := range columns {
		name, marked := strings.CutPrefix(c.Name, mark)
		if c.Group != group || !marked {
			continue
		}
		taken := func(other Column) bool {
			return strings.EqualFold(other.Name, name) || other != c && other.Name == mark+name
		}
		for name == "" || slices.ContainsFunc(columns, taken) {
			name = prefix + name
		}
		columns[i].Name = name
	}
}
