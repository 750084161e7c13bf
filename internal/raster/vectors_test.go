package raster

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster/polygons"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testfacts"
)

func TestPolygonsAreDrawnOnTheirPlanes(t *testing.T) {
	onPlane := func(left float64, plane string) string {
		return boxFeature(left, 0, left+1, 1, `"plane": {`+plane+`},`)
	}
	valued := func(left float64, value string) string {
		return boxFeature(left, 0, left+1, 1, `"properties": {"class": `+value+`},`)
	}
	const utm = `"crs": {"properties": {"name": "EPSG:32633"}},`
	checkReadings(t, tinyFiles{
		"a.tif":        tinyTIFF{samples: "1 2 3"},
		"33.tif":       tinyTIFF{samples: "1 2 3", pixel: 10, left: 100, crs: 32633},
		"34.tif":       tinyTIFF{samples: "1 2 3", pixel: 10, left: 100, crs: 32634},
		"far.tif":      tinyTIFF{samples: "1 2 3", pixel: 10, left: 900, crs: 32633},
		"nocrs.tif":    tinyTIFF{samples: "1 2 3", pixel: 10, left: 100},
		"z.zarr":       tinyZarr{samples: "1 2 | 3 4"},
		"deep.zarr":    tinyZarr{samples: "1 2 | 3 4", deep: true},
		"t.zarr":       tinyZarr{samples: "1 2 | 3 4", times: 2},
		"tz.zarr":      tinyZarr{samples: "1 2 | 3 4 | 5 6 | 7 8", times: 2},
		"sizes.zarr":   tinySeries{{samples: "1 2"}, {samples: "3 4 5"}, {samples: "6 7 / 8 9"}},
		"two.geojson":  tinyPolygons("", valued(0, "7"), valued(2, "9")),
		"two.json":     tinyPolygons("", valued(0, "7"), valued(2, "9")),
		"left.geojson": tinyPolygons("", boxFeature(0, 0, 1, 2, "")),
		"far.geojson":  tinyPolygons("", boxFeature(50, 0, 51, 1, "")),
		"utm.geojson":  tinyPolygons(utm, boxFeature(110, -10, 120, 0, "")),
		"z.geojson":    tinyPolygons("", onPlane(0, `"z": 0`), onPlane(1, `"z": 1`)),
		"t.geojson":    tinyPolygons("", onPlane(0, `"t": 0`), onPlane(1, `"t": 1`)),
		"tz.geojson":   tinyPolygons("", onPlane(0, `"z": 1`), onPlane(1, `"t": 1`)),
		"over.geojson": tinyPolygons("", boxFeature(0, 0, 2, 1, ""), boxFeature(1, 0, 3, 1, ""), boxFeature(1, 0, 2, 1, "")),
		"bad.geojson":  tinyText(`{"type": `),
	}, []readingCase{
		{of: "a.tif with=two.geojson", want: "1+1 2+0 3+2", faults: true},
		{of: "a.tif with=two.json", want: "1+1 2+0 3+2"},
		{of: "a.tif with=two.geojson:class", want: "1+7 2+0 3+9"},
		{of: "a.tif with=two.geojson:kind", refused: "two.geojson kind"},
		{of: "a.tif with=bad.geojson", refused: "bad.geojson"},
		{of: "a.tif with=far.geojson", refused: "far.geojson"},
		{of: "sizes.zarr with=left.geojson", want: "1+1 2+0 | 3+1 4+0 5+0 | 6+1 7+0 / 8+1 9+0"},

		{of: "33.tif with=utm.geojson", want: "1+0 2+1 3+0"},
		{of: "nocrs.tif with=utm.geojson", want: "1+0 2+1 3+0", notices: "utm.geojson CRS"},
		{of: "34.tif with=utm.geojson", refused: "EPSG:32633 EPSG:32634 reader=gdal"},
		{of: "33.tif with=two.geojson", refused: "EPSG:32633 reader=gdal"},
		{of: "a.tif with=utm.geojson", refused: "EPSG:32633 crs"},
		{of: "far.tif with=utm.geojson measures", refused: "utm.geojson"},
		{of: "far.tif with=utm.geojson among-many", refused: "utm.geojson"},
		{of: "far.tif with=utm.geojson measures among-many", want: "1+0 2+0 3+0", notices: "utm.geojson"},
		{of: "33.tif with=utm.geojson measures among-many", want: "1+0 2+1 3+0"},

		{of: "z.zarr with=z.geojson", want: "1+1 2+0 | 3+0 4+2", faults: true},
		{of: "deep.zarr with=z.geojson measures", want: "1+1 2+0 | 3+0 4+2"},
		{of: "t.zarr with=t.geojson", want: "1+1 2+0 | 3+0 4+2"},
		{of: "tz.zarr with=tz.geojson", want: "1+0 2+0 | 3+1 4+0 | 5+0 6+2 | 7+0 8+0"},
		{of: "z.zarr with=t.geojson", want: "1+1 2+2 | 3+0 4+0", notices: "t.geojson"},
		{of: "t.zarr with=z.geojson", want: "1+1 2+2 | 3+0 4+0", notices: "z.geojson"},

		{of: "a.tif mask=two.geojson", want: "1 2 3 # 1 0 1", faults: true},
		{of: "a.tif mask=far.geojson", refused: "mask far.geojson"},
		{of: "a.tif mask=utm.geojson", refused: "mask utm.geojson"},
		{of: "z.zarr mask=z.geojson", want: "1 2 | 3 4 # 1 0 | 0 1"},
		{of: "a.tif polygons=two.geojson", want: "1 2 3 # 1 0 1"},
		{of: "a.tif polygons=over.geojson", want: "1 2 3 # 1 1 1"},
		{of: "z.zarr polygons=z.geojson", want: "1 2 | 3 4 # 1 1", notices: "z.geojson crop"},
		{of: "a.tif polygons=far.geojson", refused: "polygons far.geojson"},
		{of: "a.tif polygons=a.tif", refused: "polygons a.tif"},
	})
}

