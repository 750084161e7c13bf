package formats

import (
	"errors"
	"io"
	"math"
	"strings"
	"testing"

	"halorun/internal/codec/tiff"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/codec"
	"halorun/kernels/dtype"
)

func outputOf(format string, edit func(*raster.Output)) raster.Output {
	o := raster.Output{Image: metadata.Image{Width: 2, Height: 1, Channels: 1}, Format: format, Quality: 75}
	if edit != nil {
		edit(&o)
	}
	return o
}

// stacked makes an output the first of two planes along z.
func stacked(o *raster.Output) {
	o.Stacked = true
	series := []metadata.Series{{Planes: metadata.AlongZ(2)}}
	o.Stack = &raster.OutputStack{Arrangement: &raster.Arrangement{Count: 2, Series: series}, Forms: []raster.Output{*o}}
}

func TestRefusedOutputs(t *testing.T) {
	otherBands := func(o *raster.Output) {
		stacked(o)
		o.Stack.Forms, o.Stack.Form = append(o.Stack.Forms, o.Stack.Forms[0]), []int{0, 1}
		o.Stack.Forms[1].Channels = 2
	}
	twoSeries := func(o *raster.Output) {
		stacked(o)
		o.Stack.Series = []metadata.Series{{Planes: metadata.AlongZ(1), Of: []int{0}}, {Planes: metadata.AlongZ(1), Of: []int{1}}}
	}
	noAxes := func(o *raster.Output) { stacked(o); o.Stack.Series, o.Stack.NoAxes = nil, "unknown axes" }
	longRows := func(o *raster.Output) { o.Width, o.Type = math.MaxInt32/2+1, dtype.Uint16; stacked(o) }
	for _, c := range []struct {
		format string
		edit   func(*raster.Output)
		facts  string
	}{
		{"dzi", func(o *raster.Output) { o.Channels, o.Alpha = 2, true }, "compression=png"},
		{"ome-tiff", func(o *raster.Output) { o.Type = dtype.Int64 }, "int64"},
		{"ome-tiff", func(o *raster.Output) { o.Type = dtype.Uint64 }, "uint64"},
		{"npy", otherBands, "page 2"},
		{"nii", otherBands, "page 2"},
		{"npy", twoSeries, "series=N"},
		{"npy", longRows, "1073741824"},
		{"nii", longRows, "1073741824"},
		{"ome-tiff", noAxes, "unknown"},
		{"ome-tiff", func(o *raster.Output) { noAxes(o); o.Stack.Pages, o.Stack.Strip = []int{1, 2}, metadata.StripText }, "unknown"},
	} {
		if err := outputOf(c.format, c.edit).Check(); !states(err, c.facts) {
			t.Errorf("%s, want %s: %v", c.format, c.facts, err)
		}
	}

	must(t, outputOf("dzi", func(o *raster.Output) { o.Channels, o.Alpha, o.Compression, o.Level = 2, true, "png", 1 }).Check())

	// The description of a TIFF can be kept without knowing its axes.
	must(t, outputOf("tiff", noAxes).Check())
	must(t, outputOf("ome-tiff", func(o *raster.Output) { noAxes(o); o.Stack.Pages = []int{1, 2} }).Check())
}

func TestReorderingStopsAtAnError(t *testing.T) {
	for _, format := range []string{"npy", "nii"} {
		o := outputOf(format, func(o *raster.Output) { o.Channels, o.Axes = 2, "czyx"; stacked(o) })
		writes := 0
		err := o.Writes().Reorder(o)(io.NewSectionReader(strings.NewReader(strings.Repeat("a", 999)), 0, 999), func([]byte) error {
			if writes++; writes == 1 {
				return errBroken
			}
			return nil
		})
		if !errors.Is(err, errBroken) {
			t.Errorf("%s without its header: %v", format, err)
		}
	}
}

