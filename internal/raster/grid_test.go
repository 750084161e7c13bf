package raster

import (
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/worker"
)

func TestGridOfTheJob(t *testing.T) {
	mm := [3]float64{1, 1, 1}
	checkReadings(t, tinyFiles{
		"a.tif":       tinyTIFF{samples: "1 2 3", pixel: 1},
		"right.tif":   tinyTIFF{samples: "4 5 6", pixel: 1, left: 2},
		"less.tif":    tinyTIFF{samples: "7 8", pixel: 1},
		"wide.zarr":   tinyZarr{samples: "5 6 7 | 7 8 9", step: mm, origin: []float64{0, 0, 11}},
		"far.tif":     tinyTIFF{samples: "7 8", pixel: 1, left: 100},
		"inner.tif":   tinyTIFF{samples: "9", pixel: 1, left: 1},
		"fine.tif":    tinyTIFF{samples: "1 1 2 2 3 3 / 1 1 2 2 3 3", pixel: 0.5},
		"half.tif":    tinyTIFF{samples: "0 0", pixel: 1, left: 0.5},
		"smooth.tif":  tinyTIFF{samples: "10 12 14 16 18 20 22 24 26 28 30 32 34 36 38 40 42 44", pixel: 1},
		"33.tif":      tinyTIFF{samples: "1 2 3", pixel: 1, crs: 32633},
		"34.tif":      tinyTIFF{samples: "1 2 3", pixel: 1, crs: 32634},
		"huge.tif":    tinyTIFF{samples: "1", pixel: 1, left: 3e9},
		"plain.tif":   tinyTIFF{samples: "1 2 3"},
		"short.tif":   tinyTIFF{samples: "1 / 2 / 3 / 4"},
		"a.zarr":      tinyZarr{samples: "1 2 | 3 4", step: mm, origin: []float64{0, 0, 10}, deep: true},
		"right.zarr":  tinyZarr{samples: "5 6 | 7 8", step: mm, origin: []float64{0, 0, 11}},
		"deeper.zarr": tinyZarr{samples: "5 6 | 7 8 | 9 9", step: mm, origin: []float64{0, 0, 11}},
		"series.zarr": tinySeries{{samples: "1 2"}, {samples: "3 4"}},
		"a.nii":       tinyScan{samples: "1 2"},
		"right.nii":   tinyScan{samples: "0 0", voxels: metadata.Matrix{{0: 1, 3: 1}, {1: 1}, {2: 1}}},
		"box.geojson": tinyPolygons("", boxFeature(0, 0, 2, 1, "")),
	}, []readingCase{
		{of: "a.tif with=right.tif", want: "1+_ 2+_ 3+4", notices: "right.tif grid=union"},
		{of: "a.tif with=right.tif grid=union", want: "1+_ 2+_ 3+4 _+5 _+6", notices: "255", faults: true},
		{of: "right.tif with=a.tif grid=union", want: "_+1 _+2 4+3 5+_ 6+_", notices: "255", states: "left=0"},
		{of: "a.tif with=right.tif grid=intersection", want: "3+4", states: "left=2 nodata="},
		{of: "a.tif with=inner.tif grid=union", want: "1+_ 2+9 3+_", states: "nodata="},
		{of: "a.tif with=far.tif grid=intersection", refused: "grid intersection"},
		{of: "a.tif with=far.tif grid=union max-pixels=101", refused: "grid 102×1 max-pixels=101"},
		{of: "a.tif with=huge.tif grid=union max-pixels=9000000000", refused: "grid"},
		{of: "33.tif with=34.tif grid=union", refused: "34.tif EPSG:32634"},
		{of: "plain.tif with=box.geojson grid=union", want: "1+1 2+1 3+0"},
		{of: "a.zarr with=right.zarr grid=union", want: "1+_ 2+5 _+6 | 3+_ 4+7 _+8", notices: "255", states: "layers=0"},
		{of: "a.zarr with=deeper.zarr grid=union", want: "1+_ 2+5 _+6 | 3+_ 4+7 _+8", notices: "255; deeper.zarr 1 grid"},
		{of: "series.zarr with=plain.tif grid=union", refused: "grid series=N"},

		{of: "a.tif grid=right.tif", want: "3 _ _", notices: "255", states: "left=2", faults: true},
		{of: "a.tif grid=a.tif", want: "1 2 3"},
		{of: "a.tif grid=missing.tif", refused: "grid missing.tif"},
		{of: "a.tif grid=box.geojson", refused: "grid box.geojson"},
		{of: "33.tif grid=34.tif", refused: "EPSG:32634"},
		{of: "a.tif grid=half.tif with-filter=linear", want: "2 3", notices: "with-filter=nearest"},
		{of: "a.tif grid=half.tif with-filter=area", want: "2 3", notices: "with-filter=nearest"},
		{of: "smooth.tif grid=half.tif with-filter=linear", want: "11 13"},
		{of: "a.zarr grid=right.zarr", want: "2 _ | 4 _", notices: "255"},
		{of: "a.zarr grid=deeper.zarr", want: "2 _ | 4 _", notices: "255; reslice=deeper.zarr"},
		{of: "a.nii grid=right.nii format=nii", want: "2 _", notices: "255; nodata=0"},
		{of: "a.nii grid=right.nii format=nii nodata=0", want: "2 _"},
		{of: "a.nii grid=a.nii format=nii", want: "1 2"},

		{of: "stack=t a.tif right.tif", want: "1 2 3 | _ _ 4", notices: "255; 1 a.tif; grid=union"},
		{of: "stack=t a.tif right.tif nodata=none", want: "1 2 3 | 0 0 4", notices: "a.tif nodata=none; grid=union"},
		{of: "stack=t a.tif right.tif grid=union", want: "1 2 3 _ _ | _ _ 4 5 6", notices: "255; 2 a.tif", faults: true},
		{of: "stack=t a.tif right.tif grid=intersection", want: "3 | 4", notices: "2 a.tif"},
		{of: "stack=t a.tif far.tif grid=intersection", refused: "grid intersection"},
		{of: "stack=t a.tif right.tif grid=inner.tif", want: "2 | _", notices: "255; 2 inner.tif; right.tif", faults: true},
		{of: "stack=t a.tif right.tif grid=missing.tif", refused: "missing.tif"},
		{of: "stack=t a.tif less.tif", want: "1 2 3 | 7 8 _", notices: "255; 1 a.tif"},
		{of: "stack=t a.zarr wide.zarr grid=intersection", want: "2 | 4 | 5 | 7", notices: "2 a.zarr"},
		{of: "stack=t a.tif fine.tif", want: "1 2 3 | 1 2 3", notices: "grid=/in/fine.tif"},
		{of: "stack=t a.tif fine.tif grid=union", want: "1 2 3 | 1 2 3", notices: "1 a.tif"},
		{of: "stack=t a.tif a.tif grid=union", want: "1 2 3 | 1 2 3"},
		{of: "stack=t plain.tif plain.tif grid=union", want: "1 2 3 | 1 2 3", notices: "grid"},
		{of: "stack=t plain.tif short.tif grid=union", refused: "short.tif"},
		{of: "stack=t a.zarr right.zarr grid=union", want: "1 2 _ | 3 4 _ | _ 5 6 | _ 7 8", notices: "255; 2 a.zarr"},
		{of: "stack=t a.tif right.tif grid=union project=first", want: "1 2 3 5 6", notices: "2 a.tif", states: "nodata="},
		{of: "stack=t inner.tif right.tif a.tif project=first", want: "9", notices: "2 inner.tif; 2 grid=union; right.tif"},
		{of: "stack=t a.tif right.tif grid=union project=max", want: "1 2 4 5 6", notices: "255; 2 a.tif", states: "nodata=255"},
	})
}