func TestMasksOfImages(t *testing.T) {
	all := strings.Repeat("1 1 1 1 1 1 1 1 1 1 / ", 4) + "1 1 1 1 1 1 1 1 1 1"
	mm := [3]float64{1, 1, 1}
	checkReadings(t, tinyFiles{
		"a.tif":       tinyTIFF{samples: "1 2 3 4"},
		"mask.tif":    tinyTIFF{samples: "9 0 1 7", nodata: "7"},
		"tall.tif":    tinyTIFF{samples: "1 / 1 / 1 / 1 / 1"},
		"z.zarr":      tinyZarr{samples: "1 2 | 3 4"},
		"fine.zarr":   tinyZarr{samples: "1 0 | 0 1 | 0 0 | 1 0"},
		"a.zarr":      tinyZarr{samples: "1 2 | 3 4", step: mm, origin: []float64{5, 0, 10}},
		"above.zarr":  tinyZarr{samples: "1 0 | 0 1", step: mm, origin: []float64{6, 0, 10}},
		"bands.npy":   tinyArray("5, 10, 5", bytes.Repeat([]byte{1}, 250)...),
		"rgb.npy":     tinyArray("1, 2, 3", 1, 1, 1, 0, 0, 0),
		"two.tif":     tinyTIFF{samples: "1 2"},
		"west.tif":    tinyTIFF{samples: "1 2", pixel: 1, left: -1, crs: 32633},
		"pacific.tif": tinyTIFF{samples: "1 2", pixel: 90, left: 90, crs: 4326},
		"globe.tif":   tinyTIFF{samples: "1 0 0 0", pixel: 90, left: -180, crs: 4326},
		"zone.tif":    tinyTIFF{samples: "1 2", pixel: 1, left: -1, crs: 32634},
	}, []readingCase{
		{of: "a.tif mask=mask.tif", want: "1 2 3 4 # 1 0 1 0", faults: true},
		{of: "a.tif mask=tall.tif", refused: "mask tall.tif 1×5"},
		{of: "west.tif mask=zone.tif", refused: "mask zone.tif EPSG:32634"},
		{of: "pacific.tif mask=globe.tif", want: "1 2 # 0 0 0 0 / 0 0 1 0 / 0 0 0 0"},
		{of: "z.zarr mask=fine.zarr", want: "1 2 | 3 4 # 1 1 | 1 0", faults: true},
		{of: "z.zarr with=fine.zarr", refused: "fine.zarr 4 2"},
		{of: "a.zarr mask=above.zarr", want: "1 2 | 3 4 # 0 0 | 1 0"},
		{of: "z.zarr mask=bands.npy", want: "1 2 | 3 4 # " + all + " | " + all, notices: "bands.npy axes=zyx"},
		{of: "z.zarr mask=rgb.npy", want: "1 2 | 3 4 # 1 0 | 1 0"},
		{of: "two.tif mask=bands.npy", want: "1 2 # " + all},
	})
}

func TestRunOfAPolygonHasOnlyItsColumns(t *testing.T) {
	row := MaskRow{Lo: 2, Hi: 4}
	for x, want := range []bool{false, false, true, true, false} {
		if row.Any(x, x+1) != want {
			t.Errorf("column %d: got %v", x, !want)
		}
	}
}

