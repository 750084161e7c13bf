package compute

import (
	"bytes"
	"errors"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/rowset"
	"halorun/internal/testutil/testfacts"
)

// pageFiles returns a record which says that the second page is finished. Its file is missing if content is nil.
func pageFiles(t *testing.T, content []byte) *recipe.PageFiles {
	folder := t.TempDir()
	if content != nil {
		must(t, os.WriteFile(filepath.Join(folder, "page-2.img"), content, 0o600))
	}
	info, err := os.Stat(folder)
	must(t, err)

	planes := rowset.Set{rowset.One(1)}
	return &recipe.PageFiles{Folder: folder, ModTime: info.ModTime().UnixNano(), Prefix: "page-", Suffix: ".img", Planes: planes}
}

// A finished page is copied if it suits the job. Otherwise its plane is computed.
func TestPageFiles(t *testing.T) {
	rng := random(t)
	a, page := noise(rng, 1, 3, 20, 10), noise(rng, 1, 1, 20, 10) // no chain gives the page, so a copy shows
	for _, c := range []struct {
		name    string
		content []byte // nil for no file
		age     int64  // by which the folder differs from the record
		copied  []int
	}{
		{name: "finished", content: page.netpbm(), copied: []int{1}},
		{name: "another folder", content: page.netpbm(), age: 1},
		{name: "missing"},
		{name: "not an image", content: []byte("text")},
		{name: "another size", content: noise(rng, 1, 1, 20, 11).netpbm()},
	} {
		files := pageFiles(t, c.content)
		files.ModTime += c.age
		want := inverted(a)
		if c.copied != nil {
			copy(want.plane(1).samples, page.samples)
		}

		for i, f := range a.files(t, rng) {
			o := job{ops: "invert"}.open(t, f)
			files.Revisions, o.image.Stack.PageFiles = o.image.Revisions(), files
			var copied []int
			thread := o.thread()
			thread.Copied = func(plane int) { copied = append(copied, plane) }

			if !bytes.Equal(o.run(t, thread).samples(), want.samples) {
				t.Errorf("%s, file %d: wrong samples", c.name, i)
			}
			if !slices.Equal(copied, c.copied) {
				t.Errorf("%s, file %d: the planes %v were copied", c.name, i, copied)
			}
		}
	}
}

// The error names the page's file. It is not an InputError, since INPUT is intact.
func TestDamagedPageFile(t *testing.T) {
	a := noise(random(t), 1, 3, 40, 40)
	var page bytes.Buffer
	must(t, png.Encode(&page, &image.Gray{Pix: a.plane(1).samples, Stride: a.width, Rect: image.Rect(0, 0, a.width, a.height)}))
	page.Bytes()[page.Len()/2]++

	o, files := job{ops: "invert"}.open(t, a.tiff(t)), pageFiles(t, page.Bytes())
	files.Revisions, o.image.Stack.PageFiles = o.image.Revisions(), files
	err := o.thread().All(t.Context(), o.image, new(result).put, nil)
	if !testfacts.States(err, "page-2.img") || errors.As(err, new(*raster.InputError)) {
		t.Errorf("error %v", err)
	}
}

// A thread takes the rows of a copied plane from its supply, too, and reports if that fails.
func TestPageFileWithoutSupply(t *testing.T) {
	a := noise(random(t), 1, 2, 20, 10)
	o, files := job{ops: "invert"}.open(t, a.zarr(t, 2, 20, 10)), pageFiles(t, a.plane(1).netpbm())
	files.Revisions, o.image.Stack.PageFiles = o.image.Revisions(), files
	part, thread := NewLayout(o.image).Next(State{Ranks: 1, Threads: 1}), o.thread()
	thread.TileRows, thread.Rows = 20, func(int, [][]byte) error { return errBroken }

	err := thread.Compute(t.Context(), part, 0, rowset.Set{{Lo: 20, Hi: 40}}, discard)
	if !errors.Is(err, errBroken) {
		t.Errorf("error %v", err)
	}
}