func TestParseGrid(t *testing.T) {
	for text, want := range map[string]string{
		"union": GridUnion, "a.tif": GridOfFile, "epsg:3035, 30.0m": "EPSG:3035,30m", "EPSG:4326,1e-3": "EPSG:4326,0.001",
		"": "", "EPSG:3035": "", "EPSG:3035,0m": "", "EPSG:3035,-1m": "", "EPSG:3035,1e999m": "", "EPSG:3035,30ft": "",
	} {
		got, err := ParseGrid(text)
		if got != want || (option.Blamed(err) == "grid") != (want == "") {
			t.Errorf("%q: got %q and the error %v, want %q", text, got, err, want)
		}
	}
}

func TestGridOfACRSNeedsGDAL(t *testing.T) {
	for _, c := range []struct{ grid, reslice, reader, blamed string }{
		{grid: GridUnion},
		{reslice: "RAS"},
		{grid: GridUnion, reslice: "RAS", blamed: "reslice"},
		{grid: "EPSG:3035,30m", reader: "gdal"},
		{grid: "EPSG:3035,30m", reader: "bioio", blamed: "grid"},
	} {
		o := Options{Reader: &worker.Reader{Name: c.reader}, PartnerOptions: PartnerOptions{Grid: c.grid, Reslice: c.reslice}}
		if err := o.CheckGrid(); option.Blamed(err) != c.blamed {
			t.Errorf("%+v: got the error %v", c, err)
		}
	}
}

func TestWarpsGetTheFilterAndTheNodataOfTheJob(t *testing.T) {
	o := Options{PartnerOptions: PartnerOptions{Grid: "EPSG:3035,30m", WithFilter: "area", WarpError: 0.5}}
	o.Nodata = "7"

	if w := o.lattice(); w.Filter != "area" || w.MaxError != 0.5 || w.Nodata != "7" {
		t.Errorf("got %+v", w)
	}
}
