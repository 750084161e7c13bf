package raster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"halorun/internal/metadata"
	"halorun/internal/storage"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels/dtype"
)

func opaquePalette(colours ...[3]byte) (p metadata.Palette) {
	for _, c := range colours {
		p = append(p, metadata.Opaque(c))
	}
	return p
}

// Each refused file differs from the first one in a single way, and is the last of its list.
func TestFilesThatDifferAreNotStacked(t *testing.T) {
	checkReadings(t, tinyFiles{
		"a.tif":       tinyTIFF{samples: "1 2"},
		"tall.tif":    tinyTIFF{samples: "1 2 / 3 4"},
		"signed.tif":  tinyTIFF{samples: "1 2", kind: dtype.Int8},
		"two.tif":     tinyTIFF{samples: "1,2 3,4"},
		"alpha.tif":   tinyTIFF{samples: "1,2 3,4", alpha: true},
		"palette.tif": tinyTIFF{samples: "1 0", palette: opaquePalette([3]byte{1, 2, 3}, [3]byte{4, 5, 6})},
		"bit.pbm":     tinyText("P4 2 1 \x80"),
		"upright.png": tinyText(turnedPNG(2, 1, 1)),
		"turned.png":  tinyText(turnedPNG(2, 1, 3)),
		"text.tif":    tinyText("text"),
		"map.tif":     tinyTIFF{samples: "1 2", pixel: 1, crs: 32633},
		"zone.tif":    tinyTIFF{samples: "1 2", pixel: 1, crs: 32634},
		"z.zarr":      tinyZarr{samples: "1 2 | 3 4"},
		"t.zarr":      tinyZarr{samples: "1 2 | 3 4", times: 2},
		"deep.zarr":   tinyZarr{samples: "1 2 | 3 4 | 5 6"},
		"series.zarr": tinySeries{{samples: "1 2"}, {samples: "3 4"}},
		"pair.zarr":   tinySeries{{samples: "1 2 | 3 4"}, {samples: "5 6 | 7 8"}},
	}, []readingCase{
		{of: "stack=z a.tif a.tif tall.tif", refused: "tall.tif 2×2 a.tif 2×1"},
		{of: "stack=z a.tif a.tif signed.tif", refused: "signed.tif int8"},
		{of: "stack=z a.tif a.tif two.tif", refused: "two.tif"},
		{of: "stack=z a.tif a.tif palette.tif", refused: "palette.tif"},
		{of: "stack=z a.tif a.tif bit.pbm", refused: "bit.pbm"},
		{of: "stack=z two.tif two.tif alpha.tif", refused: "alpha.tif"},
		{of: "stack=z upright.png upright.png turned.png", refused: "turned.png 3"},
		{of: "stack=z a.tif a.tif text.tif", refused: "text.tif"},
		{of: "stack=z text.tif a.tif", refused: "text.tif"},
		{of: "stack=z a.tif a.tif missing.tif", refused: "missing.tif"},
		{of: "stack=z map.tif map.tif a.tif", refused: "a.tif map.tif gdalwarp"},
		{of: "stack=z map.tif map.tif zone.tif", refused: "zone.tif EPSG:32634"},
		{of: "stack=z grid=union turned.png turned.png", refused: "grid turned.png 3"},
		{of: "stack=z a.tif two.tif two.tif two.tif two.tif two.tif two.tif two.tif two.tif two.tif", refused: "two.tif 3"},
		{of: "stack=z z.zarr z.zarr", refused: "z.zarr 2"},
		{of: "stack=t t.zarr t.zarr", refused: "t.zarr 2"},
		{of: "stack=t z.zarr z.zarr deep.zarr", refused: "deep.zarr 3"},
		{of: "stack=c z.zarr z.zarr t.zarr", refused: "t.zarr"},
		{of: "stack=t pair.zarr pair.zarr", refused: "pair.zarr 2 series"},
		{of: "stack=t z.zarr z.zarr pair.zarr", refused: "pair.zarr 2 series"},

		{of: "stack=t z.zarr z.zarr", want: "1 2 | 3 4 | 1 2 | 3 4", faults: true},
		{of: "stack=t series=1 pair.zarr z.zarr", refused: "z.zarr series"},
		{of: "stack=t series=1 pair.zarr pair.zarr", want: "5 6 | 7 8 | 5 6 | 7 8"},
		{of: "stack=c series.zarr", want: "1,3 2,4", faults: true},
	})
}

