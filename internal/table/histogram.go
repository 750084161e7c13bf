package table

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
)

// Histogram is the last column of lines that count classes. Its cells have "VALUE:COUNT " for each
// value of their row. Only Scan knows the values of all rows, and makes a column count_VALUE of
// each.
var Histogram = Column{Name: hiddenMark + "histogram", Type: Text, Group: hiddenGroup}

// MostClasses limits the values in the histograms of a table.
const MostClasses = 1024

// ErrClasses means that the histograms have more than MostClasses values.
var ErrClasses = fmt.Errorf("a histogram needs classes, but IMAGE has more than %d different values under LABELS; "+
	"group them first, as with 'calc:expr=floor(b1/100)'", MostClasses)

const (
	classPrefix = "count_"
	classGroup  = 403
)

// eachClass calls do with the values and the counts in a cell of Histogram.
func eachClass(cell []byte, do func(value, count []byte)) {
	for len(cell) > 0 {
		var class []byte
		class, cell, _ = bytes.Cut(cell, []byte(" "))
		value, count, _ := bytes.Cut(class, []byte(":"))
		do(value, count)
	}
}

// noteClasses adds the values of a line that ends with a Histogram.
func (t *Table) noteClasses(line []byte) error {
	eachClass(line[bytes.LastIndexByte(line, ',')+1:], func(value, _ []byte) {
		if _, known := t.classes[string(value)]; !known {
			t.classes[string(value)] = 0
		}
	})
	if len(t.classes) > MostClasses {
		return ErrClasses
	}
	return nil
}

// addClasses appends a column for each value, in ascending order.
func (t *Table) addClasses() {
	ascending := func(a, b string) int {
		x, _ := strconv.ParseFloat(a, 64)
		y, _ := strconv.ParseFloat(b, 64)
		return cmp.Or(cmp.Compare(x, y), cmp.Compare(a, b)) // large integers may be the same float
	}
	t.counts = Int64
	if slices.Contains(t.Columns, Column{Name: "area", Type: Float64}) { // pixels have weights
		t.counts = Float64
	}
	for _, value := range slices.SortedFunc(maps.Keys(t.classes), ascending) {
		t.classes[value] = len(t.Columns)
		t.Columns = append(t.Columns, Column{Name: classPrefix + value, Type: t.counts, Group: classGroup})
	}
}

// spreadClasses moves the counts of the row's histogram to their columns.
func (r *row) spreadClasses() {
	none := Cell{[]byte("0"), r.counts}
	for i := len(r.cells) - len(r.classes); i < len(r.cells); i++ {
		r.cells[i] = none
	}
	eachClass(r.cell(Histogram.Name), func(value, count []byte) { r.cells[r.classes[string(value)]].Bytes = count })
}
