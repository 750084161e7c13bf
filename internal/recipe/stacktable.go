package recipe

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"halorun/internal/codec/metadata"
	"halorun/internal/recipe/objects"
	"halorun/internal/scratch"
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

// PageColumn is the name of the column with the page.
const PageColumn = "page"

// CutAxes separates the axes from the other columns. It returns each axis once, in the order of a StackTable.
func CutAxes(columns []string) (others, axes []string) {
	for _, name := range axisNames {
		if slices.Contains(columns, name) {
			axes = append(axes, name)
		}
	}
	return slices.DeleteFunc(slices.Clone(columns), func(name string) bool { return slices.Contains(axes, name) }), axes
}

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
	names := slices.Concat([]string{PageColumn}, t.columns, t.axes)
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

// sortedRows writes the rows of planes in the order of their pages, although the planes come layer by layer.
type sortedRows struct {
	to    io.Writer
	next  int            // the first plane whose rows are not written
	spill *scratch.Spill // has pieces of the rows of later planes
	count int            // of pieces so far
	early map[int][2]int // the first piece of such a plane, and the one after its last
}

// add calls fill with the writer for the rows of a plane.
func (s *sortedRows) add(plane int, fill func(io.Writer) error) error {
	if plane != s.next {
		first := s.count
		err := fill(s)
		s.early[plane] = [2]int{first, s.count}
		return err
	}
	if err := fill(s.to); err != nil {
		return err
	}
	for s.next++; ; s.next++ {
		pieces, ok := s.early[s.next]
		if !ok {
			return nil
		}
		delete(s.early, s.next)
		for n := pieces[0]; n < pieces[1]; n++ {
			piece, err := s.spill.Read(nil, n, 0)
			if err == nil {
				_, err = s.to.Write(piece)
			}
			if err != nil {
				return err
			}
			s.spill.Drop(n)
		}
	}
}

// Write keeps a piece.
func (s *sortedRows) Write(piece []byte) (int, error) {
	s.count++
	return len(piece), s.spill.Put(s.count-1, piece)
}