func TestStackedScansMustShareTheirVoxels(t *testing.T) {
	const one, two = "1 2 / 3 4", "1 2 / 3 4 | 5 6 / 7 8"
	checkReadings(t, tinyFiles{
		"a.nii":       tinyScan{samples: two},
		"right.nii":   tinyScan{samples: two, voxels: voxelsAt(1, 0, 0)},
		"above.nii":   tinyScan{samples: two, voxels: voxelsAt(0, 0, 1)},
		"thick.nii":   tinyScan{samples: two, voxels: metadata.Matrix{{0: 1}, {1: 1}, {2: 2, 3: 0.5}}},
		"flipped.nii": tinyScan{samples: two, voxels: metadata.Matrix{{0: -1, 3: 1}, {1: 1}, {2: 1}}},
		"inverse.nii": tinyScan{samples: two, voxels: metadata.Matrix{{0: 1}, {1: 1}, {2: -1, 3: 1}}},
		"oblique.nii": tinyScan{samples: two, voxels: metadata.Matrix{{0: 0.8, 1: -0.6}, {0: 0.6, 1: 0.8}, {2: 1}}},
		"z0.nii":      tinyScan{samples: one},
		"z2.nii":      tinyScan{samples: one, voxels: voxelsAt(0, 0, 2)},
		"z0.nii.gz":   gzippedScan{samples: one},
		"z5.nii":      tinyScan{samples: one, voxels: voxelsAt(0, 0, 5)},
	}, []readingCase{
		{of: "stack=t a.nii a.nii", want: two + " | " + two, faults: true},
		{of: "stack=t a.nii a.nii right.nii", refused: "right.nii a.nii"},
		{of: "stack=t a.nii a.nii above.nii", refused: "above.nii a.nii"},
		{of: "stack=t a.nii a.nii thick.nii", refused: "thick.nii a.nii"},
		{of: "stack=t a.nii a.nii flipped.nii", refused: "flipped.nii a.nii"},
		{of: "stack=t a.nii a.nii inverse.nii", refused: "inverse.nii a.nii"},
		{of: "stack=t a.nii a.nii oblique.nii", refused: "oblique.nii a.nii"},
		{of: "stack=c z0.nii z2.nii", refused: "z2.nii z0.nii"},
		{of: "stack=c z0.nii z0.nii.gz", want: "1,1 2,2 / 3,3 4,4", states: "names=[z0,z0]"},
		{of: "stack=z z2.nii z0.nii", refused: "z0.nii z2.nii"},
		{of: "stack=z z0.nii z2.nii", want: one + " | " + one, corrections: "z step of files", states: "z=[2,0]"},
		{of: "stack=z z0.nii z2.nii z5.nii", want: one + " | " + one + " | " + one, notices: "pixel-size"},
		{of: "stack=z z0.nii z2.nii z5.nii pixel-size=1,1,3mm", want: one + " | " + one + " | " + one, states: "z=[3,0]"},
		{of: "stack=z z0.nii z2.nii z5.nii project=max", want: one},
	})
}

