package raster

import (
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/kernels/dtype"
)

func TestParseReslice(t *testing.T) {
	for text, want := range map[string]string{
		"ras": "RAS", "LPI,2mm": "LPI,2,2,2mm", "SAR, 1,2,3mm": "SAR,1,2,3mm", "t1.nii": GridOfFile, "abc": GridOfFile,
		"": "", "1mm": "", "RAA": "", "RSS": "", "ASS": "", "RAS,1,2mm": "", "RAS,0mm": "", "RAS,1": "",
	} {
		got, err := ParseReslice(text)
		if got != want || (option.Blamed(err) == "reslice") != (want == "") {
			t.Errorf("%q: got %q and the error %v, want %q", text, got, err, want)
		}
	}
}

func TestReslicedVolumes(t *testing.T) {
	const cube, disguised = "1 2 / 3 4 | 5 6 / 7 8", "labels with a scale, -1 or a mask"
	const ramp = "1.5 2.5 | 3.5 4.5"
	checkReadings(t, tinyFiles{
		"cube.nii":     tinyScan{samples: cube},
		"times.nii":    tinyScan{samples: "1 2 | 3 4", times: 2},
		"real.nii":     tinyScan{samples: ramp, kind: dtype.Float32},
		"classes.nii":  tinyScan{samples: "2 4 | 6 8"},
		"minus.nii":    tinyScan{samples: "-1 4 | 6 8", kind: dtype.Int16},
		"marked.nii":   tinyScan{samples: "2 4 | 6 8", labels: true},
		"ct.nii":       tinyScan{samples: "-900 -800 | -900 100", kind: dtype.Int16},
		"right.nii":    tinyScan{samples: "0 0 | 0 0", voxels: voxelsAt(1, 0, 0)},
		"between.nii":  tinyScan{samples: "0 0 | 0 0", voxels: voxelsAt(0.75, 0, 0)},
		"free.nii":     tinyScan{samples: ramp, kind: dtype.Float32, unoriented: true},
		"mm.zarr":      tinyZarr{samples: "1 2 | 3 4", step: [3]float64{1, 1, 1}},
		"unsized.zarr": tinyZarr{samples: "1 2 | 3 4"},
		"series.zarr":  tinySeries{{samples: "1 2"}, {samples: "3 4"}},
		"map.tif":      tinyTIFF{samples: "1 2", pixel: 1},
	}, []readingCase{
		{of: "cube.nii reslice=RAS", want: cube},
		{of: "cube.nii reslice=LAS", want: "2 1 / 4 3 | 6 5 / 8 7", states: "world=1", faults: true},
		{of: "cube.nii reslice=SRA", want: "1 5 / 2 6 | 3 7 / 4 8"},
		{of: "times.nii reslice=LAS", want: "2 1 | 4 3"},
		{of: "real.nii reslice=RAS,2,1,1mm", want: "2 | 4", faults: true},
		{of: "classes.nii reslice=RAS,2,1,1mm", want: "4 | 8", notices: "with-filter=linear"},
		{of: "classes.nii reslice=RAS,2,1,1mm with-filter=linear", want: "3 | 7"},
		{of: "classes.nii reslice=RAS,2,1,1mm scale=0,255", want: "3 | 7"},
		{of: "marked.nii reslice=RAS,2,1,1mm", want: "4 | 8"},
		{of: "minus.nii reslice=RAS,2,1,1mm", want: "4 | 8", notices: "with-filter=linear", corrections: disguised},

		// The voxels outside are missing, unless the result cannot say so.
		{of: "real.nii reslice=right.nii", want: "2.5 _ | 4.5 _", faults: true},
		{of: "real.nii reslice=right.nii nodata=none", want: "2.5 0 | 4.5 0"},
		{of: "real.nii reslice=right.nii format=nii", want: "2.5 _ | 4.5 _"},
		{of: "real.nii reslice=right.nii format=nii picks", want: "2.5 0 | 4.5 0"},
		{of: "real.nii reslice=right.nii format=tiff picks", want: "2.5 _ | 4.5 _"},
		{of: "real.nii reslice=right.nii format=nii picks project=max", want: "4.5 _"},
		{of: "classes.nii reslice=right.nii", want: "4 _ | 8 _", states: "nodata=255"},
		{of: "classes.nii reslice=right.nii format=png", want: "4 0 | 8 0"},
		{of: "classes.nii reslice=right.nii measures", want: "4 _ | 8 _", states: "alpha=true"},
		{of: "classes.nii reslice=between.nii", want: "4 0 | 8 0", notices: "with-filter=linear"},
		{of: "minus.nii reslice=between.nii", want: "4 _ | 8 _", notices: "with-filter=linear", corrections: disguised},
		{of: "marked.nii reslice=right.nii", want: "4 0 | 8 0"},
		{of: "ct.nii reslice=right.nii format=nii picks", want: "-800 0 | 100 0", notices: "first(b1,-900) cast:int16", faults: true},
		{of: "ct.nii reslice=right.nii format=nii picks nodata=-900", want: "-800 _ | 100 _"},
		{of: "ct.nii reslice=right.nii format=nii picks scale=-900,120", want: "25 0 | 250 0"},
		{of: "ct.nii reslice=LAS format=nii picks", want: "-800 -900 | 100 -900"},
		{of: "ct.nii reslice=between.nii nodata=-900", want: "-800 _ | 100 _", notices: "nodata first(b1,-900)"},
		{of: "ct.nii reslice=between.nii nodata=-900 floats", want: "-800 _ | 100 _"},
		{of: "ct.nii reslice=between.nii nodata=7", want: "-825 _ | -150 _"},

		{of: "mm.zarr reslice=LAS", want: "2 1 | 4 3", notices: "RAS", states: "world=0 placed=true"},
		{of: "mm.zarr reslice=LAS format=nii", want: "2 1 | 4 3", notices: "RAS", states: "placed=true"},
		{of: "unsized.zarr reslice=LAS", want: "2 1 | 4 3", notices: "RAS", states: "placed=false"},
		{of: "mm.zarr reslice=right.nii", want: "2 _ | 4 _", notices: "right.nii"},
		{of: "unsized.zarr reslice=RAS,1mm", refused: "reslice pixel-size"},
		{of: "unsized.zarr reslice=right.nii", refused: "reslice pixel-size"},
		{of: "cube.nii reslice=unsized.zarr", refused: "reslice unsized.zarr"},
		{of: "cube.nii reslice=missing.nii", refused: "reslice missing.nii"},
		{of: "series.zarr reslice=RAS", refused: "reslice series=N"},
		{of: "map.tif reslice=RAS", refused: "reslice grid"},
		{of: "cube.nii reslice=RAS,0.5mm max-pixels=63", refused: "4×4×4 max-pixels"},
		{of: "cube.nii reslice=LAS max-pixels=4", want: "2 1 / 4 3 | 6 5 / 8 7"},
		{of: "cube.nii reslice=RAS,2000000,2000000,0.4nm max-pixels=9000000000", refused: "reslice 5000000"},
	})
}

