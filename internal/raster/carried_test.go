package raster

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels/dtype"
)

// carryCase says what a result keeps of its input.
type carryCase struct {
	of, format string               // of is as in a readingCase
	change     func(*Output, *Info) // may be nil
	computed   bool                 // the result has other samples

	notices, corrections string // as in a readingCase
	states               string // a part of what carriedBy returns
}

func carriedBy(o Output) string {
	return fmt.Sprintf("white=%v palette=%v filter=%s; not-rgb=%v mask=%v dpi=%v items=%v",
		o.White, o.Palette != nil, o.Filter, o.NotRGB, o.Mask != metadata.MaskUnused, o.Meta.Resolution != nil, len(o.Meta.Items()))
}

func TestResultKeepsWhatStillHolds(t *testing.T) {
	const white, items, unit, bands = "white of few bits", "items of single planes", "unit of the map", "colours of many bands"
	withRoles := func(samples string, roles ...metadata.Role) tinyFile {
		f := tinyTIFF{samples: samples}
		for _, role := range roles {
			f.bands = append(f.bands, metadata.GDALBand{Role: role, Scale: 1})
		}
		return f
	}
	dated := func(date string) tinyFile { return tinyTIFF{samples: "1", items: [][2]string{{"DATE", date}}} }
	s := tinyFiles{
		"a.pgm":       tinyText("P5 1 1 255 \x01"),
		"1000.pgm":    tinyText("P5 1 1 1000 \x00\x01"),
		"palette.tif": tinyTIFF{samples: "0", palette: opaquePalette([3]byte{1, 2, 3})},
		"masked.tif":  tinyTIFF{samples: "1,0 2,255", masked: true},
		"labels.tif":  tinyTIFF{samples: "1", labels: true},
		"three.tif":   tinyTIFF{samples: "1,2,3", bands: bandsNamed("A", "B", "C")},
		"five.tif":    withRoles("1,2,3,4,5", metadata.Red, metadata.Green, metadata.Blue),
		"june.tif":    dated("June"),
		"july.tif":    dated("July"),
		"feet.tif":    tinyTIFF{samples: "1", pixel: 1, crs: 2263},
		"utm.tif":     tinyTIFF{samples: "1", pixel: 1, crs: 32633},
		"a.nii":       tinyScan{samples: "1", labels: true},
	}.store(t)
	tiled := func(o *Output, _ *Info) { o.Block = 16 }
	stacked := func(o *Output, _ *Info) { o.Stacked = true }
	printed := func(o *Output, _ *Info) { o.DPI = metadata.Resolution{X: 300, Y: 300, Unit: metadata.Inch} }
	forScreen := func(_ *Output, in *Info) { in.Intensities = true }
	infrared := func(_ *Output, in *Info) {
		in.FileBands = append(in.FileBands[:3], metadata.Meaning{Role: metadata.Infrared})
	}
	withDPI := func(dpi float64) func(*Output, *Info) {
		return func(_ *Output, in *Info) {
			in.Meta.Resolution = &metadata.Resolution{X: dpi, Y: dpi, Unit: metadata.Inch}
		}
	}

	cases := []carryCase{
		{of: "1000.pgm", format: "pgm", corrections: white, states: "white=1000"},
		{of: "1000.pgm", format: "pgm", computed: true, notices: "scale=0,1000", states: "white=0"},
		{of: "1000.pgm", format: "pgm", change: func(o *Output, _ *Info) { o.Type = dtype.Uint8 }, states: "white=0"},
		{of: "1000.pgm", format: "tiff", notices: "scale=0,1000", corrections: white, states: "white=1000"},
		{of: "1000.pgm", format: "png", notices: "scale=0,1000", states: "white=0"},

		{of: "palette.tif", format: "png", states: "palette=true"},
		{of: "palette.tif", format: "ome-zarr", notices: "OME-Zarr depth=8", states: "palette=false filter=nearest"},
		{of: "palette.tif", format: "png", change: forScreen, states: "palette=true"},
		{of: "palette.tif", format: "png", change: forScreen, computed: true, notices: "TIFF", states: "palette=false"},
		{of: "palette.tif", format: "tiff", change: forScreen, computed: true, states: "palette=true"},
		{of: "labels.tif", format: "tiff", change: tiled, states: "filter=nearest"},
		{of: "labels.tif", format: "pgm", notices: "PGM"},
		{of: "a.nii", format: "nii"},
		{of: "a.nii", format: "pgm", notices: "affine; PGM"},

		{of: "masked.tif", format: "tiff", states: "mask=true"},
		{of: "masked.tif", format: "tiff", change: func(o *Output, _ *Info) { o.Alpha, o.Channels = false, 1 }, states: "mask=false"},
		{of: "masked.tif nodata=file", format: "tiff", states: "mask=true"},
		{of: "masked.tif nodata=file", format: "tiff", change: func(o *Output, _ *Info) { o.Nodata = "" }, states: "mask=false"},

		{of: "three.tif", format: "tiff", states: "not-rgb=true"},
		{of: "five.tif", format: "tiff", corrections: bands, states: "not-rgb=true"},
		{of: "five.tif", format: "tiff", change: infrared, corrections: bands + "; roles of bands"},
		{of: "five.tif", format: "npy", notices: "RGB"},

		{of: "stack=t june.tif june.tif project=max", format: "tiff", states: "items=1"},
		{of: "stack=t june.tif july.tif project=max", format: "tiff", notices: "DATE", corrections: items, states: "items=0"},
		{of: "stack=t june.tif july.tif", format: "tiff", change: stacked, states: "items=1"},
		{of: "stack=t june.tif july.tif", format: "ome-zarr", change: stacked, notices: "DATE", corrections: items, states: "items=0"},
		{of: "stack=t june.tif july.tif page=1", format: "ome-zarr", notices: "DATE OME-Zarr"},

		{of: "feet.tif", format: "ome-zarr", corrections: unit},
		{of: "feet.tif", format: "tiff"},
		{of: "utm.tif", format: "ome-zarr"},
		{of: "a.pgm", format: "ome-tiff", change: withDPI(25.4), corrections: "pixel size of 25.4 dpi"},
		{of: "a.pgm", format: "ome-tiff", change: withDPI(1), corrections: "pixel size of 1 dpi"},
		{of: "a.pgm", format: "png", change: printed, states: "dpi=true"},
		{of: "a.pgm", format: "pgm", change: printed, notices: "dpi", states: "dpi=false"},
		{of: "a.pgm", format: "ome-tiff", change: printed, notices: "dpi", states: "dpi=false"},
		{of: "a.pgm", format: "ome-zarr", change: printed, notices: "dpi", states: "dpi=false"},
	}
	var named []string
	for _, c := range cases {
		named = append(named, splitFacts(c.corrections)...)
	}

	for i, c := range cases {
		names, options := parseReading(t, s, c.of)
		in := opened(t)(openImage(t.Context(), s, s, names, options)).Info()
		o := outputOf(in.Width, in.Height, in.Channels, c.format, 90)
		o.Type, o.Alpha, o.Nodata = in.Type, in.Alpha, in.Nodata
		if c.change != nil {
			c.change(&o, &in)
		}

		notices := o.Carry(in, metadata.Identity, c.computed).Lines()

		name := fmt.Sprintf("case %d, %s as %s", i, c.of, c.format)
		if !testfacts.StateEach(notices, splitFacts(c.notices)...) {
			t.Errorf("%s: got the notices %q, want %q", name, notices, c.notices)
		}
		corrections := slices.DeleteFunc(o.Corrections, func(name string) bool { return !slices.Contains(named, name) })
		if !slices.Equal(corrections, splitFacts(c.corrections)) {
			t.Errorf("%s: got the corrections %q, want %q", name, corrections, c.corrections)
		}
		if got := carriedBy(o); !strings.Contains(got, c.states) {
			t.Errorf("%s: got %s, want %s", name, got, c.states)
		}
	}
}

func TestKeptTablesOfAJPEGTurnWithTheImage(t *testing.T) {
	turn := metadata.Placement{0, 1, 0, 1, 0, 0}
	for name, c := range map[string]struct {
		format    string
		quality   int
		symmetric bool
		corrected bool
	}{
		"kept":      {"jpeg", KeepQuality, false, true},
		"symmetric": {"jpeg", KeepQuality, true, false},
		"replaced":  {"jpeg", 90, false, false},
		"PNG":       {"png", KeepQuality, false, false},
	} {
		in := Info{Image: metadata.Image{Width: 1, Height: 1, Channels: 1}, Fineness: new(metadata.Fineness)}
		if !c.symmetric {
			in.Fineness.Luma[1] = 9
		}
		o := outputOf(1, 1, 1, c.format, c.quality)

		o.Carry(in, turn, false)

		if *o.Fineness != in.Fineness.Transposed() || slices.Contains(o.Corrections, "turned tables of JPEG") != c.corrected {
			t.Errorf("%s: got the table %v and the corrections %q", name, o.Fineness.Luma, o.Corrections)
		}
	}
}