func TestStackedFilesAreMatchedWithTheFirst(t *testing.T) {
	const byNames, scales, items = "bands of a stack by their names", "scales of a stack", "items of files as bands"
	measured := func(scale, offset float64, unit string) tinyFile {
		return tinyTIFF{samples: "1 2", bands: []metadata.GDALBand{{Scale: scale, Offset: offset, Unit: unit}}}
	}
	ownNodata := func(first, second int) tinyFile {
		const band = "<VRTRasterBand><NoDataValue>%d</NoDataValue></VRTRasterBand>"
		return tinyText(fmt.Sprintf(`<VRTDataset rasterXSize="1" rasterYSize="1">`+band+band+"</VRTDataset>", first, second))
	}
	twoChannels := metadata.Places{{}, {C: 1}}
	zFirst, tFirst := metadata.Places{{}, {Z: 1}, {T: 1}, {Z: 1, T: 1}}, metadata.Places{{}, {T: 1}, {Z: 1}, {Z: 1, T: 1}}
	checkReadings(t, tinyFiles{
		"a.tif":       tinyTIFF{samples: "1 2"},
		"ab.tif":      tinyTIFF{samples: "1,2", bands: bandsNamed("A", "B")},
		"ba.tif":      tinyTIFF{samples: "4,3", bands: bandsNamed("B", "A")},
		"bc.tif":      tinyTIFF{samples: "5,6", bands: bandsNamed("B", "C")},
		"aa.tif":      tinyTIFF{samples: "7,8", bands: bandsNamed("A", "A")},
		"unnamed.tif": tinyTIFF{samples: "9,10"},
		"ab.ome.tif":  tinyTIFF{samples: "11 | 12", places: twoChannels, channels: []string{"A", "B"}},
		"ba.ome.tif":  tinyTIFF{samples: "14 | 13", places: twoChannels, channels: []string{"B", "A"}},
		"zt.ome.tif":  tinyTIFF{samples: "1 | 2 | 3 | 4", places: zFirst},
		"tz.ome.tif":  tinyTIFF{samples: "5 | 7 | 6 | 8", places: tFirst},
		"kelvin.tif":  measured(2, 0, "K"),
		"celsius.tif": measured(2, 0, "C"),
		"double.tif":  measured(2, 0, ""),
		"triple.tif":  measured(3, 0, ""),
		"shifted.tif": measured(2, 1, ""),
		"no1.tif":     tinyTIFF{samples: "1 2", nodata: "1"},
		"no2.tif":     tinyTIFF{samples: "1 2", nodata: "2"},
		"masked.tif":  tinyTIFF{samples: "1,0 2,255", masked: true},
		"10.vrt":      ownNodata(1, 0),
		"01.vrt":      ownNodata(0, 1),
		"1000.pgm":    tinyText("P5 1 1 1000 \x00\x01"),
		"4000.pgm":    tinyText("P5 1 1 4000 \x00\x02"),
		"65535.pgm":   tinyText("P5 1 1 65535 \x00\x03"),
		"dark.tif":    tinyTIFF{samples: "0", palette: opaquePalette([3]byte{1, 2, 9})},
		"light.tif":   tinyTIFF{samples: "0", palette: opaquePalette([3]byte{4, 5, 6})},
		"thin.zarr":   tinyZarr{samples: "1 | 2", step: [3]float64{1, 1, 1}},
		"thick.zarr":  tinyZarr{samples: "3 | 4", step: [3]float64{2, 1, 1}},
		"june.tif":    tinyTIFF{samples: "1 2", items: [][2]string{{"DATE", "June"}}},
		"july.tif":    tinyTIFF{samples: "3 4", items: [][2]string{{"DATE", "July"}}},
		"paged.nii":   tinyScan{samples: "1 | 2", components: 2},
	}, []readingCase{
		{of: "stack=c paged.nii paged.nii", want: "1,2 | 1,2", faults: true},
		{of: "stack=t ab.tif ab.tif ba.tif", want: "1,2 | 1,2 | 3,4", corrections: byNames},
		{of: "stack=t ab.tif bc.tif", want: "1,2 | 5,6", notices: "bc.tif ab.tif"},
		{of: "stack=t aa.tif ab.tif", want: "7,8 | 1,2", notices: "ab.tif aa.tif"},
		{of: "stack=t unnamed.tif ba.tif", want: "9,10 | 4,3"},
		{of: "stack=t ba.tif unnamed.tif", want: "4,3 | 9,10"},
		{of: "stack=c ab.tif ba.tif", want: "1,2 | 4,3"},
		{of: "stack=t ab.ome.tif ba.ome.tif", want: "11,12 | 13,14", corrections: byNames},
		{of: "stack=t ab.tif ba.ome.tif", want: "1,2 | 13,14", corrections: byNames},
		{of: "stack=t ab.ome.tif ba.tif", want: "11,12 | 3,4", corrections: byNames},
		{of: "stack=c ab.ome.tif ba.ome.tif", want: "11,12 | 14,13"},
		{of: "stack=c zt.ome.tif tz.ome.tif", want: "1,5 | 2,6 | 3,7 | 4,8"},
		{of: "stack=t thin.zarr thick.zarr", want: "1 | 2 | 3 | 4", notices: "thick.zarr thin.zarr"},

		{of: "stack=t kelvin.tif double.tif", want: "1 2 | 1 2", states: "scales=[2] units=[K]"},
		{of: "stack=t double.tif kelvin.tif", want: "1 2 | 1 2", states: "scales=[2]"},
		{of: "stack=t kelvin.tif celsius.tif", want: "1 2 | 1 2", notices: "celsius.tif K C", corrections: scales, states: "units=[]"},
		{of: "stack=t double.tif triple.tif", want: "1 2 | 1 2", notices: "triple.tif unscale", corrections: scales, states: "scales=[0]"},
		{of: "stack=t double.tif shifted.tif", want: "1 2 | 1 2", notices: "shifted.tif unscale", corrections: scales},
		{of: "stack=c double.tif triple.tif", want: "1,1 2,2", states: "scales=[2,3]"},
		{of: "stack=t unscale double.tif shifted.tif", want: "2 4 | 3 5"},
		{of: "stack=t unscale a.tif triple.tif", want: "1 2 | 3 6", notices: "a.tif unscale", states: "type=float32 forms=1"},

		{of: "stack=t no1.tif no1.tif", want: "_ 2 | _ 2", states: "nodata=1"},
		{of: "stack=t no1.tif no1.tif no2.tif", want: "_ 2 | _ 2 | 1 _", notices: "255", states: "nodata=255 forms=1"},
		{of: "stack=t nodata=2 no1.tif no2.tif", want: "1 _ | 1 _", notices: "1 nodata", states: "nodata=2"},
		{of: "stack=t bands=1 01.vrt 10.vrt", want: "_ | _", notices: "255", states: "nodata=255 forms=1"},
		{of: "stack=t a.tif masked.tif", want: "1 2 | _ 2", notices: "255 254; 255", states: "nodata=255"},
		{of: "stack=c no2.tif masked.tif", want: "1,_ _,2", notices: "255"},

		// A file that is a band is compared with the first file of that band.
		{of: "stack=tc double.tif triple.tif double.tif triple.tif", want: "1,1 2,2 | 1,1 2,2", states: "scales=[2,3] names=[A,B]"},
		{
			of: "stack=tc double.tif triple.tif double.tif double.tif", want: "1,1 2,2 | 1,1 2,2",
			notices: "triple.tif double.tif unscale", corrections: scales, states: "scales=[0,0]",
		},
		{of: "stack=tc no1.tif no1.tif no1.tif no2.tif", want: "_,_ 2,2 | _,1 2,_", notices: "255"},

		{of: "stack=t 1000.pgm 1000.pgm", want: "1 | 1", states: "white=1000"},
		{of: "stack=t 1000.pgm 4000.pgm", want: "1 | 2", notices: "white", states: "white=4000"},
		{of: "stack=t 1000.pgm 65535.pgm", want: "1 | 3", notices: "white", states: "white=0"},
		{of: "stack=t project=max dark.tif dark.tif", want: "0", states: "palette=true"},
		{of: "stack=t project=max dark.tif light.tif", want: "4,5,9", notices: "palette; palette"},
		{of: "stack=t dark.tif light.tif", want: "0 | 0", states: "forms=2"},

		{of: "stack=c june.tif june.tif", want: "1,1 2,2", corrections: items},
		{of: "stack=c a.tif july.tif", want: "1,3 2,4", corrections: items},
	})
}