func TestNoticesOfOutputs(t *testing.T) {
	delays := func(ms ...int) func(*raster.Output) {
		return func(o *raster.Output) {
			stacked(o)
			o.Stack.Series[0].Planes = metadata.Animation{Delays: ms}.Planes()
		}
	}
	jpeg := func(alpha bool, mask metadata.MaskUse, nodata dtype.Nodata) func(*raster.Output) {
		return func(o *raster.Output) { o.Compression, o.Alpha, o.Mask, o.Nodata = "jpeg", alpha, mask, nodata }
	}
	for i, c := range []struct {
		format, name string
		edit         func(*raster.Output)
		facts        string // "" if there is no notice
	}{
		{"gif", "", delays(20, 30), ""},
		{"gif", "", delays(20, 35), "WebP"},
		{"gif", "", delays(20, raster.LongestDelay+10), "WebP"},
		{"cog", "", jpeg(true, metadata.MaskUnused, ""), "mask"},
		{"cog", "", jpeg(true, metadata.MaskIsAlpha, ""), ""},
		{"ome-tiff", "", jpeg(false, metadata.MaskUnused, "0"), "compression=deflate"},
		{"ome-tiff", "", jpeg(false, metadata.MaskUnused, ""), ""},
		{"ome-tiff", "", func(o *raster.Output) { o.Nodata = "0" }, ""},
		{"tiff", "", jpeg(false, metadata.MaskUnused, "0"), ""},
		{"tiff", "a.OME.tif", nil, "format=ome-tiff"},
		{"tiff", "a.ome.tif", stacked, ""},
		{"ome-tiff", "a.ome.tif", nil, ""},
		{"tiff", "a.cog.tif", nil, "format=cog"},
		{"cog", "a.cog.tif", nil, ""},
	} {
		o := outputOf(c.format, c.edit)
		notices := append(o.Writes().Rules.Notices(o), o.Writes().Rules.NameNotices(o, c.name)...)
		if mentions(notices, c.facts) != (c.facts != "") {
			t.Errorf("case %d: %q", i, notices)
		}
	}
}

func TestNodataOfTIFF(t *testing.T) {
	for _, c := range []struct {
		dtype.Type
		nodata, want dtype.Nodata
	}{
		{dtype.Int64, "9.223372036854776e+18", "9223372036854775807"},
		{dtype.Uint64, "1.8446744073709552e+19", "18446744073709551615"},
		{dtype.Float64, "9.223372036854776e+18", "9.223372036854776e+18"},
		{dtype.Float64, "1.8446744073709552e+19", "1.8446744073709552e+19"},
		{dtype.Int64, "7", "7"},
		{dtype.Uint64, "7", "7"},
	} {
		if got := storedNodata(outputOf("tiff", func(o *raster.Output) { o.Type, o.Nodata = c.Type, c.nodata })); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}

	// A mask that was INPUT's only mark stays the only one. JPEG needs a mask beside a value.
	for mask, tagged := range map[metadata.MaskUse]bool{metadata.MaskIsNodata: false, metadata.MaskUnused: true} {
		got := tiffOutput(outputOf("tiff", func(o *raster.Output) { o.Compression, o.Nodata, o.Mask = "jpeg", "7", mask }))
		if got.Masked != "7" || (got.Meta.Geo != nil) != tagged {
			t.Errorf("mask %d: it masks %q, with the tags %v", mask, got.Masked, got.Meta.Geo)
		}
	}
}

// OME knows no masks, so the value marks missing samples.
func TestOMETIFFHasNoMask(t *testing.T) {
	for format, bandPages := range map[string]bool{"ome-tiff": false, "tiff": true} {
		o := outputOf(format, func(o *raster.Output) { o.Nodata, o.Mask, o.BandPages = "7", metadata.MaskIsNodata, bandPages })
		if got := tiffOutput(o); got.Masked != "" || got.Meta.Geo == nil {
			t.Errorf("%s masks %q, with the tags %v", format, got.Masked, got.Meta.Geo)
		}
	}
}

// Option strip drops the axes of a plain TIFF, but OME-TIFF needs them.
func TestAxesOfStrippedStacks(t *testing.T) {
	for _, c := range []struct {
		format string
		metadata.Strip
		hasAxes bool
	}{{"tiff", metadata.StripText, true}, {"tiff", metadata.StripAll, false}, {"ome-tiff", metadata.StripAll, true}} {
		o := outputOf(c.format, stacked)
		o.Stack.Strip = c.Strip
		if got := o.Planes().File.(tiff.Framer).Series; (got != nil) != c.hasAxes {
			t.Errorf("%+v: the series are %v", c, got)
		}
	}
}

func TestLosslessWebPStaysLossless(t *testing.T) {
	for _, c := range []struct{ format, compression, want string }{
		{"webp", "VP8L", codec.Lossless}, {"webp", "VP8", ""}, {"tiff", "VP8L", ""},
	} {
		o, in := outputOf("webp", nil), raster.Info{Format: c.format}
		in.Compression = c.compression
		if (webpRules{}).Compress(&o, in, metadata.Colours); o.Compression != c.want {
			t.Errorf("%+v: %q", c, o.Compression)
		}
	}
}
