package recipe

import (
	"fmt"
	"io"
	"slices"

	"halorun/internal/scratch"
	"halorun/internal/table"
)

// StackTable gives the rows of a stack's planes their page, and their place on the axes that have several planes.
type StackTable struct {
	stack   *Stack
	picture string
	places  [][len(table.Axes)]int // by plane, from 0
	several [len(table.Axes)]bool
}

// Table returns the table of a stack whose job has one. If picture is not "", a first column has that name.
func (s *Stack) Table(picture string) *StackTable {
	t := &StackTable{stack: s, picture: picture, places: make([][len(table.Axes)]int, s.Result.Count)}
	for i, series := range s.Result.Series {
		for j, at := range series.Places {
			t.places[series.Plane(j)] = [...]int{i, at.T, at.C, at.Z}
		}
	}
	for axis := range t.several {
		t.several[axis] = slices.ContainsFunc(t.places, func(at [len(table.Axes)]int) bool { return at[axis] > 0 })
	}
	return t
}

// Begin writes the lines that come before the table of a plane.
func (t *StackTable) Begin(to io.Writer, plane int) error {
	b := table.AppendConstant(nil, table.Page, fmt.Append(nil, t.stack.Result.Page(plane)))
	if t.picture != "" {
		b = table.AppendConstant(b, table.Picture, table.AppendText(nil, t.picture))
	}
	for axis, c := range table.Axes {
		if t.several[axis] {
			b = table.AppendConstant(b, c, fmt.Append(nil, t.places[plane][axis]))
		}
	}
	_, err := to.Write(b)
	return err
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
