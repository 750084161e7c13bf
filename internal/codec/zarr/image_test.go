package zarr

import (
	"errors"
	"fmt"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/testutil/testfacts"
)

// multiscales returns OME's attribute for the levels 0, 1 and so on. axes has a name for each, with spaces between them.
func multiscales(axes string, levels int) []jsonObject {
	var datasets []jsonObject
	for level := range levels {
		datasets = append(datasets, jsonObject{"path": strconv.Itoa(level)})
	}

	all := jsonObject{"datasets": datasets}
	if axes != "" {
		all["axes"] = strings.Fields(axes)
	}
	return []jsonObject{all}
}

func (f *folder) putOME(name string, ome jsonObject) { f.putGroup(name, jsonObject{"ome": ome}) }

// putImage adds an image of OME-Zarr with a level for each shape.
func (f *folder) putImage(name, axes string, shapes ...[]int) {
	f.putOME(name, jsonObject{"multiscales": multiscales(axes, len(shapes))})
	for level, shape := range shapes {
		f.putArray(path.Join(name, strconv.Itoa(level)), shape)
	}
}

func TestRefusedImages(t *testing.T) {
	for name, c := range map[string]struct {
		ome   jsonObject
		shape []int
		fact  string
	}{
		"no multiscale":     {jsonObject{"multiscales": []any{}}, []int{4, 4}, "multiscales"},
		"no level":          {jsonObject{"multiscales": multiscales("y x", 0)}, []int{4, 4}, "multiscales"},
		"too many axes":     {jsonObject{"multiscales": multiscales("z y x", 1)}, []int{4, 4}, "(4, 4)"},
		"no rows":           {jsonObject{"multiscales": multiscales("t x", 1)}, []int{4, 4}, "(4, 4)"},
		"too many bands":    {jsonObject{"multiscales": multiscales("c y x", 1)}, []int{maxBands + 1, 4, 4}, fmt.Sprint(maxBands)},
		"too many pages":    {jsonObject{"multiscales": multiscales("z y x", 1)}, []int{maxPages + 1, 4, 4}, fmt.Sprint(maxPages)},
		"a group of labels": {jsonObject{"labels": []string{"nuclei"}}, []int{4, 4}, "nuclei"},
		"a plate":           {partsAt(plate, "A/1"), []int{4, 4}, "A/1/0"},
		"a later version":   {jsonObject{"multiscales": multiscales("y x", 1), "version": "0.9"}, []int{4, 4}, "0.9"},
		"a well":            {jsonObject{"well": raw(`{"images": [{"path": "field"}]}`)}, []int{4, 4}, "field"},
	} {
		f := newFolder(t)
		f.putOME("", c.ome)
		f.putArray("0", c.shape)

		if _, err := f.store("").First(); !testfacts.States(err, c.fact) {
			t.Errorf("%s: got %v, want an error with %q", name, err, c.fact)
		}
	}
}

func TestAxesOfOMEZarr(t *testing.T) {
	for name, c := range map[string]struct {
		axes  string // JSON
		names []string
		shape []int
		want  string
	}{
		"before version 0.3":      {axes: `null`, shape: []int{2, 3, 4, 5, 6}, want: "tczyx"},
		"only the array names":    {axes: `null`, names: []string{"x", "y", "c"}, shape: []int{4, 5, 6}, want: "xyc"},
		"a type overrides a name": {axes: `[{"name": "s", "type": "space"}, "y", "x"]`, shape: []int{3, 5, 6}, want: "zyx"},
		"an unknown name":         {axes: `[{"name": "a", "type": "channel"}, "y", "x"]`, shape: []int{3, 5, 6}, want: "cyx"},
		"two axes of channels":    {axes: `["c", "y", "x", "s"]`, shape: []int{2, 5, 6, 3}, want: "zyxc"},
		"two unknown axes":        {axes: `["phase", "angle", "y", "x"]`, shape: []int{2, 3, 5, 6}, want: "tzyx"},
	} {
		f, all := newFolder(t), multiscales("", 1)
		all[0]["axes"] = raw(c.axes)
		f.putOME("", jsonObject{"multiscales": all})
		f.putArray("0", c.shape, jsonObject{"dimension_names": c.names})

		s := f.store("")
		if p, err := s.Parent(); err != nil || p.Axes != c.want {
			t.Errorf("%s: got %+v, %v; want the axes %s", name, p, err, c.want)
		}

		s.Axes = c.want
		if _, err := s.First(); err != nil {
			t.Errorf("%s: the image's own axes were refused: %v", name, err)
		}

		s.Axes = strings.NewReplacer("x", "y", "y", "x").Replace(c.want)
		if _, err := s.First(); option.Blamed(err) != "axes" {
			t.Errorf("%s with the axes %s: got %v, want an error about that option", name, s.Axes, err)
		}
	}
}

