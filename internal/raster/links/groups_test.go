package links

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"testing"

	"halorun/internal/codec/zarr"
	"halorun/internal/metadata"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/local"
)

// group is a Zarr 2 without consolidated metadata, with the array v and its coordinates.
func group() map[string][]byte {
	coordinates := []byte(`{"zarr_format": 2, "shape": [2], "chunks": [2], "dtype": "|u1", "order": "C"}`)
	return map[string][]byte{
		"g/.zgroup": []byte(`{"zarr_format": 2}`), "g/v/.zarray": pixelChunks(2, ""), "g/v/.zattrs": []byte(`{"_ARRAY_DIMENSIONS": ["y", "x"]}`),
		"g/v/1.1": {7}, "g/x/.zarray": coordinates, "g/x/0": {5, 15}, "g/y/.zarray": coordinates, "g/y/0": {95, 85},
	}
}

func TestCoordinatesBelongToTheirArray(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"g", "g/v"} {
		dir := t.TempDir() + "/"
		server, store := newStore(t)
		for key, content := range group() {
			write(t, dir+key, content, then)
			server.Set(server.Address(key), content)
		}
		here, err := surveyAt(t.Context(), anywhere.Store{}, dir+name)
		must(t, err)
		there, err := surveyAt(t.Context(), store, server.Address(name))
		must(t, err)
		onHead, _, first := readRow(here.Open(t.Context(), local.Store{}))
		onHost, _, second := readRow(here.Fetch(t.Context(), otherHost{head: dir, own: "/nowhere/"}, headOf(t, here)))
		inStore, _, third := readRow(there.Open(t.Context(), store))
		must(t, errors.Join(first, second, third))
		for _, place := range []any{onHead.Image.Georeferencing(), onHost.Image.Georeferencing(), inStore.Image.Georeferencing()} {
			if fmt.Sprint(place) != "&{ [0 10 0 100 0 -10] 0 false }" {
				t.Errorf("%s lies at %v", name, place)
			}
		}
		write(t, dir+"g/x/0", []byte{6, 16}, then.Add(1))
		if err := here.Check(t.Context(), local.Store{}); !errors.Is(err, ErrChanged) {
			t.Errorf("%s with other coordinates: %v", name, err)
		}
	}
}

func TestAddingLabelsChangesNoImage(t *testing.T) {
	t.Parallel()
	const jobs = 4
	dir := t.TempDir() + "/"
	server, store := newStore(t)
	for key, content := range map[string][]byte{
		"i/.zattrs": []byte(`{"multiscales": [{"datasets": [{"path": "0"}]}]}`), "i/0/.zarray": pixelChunks(2, ""), "i/labels/.zattrs": []byte(`{"own": 1}`),
	} {
		write(t, dir+key, content, then)
		server.Set(server.Address(key), content)
	}
	for _, image := range []string{dir + "i", server.Address("i")} {
		set, err := surveyAt(t.Context(), store, image)
		must(t, err)
		var all sync.WaitGroup
		var errs [jobs]error
		parent, list := &metadata.Parent{Zarr2: true}, image+"/labels/.zattrs"
		for i := range jobs {
			all.Go(func() {
				errs[i] = store.Amend(t.Context(), list, true, func(old []byte) ([]byte, error) { return zarr.Listed(parent, old, fmt.Sprint(i)) })
			})
		}
		all.Wait()
		must(t, errors.Join(append(errs[:], set.Check(t.Context(), store))...))
		must(t, store.Amend(t.Context(), list, false, func(text []byte) ([]byte, error) {
			for _, part := range []string{`"own": 1`, `"0"`, `"1"`, `"2"`, `"3"`} {
				if !bytes.Contains(text, []byte(part)) {
					t.Errorf("%s lacks %s: %s", list, part, text)
				}
			}
			return nil, nil
		}))
	}
}

func TestArraysInheritOnEveryHost(t *testing.T) {
	t.Parallel()
	dir := t.TempDir() + "/"
	server, store := newStore(t)
	const group = `{"zarr_format": 3, "node_type": "group",
		"attributes": {"proj:code": "EPSG:32633", "spatial:transform": [10, 0, 500, 0, -10, 900]}}`
	for key, content := range map[string]string{
		"g/zarr.json": group,
		"g/v/zarr.json": `{"zarr_format": 3, "node_type": "array", "shape": [2, 2], "data_type": "uint8", "fill_value": 0,
			"codecs": ["bytes"], "chunk_grid": {"name": "regular", "configuration": {"chunk_shape": [1, 1]}},
			"chunk_key_encoding": "default", "dimension_names": ["y", "x"]}`,
	} {
		write(t, dir+key, []byte(content), then)
		server.Set(server.Address(key), []byte(content))
	}
	here, err := surveyAt(t.Context(), anywhere.Store{}, dir+"g/v")
	must(t, err)
	there, err := surveyAt(t.Context(), store, server.Address("g/v"))
	must(t, err)
	write(t, dir+"g/zarr.json", []byte(group+" "), then.Add(1)) // as when another array is added
	must(t, here.Check(t.Context(), local.Store{}))
	onHead, _, first := readRow(here.Open(t.Context(), local.Store{}))
	onHost, _, second := readRow(here.Fetch(t.Context(), otherHost{head: dir, own: "/nowhere/"}, headOf(t, here)))
	inStore, _, third := readRow(there.Open(t.Context(), store))
	must(t, errors.Join(first, second, third))
	for _, place := range []any{onHead.Image.Georeferencing(), onHost.Image.Georeferencing(), inStore.Image.Georeferencing()} {
		if fmt.Sprint(place) != "&{EPSG:32633 [500 10 0 900 0 -10] 0 false }" {
			t.Errorf("the array lies at %v", place)
		}
	}
}
