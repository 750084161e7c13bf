package zarr

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"math"
	"path"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/testutil/testfacts"
)

func littleEndian(values any) []byte {
	b, err := binary.Append(nil, binary.LittleEndian, values)
	if err != nil {
		panic(err)
	}
	return b
}

// putVector adds an array of float64 with one axis and one chunk.
func (f *folder) putVector(name string, attributes jsonObject, values ...float64) {
	f.putArray(name, []int{len(values)}, jsonObject{"data_type": "float64", "attributes": attributes})
	f.files[name+"/c/0"] = littleEndian(values)
}

// datasetTransform is the geotransform that the coordinates of datasetFolder stand for.
var datasetTransform = []float64{100, 10, 0, 500, 0, -10}

// datasetFolder returns a group as xarray writes it. Its array data has 2 times, 2 bands, 3 rows and 4 columns.
func datasetFolder(t *testing.T) *folder {
	f := newFolder(t)
	f.putGroup("", nil)
	f.putArray("data", []int{2, 2, 3, 4}, jsonObject{
		"dimension_names": []string{"time", "band", "y", "x"}, "attributes": jsonObject{"grid_mapping": "crs"},
	})
	f.putArray("crs", []int{}, jsonObject{"attributes": jsonObject{"crs_wkt": "EPSG:32633"}})
	f.putVector("time", jsonObject{"units": "days since 2000-01-01"}, 3, 5)
	f.putVector("y", nil, 495, 485, 475)
	f.putVector("x", nil, 105, 115, 125, 135)
	f.putArray("band", []int{2}, jsonObject{"data_type": "string", "fill_value": ""}, codecs(vlenUTF8))
	f.files["band/c/0"] = variableTexts("red", "nir")
	return f
}

// sidecarFolder returns an array whose CRS is in the file that GDAL 3.8 writes.
func sidecarFolder(t *testing.T) *folder {
	f := newFolder(t)
	f.putArray("data", []int{2, 3, 4}, jsonObject{
		"dimension_names": []string{"Band", "Y", "X"}, "attributes": jsonObject{"GeoTransform": datasetTransform},
	})
	f.files[sidecar] = []byte(`<PAMDataset><Array name="/data"><SRS>EPSG:32633</SRS></Array></PAMDataset>`)
	return f
}

func placeOf(m metadata.Metadata) metadata.Georeferencing {
	if g := m.Georeferencing(); g != nil {
		return *g
	}
	return metadata.Georeferencing{}
}