func TestGivenAxesDoNotRepairAnImageWithoutRows(t *testing.T) {
	f := newFolder(t)
	f.putImage("", "t x", []int{4, 4})
	s := f.store("")
	s.Axes = "yx"

	if _, err := s.First(); !isUnsupported(err) {
		t.Errorf("got %v, want unsupported axes", err)
	}
}

func TestOnlyReducedArraysAreLevels(t *testing.T) {
	f := newFolder(t)
	f.putImage("", "c y x", []int{2, 8, 8}, []int{1, 4, 4}, []int{2, 4, 16}, []int{4, 4}, []int{2, 4, 4}, []int{2, 2, 2})
	f.change("4/zarr.json", jsonObject{"data_type": "uint16"})

	m := first(t, f.store(""))
	if len(m.Levels) != 2 || m.Levels[1].Downsample != [2]float64{4, 4} {
		t.Errorf("got the levels %+v, want only the first and the last", m.Levels)
	}
	if !testfacts.StateEach(m.Notices.Lines(), "4 6") {
		t.Errorf("got %q, want a notice about 4 of 6 levels", m.Notices.Lines())
	}
}

// OME-Zarr applies the transformations of a level first, and then those of the whole image.
func TestTransformationsAreComposed(t *testing.T) {
	f := newFolder(t)
	f.putArray("0", []int{4, 4})
	f.putOME("", jsonObject{"multiscales": raw(`[{"axes": ["y", "x"],
		"datasets": [{"path": "0", "coordinateTransformations": [{"scale": [2, 3]}, {"translation": [10, 20]}]}],
		"coordinateTransformations": [{"scale": [5, 7]}, {"translation": [1, 2]}]}]`)})

	a := first(t, f.store("")).Metadata(0, 0).Axes
	if a.Y != (metadata.Axis{Step: 10, Origin: 51}) || a.X != (metadata.Axis{Step: 21, Origin: 142}) {
		t.Errorf("got y %+v and x %+v", a.Y, a.X)
	}
}

func TestLostPartsOfAnImageGetANotice(t *testing.T) {
	hugeLegend := jsonObject{"properties": []any{jsonObject{"label-value": 1, "note": strings.Repeat("a", metadata.MaxText)}}}
	for name, ome := range map[string]jsonObject{
		"a second multiscale": {"multiscales": append(multiscales("y x", 1), multiscales("y x", 1)...)},
		"a huge legend":       {"multiscales": multiscales("y x", 1), "image-label": hugeLegend},
	} {
		f := newFolder(t)
		f.putOME("", ome)
		f.putArray("0", []int{4, 4})

		m := first(t, f.store(""))
		if len(m.Notices) != 1 || m.Metadata(0, 0).Texts != nil {
			t.Errorf("%s: got the notices %q and %d texts", name, m.Notices.Lines(), len(m.Metadata(0, 0).Texts))
		}
	}
}

