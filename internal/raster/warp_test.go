package raster_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/rowbuf"
	"halorun/internal/samples"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/internal/worker"
)

// readUpwards returns the samples of a file, with its mask as alpha. It reads the lower half first.
func readUpwards(t *testing.T, path string, reader *worker.Reader) (raster.Info, []byte) {
	f, err := local.Open(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	policy := samples.Policy{Depth: samples.KeepDepth, Alpha: samples.KeepAlpha, Missing: samples.HeedAll, Mask: samples.MaskAsAlpha}
	r, err := raster.Open(f, path, raster.Options{Request: raster.Request{MaxPixels: 1 << 30, Policy: policy}, Reader: reader})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	in := r.Info()
	rows, half := rowbuf.New(in.Height, in.Width*in.PixelBytes()), in.Height/2
	if err := cmp.Or(r.ReadRows(half, rows[half:]), r.ReadRows(0, rows[:half])); err != nil {
		t.Fatal(err)
	}
	return in, bytes.Join(rows, nil)
}

// With HALORUN_TEST_READERS_PYTHON, the reader uses rasterio.
func TestWarpEqualsGDAL(t *testing.T) {
	testsample.Need(t, "python:numpy", "python:osgeo")
	t.Cleanup(worker.StopReaders)
	const python = "/usr/bin/python3"
	dir := t.TempDir()
	var cases []struct {
		Name string
		worker.Warp
	}
	text, err := exec.Command(python, "testdata/reprojected.py", dir).Output()
	if err := cmp.Or(err, json.Unmarshal(text, &cases)); err != nil {
		t.Fatal(err)
	}
	reader, _ := worker.NewReader("gdal")
	reader.Python = cmp.Or(os.Getenv("HALORUN_TEST_READERS_PYTHON"), python)
	facts := func(in raster.Info) []any {
		return []any{in.Shape(), in.Nodata, in.Alpha, in.Mask, in.Kind, *in.Transform(), in.Georeferencing().CRS}
	}
	for _, c := range cases {
		got, pixels := readUpwards(t, filepath.Join(dir, c.Name+".tif"), reader.Warped(c.Warp))
		want, wanted := readUpwards(t, filepath.Join(dir, c.Name+".want.tif"), reader)
		if !reflect.DeepEqual(facts(got), facts(want)) {
			t.Errorf("%s: %v instead of %v", c.Name, facts(got), facts(want))
		}
		if !bytes.Equal(pixels, wanted) && (reader.Python == python || c.Filter == "" && c.Name != "alpha16") { // weights change with GDAL's version
			t.Errorf("%s: the samples differ", c.Name)
		}
	}

	// Without bounds, the array has all pixels that a larger grid has of the file.
	grid, path := cases[0].Warp, filepath.Join(dir, "plain.tif")
	grid.Width, grid.Height = 900, 700
	_, all := readUpwards(t, path, reader.Warped(grid))
	near := grid
	grid.Width, grid.Height = 0, 0
	in, window := readUpwards(t, path, reader.Warped(grid))
	if in.Width != 805 || in.Height != 563 || !bytes.Equal(bytes.ReplaceAll(all, []byte{0}, nil), bytes.ReplaceAll(window, []byte{0}, nil)) {
		t.Errorf("the window of %s does not have the pixels of the file", in.Shape())
	}

	// A tolerance changes only the pixels that lie so near to an edge of one in the file.
	near.MaxError = 0.125
	_, approximate := readUpwards(t, path, reader.Warped(near))
	changed := 0
	for i := range all {
		if all[i] != approximate[i] {
			changed++
		}
	}
	if changed == 0 || changed > len(all)/16 {
		t.Errorf("the tolerance changes %d of %d bytes", changed, len(all))
	}
}