func TestCoordinatesGiveTheGeotransform(t *testing.T) {
	for name, change := range map[string]func(f *folder){
		"float64": func(*folder) {},
		"big-endian and packed": func(f *folder) {
			f.putArray("x", []int{4}, codecs(named("bytes", jsonObject{"endian": "big"})),
				jsonObject{"data_type": "int16", "attributes": jsonObject{"scale_factor": 5, "add_offset": 100}})
			f.files["x/c/0"] = []byte{0, 1, 0, 3, 0, 5, 0, 7}
		},
		"a chunk that has only the fill value": func(f *folder) {
			f.change("x/zarr.json", jsonObject{"chunk_grid": regular(3), "fill_value": 135})
			f.files["x/c/0"] = f.files["x/c/0"][:3*8]
		},
		"one row, with the step of an attribute": func(f *folder) {
			attributes := jsonObject{"grid_mapping": "crs", "GeoTransform": "100, 10, 0, 900, 0, -10"}
			f.change("data/zarr.json", jsonObject{"shape": []int{2, 2, 1, 4}, "attributes": attributes})
			f.putVector("y", nil, 495)
		},
	} {
		f := datasetFolder(t)
		change(f)

		got := placeOf(first(t, f.store("")).Metadata(0, 0))
		if got.CRS != "EPSG:32633" || !slices.Equal(got.Transform, datasetTransform) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestUnusableCoordinatesGiveANoticeAndNoGeotransform(t *testing.T) {
	for name, spoil := range map[string]func(f *folder){
		"uneven":       func(f *folder) { f.putVector("x", nil, 105, 115, 130, 135) },
		"all the same": func(f *folder) { f.putVector("x", nil, 1, 1, 1, 1) },
		"not a number": func(f *folder) { f.putVector("x", nil, 105, math.NaN(), 125, 135) },
		"too few":      func(f *folder) { f.putVector("x", nil, 105, 115) },
		"truncated":    func(f *folder) { f.files["x/c/0"] = f.files["x/c/0"][:31] },
		"float16":      func(f *folder) { f.change("x/zarr.json", jsonObject{"data_type": "float16"}) },
		"a huge chunk": func(f *folder) { f.change("x/zarr.json", jsonObject{"chunk_grid": regular(1 << 30)}) },
	} {
		f := datasetFolder(t)
		spoil(f)

		m := first(t, f.store("")).Metadata(0, 0)
		if got := placeOf(m).Transform; got != nil {
			t.Errorf("%s: got the geotransform %v", name, got)
		}
		if !testfacts.StateEach(m.Ignored.Lines(), `"x"`) {
			t.Errorf("%s: got %q, want a notice about x", name, m.Ignored.Lines())
		}
	}
}

func TestInvalidAttributesAreNamedAndIgnored(t *testing.T) {
	for _, c := range []struct {
		attributes jsonObject
		fact       string
	}{
		{jsonObject{"GeoTransform": "100 ten 0 500 0 -10"}, "GeoTransform"},
		{jsonObject{"GeoTransform": []int{100, 10, 10, 500, 10, 10}}, "GeoTransform"},
		{jsonObject{"spatial:transform": []int{10, 0, 100, 0, -10, 500}, "spatial:shape": []int{6, 8}}, "spatial:transform"},
		{jsonObject{"grid_mapping": 5}, "grid_mapping"},
		{jsonObject{"grid_mapping": "absent"}, "absent"},
		{jsonObject{"crs": "somewhere"}, "CRS"},
		{jsonObject{"scale_factor": 0, "add_offset": 5}, "scale"},
		{jsonObject{"scale_factor": []int{2, 3}}, "scale_factor"},
		{jsonObject{"_FillValue": "none"}, "_FillValue"},
	} {
		f := newFolder(t)
		f.putArray("", []int{3, 4}, jsonObject{"attributes": c.attributes})

		m := first(t, f.store("")).Metadata(0, 0)
		if m.Geo != nil || !testfacts.StateEach(m.Ignored.Lines(), c.fact) {
			t.Errorf("%v: got the tags %v and the notices %q", c.attributes, m.Geo, m.Ignored.Lines())
		}
	}
}

func TestTheSidecarIsOptional(t *testing.T) {
	for name, c := range map[string]struct {
		change func(f *folder)
		want   string
	}{
		"present":       {func(*folder) {}, "EPSG:32633"},
		"missing":       {func(f *folder) { delete(f.files, sidecar) }, ""},
		"hidden":        {func(f *folder) { f.openErrors[sidecar] = fs.ErrPermission }, ""},
		"without a CRS": {func(f *folder) { f.files[sidecar] = []byte("<PAMDataset/>") }, ""},
	} {
		f := sidecarFolder(t)
		c.change(f)

		got := placeOf(first(t, f.store("data")).Metadata(0, 0))
		if got.CRS != c.want || !slices.Equal(got.Transform, datasetTransform) {
			t.Errorf("%s: got %+v, want the CRS %q", name, got, c.want)
		}
	}
}

func TestReferencesOfAnUnreadableArray(t *testing.T) {
	f := datasetFolder(t)

	f.openErrors["data/zarr.json"] = errStore
	if _, err := f.store("data").References(); !errors.Is(err, errStore) {
		t.Errorf("a failed store: got %v", err)
	}
	clear(f.openErrors)

	// Reading reports damage.
	for _, text := range []string{`{"shape": [`, `{"zarr_format": 3, "node_type": "array", "shape": "wide"}`} {
		f.files["data/zarr.json"] = []byte(text)
		if r, err := f.store("data").References(); err != nil || r.Folders != nil {
			t.Errorf("%s: got %+v, %v", text, r, err)
		}
	}
}

func TestAttributesThatNameTheCRS(t *testing.T) {
	for _, attributes := range []string{
		`{"proj:epsg": 32633}`,
		`{"proj:projjson": {"id": {"authority": "EPSG", "code": 32633}}}`,
		`{"coordinates": "spatial_ref"}`,
		`{"grid_mapping": "spatial_ref: x y"}`,
		`{"grid_mapping": "spatial_ref", "crs": "EPSG:4326"}`,
	} {
		f := datasetFolder(t)
		f.files["spatial_ref/zarr.json"] = f.files["crs/zarr.json"]
		f.change("data/zarr.json", jsonObject{"attributes": raw(attributes)})

		if got := placeOf(first(t, f.store("")).Metadata(0, 0)).CRS; got != "EPSG:32633" {
			t.Errorf("%s: got %q", attributes, got)
		}
	}
}

// GeoZarr has the order of the package affine, and gives the centres of pixels if they are registered as nodes.
func TestStatedGeotransforms(t *testing.T) {
	for attributes, want := range map[string][]float64{
		`{"spatial:transform": [10, 1, 100, 2, -10, 500]}`:                                 {100, 10, 1, 500, 2, -10},
		`{"spatial:transform": [10, 0, 105, 0, -10, 495], "spatial:registration": "node"}`: datasetTransform,
	} {
		f := newFolder(t)
		f.putArray("", []int{3, 4}, jsonObject{"attributes": raw(attributes)})

		if got := placeOf(first(t, f.store("")).Metadata(0, 0)).Transform; !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", attributes, got, want)
		}
	}
}

func TestCoordinatesOfFloat32GiveTheExactGrid(t *testing.T) {
	const step = 1.0 / 120 // of a degree
	centres := make([]float32, 4)
	for i := range centres {
		centres[i] = float32((float64(i) + 0.5) * step)
	}
	f := datasetFolder(t)
	f.change("x/zarr.json", jsonObject{"data_type": "float32"})
	f.files["x/c/0"] = littleEndian(centres)

	if got := placeOf(first(t, f.store("")).Metadata(0, 0)).Transform; got == nil || got[0] != 0 || got[1] != step {
		t.Errorf("got %v, want the edge 0 and the step %v", got, step)
	}
}

func TestCoordinatesInMicrometresAreAPixelSize(t *testing.T) {
	f := datasetFolder(t)
	f.change("data/zarr.json", jsonObject{"attributes": nil})
	f.putVector("x", jsonObject{"units": "um"}, 1, 1.5, 2, 2.5)
	f.putVector("y", jsonObject{"units": "micrometer"}, 0, 2, 4)

	m := first(t, f.store("")).Metadata(0, 0)
	if m.Axes.X != (metadata.Axis{Step: 0.5, Origin: 1, Unit: "µm"}) || m.Axes.Y != (metadata.Axis{Step: 2, Unit: "µm"}) {
		t.Errorf("got x %+v and y %+v", m.Axes.X, m.Axes.Y)
	}
	if got := placeOf(m).Transform; got != nil {
		t.Errorf("got the geotransform %v", got)
	}
}

func TestCoordinatesGetTheUnitOfTheCRS(t *testing.T) {
	f := datasetFolder(t)
	f.putVector("x", jsonObject{"units": "km"}, 1, 3, 5, 7)

	if got := placeOf(first(t, f.store("")).Metadata(0, 0)).Transform; !slices.Equal(got, []float64{0, 2000, 0, 500, 0, -10}) {
		t.Errorf("got %v", got)
	}
}

// A change in a file that is not among the references would go unnoticed.
func TestReferencesHaveAllFilesThatReadingOpensOutside(t *testing.T) {
	for root, f := range map[string]*folder{"data": sidecarFolder(t), "full": pyramidFolder(t, "full")} {
		f.change(root+"/zarr.json", jsonObject{"attributes": jsonObject{"spatial:dimensions": []string{"Y", "X"}}})
		r, err := f.store(root).References()
		if err != nil {
			t.Fatal(err)
		}

		first(t, f.store(root))
		for _, name := range f.opened {
			covers := func(reference string) bool { return strings.HasPrefix(name, path.Join(root, reference)) }
			if !covers(".") && !slices.ContainsFunc(slices.Concat(r.Folders, r.Files, r.Groups), covers) {
				t.Errorf("%s: %s is not among %+v", root, name, r)
			}
		}
	}
}

func TestLevelsDoNotInheritTheGeotransformOfTheFullLevel(t *testing.T) {
	f := newFolder(t)
	f.putArray("1", []int{3, 4}, jsonObject{"attributes": jsonObject{"zarr_conventions": []any{}}})
	f.putGroup("", jsonObject{
		"multiscales":       raw(`{"layout": [{"asset": "0"}, {"asset": "1", "derived_from": "0"}]}`),
		"spatial:transform": []int{10, 0, 100, 0, -10, 500}, "proj:code": "EPSG:32633",
	})

	m := first(t, f.store("1"))
	if got := placeOf(m.Metadata(0, 0)).Transform; got != nil || len(m.Notices) == 0 {
		t.Errorf("got %v, with the notices %q", got, m.Notices.Lines())
	}
}
