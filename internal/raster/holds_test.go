package raster

import (
	"slices"
	"strings"
	"testing"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels/dtype"
)

// outputWith returns a grey image of 4×4 bytes, with a change.
func outputWith(format string, change func(*Output)) Output {
	o := outputOf(4, 4, 1, format, 90)
	if change != nil {
		change(&o)
	}
	return o
}

func TestOutputThatCannotHoldTheImageIsRefused(t *testing.T) {
	cut := func(side, stride, size int) func(*Output) {
		return func(o *Output) {
			o.Width, o.Height = size, size
			count := (size-side)/stride + 1
			o.Cut = &Cut{Patches: Patches{Side: side, Stride: stride}, Across: count, Down: count}
			o.Cut.At = func(int, int) Output { return outputOf(side, side, 1, o.Format, 90) }
		}
	}
	planes := func(count int, other func(*Output)) func(*Output) {
		return func(o *Output) {
			*o = stackOf([]Output{*o, outputWith(o.Format, other)}, along(1, 1, count))
			o.Stack.Form = make([]int, count)
			o.Stack.Form[count-1] = 1
		}
	}
	for _, c := range []struct {
		format string
		change func(*Output)
		facts  string
	}{
		{"png", func(o *Output) { o.Height = 0 }, "4×0"},
		{"png", func(o *Output) { o.Alpha = true }, "4×4"},
		{"png", func(o *Output) { o.Channels = 2 }, "2 bands TIFF option"},
		{"png", func(o *Output) { o.Channels, o.FromCode = 2, true }, "2 code"},
		{"png", func(o *Output) { o.Type, o.FromCode = dtype.Int16, true }, "int16 code"},
		{"png", func(o *Output) { o.Type = dtype.Int16 }, "int16 scale=auto"},
		{"jpeg", func(o *Output) { o.Type = dtype.Uint16 }, "uint16 depth=8"},
		{"pfm", func(o *Output) { o.Type = dtype.Int16 }, "int16 depth=float"},
		{"tiff", func(o *Output) { o.Compression = "deflate" }, "deflate 0"},
		{"tiff", func(o *Output) { o.Compression, o.Channels = Group4, 3 }, "group4 threshold"},
		{"tiff", func(o *Output) { o.Compression, o.Type = Group4, dtype.Uint16 }, "group4 threshold"},
		{"tiff", func(o *Output) { o.Compression, o.Nodata = Group4, "0" }, "group4 threshold"},
		{"tiff", func(o *Output) { o.Block = 8 }, "block 16"},
		{"tiff", func(o *Output) { o.Width, o.Height, o.Block, o.Channels = 9000, 9000, 8192, 3 }, "block 128"},
		{"tiff", func(o *Output) { o.Width, o.Height, o.Block = 1<<17, 1<<16, 16 }, "block 16"},
		{"ome-zarr", func(o *Output) { o.Width, o.Height, o.Z.Size, o.Block, o.BlockZ = 600, 600, 9000, 512, 8192 }, "block-z 128"},
		{"dzi", func(o *Output) { o.Width, o.Height, o.Block, o.Channels = 9000, 9000, 8192, 3 }, "block 192"},
		{"png", cut(1<<14, 1<<14, 1<<14), "patches 128"},
		{"png", cut(1, 1, 5000), "patches 16"},
		{"ome-zarr", cut(2, 2, 4), "patches OME-Zarr"},
		{"nii", cut(2, 2, 4), "patches NIfTI"},
		{"mp4", cut(2, 2, 4), "patches MP4"},
		{"ome-tiff", cut(2, 2, 4), "patches OME-TIFF"},
		{"png", planes(1, nil), "PNG page=N"},
		{"png", func(o *Output) { planes(2, nil)(o); o.Stack.AlongZ = true }, "PNG page=N"},
		{"tiff", planes(2, func(o *Output) { o.Height = 0 }), "4×0"},
		{"gif", planes(2, func(o *Output) { o.Height++ }), "TIFF"},
		{"gif", planes(2, func(o *Output) { o.Channels = 3 }), "TIFF"},
		{"npy", planes(2, func(o *Output) { o.Height++ }), "4×5 4×4"},
		{"npy", planes(2, func(o *Output) { o.Width++ }), "5×4 4×4"},
		{"pgm", func(o *Output) { o.Width = 1 << 31; planes(1, nil)(o); o.Stack.AlongZ = true }, "2147483648"},
	} {
		o := outputWith(c.format, c.change)
		if err := o.Check(); !testfacts.States(err, strings.Fields(c.facts)...) {
			t.Errorf("%s: got the error %v, want one with %q", c.format, err, c.facts)
		}
	}
}

