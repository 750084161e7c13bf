package links

import (
	"fmt"
	"math"
	"os"
	"testing"

	"halorun/internal/codec/zarr"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testfacts"
)

// pixelChunks describes an array of Zarr 2 whose chunks are its pixels.
func pixelChunks(side int, more string) []byte {
	return fmt.Appendf(nil, `{"zarr_format": 2, "shape": [%d, %[1]d], "chunks": [1, 1], "dtype": "|u1", "fill_value": 0, "order": "C"%s}`, side, more)
}

// readRow returns row 1 of an image.
func readRow(f storage.File, err error) (raster.Info, []byte, error) {
	if err != nil {
		return raster.Info{}, nil, err
	}
	r, err := raster.Open(f, "", raster.Options{Request: raster.Request{MaxPixels: math.MaxInt64}})
	if err != nil {
		f.Close()
		return raster.Info{}, nil, err
	}
	defer r.Close()
	row := make([]byte, r.Info().Width)
	return r.Info(), row, r.ReadRows(1, [][]byte{row})
}

func TestZarrsWithoutChunksGetANotice(t *testing.T) {
	t.Parallel()
	const nested = `, "dimension_separator": "/"`
	for i, c := range []struct {
		side          int
		more, chunk   string
		listed, onWeb zarr.Found
	}{
		{2, "", "1.1", zarr.Chunk, zarr.Chunk},
		{2, "", "1/1", zarr.NestedChunk, zarr.NestedChunk},
		{2, nested, "1.1", zarr.NoChunk, zarr.NoChunk},
		{2, "", "2.1", zarr.NoChunk, zarr.NoChunk},
		{99, nested, "1/1", zarr.Chunk, zarr.NoneInSample},
	} {
		z := fmt.Sprint(t.Name(), i) // a process remembers what it has found at an address
		files := map[string][]byte{z + "/.zarray": pixelChunks(c.side, c.more), z + "/" + c.chunk: {7}}
		dir := t.TempDir() + "/"
		server, store := newStore(t)
		url, web := newWeb(t, files, nil)
		for name, content := range files {
			write(t, dir+name, content, then)
			server.Set(server.Address(name), content)
		}
		for name, from := range map[string]anywhere.Store{dir + z: {}, server.Address(z): store, url + z: web} {
			set, err := surveyAt(t.Context(), from, name)
			must(t, err)
			want := c.listed
			if storage.IsWeb(name) {
				want = c.onWeb
			}
			in, row, err := readRow(set.Open(t.Context(), from))
			must(t, err)
			noticed, corrected := want == zarr.NoChunk || want == zarr.NoneInSample, want == zarr.NestedChunk
			if in.Chunks != want || (row[1] == 7) != (c.listed != zarr.NoChunk) || (len(in.Notices) > 0) != noticed || (len(in.Corrections) > 0) != corrected {
				t.Errorf("%+v at %s: found %d, sample %d, %q, %q", c, name, in.Chunks, row[1], in.Notices, in.Corrections)
			}
		}
	}
}

func TestBrokenLinksAreNotMissingChunks(t *testing.T) {
	t.Parallel()
	for _, link := range []string{"1/1", "1"} {
		dir := t.TempDir() + "/"
		write(t, dir+".zarray", pixelChunks(2, `, "dimension_separator": "/"`), then)
		write(t, dir+"0/0", []byte{7}, then)
		if link != "1" {
			must(t, os.Mkdir(dir+"1", 0o777))
		}
		must(t, os.Symlink("nowhere", dir+link))
		set := survey(t, dir+".zarray")
		_, _, here := readRow(set.Open(t.Context(), local.Store{}))
		_, _, elsewhere := readRow(set.Fetch(t.Context(), otherHost{head: dir, own: "/nowhere/"}, headOf(t, set)))
		if !testfacts.States(here, dir+link) || !testfacts.States(elsewhere, dir+link) {
			t.Errorf("%s: %v, and on another host %v", link, here, elsewhere)
		}
	}
}
