package compute

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/table"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/worker"
	"halorun/kernels"
)

// A detection left of the centre of a block's first pixel belongs to the neighbour, unless the image begins there.
func TestRowOnTheFirstPixel(t *testing.T) {
	code := kernels.UserCode{Halo: 4, InHalo: "drop"}
	header := string(table.AppendHeader(nil, worker.PlaceColumns(code)))
	for x, want := range map[int]string{0: "-0.25,3\n", 16: ""} {
		b := worker.Block{Core: [3]int{16, 16}}
		b.X = x
		got, err := Caller{}.placeRows(new(table.Same), code, b, []byte(header+"-0.25,3\n-2,3\n"))
		if err != nil || string(got) != header+want {
			t.Errorf("block at %d: %q, %v", x, got, err)
		}
	}
}

// placed returns the rows that placeRows keeps of a block at 32, 48 whose core has the given width.
func placed(code kernels.UserCode, core int, rows string) (string, error) {
	header := headerWith(code, "n")
	b := worker.Block{Core: [3]int{core, 16}, Info: worker.Info{X: 32, Y: 48}}
	got, err := Caller{}.placeRows(new(table.Same), code, b, append(header, rows...))
	return strings.TrimPrefix(string(got), string(header)), err
}

func TestPlacesOfRows(t *testing.T) {
	for _, c := range []struct {
		name       string
		code       kernels.UserCode
		core       int
		rows, want string
	}{
		{name: "core", core: 16, rows: "1,2,7\n0.5,15.25,8\n", want: "33,50,7\n32.5,63.25,8\n"},
		{name: "empty cell", core: 16, rows: ",2,7\n", want: ",50,7\n"},
		{name: "dropped", code: kernels.UserCode{Halo: 4, InHalo: "drop"}, core: 16, rows: "-1,2,7\n15,2,8\n16,2,9\n", want: "47,50,8\n"},
		{name: "kept", code: kernels.UserCode{Halo: 4, InHalo: "keep"}, core: 16, rows: "-1,2,7\n", want: "31,50,7\n"},
		{name: "padding", code: kernels.UserCode{Pad: 16}, core: 10, rows: "9,2,7\n10,2,8\n", want: "41,50,7\n"},
	} {
		got, err := placed(c.code, c.core, c.rows)
		if err != nil || got != c.want {
			t.Errorf("%s: %q, %v", c.name, got, err)
		}
	}
}

func TestDamagedRows(t *testing.T) {
	for _, rows := range []string{"1", "1,2", "1\n", "one,2,7\n"} {
		if _, err := placed(kernels.UserCode{}, 16, rows); !errors.Is(err, table.ErrDamaged) {
			t.Errorf("%q: %v", rows, err)
		}
	}
}

func TestRowsOfEachBlock(t *testing.T) {
	a := noise(random(t), 1, 3, 12, 16)
	var want []string
	for n := range a.planes() * 4 {
		z, top, left := n/4, n/2%2*8, n%2*8
		block := painted(1, 1, min(8, a.height-top), 8, func(_, _, y, x int) byte { return a.at(0, z, top+y, left+x) })
		want = append(want, fmt.Sprint(z+1, top, left, sum(block.samples)))
	}

	places := worker.Axes(kernels.UserCode{})
	for i, f := range a.files(t, random(t)) {
		got := job{ops: "exec:command=a,block=8,returns=rows", format: raster.NoImage, table: true}.run(t, f)
		if cells := got.cells(t, "page", places[1], places[0], "sum"); !slices.Equal(cells, want) {
			t.Errorf("file %d: %q instead of %q", i, cells, want)
		}
	}
}

// linesOf returns the Lines of a process that has the results of some of four blocks.
func linesOf(t *testing.T, results map[int]string) Lines {
	o := job{ops: "exec:command=a,block=8,returns=rows", format: raster.NoImage, table: true}.open(t, noise(random(t), 1, 1, 32, 8).pgm(t))
	stage := o.image.Stages[o.image.TableStages()-1]
	d, err := stage.Decide(allRows(stage), kernels.Room{})
	must(t, err)
	t.Cleanup(d.Close)

	for _, block := range slices.Sorted(maps.Keys(results)) {
		must(t, d.(kernels.FromBlocks).PutBlock(block, []byte(results[block])))
	}
	must(t, d.Resolve(kernels.Alone{}))
	return o.caller.LinesIn(o.image, d)
}

// merge writes the table of two processes, the second of which sends its lines.
func merge(to io.Writer, head, other Lines) error {
	var pieces [][]byte
	sent := other.Send(func(piece []byte) error {
		pieces = append(pieces, bytes.Clone(piece))
		return nil
	})
	sources, err := head.Sources()
	if err := cmp.Or(sent, err); err != nil {
		return err
	}

	return head.Write(to, append(sources, func(dst []byte) ([]byte, error) {
		piece := pieces[0]
		pieces = pieces[1:]
		return append(dst, piece...), nil
	})...)
}

func TestRowsOfTwoProcesses(t *testing.T) {
	const many = 20000 // rows of a block, which take more than one piece and one write
	text := strings.Repeat("a", 60)
	header := string(table.AppendHeader(nil, append(NoRows(), table.Column{Name: "name", Type: table.Text})))
	head := map[int]string{0: header + "0,0,first\n", 3: header + "0,24,last\n"}
	other := map[int]string{1: header + strings.Repeat("0,8,"+text+"\n", many), 2: ""}

	got := new(result)
	must(t, merge(&got.lines, linesOf(t, head), linesOf(t, other)))
	want := slices.Concat([]string{"first"}, slices.Repeat([]string{text}, many), []string{"last"})
	if cells := got.cells(t, "name"); !slices.Equal(cells, want) {
		t.Errorf("%d rows instead of %d, or in another order", len(cells), len(want))
	}

	if err := merge(faultyWriter{io.Discard, &fault{at: 1}}, linesOf(t, head), linesOf(t, other)); !errors.Is(err, errBroken) {
		t.Errorf("the first write failed: %v", err)
	}
	if err := linesOf(t, other).Send(func([]byte) error { return errBroken }); !errors.Is(err, errBroken) {
		t.Errorf("sending failed: %v", err)
	}
}

// Only the head can see that the blocks of two processes have different columns.
func TestColumnsOfTwoProcessesDiffer(t *testing.T) {
	with := func(column string) string { return string(headerWith(kernels.UserCode{}, column)) + "0,0,1\n" }
	err := merge(io.Discard, linesOf(t, map[int]string{0: with("cats")}), linesOf(t, map[int]string{2: with("dogs")}))
	if !errors.As(err, new(*worker.Error)) || !testfacts.States(err, "exec", "dogs", "y=16") {
		t.Errorf("error %v", err)
	}
}

// A row without a position has no place either.
func TestPlaceOfRow(t *testing.T) {
	places := []recipe.RowPlace{{Factors: [4]float64{2, 3, 0, 100}}}
	for row, want := range map[string]string{"1,10,a": "1,10,a,132\n", ",10,a": ",10,a,\n"} {
		if got := string(appendPlacedRow(nil, []byte(row), 2, places)); got != want {
			t.Errorf("%q becomes %q", row, got)
		}
	}
}
