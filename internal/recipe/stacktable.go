package recipe

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"halorun/internal/codec/metadata"
	"halorun/internal/recipe/objects"
)

// StackTable joins the tables of a stack's planes. Its columns are the page, those of the objects, and the axes that have
// several planes, on which places count from 0.
type StackTable struct {
	stack   *Stack
	picture string // the first cell with its comma, or ""
	columns []string
	axes    []string
	places  [][4]int // by plane, as in axisNames
}

var axisNames = [...]string{"series", "t", "c", "z"}

// IsAxis reports whether a column of a table is an axis of a stack.
func IsAxis(column string) bool { return slices.Contains(axisNames[:], column) }

// Table returns the table of a stack whose job has one. If picture is not "", a first column has that name.
func (s *Stack) Table(picture string) *StackTable {
	t := &StackTable{stack: s, columns: new(objects.Layout).Columns(), places: make([][4]int, s.Input.Count)}
	if picture != "" {
		t.picture = objects.TextCell(picture) + ","
	}
	for _, form := range s.Forms {
		t.columns = objects.Union(t.columns, form.TableLayout().Columns())
	}
	for i, series := range s.Input.Series {
		for j, at := range series.Places {
			t.places[series.Plane(j)] = placeOf(i, at)
		}
	}
	for i, name := range axisNames {
		if slices.ContainsFunc(t.places, func(at [4]int) bool { return at[i] > 0 }) {
			t.axes = append(t.axes, name)
		}
	}
	return t
}

func placeOf(series int, at metadata.Place) [4]int { return [4]int{series, at.T, at.C, at.Z} }

// Begin writes the header.
func (t *StackTable) Begin(to io.Writer) error {
	names := slices.Concat([]string{"page"}, t.columns, t.axes)
	if t.picture != "" {
		names = slices.Insert(names, 0, "picture")
	}
	_, err := fmt.Fprintln(to, strings.Join(names, ","))
	return err
}

// Section returns the writer for the table of a plane.
func (t *StackTable) Section(to io.Writer, plane int) *objects.Section {
	s := &objects.Section{To: to, Columns: t.columns, Before: fmt.Sprint(t.picture, t.stack.Input.Page(plane), ",")}
	for i, name := range axisNames {
		if slices.Contains(t.axes, name) {
			s.After += fmt.Sprint(",", t.places[plane][i])
		}
	}
	return s
}
