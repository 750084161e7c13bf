package raster

import (
	"image"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/view"
)

func TestPartnersMeetTheRightPixels(t *testing.T) {
	const axes, zero = "axes of partners", "labels and masks with an origin of 0"
	mm := [3]float64{1, 1, 1}
	at := func(samples string, z, x float64) tinyZarr {
		return tinyZarr{samples: samples, step: mm, origin: []float64{z, 0, x}}
	}
	checkReadings(t, tinyFiles{
		"a.tif":        tinyTIFF{samples: "1 2"},
		"text.tif":     tinyText("text"),
		"z.zarr":       tinyZarr{samples: "1 2 | 3 4"},
		"t.zarr":       tinyZarr{samples: "1 2 | 3 4", times: 2},
		"tz.zarr":      tinyZarr{samples: "1 2 | 3 4 | 5 6 | 7 8", times: 2},
		"tz.ome.tif":   tinyTIFF{samples: "1 2 | 3 4 | 5 6 | 7 8", places: along(2, 1, 2).Places},
		"z.npy":        tinyArray("2, 1, 2", 5, 6, 7, 8),
		"tz.npy":       tinyArray("2, 2, 1, 2", 8, 7, 6, 5, 4, 3, 2, 1),
		"plane.npy":    tinyArray("1, 2", 5, 6),
		"a.zarr":       at("1 2 | 3 4", 0, 10),
		"right.zarr":   at("5 6 | 7 8", 0, 11),
		"above.zarr":   at("5 6 | 7 8", 1, 10),
		"slice.zarr":   at("5 6", 1, 10),
		"zero.zarr":    at("5 6 | 7 8", 0, 0),
		"wide.zarr":    at("5 6 7 | 7 8 9", 0, 0),
		"near.zarr":    at("1 2 | 3 4", 0, 1),
		"series.zarr":  tinySeries{at("1 2", 0, 10), at("3 4", 0, 20)},
		"other.zarr":   tinySeries{at("5 6", 0, 10), at("7 8", 0, 20)},
		"volumes.zarr": tinySeries{at("1 2 | 3 4", 0, 10), at("5 6 | 7 8", 0, 20)},
		"deep.zarr":    tinyZarr{samples: "5 6 | 7 8", deep: true},
		"west.tif":     tinyTIFF{samples: "1 2", pixel: 1},
		"east.tif":     tinyTIFF{samples: "3 4", pixel: 1, left: 1},
		"wide.tif":     tinyTIFF{samples: "5 5 6 6 / 5 5 6 6"},
		"a.raw":        tinyText("\x03\x04"),
		"a.nii":        tinyScan{samples: "1 2", unoriented: true},
		"first.zarr":   at("5 6", 0, 10),
	}, []readingCase{
		{of: "a.tif with=text.tif", refused: "p1 text.tif"},
		{of: "a.tif one-plane with=text.tif", refused: "p1 text.tif"},
		{of: "a.tif one-plane with=a.tif with=missing.tif", refused: "p2 missing.tif"},
		{of: "a.tif one-plane with=a.tif with=plane.npy", want: "1+1+5 2+2+6", faults: true},

		// An array gets its axes from the user, or those of INPUT if it has labels.
		{of: "z.npy axes=zyx with=z.npy", want: "5+5 6+6 | 7+7 8+8"},
		{of: "z.npy axes=zyx with=plane.npy", want: "5+5 6+6 | 7+5 8+6"},
		{of: "z.zarr measures with=z.npy", want: "1+5 2+6 | 3+7 4+8", faults: true},
		{of: "t.zarr measures with=z.npy", want: "1+5 2+6 | 3+7 4+8"},
		{of: "tz.zarr measures with=tz.npy", want: "1+8 2+7 | 3+6 4+5 | 5+4 6+3 | 7+2 8+1"},
		{of: "z.zarr measures with=plane.npy", want: "1+5 2+6 | 3+5 4+6"},
		{of: "tz.npy axes=ztyx with=z.zarr", want: "8+1 7+2 | 4+3 3+4 | 6+1 5+2 | 2+3 1+4", faults: true},
		{of: "tz.npy axes=tzyx with=z.zarr", want: "8+1 7+2 | 6+3 5+4 | 4+1 3+2 | 2+3 1+4"},
		{of: "tz.npy axes=ztyx with=tz.ome.tif", want: "8+1 7+2 | 4+3 3+4 | 6+5 5+6 | 2+7 1+8", corrections: axes},
		{of: "tz.npy axes=tzyx with=tz.ome.tif", want: "8+1 7+2 | 6+3 5+4 | 4+5 3+6 | 2+7 1+8"},
		{of: "tz.ome.tif axes=ztyx with=tz.ome.tif", want: "1+1 2+2 | 3+3 4+4 | 5+5 6+6 | 7+7 8+8"},

		// Only labels and masks go by their origins.
		{of: "a.zarr with=right.zarr", want: "1+5 2+6 | 3+7 4+8", notices: "right.zarr grid=union"},
		{of: "a.zarr with=right.zarr measures", want: "1+_ 2+5 | 3+_ 4+7", notices: "right.zarr grid=union", faults: true},
		{of: "a.zarr with=right.zarr measures pixel-size=2mm", want: "1+5 2+6 | 3+7 4+8", notices: "right.zarr"},
		{of: "a.zarr with=above.zarr measures", want: "1+0 2+0 | 3+5 4+6", notices: "above.zarr 1"},
		{of: "a.zarr with=above.zarr measures pixel-size=1,1,2mm", want: "1+5 2+6 | 3+7 4+8"},
		{of: "a.zarr with=slice.zarr measures", want: "1+5 2+6 | 3+5 4+6", notices: "slice.zarr"},
		{of: "a.zarr with=slice.zarr", want: "1+5 2+6 | 3+5 4+6"},
		{of: "a.zarr with=zero.zarr measures", want: "1+5 2+6 | 3+7 4+8", notices: "zero.zarr", corrections: zero},
		{of: "zero.zarr with=zero.zarr measures", want: "5+5 6+6 | 7+7 8+8"},
		{of: "near.zarr with=wide.zarr measures", want: "1+6 2+7 | 3+8 4+9", notices: "wide.zarr grid=union"},
		{of: "near.zarr with=zero.zarr grid=intersection", want: "1+6 | 3+8"},

		{of: "z.zarr with=deep.zarr", want: "1+5 2+6 | 3+7 4+8", states: "layers=1", faults: true},
		{of: "deep.zarr with=z.zarr", want: "5+1 6+2 | 7+3 8+4", states: "layers=1", faults: true},
		{of: "a.raw with=a.raw with=a.tif geometry=2x1x1", want: "3+3+1 4+4+2"},
		{of: "a.nii with=a.tif reader=dicom", want: "1+1 2+2"},

		// Each file of a partner is aligned by itself, unless the files are its bands.
		{of: "z.zarr with-z=a.tif,wide.tif", want: "1+1 2+2 | 3+5 4+6"},
		{of: "z.zarr with-z=a.tif,z.zarr", refused: "z.zarr"},
		{of: "z.zarr with-c=a.tif,wide.tif", refused: "wide.tif"},
		{of: "z.zarr project=max with-z=a.tif,a.tif", refused: "project"},
		{of: "west.tif grid=union with-c=west.tif,east.tif", want: "1+1,_ 2+2,3 _+_,4", notices: "255; files nan"},

		{of: "volumes.zarr measures with=a.zarr", want: "1+1 2+2 | 3+3 4+4 | 5+1 6+2 | 7+3 8+4"},
		{of: "series.zarr with=other.zarr", want: "1+5 2+6 | 3+7 4+8"},
		{of: "series.zarr series=1 with=other.zarr", want: "3+7 4+8"},
		{of: "series.zarr series=1 with=a.tif", want: "3+1 4+2"},
		{of: "series.zarr measures with=first.zarr", want: "1+5 2+6 | 3+5 4+6"},
	})
}

