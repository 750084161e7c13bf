package raster

import (
	"bytes"
	"fmt"
	"testing"
)

// Volumes in a list open each chunk once for a pass over all their planes, also in a projection.
func TestVolumesInAListKeepTheirLayers(t *testing.T) {
	t.Parallel()
	const files, depth, rows = 6, 9, 5
	s := &linkedFiles{files: map[string][]byte{}}
	var names []string
	for n := range files {
		names = append(names, fmt.Sprint("/in/", n))
		s.files[names[n]+"/.zarray"] = plainZarr(`"shape": [9, 5, 6], "chunks": [9, 5, 6]`).files["a/.zarray"]
		s.files[names[n]+"/0.0.0"] = bytes.Repeat([]byte{byte(n)}, depth*rows*6)
	}
	for project, want := range map[string]int{"": depth * rows * (0 + 1 + 2 + 3 + 4 + 5), "t:max": depth * rows * 5} {
		r, err := s.stackOf(names, Options{Request: Request{Axes: "zyx", Project: project}, StackOptions: StackOptions{Along: "t"}})
		if err != nil {
			t.Fatal(err)
		}
		before, sum := s.opened.Load(), 0
		err = r.Stack().eachRow(func(row []byte) { sum += int(row[0]) })
		r.Close()
		const mostOfAFile = 5 // its metadata, the search for chunks, and the chunk
		if opened := s.opened.Load() - before; err != nil || sum != want || opened > mostOfAFile*files || s.open.Load() != 0 {
			t.Errorf("%q: %v; sum %d, want %d; %d files were opened, and %d still are", project, err, sum, want, opened, s.open.Load())
		}
	}
}

func TestPagesText(t *testing.T) {
	a := &Arrangement{Chosen: []int{10, 11, 12, 13, 14, 15, 16, 17, 18}}
	for want, planes := range map[string][]int{
		"page 12": {1}, "pages 11 to 13": {0, 1, 2}, "pages 11, 14": {0, 3}, "pages 11, 13, 15, …, 19": {0, 2, 4, 6, 8},
	} {
		if got := a.PagesText(planes); got != want {
			t.Errorf("%v: %s, want %s", planes, got, want)
		}
	}
}

// Series that differ in size open each chunk once for a pass over all their planes.
func TestSeriesKeepTheirLayers(t *testing.T) {
	t.Parallel()
	const group, image = `{"zarr_format": 2}`, `{"multiscales": [{"version": "0.3", "axes": ["z", "y", "x"], "datasets": [{"path": "0"}]}]}`
	s := &linkedFiles{files: map[string][]byte{"a/.zgroup": []byte(group), "a/.zattrs": []byte(`{"bioformats2raw.layout": 3}`)}}
	for i, width := range []int{6, 7, 6} {
		at := fmt.Sprint("a/", i)
		s.files[at+"/.zgroup"], s.files[at+"/.zattrs"] = []byte(group), []byte(image)
		s.files[at+"/0/.zarray"] = plainZarr(fmt.Sprintf(`"shape": [9, 5, %d], "chunks": [9, 5, %[1]d]`, width)).files["a/.zarray"]
		s.files[at+"/0/0.0.0"] = bytes.Repeat([]byte{1}, 9*5*width)
	}
	r, err := Open(s.root("a"), "a", Options{Request: Request{MaxPixels: 1 << 20}, StackOptions: StackOptions{Planes: MainPlanes}})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	before, ones := s.opened.Load(), 0
	err = r.Stack().eachRow(func(row []byte) { ones += bytes.Count(row, []byte{1}) })
	if opened := s.opened.Load() - before; err != nil || ones != 9*5*(6+7+6) || opened != 3 {
		t.Errorf("%v; %d samples from %d chunks", err, ones, opened)
	}
}