func TestPartnersOfScansMeetThemByTheirPlace(t *testing.T) {
	const beyond = "planes beyond a partner"
	mm := [3]float64{1, 1, 1}
	checkReadings(t, tinyFiles{
		"a.nii":       tinyScan{samples: "1 2 | 3 4"},
		"flipped.nii": tinyScan{samples: "8 7 | 6 5", voxels: metadata.Matrix{{0: -1, 3: 1}, {1: 1}, {2: -1, 3: 1}}},
		"above.nii":   tinyScan{samples: "5 6 | 7 8", voxels: voxelsAt(0, 0, 1)},
		"between.nii": tinyScan{samples: "5 6 | 7 8", voxels: voxelsAt(0, 0, 0.25)},
		"slice.nii":   tinyScan{samples: "5 6", voxels: voxelsAt(0, 0, 1)},
		"oblique.nii": tinyScan{samples: "1 2 | 3 4", voxels: metadata.Matrix{{0: 0.8, 1: -0.6}, {0: 0.6, 1: 0.8}, {2: 1}}},
		"scaled.nii":  tinyScan{samples: "0 6 | 7 8", scale: 2},
		"shifted.nii": tinyScan{samples: "5 6 | 7 8", offset: -5},
		"real.nii":    tinyScan{samples: "1.5 0 | 0 4.5", kind: dtype.Float32},
		"corner.nii":  tinyScan{samples: "6 0 | 0 0"},
		"bare.zarr":   tinyZarr{samples: "5 6 | 7 8"},
		"one.zarr":    tinyZarr{samples: "5 | 7"},
		"tall.zarr":   tinyZarr{samples: "1 / 2 / 3 / 4 | 5 / 6 / 7 / 8"},
		"a.zarr":      tinyZarr{samples: "1 2 | 3 4", step: mm, origin: []float64{0, 0, 10}},
		"right.zarr":  tinyZarr{samples: "5 6 | 7 8", step: mm, origin: []float64{0, 0, 11}},
		"zero.zarr":   tinyZarr{samples: "5 6 | 7 8", step: mm, origin: []float64{0, 0, 0}},
		"narrow.nii":  tinyScan{samples: "0 | 0", voxels: voxelsAt(1, 0, 0)},
		"series.zarr": tinySeries{{samples: "1 2"}, {samples: "3 4"}},
	}, []readingCase{
		{of: "a.nii with=flipped.nii", want: "1+5 2+6 | 3+7 4+8", faults: true},
		{of: "a.nii with=flipped.nii pixel-size=2,2,2mm", want: "1+5 2+6 | 3+7 4+8"},
		{of: "a.nii with=above.nii", want: "1+_ 2+_ | 3+5 4+6", corrections: beyond},
		{of: "a.nii with=above.nii pixel-size=2,2,2mm", want: "1+_ 2+_ | 3+5 4+6", corrections: beyond},
		{of: "a.nii with=above.nii measures", want: "1+0 2+0 | 3+5 4+6", notices: "above.nii 1"},
		{of: "a.nii with=between.nii", want: "1+5 2+6 | 3+7 4+8"},
		{of: "a.nii with=between.nii with-filter=linear", want: "1+5 2+6 | 3+7 4+8", notices: "with-filter reslice"},
		{of: "a.nii with=slice.nii", want: "1+5 2+6 | 3+5 4+6"},
		{of: "a.nii with=slice.nii measures", want: "1+0 2+0 | 3+5 4+6"},
		{of: "a.nii with=oblique.nii", refused: "oblique.nii reslice"},
		{of: "bare.zarr with=flipped.nii", want: "5+8 6+7 | 7+6 8+5", notices: "flipped.nii"},

		// Stored numbers are not the labels that the file means.
		{of: "a.nii with=scaled.nii", want: "1+0 2+6 | 3+7 4+8"},
		{of: "a.nii with=scaled.nii measures", refused: "scaled.nii --unscale"},
		{of: "a.nii with=shifted.nii", want: "1+5 2+6 | 3+7 4+8"},
		{of: "a.nii mask=shifted.nii", refused: "shifted.nii --unscale"},
		{of: "a.nii mask=scaled.nii", want: "1 2 | 3 4 # 0 1 | 1 1"},

		{of: "a.nii reslice=LAS with=flipped.nii", want: "2+6 1+5 | 4+8 3+7", faults: true},
		{of: "a.nii reslice=LAS with=above.nii", want: "2+_ 1+_ | 4+6 3+5"},
		{of: "a.nii reslice=LAS with=above.nii pixel-size=2,2,2mm", want: "2+_ 1+_ | 4+6 3+5"},
		{of: "a.nii reslice=LAS with=bare.zarr", want: "2+6 1+5 | 4+8 3+7", notices: "bare.zarr"},
		{of: "a.nii reslice=LAS with=zero.zarr", want: "2+6 1+5 | 4+8 3+7", notices: "zero.zarr"},
		{of: "a.nii reslice=LAS with=tall.zarr", refused: "tall.zarr 1×4"},
		{of: "a.nii reslice=LAS with=series.zarr", refused: "series.zarr series=N"},
		{of: "a.nii reslice=narrow.nii with=one.zarr", want: "2+5 | 4+7"},
		{of: "a.zarr reslice=LAS with=right.zarr", want: "2+5 1+_ | 4+7 3+_", notices: "RAS"},
		{of: "a.zarr reslice=LAS with=zero.zarr", want: "2+6 1+5 | 4+8 3+7", notices: "RAS"},
		{of: "a.zarr reslice=LAS with=bare.zarr", want: "2+6 1+5 | 4+8 3+7", notices: "RAS"},
		{of: "a.zarr reslice=LAS with=right.zarr pixel-size=2,2,2mm", want: "2+6 1+5 | 4+8 3+7", notices: "RAS"},
		{of: "real.nii reslice=RAS,2,1,1mm with=real.nii", want: "0.75+0.75 | 2.25+2.25"},
		{of: "real.nii reslice=RAS,2,1,1mm with=real.nii flags", want: "0.75+0 | 2.25+4.5"},
		{of: "real.nii reslice=RAS,2,1,1mm mask=corner.nii", want: "0.75 | 2.25 # 1 | 0"},
	})
}

func TestFillCommandGivesTheStoredNumber(t *testing.T) {
	scaled := []metadata.Meaning{{Scale: 2, Offset: -10}}
	for _, c := range []struct {
		image metadata.Image
		want  string
	}{
		{metadata.Image{Channels: 1, Type: dtype.Int16}, "'calc:expr=first(b1,3)' cast:int16"},
		{metadata.Image{Channels: 2, Type: dtype.Float32}, "'calc:expr=first(b[*],3)'"},
		{metadata.Image{Channels: 1, Type: dtype.Int64}, "'calc:expr=first(b1,3)'"},
		{metadata.Image{Channels: 1, Type: dtype.Int16, Bands: scaled}, "option unscale 'calc:expr=first(b1,-4)'"},
	} {
		if got := FillCommand(c.image, 3).String(); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}