func TestTilingThatChangesNothingIsRefused(t *testing.T) {
	for _, c := range []struct {
		tiling         Tiling
		format, blamed string
	}{
		{Tiling{BlockZ: 2}, "ome-zarr", ""},
		{Tiling{BlockZ: 2}, "tiff", "block-z"},
		{Tiling{Filter: pyramid.Mode}, "ome-zarr", ""},
		{Tiling{Filter: pyramid.Mode}, "tiff", "pyramid-filter"},
		{Tiling{Filter: pyramid.Mode, Pyramid: true}, "tiff", ""},
	} {
		if err := c.tiling.CheckFor(c.format); option.Blamed(err) != c.blamed {
			t.Errorf("%+v: got the error %v", c, err)
		}
	}
}

func TestRefusalsNameALimitOrARemedy(t *testing.T) {
	errorOf := func(_ any, err error) error { return err }
	for _, c := range []struct {
		err   error
		facts string
	}{
		{errorOf(ParseBlock("8194")), "block 8192"},
		{errorOf(ParseBlock("17")), "block"},
		{errorOf(ParseBlockZ("8193")), "block-z 8192"},
		{errorOf(ParseAxes("zy")), "axes"},
		{errorOf(ParseAxes("zx")), "axes"},
		{errorOf(ParseScale("50%")), "resize:width=50%"},
		{errorOf(FormatOf("a.mp4")), "video format=mp4"},
		{errorOf(FormatOf("a.csv")), "returns=rows"},
		{errorOf(FormatOf("a.parquet")), "returns=rows"},
		{errorOf(FormatOf("a.geojson")), "returns=rows"},
		{errorOf(FormatOf("a.avif")), "avifenc"},
		{Unsupported("a.mrxs", nil), "reader=openslide"},
		{Unsupported("a.svslide", []byte("SQLite")), "reader=openslide"},
		{Unsupported("a.svslide", []byte("other")), "other"},
		{Unsupported("a.gpkg", []byte("other")), "other"},
		{Unsupported("a.mbtiles", []byte("SQLite")), "reader=gdal"},
		{&CameraRawError{Kind: "NEF"}, "NEF"},
	} {
		if !testfacts.States(c.err, strings.Fields(c.facts)...) {
			t.Errorf("got the error %v, want one with %q", c.err, c.facts)
		}
	}
}

// A job's record has the texts of its options, from which it is resumed.
func TestTextsOfOptionsAreReadBack(t *testing.T) {
	for _, depth := range []string{DepthKeep, DepthStored, Depth8} {
		var o Options
		if err := o.SetDepth(depth); err != nil || o.DepthText() != depth || o.Depth == DepthStored {
			t.Errorf("depth %s: got %q with the text %q, and the error %v", depth, o.Depth, o.DepthText(), err)
		}
	}
	if s, err := ParseScale("window"); err != nil || s.String() != "window" {
		t.Errorf("got the scale %v and the error %v", s, err)
	}
	if got := (With{File: "/a.geojson", Property: "class"}).OwnName(); got != "/a.geojson:class" {
		t.Errorf("got the partner %s", got)
	}
	if got := (Options{Page: 2, StackOptions: StackOptions{Planes: AllPlanes, LastPage: 3}}).PagesText(); got != "2-3" {
		t.Errorf("got the pages %s", got)
	}
}

func TestGroup4SuitsOnlyWhatKeepsTwoValues(t *testing.T) {
	for name, c := range map[string]struct {
		output Output
		suits  bool
	}{
		"grey":     {outputWith("tiff", nil), true},
		"PNG":      {outputWith("png", nil), false},
		"RGB":      {outputWith("tiff", func(o *Output) { o.Channels = 3 }), false},
		"averages": {outputWith("tiff", func(o *Output) { o.Pyramid, o.Filter = true, pyramid.Average }), false},
		"wide":     {outputWith("tiff", func(o *Output) { o.Width = 1 << 30 }), false},
		"tiles":    {outputWith("tiff", func(o *Output) { o.Width, o.Block = 1<<30, 16 }), true},
	} {
		if c.output.SuitsGroup4() != c.suits {
			t.Errorf("%s: got %v", name, !c.suits)
		}
	}

	o := outputWith("tiff", func(o *Output) { o.Pyramid = true })
	o.SetGroup4([2]byte{})
	if o.Filter != pyramid.Nearest {
		t.Errorf("levels get the filter %q", o.Filter)
	}
}