func TestOnlyPolygonsInTheImageGetFiles(t *testing.T) {
	s := tinyFiles{
		"a.tif":       tinyTIFF{samples: "1 2 3"},
		"two.geojson": tinyPolygons("", boxFeature(50, 0, 51, 1, ""), boxFeature(1, 0, 2, 1, "")),
		"far.geojson": tinyPolygons("", boxFeature(50, 0, 51, 1, "")),
		"utm.geojson": tinyPolygons(`"crs": {"properties": {"name": "EPSG:32633"}},`, boxFeature(1, 0, 2, 1, "")),
	}.store(t)
	find := func(file string) ([]Polygon, error) {
		names, o := parseReading(t, s, "a.tif polygons="+file)
		r := opened(t)(openImage(t.Context(), s, s, names, o))
		m, err := r.OpenMask(CutlineName)
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		inside, _, err := m.Polygons([]CutGrid{{In: r.Info(), Width: 3, Height: 1, At: metadata.Identity}}, "")
		return inside, err
	}

	if got, err := find("two.geojson"); err != nil || !slices.Equal(got, []Polygon{{2, "2"}}) {
		t.Errorf("got %v and the error %v", got, err)
	}
	if _, err := find("far.geojson"); !errors.Is(err, polygons.ErrNoOverlap) {
		t.Errorf("with none inside: got the error %v", err)
	}
	if _, err := find("utm.geojson"); !testfacts.States(err, "EPSG:32633") {
		t.Errorf("with a CRS: got the error %v", err)
	}
	if _, err := find("a.tif"); !testfacts.States(err, "polygons", "a.tif") {
		t.Errorf("with an image: got the error %v", err)
	}
}

// The images of a folder share the polygons, but each must get those of its own file and property.
func TestKeptPolygonsAreNotMixedUp(t *testing.T) {
	valued := func(left float64) tinyFile {
		return tinyPolygons("", boxFeature(left, 0, left+1, 1, `"properties": {"a": 7, "b": 9},`))
	}
	s := tinyFiles{"a.tif": tinyTIFF{samples: "1 2"}, "0.geojson": valued(0), "1.geojson": valued(1)}.store(t)
	kept := new(KeptPolygons)
	for _, c := range []readingCase{
		{of: "a.tif with=0.geojson:a", want: "1+7 2+0"},
		{of: "a.tif with=0.geojson:b", want: "1+9 2+0"},
		{of: "a.tif with=1.geojson:b", want: "1+0 2+9"},
		{of: "a.tif with=1.geojson measures", want: "1+0 2+1"},
		{of: "a.tif with=0.geojson measures", want: "1+1 2+0"},
	} {
		names, o := parseReading(t, s, c.of)
		o.Polygons = kept
		if got, err := readImage(t.Context(), s, s, names, o); err != nil || got.samples != c.want {
			t.Errorf("%s: got %q and the error %v, want %q", c.of, got.samples, err, c.want)
		}
	}
}

func TestChangedPolygonsAreParsedAgain(t *testing.T) {
	path, kept := filepath.Join(t.TempDir(), "a.geojson"), new(KeptPolygons)
	parse := func() *polygons.Set {
		f, err := local.Open(t.Context(), path)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		set, err := kept.Parse("p", f)
		if err != nil {
			t.Fatal(err)
		}
		return set
	}
	box := func(left float64) []byte { return []byte(tinyPolygons("", boxFeature(left, 0, 9, 1, "")).(tinyText)) }
	save(t, path, box(1))

	first := parse()
	if parse() != first {
		t.Error("the same file was parsed again")
	}
	if err := os.Rename(save(t, path+".new", box(2)), path); err != nil {
		t.Fatal(err)
	}
	if parse() == first {
		t.Error("another file of the same name and size has the old polygons")
	}
}

func TestPartnerIsRecognisedAsPolygonsOrNamesItsReader(t *testing.T) {
	const feature = `{"type": "Feature", "geometry": null`
	for _, c := range []struct{ name, content, format, fact string }{
		{name: "a.geojson", content: "{", format: GeoJSON},
		{name: "a.json", content: feature + "}", format: GeoJSON},
		{name: "a.json", content: feature + `, "stac_version": "1"}`, fact: "geometry"},
		{name: "a.json", content: `{"a": 1}`, fact: "geometry"},
		{name: "a.shp", content: "shapes", fact: "GeoJSON"},
		{name: "a.shp", content: "P5 1 1 255 1", format: "pnm"},
		{name: "a.czi", content: "ZISRAWFILE", fact: "partner.ome.tif"},
	} {
		s := &linkedFiles{files: map[string][]byte{c.name: []byte(c.content)}}

		format, err := With{File: c.name}.Recognise(s.root(c.name))

		if format != c.format || testfacts.States(err, c.fact) != (c.fact != "") {
			t.Errorf("%s with %s: got %q and the error %v", c.name, c.content, format, err)
		}
	}
}