// A file may be replaced after the list was checked, or after another process has surveyed it.
func TestReplacedFileOfAListIsNoticed(t *testing.T) {
	first := tinyZarr{samples: "1 2 | 3 4", deep: true}
	for name, c := range map[string]struct {
		replaced tinyZarr
		isChange bool // the error is storage.ErrChanged
	}{
		"planes": {tinyZarr{samples: "1 2 | 3 4 | 5 6", deep: true}, true},
		"width":  {tinyZarr{samples: "1 2 3 | 4 5 6", deep: true}, false},
		"type":   {tinyZarr{samples: "1 2 | 3 4", deep: true, kind: dtype.Int16}, false},
	} {
		s := tinyFiles{"a.zarr": first, "b.zarr": first}.store(t)
		names, o := parseReading(t, s, "stack=t a.zarr b.zarr")
		r := opened(t)(openImage(t.Context(), s, s, names, o))
		replaceTiny(t, s, "b.zarr", c.replaced)

		_, err := r.Stack().Plane(2)

		if !errors.As(err, new(*InputError)) || errors.Is(err, storage.ErrChanged) != c.isChange {
			t.Errorf("with other %s: got the error %v", name, err)
		}
	}
}

func TestFileOfAListWithOtherChunksIsNoticed(t *testing.T) {
	deep := tinyZarr{samples: "1 2 | 3 4", deep: true}
	s := tinyFiles{"a.zarr": deep, "b.zarr": deep, "c.zarr": deep}.store(t)
	names, o := parseReading(t, s, "stack=t a.zarr b.zarr c.zarr")
	r := opened(t)(openImage(t.Context(), s, s, names, o))
	replaceTiny(t, s, "c.zarr", tinyZarr{samples: deep.samples})

	if err := r.Stack().eachRow(func([]byte) {}); !errors.Is(err, storage.ErrChanged) {
		t.Errorf("got the error %v", err)
	}
}

func TestFileOfAListIsOpenedAgainAfterAnError(t *testing.T) {
	b := tinyTIFF{samples: "2"}
	s := tinyFiles{"a.tif": tinyTIFF{samples: "1"}, "b.tif": b}.store(t)
	names, o := parseReading(t, s, "stack=z a.tif b.tif")
	r := opened(t)(openImage(t.Context(), s, s, names, o))

	delete(s.files, "/in/b.tif")
	if _, err := planesText(r); !testfacts.States(err, "b.tif") {
		t.Errorf("without the file: got the error %v", err)
	}
	replaceTiny(t, s, "b.tif", b)
	if got, err := planesText(r); err != nil || got != "1 | 2" {
		t.Errorf("got %q and the error %v", got, err)
	}
}

