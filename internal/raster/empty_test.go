package raster

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"iter"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/samples"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
)

// checkEmptySpace checks that all pixels outside of the stored areas are the same, and returns their number.
func checkEmptySpace(t *testing.T, name string, r *Reader) (empty int) {
	t.Helper()
	areas, known := r.source.Chunks().OccupiedAreas()
	if !known {
		return 0
	}
	in := r.Info()
	size := in.PixelBytes()
	all := make([]byte, in.Width*in.Height*size)
	if err := r.ReadRows(0, slices.Collect(slices.Chunk(all, in.Width*size))); err != nil {
		t.Fatal(err)
	}
	var blank []byte
	for i := range in.Width * in.Height {
		at, pixel := image.Pt(i%in.Width, i/in.Width), all[i*size:][:size]
		if slices.ContainsFunc(areas, at.In) {
			continue
		}
		if blank != nil && !bytes.Equal(pixel, blank) {
			t.Fatalf("%s: empty space has %v at %v, and %v elsewhere", name, pixel, at, blank)
		}
		blank, empty = pixel, empty+1
	}
	return empty
}

// listedFiles is linkedFiles with listings.
type listedFiles struct{ *linkedFiles }

func (s listedFiles) Find(_ context.Context, folder string, takes func(string, bool) bool) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		for name := range s.files {
			if strings.HasPrefix(name, folder) && takes(path.Base(name), false) && !yield(storage.Info{Name: name}, nil) {
				return
			}
		}
	}
}

func TestEmptySpaceOfZarrs(t *testing.T) {
	t.Parallel()
	s, cases := goldenZarrs(t)
	rng, found := rand.New(rand.NewPCG(testsample.Seed(t), 0)), 0
	for _, name := range slices.Sorted(maps.Keys(s.files)) {
		if strings.Trim(path.Base(name), "c.0123456789") == "" && rng.IntN(2) == 0 {
			delete(s.files, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		c, f := cases[name], s.root(name)
		root, _ := f.Stat()
		f.Object = storage.Linked(linkedFile{s, root.Name}, listedFiles{s}, root.Name)
		r, err := Open(f, name, Options{
			Request: Request{MaxPixels: 1 << 30, Policy: samples.Policy{Depth: samples.KeepDepth}},
			Page:    1 + rng.IntN(c.size("t")*c.size("z")),
		})
		if err != nil {
			t.Fatal(err)
		}
		found += min(1, checkEmptySpace(t, name, r))
	}
	if found < len(cases)/4 {
		t.Errorf("%d of %d Zarrs have empty space", found, len(cases))
	}
}

// A link to a chunk or folder counts as stored. If its target is missing, reading must get to report that.
func TestEmptySpaceWithLinks(t *testing.T) {
	t.Parallel()
	const array = `{"zarr_format":2,"shape":[4,4],"chunks":[1,1],"dtype":"|u1","order":"C","fill_value":3}`
	for _, c := range []struct {
		link, target string
		empty        int
	}{{"2.1", "chunk", 15}, {"2", "row", 15}, {"2.1", "missing", 0}, {"2", "missing", 0}, {"2.9", "chunk", 0}} {
		dir := t.TempDir()
		for name, content := range map[string]string{".zarray": array, "chunk": "x", "row/1": "x"} {
			_ = os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o777) // writing reports it
			if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o666); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.Symlink(c.target, filepath.Join(dir, c.link)); err != nil {
			t.Fatal(err)
		}
		r := openLinked(t, filepath.Join(dir, ".zarray"), Options{})
		if got := checkEmptySpace(t, c.link, r); got != c.empty {
			t.Errorf("%s to %s: %d empty pixels, want %d", c.link, c.target, got, c.empty)
		}
	}
}

func openLinked(t *testing.T, name string, o Options) *Reader {
	f, err := local.Open(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	f.Object, o.MaxPixels = storage.Linked(f.Object, local.Store{}, name), 1<<30
	r, err := Open(f, name, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	return r
}

// Each band and the mask store another tile.
func TestEmptySpaceOfTIFFs(t *testing.T) {
	testsample.Need(t, "python:osgeo")
	t.Parallel()
	const script = `
import numpy
from osgeo import gdal
gdal.SetConfigOption("GDAL_TIFF_INTERNAL_MASK", "YES")
for i, layout in enumerate(["INTERLEAVE=PIXEL", "INTERLEAVE=BAND"]):
    d = gdal.GetDriverByName("GTiff").Create(f"{i}.tif", 70, 48, 3, 1, [layout, "TILED=YES", "BLOCKXSIZE=16", "BLOCKYSIZE=16", "SPARSE_OK=YES"])
    d.SetGeoTransform((0, 2, 0, 0, 0, -2))
    d.CreateMaskBand(gdal.GMF_PER_DATASET)
    for k, band in enumerate([*map(d.GetRasterBand, (1, 2, 3)), d.GetRasterBand(1).GetMaskBand()]):
        band.WriteArray(numpy.full((2, 2), 255), 16 * k + 3, 16 * (k % 3))
    d = None
`
	dir := t.TempDir()
	gdalTool(t, dir, "/usr/bin/python3", "-c", script)
	for i := range 2 {
		name := filepath.Join(dir, fmt.Sprint(i, ".tif"))
		if got, want := checkEmptySpace(t, name, openLinked(t, name, Options{Request: Request{Alpha: AlphaKeep}})), 70*48-4*16*16; got != want {
			t.Errorf("%s: %d empty pixels, want %d", name, got, want)
		}
	}
}