func TestNoticesThatWritingUndoesAreLeftOut(t *testing.T) {
	read := notice.List{notice.Stretched.Of("stretched"), notice.Outside.Of("outside")}
	for want, o := range map[string]Output{"stretched outside": {}, "outside": {Compression: Group4}, "stretched": {ZeroesMissing: true}} {
		if got := strings.Join(o.StillTrue(read).Lines(), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestPaletteNeedsOneBandOfIndexes(t *testing.T) {
	for _, c := range []struct {
		format string
		kind   dtype.Type
		bands  int
		holds  bool
	}{
		{"png", dtype.Uint8, 1, true}, {"png", dtype.Uint8, 2, false}, {"png", dtype.Uint16, 1, false},
		{"tiff", dtype.Uint16, 1, true}, {"tiff", dtype.Int16, 1, false}, {"pgm", dtype.Uint8, 1, false},
	} {
		if Named(c.format).Writes.HoldsPalette(c.kind, c.bands) != c.holds {
			t.Errorf("%+v is wrong", c)
		}
	}
}

func TestOutputSaysWhatItCannotMark(t *testing.T) {
	alpha := func(colours int, mask metadata.MaskUse, change func(*Output)) func(*Output) {
		return func(o *Output) {
			o.Alpha, o.Channels, o.Mask = true, colours+1, mask
			if change != nil {
				change(o)
			}
		}
	}
	stack := func(change func(*metadata.Series)) func(*Output) {
		return func(o *Output) {
			series := along(1, 1, 2)
			change(&series)
			*o = stackOf([]Output{*o}, series)
		}
	}
	for _, c := range []struct {
		format  string
		change  func(*Output)
		notices string
	}{
		{"npy", alpha(1, 0, nil), "alpha .npy"},
		{"nii", alpha(1, 0, nil), "alpha NIfTI"},
		{"nii", alpha(3, 0, nil), ""},
		{"nii", alpha(3, 0, func(o *Output) { o.NotRGB = true }), "alpha NIfTI"},
		{"nii", alpha(3, 0, func(o *Output) { o.Type = dtype.Uint16 }), "alpha NIfTI"},
		{"png", alpha(1, metadata.MaskIsAlpha, nil), "PNG nodata=file"},
		{"tiff", alpha(1, metadata.MaskIsAlpha, nil), ""},
		{"tiff", alpha(1, metadata.MaskIsAlpha, func(o *Output) { o.BandPages = true }), "TIFF nodata=file"},
		{"ome-zarr", alpha(1, metadata.MaskIsAlpha, nil), ""},
		{"png", func(o *Output) { o.Nodata = "7" }, "7 PNG"},
		{"png", func(o *Output) { o.Nodata, o.ZeroesMissing = "7", true }, ""},
		{"tiff", stack(func(s *metadata.Series) { s.Animation.Delays = []int{1, 1} }), "GIF WebP"},
		{"tiff", stack(func(s *metadata.Series) { s.Guessed = true }), ""},
		{"ome-zarr", stack(func(s *metadata.Series) { s.Guessed = true }), "2 z"},
		{"tiff", func(o *Output) { stack(func(*metadata.Series) {})(o); o.Stack.Series = nil }, "TIFF"},
	} {
		if got := outputWith(c.format, c.change).Notices().Lines(); !testfacts.StateEach(got, splitFacts(c.notices)...) {
			t.Errorf("%s: got the notices %q, want %q", c.format, got, c.notices)
		}
	}
}

func TestDelaysOfAnAnimation(t *testing.T) {
	for name, c := range map[string]struct {
		seconds, rate float64
		own, want     []int
	}{
		"without times":     {want: []int{100, 100, 100}},
		"with times":        {seconds: 2, want: []int{2000, 2000, 2000}},
		"with long times":   {seconds: 3600, want: []int{100, 100, 100}},
		"with a rate":       {seconds: 2, rate: 3, want: []int{333, 334, 333}},
		"with its own ones": {own: []int{1, 2, 700_000}, want: []int{1, 2, 700_000}},
	} {
		series := along(3, 1, 1)
		series.T.Step, series.T.Unit, series.Animation.Delays = c.seconds, "s", c.own
		o := stackOf([]Output{{Format: "gif", Rate: c.rate}}, series)

		if got, _ := o.Played(); !slices.Equal(got.Delays, c.want) {
			t.Errorf("%s: got %v, want %v", name, got.Delays, c.want)
		}
	}
}

func TestJPEGOfAJPEGKeepsItsQuality(t *testing.T) {
	o := outputWith("jpeg", nil)

	o.ChooseQuality(Info{Fineness: new(metadata.Fineness)})
	if o.Quality != KeepQuality {
		t.Errorf("got the quality %d", o.Quality)
	}
}

func TestStrippedStackKeepsOnlyTheStepThatTheUserGave(t *testing.T) {
	for _, given := range []float64{0, 2} {
		series := along(1, 1, 2)
		series.Name, series.Z.Step = "patient", 2
		s := OutputStack{Arrangement: &Arrangement{Series: []metadata.Series{series}}, Strip: metadata.StripAll}
		s.Given.Z = given

		if got := s.KeptSeries()[0]; got.Name != "" || got.Z.Step != given {
			t.Errorf("with a step of %v: got %+v", given, got)
		}
	}
}
