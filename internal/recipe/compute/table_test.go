package compute

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/recipe/objects"
	"halorun/internal/scratch"
	"halorun/internal/table"
)

// boxes returns an array with one bright box in each plane. Its width is 1 more than its z, and its height 2 more than its t.
func boxes() array {
	return painted(2, 3, 20, 10, func(t, z, y, x int) byte {
		if x <= z && y < t+2 {
			return byte(200 + t)
		}
		return 0
	})
}

func TestTablesOfStacks(t *testing.T) {
	a := boxes()
	ofPlanes := []string{"0 0 2 200", "0 1 4 200", "0 2 6 200", "1 0 3 201", "1 1 6 201", "1 2 9 201"}
	ofVolumes := []string{"0 0 12 200", "1 0 18 201"}
	for _, c := range []struct {
		job
		want []string // t, z, area and mean
	}{
		{job{ops: "threshold components"}, ofPlanes},
		{job{ops: "threshold components", format: raster.NoImage}, ofPlanes},
		{job{ops: "exec:command=a,block=8,halo=1,returns=labels"}, ofPlanes},
		{job{ops: "otsu:over=volume components"}, ofPlanes},
		{job{ops: "threshold components:connectivity=6"}, ofVolumes},
		{job{format: raster.NoImage, labels: a.tiff(t)}, ofVolumes},
	} {
		c.table = true
		for i, f := range a.files(t, random(t)) {
			if got := c.run(t, f).cells(t, "t", "z", "area", "mean_1"); !slices.Equal(got, c.want) {
				t.Errorf("%q on file %d: %q", c.ops, i, got)
			}
		}
	}
}

// After a crop, the labels no longer lie on INPUT, so the table needs no samples.
func TestTableWithoutSamples(t *testing.T) {
	got := job{ops: "crop:x=1 threshold components", table: true}.run(t, boxes().plane(5).pgm(t))
	if cells := got.cells(t, "area", "mean_1"); !slices.Equal(cells, []string{"6 "}) {
		t.Errorf("area and mean: %q", cells)
	}
}

func TestLabelThatIsNoNumber(t *testing.T) {
	const half = "\x00\x00\x00\x3f" // as float32
	header := "{'descr': '<f4', 'fortran_order': False, 'shape': (1, 1), }\n"
	labels := fileWith(t, "labels.npy", fmt.Appendf(nil, "\x93NUMPY\x01\x00%c\x00%s%s", len(header), header, half))
	o := job{format: raster.NoImage, table: true, labels: labels}.open(t, noise(random(t), 1, 1, 1, 1).pgm(t))

	err := o.thread().All(t.Context(), o.image, new(result).put, io.Discard)
	if !errors.As(err, new(*raster.InputError)) || !errors.As(err, new(*objects.NumberError)) {
		t.Errorf("error %v", err)
	}
}

// sortedRowsOf returns the sortedRows of a stack of six planes.
func sortedRowsOf(t *testing.T, to io.Writer) *sortedRows {
	o := job{ops: "threshold components", table: true}.open(t, boxes().tiff(t))
	s := NewStackTable(o.image.Stack, o.in, "a.tif").sortedTo(to)
	t.Cleanup(s.spill.Close)
	return s
}

// addPlanes adds a row to each of some planes, whose column n has the plane.
func addPlanes(s *sortedRows, planes []int) error {
	for _, plane := range planes {
		err := s.add(plane, func(to io.Writer) error {
			_, err := fmt.Fprintf(to, "%s%d\n", table.AppendHeader(nil, []table.Column{{Name: "n", Type: table.Int64}}), plane)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func TestPlanesAreWrittenInOrder(t *testing.T) {
	rng := random(t)
	want := []string{"a.tif 1 0", "a.tif 2 1", "a.tif 3 2", "a.tif 4 3", "a.tif 5 4", "a.tif 6 5"}
	for range 10 {
		got, planes := new(result), rng.Perm(6)
		must(t, addPlanes(sortedRowsOf(t, &got.lines), planes))

		if cells := got.cells(t, table.Image.Name, "page", "n"); !slices.Equal(cells, want) {
			t.Errorf("planes %v: %q", planes, cells)
		}
	}
}

func TestWaitingPlanesFail(t *testing.T) {
	planes, all := []int{2, 1, 0, 5, 3, 4}, new(fault)
	must(t, addPlanes(sortedRowsOf(t, faultyWriter{io.Discard, all}), planes))
	for at := range all.count.Load() {
		if err := addPlanes(sortedRowsOf(t, faultyWriter{io.Discard, &fault{at: at + 1}}), planes); !errors.Is(err, errBroken) {
			t.Errorf("write %d failed: %v", at+1, err)
		}
	}

	for step, create := range brokenScratch(t) {
		s := sortedRowsOf(t, new(bytes.Buffer))
		s.spill = scratch.NewSpill(0, create)
		if err := addPlanes(s, planes); !errors.As(err, new(*scratch.Error)) {
			t.Errorf("cannot %s the scratch file: %v", step, err)
		}
		s.spill.Close()
	}
}

func TestTableOfPatches(t *testing.T) {
	o := job{format: "png", settings: "patches=8", table: true}.open(t, noise(random(t), 1, 1, 16, 16).pgm(t))
	if cells := o.run(t, o.thread()).cells(t, "y", "x"); !slices.Equal(cells, []string{"0 0", "0 8", "8 0", "8 8"}) {
		t.Errorf("y and x: %q", cells)
	}

	if err := o.thread().All(t.Context(), o.image, new(result).put, faultyWriter{io.Discard, &fault{at: 1}}); !errors.Is(err, errBroken) {
		t.Errorf("the first write failed: %v", err)
	}
}

func TestWellAndField(t *testing.T) {
	o := job{ops: "threshold components", table: true}.open(t, boxes().tiff(t))
	stack, got := NewStackTable(o.image.Stack, o.in, ""), new(result)
	stack.inInput[0].Path = "B/3/1"
	s := stack.sortedTo(&got.lines)
	defer s.spill.Close()

	must(t, addPlanes(s, []int{0}))
	if cells := got.cells(t, "well", "field"); !slices.Equal(cells, []string{"B/3 1"}) {
		t.Errorf("well and field: %q", cells)
	}
}

func TestDateOfOnePlane(t *testing.T) {
	o := job{ops: "threshold components", table: true}.open(t, boxes().plane(0).pgm(t))
	o.image.Input.T.Coordinates = &metadata.Coordinates{Values: []float64{0, 31}, Unit: "days since 2020-01-01"}
	o.image.Input.At.T = 1

	if cells := o.run(t, o.thread()).cells(t, "date"); len(cells) != 1 || !strings.HasPrefix(cells[0], "2020-02-01") {
		t.Errorf("dates %q", cells)
	}
	if err := BeginPage(faultyWriter{io.Discard, &fault{at: 1}}, o.image, o.in); !errors.Is(err, errBroken) {
		t.Errorf("the write failed: %v", err)
	}
}