func TestInvalidColoursAndWindowsAreIgnored(t *testing.T) {
	f := newFolder(t)
	f.putArray("0", []int{3, 4, 4})
	f.putOME("", jsonObject{"multiscales": multiscales("c y x", 1), "omero": raw(`{"channels": [
		{"label": "a", "color": "#00ff7f", "window": {"start": 1, "end": 9}},
		{"label": "b", "color": "purple", "window": {"start": 9, "end": 1}},
		{"label": "c", "color": "FFF", "window": "wide"}]}`)})

	want := []metadata.Channel{{Name: "a", Colour: "00FF7F", Window: [2]float64{1, 9}}, {Name: "b"}, {Name: "c"}}
	if got := first(t, f.store("")).Metadata(0, 0).Axes.Channels; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestStacksWithFurtherAxesHaveNoPlanes(t *testing.T) {
	f := newFolder(t)
	f.putImage("", "angle z y x", []int{2, 3, 4, 4})

	if _, err := first(t, f.store("")).Planes(); !isUnsupported(err) {
		t.Errorf("got %v, want an unsupported stack", err)
	}
}

// writtenMap returns an OME-Zarr with georeferencing and a date.
func writtenMap(t *testing.T, zarr2 bool) *folder {
	o := Output{Zarr2: zarr2, Compression: "none"}
	o.Width, o.Height, o.Channels = 4, 3, 1
	wkt, _ := metadata.CRSAsWKT("EPSG:32633")
	o.Geo, _ = metadata.GDAL{SRS: wkt, Transform: []float64{100, 10, 0, 500, 0, -10}}.Tags()
	o.Axes.T.Coordinates = &metadata.Coordinates{Values: []float64{3}, Unit: "days since 2000-01-01"}

	f := newFolder(t)
	writeMetadata(t, f, NewWriter(o))
	return f
}

// All hosts must find the same metadata, although a store may fail for only one of them.
func TestAFailingStoreNeverChangesTheMetadata(t *testing.T) {
	describe := func(s Store) (all []any, err error) {
		contents, err := s.Contents()
		if err != nil {
			return nil, err
		}
		for i := range contents.Folders {
			m, err := s.Image(contents, i)
			if err != nil {
				return nil, err
			}
			all = append(all, m.Metadata(0, 0), m.Bands, len(m.Levels))
		}
		return all, nil
	}

	for name, c := range map[string]struct {
		folder *folder
		root   string
	}{
		"OME-Zarr 0.4":         {writtenMap(t, true), ""},
		"OME-Zarr 0.5":         {writtenMap(t, false), ""},
		"a level of 0.4":       {writtenMap(t, true), "0"},
		"a plate":              {plateFolder(t), ""},
		"series":               {seriesFolder(t, 3), ""},
		"a group of xarray":    {datasetFolder(t), ""},
		"an array of xarray":   {datasetFolder(t), "data"},
		"the bands of GDAL":    {bandsFolder(t), ""},
		"GDAL's sidecar":       {sidecarFolder(t), "data"},
		"a pyramid of GeoZarr": {pyramidFolder(t, "full"), ""},
	} {
		f := c.folder
		want, err := describe(f.store(c.root))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}

		for _, file := range slices.Compact(slices.Sorted(slices.Values(f.opened))) {
			for _, failures := range []map[string]error{f.openErrors, f.readErrors} {
				failures[file] = errStore
				got, err := describe(f.store(c.root))
				clear(failures)

				if !errors.Is(err, errStore) && !reflect.DeepEqual(got, want) {
					t.Errorf("%s, if %s fails: got %+v, %v; want %+v", name, file, got, err, want)
				}
			}
		}
	}
}

func TestLevelsWithFewerPlanesCoverThoseOfLevel0(t *testing.T) {
	f := newFolder(t)
	f.putImage("", "t z y x", []int{2, 6, 4, 4}, []int{2, 2, 2, 2})
	m := first(t, f.store(""))

	for page := range m.Pages() {
		if covering, thickness := m.Covering(1, page); covering != page/3 || thickness != 3 {
			t.Errorf("page %d: got page %d with a thickness of %v", page, covering, thickness)
		}
	}
	if planes, err := m.At(1).Planes(); err != nil || planes.Z.Downsample != 3 || planes.Z.Step != 3 {
		t.Errorf("got z %+v, %v", planes.Z, err)
	}
}
