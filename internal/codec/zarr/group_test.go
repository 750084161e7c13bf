package zarr

import (
	"bytes"
	"errors"
	"slices"
	"syscall"
	"testing"

	"halorun/internal/testutil/testfacts"
)

// bandsFolder returns two bands of 1×2 pixels as GDAL writes them. Each has its own fill value, and lacks one chunk.
func bandsFolder(t *testing.T) *folder {
	f := newFolder(t)
	f.put(".zgroup", jsonObject{"zarr_format": 2})
	f.putArray2("Band1", []int{1, 2}, jsonObject{"chunks": []int{1, 1}, "fill_value": 10})
	f.putArray2("Band2", []int{1, 2}, jsonObject{"chunks": []int{1, 1}, "fill_value": 20})
	f.files["Band1/0.1"], f.files["Band2/0.0"] = []byte{1}, []byte{2}
	return f
}

// pyramidFolder returns a pyramid of GeoZarr whose one level is the array full, but is listed as asset.
func pyramidFolder(t *testing.T, asset string) *folder {
	f := newFolder(t)
	level := jsonObject{"asset": asset, "spatial:transform": []int{10, 0, 100, 0, -10, 500}}
	f.putGroup("", jsonObject{"multiscales": jsonObject{"layout": []any{level}}, "proj:code": "EPSG:32633"})
	f.putArray("full", []int{3, 4})
	return f
}

func TestBandsKeepTheirOwnChunksAndFillValues(t *testing.T) {
	s := bandsFolder(t).store("")
	m := first(t, s)

	if found := m.Search(0, s.List, Unsearched); found != Chunk {
		t.Errorf("the search gave %d, want %d", found, Chunk)
	}
	if got, err := readPage(t, m, 0, 0); err != nil || !bytes.Equal(got, []byte{10, 2, 1, 20}) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestBandsMayHaveShards(t *testing.T) {
	f, one := newFolder(t), shardedFolder(t)
	f.putGroup("", nil)
	f.files["Band1/zarr.json"], f.files["Band2/zarr.json"] = one.files["zarr.json"], one.files["zarr.json"]
	f.files["Band1/c/0/0"], f.files["Band2/c/0/1"] = one.files["c/0/0"], one.files["c/0/1"]

	row := slices.Concat(bytes.Repeat([]byte{1, fillValue}, 4), bytes.Repeat([]byte{fillValue, 1}, 4))
	if got, err := readPage(t, first(t, f.store("")), 0, 0); err != nil || !bytes.Equal(got, bytes.Repeat(row, 4)) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestArraysThatCannotBeBandsAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		second jsonObject
		axes   string
		fact   string
	}{
		"another type":       {second: jsonObject{"dtype": "<u2"}, fact: "Band1"},
		"other chunks":       {second: jsonObject{"chunks": []int{1, 2}}, fact: "Band1"},
		"a wrong fill value": {second: jsonObject{"fill_value": -1}, fact: "Band2"},
		"other axes":         {axes: "zyx", fact: "Band1"},
	} {
		f := bandsFolder(t)
		f.change("Band2/.zarray", c.second)
		s := f.store("")
		s.Axes = c.axes

		if _, err := s.First(); !testfacts.States(err, c.fact) {
			t.Errorf("%s: got %v, want an error with %s", name, err, c.fact)
		}
	}
}

func TestFailedListingsOfAGroup(t *testing.T) {
	s := bandsFolder(t).store("")

	s.List = failingList(syscall.EIO)
	if _, err := s.First(); !errors.Is(err, syscall.EIO) {
		t.Errorf("a failed disk: got %v", err)
	}

	s.List = failingList(errors.ErrUnsupported)
	if _, err := s.First(); err == nil || errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("a store without listings: got %v, want the advice to name an array", err)
	}
}

func TestLevelsOfGeoZarrLieWithinItsFolder(t *testing.T) {
	if _, err := pyramidFolder(t, "../full").store("").First(); !testfacts.States(err, "../full") {
		t.Errorf("got %v, want an error with the path", err)
	}
}

func TestConsolidatedMetadataReplacesAListing(t *testing.T) {
	f := bandsFolder(t)
	f.put(".zmetadata", jsonObject{"metadata": jsonObject{
		"Band1/.zarray": jsonObject{"shape": []int{1, 2}}, "Band1/.zattrs": jsonObject{"coordinates": "lon"},
		"Band2/.zarray": jsonObject{"shape": []int{1, 2}}, "lon/.zarray": jsonObject{"shape": []int{1, 2}},
	}})
	s := f.store("")
	s.List = failingList(syscall.EIO)

	if got := first(t, s).Bands; got != 2 {
		t.Errorf("got %d bands, want 2", got)
	}
}