func TestPartnersThatMaySurpriseGetANotice(t *testing.T) {
	dated := func(date string, pixel float64) tinyFile {
		return tinyTIFF{samples: "1 2", pixel: pixel, items: [][2]string{{"DATE", date}}}
	}
	checkReadings(t, tinyFiles{
		"a.tif":       tinyTIFF{samples: "1 2"},
		"no1.tif":     tinyTIFF{samples: "1 2", nodata: "1"},
		"double.tif":  tinyTIFF{samples: "1 2", bands: []metadata.GDALBand{{Scale: 2}}},
		"ab.tif":      tinyTIFF{samples: "1,2", bands: bandsNamed("A", "B")},
		"ba.tif":      tinyTIFF{samples: "3,4", bands: bandsNamed("B", "A")},
		"cd.tif":      tinyTIFF{samples: "5,6", bands: bandsNamed("C", "D")},
		"cda.tif":     tinyTIFF{samples: "5,6,7", bands: bandsNamed("C", "D", "A")},
		"b.tif":       tinyTIFF{samples: "8", bands: bandsNamed("B")},
		"june.tif":    dated("June", 1),
		"july.tif":    dated("July", 1),
		"box.geojson": tinyPolygons("", boxFeature(0, 0, 1, 1, "")),
	}, []readingCase{
		{of: "a.tif nodata=2 with=a.tif", want: "1+1 _+2", notices: "with-nodata=p1=2"},
		{of: "a.tif nodata=2 with=a.tif with-nodata=1", want: "1+_ _+2"},
		{of: "a.tif nodata=2 with=no1.tif", want: "1+_ _+2"},
		{of: "a.tif nodata=2 with=a.tif measures", want: "1+1 _+2"},
		{of: "a.tif nodata=2 with=box.geojson", want: "1+1 _+0"},

		{of: "double.tif unscale with=double.tif", want: "2+2 4+4"},
		{of: "double.tif unscale with=a.tif", want: "2+1 4+2", notices: "a.tif unscale"},
		{of: "a.tif unscale with=double.tif", want: "1+2 2+4", notices: "double.tif unscale"},
		{of: "double.tif unscale with=double.tif flags", want: "2+1 4+2"},
		{of: "double.tif unscale with=a.tif measures", want: "2+1 4+2"},
		{of: "double.tif unscale with=box.geojson", want: "2+1 4+0"},

		{of: "ab.tif with=ab.tif", want: "1,2+1,2"},
		{of: "ab.tif with=cd.tif", want: "1,2+5,6"},
		{of: "ab.tif with=b.tif", want: "1,2+8"},
		{of: "ab.tif with=ba.tif", want: "1,2+3,4", notices: `ba.tif "A" 2 1`},
		{of: "cda.tif with=ab.tif", want: "5,6,7+1,2", notices: `ab.tif "A" 1 3`},

		{of: "june.tif with=july.tif formula", want: "1+1 2+2", notices: "july.tif DATE"},
		{of: "june.tif with=june.tif formula", want: "1+1 2+2"},
		{of: "june.tif with=july.tif", want: "1+1 2+2"},
		{of: "june.tif with=july.tif formula flags", want: "1+1 2+2"},
		{of: "june.tif with=july.tif formula strip", want: "1+1 2+2"},
	})
}