func replaceTiny(t *testing.T, s *linkedFiles, name string, by tinyFile) {
	for name, content := range (tinyFiles{name: by}).store(t).files {
		s.files[name] = content
	}
}

func TestCancelledListIsNotTakenForChecked(t *testing.T) {
	s := tinyFiles{"a.tif": tinyTIFF{samples: "1"}}.store(t)
	names, o := parseReading(t, s, "stack=z a.tif a.tif")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	if _, err := ListFiles(ctx, FilesAlong("z", names), nil, o); !errors.Is(err, context.Canceled) {
		t.Errorf("got the error %v", err)
	}
}

// The process that opens an unchecked list must refuse what ListFiles refuses.
func TestUncheckedListIsCheckedWhenItIsOpened(t *testing.T) {
	s := tinyFiles{"a.tif": tinyTIFF{samples: "1 2"}, "wide.tif": tinyTIFF{samples: "1 2 3"}}.store(t)
	for words, fits := range map[string]bool{"stack=z a.tif a.tif": true, "stack=z a.tif wide.tif": false} {
		names, o := parseReading(t, s, words)
		list, err := FilesAlong("z", names).Unchecked(o)
		if err != nil {
			t.Fatal(err)
		}
		s.files[ListName] = list

		if _, _, err := s.read(ListName, o); (err == nil) != fits {
			t.Errorf("%s: got the error %v", words, err)
		}
		if _, err := Arrange(s.root(ListName), o); (err == nil) != fits {
			t.Errorf("%s: Arrange returns the error %v", words, err)
		}
		if _, _, err := s.read(names[0], o); err == nil {
			t.Errorf("%s: a single file is accepted for the list", words)
		}
	}
}

// Whoever may put an image into a folder must not get the content of other files with it.
func TestOnlyTheNameOfAListedFileAllowsLinks(t *testing.T) {
	const mosaic = tinyText(`<VRTDataset rasterXSize="1" rasterYSize="1"><VRTRasterBand><SimpleSource>` +
		`<SourceFilename>/in/private.pgm</SourceFilename></SimpleSource></VRTRasterBand></VRTDataset>`)
	files := tinyFiles{"private.pgm": tinyText("P5 1 1 255 \x07"), "a.vrt": mosaic, "a.png": mosaic, "a.zarr": mosaic, "a.jp2": mosaic}
	checkReadings(t, files, []readingCase{
		{of: "stack=z a.vrt a.vrt", want: "7 | 7", faults: true},
		{of: "stack=z a.vrt a.png", refused: "a.png VRT"},
		{of: "stack=z a.vrt a.zarr", refused: "a.zarr VRT"},
		{of: "stack=z a.vrt a.jp2", refused: "a.jp2 VRT"},
	})

	s := files.store(t)
	for name, want := range map[string][]string{
		"/in/a.vrt":   {"/in/a.vrt", "/in/private.pgm"},
		"/in/a.png":   {"/in/a.png"},
		"/in/a.jp2":   {"/in/a.jp2", "/in/a.jp2" + Named("jpeg2000").Reads.Refers.Sidecar},
		"/in/not.vrt": nil,
	} {
		s.files[ListName], _ = FilesAlong("z", []string{name}).Unchecked(Options{})

		scope, err := ScopeOf(s.root(ListName))

		if want == nil && err == nil {
			t.Errorf("%s is missing, but has the scope %+v", name, scope)
		}
		if want != nil && (err != nil || !slices.Equal(scope.Names, want)) {
			t.Errorf("%s: got the scope %+v and the error %v, want %q", name, scope, err, want)
		}
	}
}

func TestLabelsOfFilesAreDatesIfAllAre(t *testing.T) {
	for label, want := range map[string]string{
		"202406":                    "2024-06-01T00:00:00Z",
		"2024163":                   "2024-06-11T00:00:00Z",
		"2024-06-11T10:20":          "2024-06-11T10:20:00Z",
		"2024-06-11T10:20:30+02:00": "2024-06-11T08:20:30Z",
		"20241311":                  "",
		"00000611":                  "",
		"day 20240611":              "",
	} {
		dates, got := FileAxis{Name: "t", Labels: []string{"20200101", label}}.dates(), ""
		if dates != nil {
			got = time.Unix(int64(dates.Values[1]), 0).UTC().Format(time.RFC3339)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", label, got, want)
		}
	}
}