// The planes of a stack may lie on different grids, which must not get each other's view of a
// partner.
func TestPartnerOfAllPlanesIsAlignedWithEachGrid(t *testing.T) {
	const utm = `"crs": {"properties": {"name": "EPSG:32633"}},`
	s := tinyFiles{
		"a.tif":     tinyTIFF{samples: "0 1 0 / 0 0 0", pixel: 1, crs: 32633},
		"a.geojson": tinyPolygons(utm, boxFeature(1, -1, 2, 0, "")),
	}.store(t)
	for _, file := range []string{"a.tif", "a.geojson"} {
		names, o := parseReading(t, s, "a.tif with="+file)
		r := opened(t)(openImage(t.Context(), s, s, names, o))
		onGrid := func(grid view.Grid) (string, error) {
			aligned, err := r.partners[0].view(0, 2, grid)
			if err != nil {
				return "", err
			}
			return rowsText(&Reader{source: aligned})
		}

		for want, area := range map[string]image.Rectangle{
			"0 1": image.Rect(0, 0, 2, 1), "0 1 0": image.Rect(0, 0, 3, 1),
			"0 1 / 0 0": image.Rect(0, 0, 2, 2), "1 0": image.Rect(1, 0, 3, 1),
		} {
			if got, err := onGrid(r.grid().Window(area)); err != nil || got != want {
				t.Errorf("%s in %v: got %q and the error %v, want %q", file, area, got, err, want)
			}
		}
		otherZone := r.grid()
		otherZone.Image.CRS = "EPSG:32634"
		if got, err := onGrid(otherZone); err == nil {
			t.Errorf("%s in another CRS: got %q", file, got)
		}
	}
}

func TestChunksGrowToCoverThoseOfAPartner(t *testing.T) {
	own, in := chunkrows.Grid{Width: 10, Height: 10}, Info{Image: metadata.Image{Width: 100, Height: 100}}
	for _, c := range []struct {
		partner, want chunkrows.Grid
		most          int64
	}{
		{chunkrows.Grid{Width: 40, Height: 25}, chunkrows.Grid{Width: 40, Height: 10}, 1 << 20},
		{chunkrows.Grid{Width: 125, Height: 20}, chunkrows.Grid{Width: 100, Height: 20}, 1 << 20},
		{chunkrows.Grid{Width: 40, Height: 40}, chunkrows.Grid{Width: 40, Height: 20}, 800},
		{chunkrows.Grid{Width: 40, Height: 40}, chunkrows.Grid{Width: 20, Height: 10}, 200},
		{chunkrows.Grid{Width: 40, Height: 40, Left: 1}, own, 1 << 20},
		{chunkrows.Grid{Width: 40, Height: 40, Top: 1}, own, 1 << 20},
	} {
		if got := covering(own, c.partner, in, c.most); got != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
