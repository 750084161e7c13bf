package formats

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"testing"

	"halorun/internal/codec/nifti"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/scratch"
	"halorun/kernels/dtype"
)

// niftiOf returns a file whose planes have a row of two bytes, unless edit changes that.
func niftiOf(edit func(*nifti.Header), values string) []byte {
	h := &nifti.Header{Width: 2, Height: 1, Bands: 1, Components: 1}
	h.Z.Size, h.T.Size = 1, 1
	if edit != nil {
		edit(h)
	}
	return append(h.Bytes(), values...)
}

func TestRefusedNIfTIs(t *testing.T) {
	volume, all := niftiOf(func(h *nifti.Header) { h.Z.Size = 3 }, "abcdef"), planes(raster.AllPlanes)
	gzipped, named, limited := appendGzipped(nil, volume), all, all
	named.Axes, limited.MaxPixels = "zyx", 5
	const most = source.MaxArrayPlanes
	huge := appendGzipped(nil, niftiOf(func(h *nifti.Header) { h.Width, h.Z.Size = 1, most+1 }, string(make([]byte, 1<<10))))
	for name, c := range map[string]struct {
		content []byte
		o       raster.Options
		facts   string
	}{
		"the last plane is cut": {volume[:len(volume)-1], raster.Options{Page: 1}, "3 2×1"},
		"also when gzipped":     {appendGzipped(nil, volume[:len(volume)-1]), raster.Options{Page: 1}, ""},
		"a wrong checksum":      {patched(gzipped, len(gzipped)-8, "sum!"), raster.Options{Page: 1}, ""},
		"complex numbers":       {patched(volume, 70, "\x20\x00"), all, ""},
		"too many planes":       {append(huge, make([]byte, most>>9)...), all, fmt.Sprint(most)},
		"too many pixels":       {gzipped, limited, "max-pixels 5"},
		"option axes":           {volume, named, "axes"},
		"no page":               {volume, raster.Options{}, "page 3"},
		"page 4":                {volume, raster.Options{Page: 4}, "page 4"},
	} {
		if _, got, err := oneFile(c.content).read(t, "in", c.o); !states(err, c.facts) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}

	all.MaxPixels, all.Scratch = 6, failingScratch(1, true)
	r, err := raster.Open(oneFile(gzipped).root(t, "in"), "in", all)
	must(t, err)
	defer r.Close()
	if err := r.EachRow(func([]byte) {}); !errors.As(err, new(*scratch.Error)) {
		t.Errorf("without room for the content: %v", err)
	}
}

func TestBandsOfNIfTI(t *testing.T) {
	read := func(edit func(*nifti.Header), values string) raster.Info {
		o := raster.Options{Page: 1, Request: raster.Request{Alpha: raster.AlphaKeep}}
		in, got, err := oneFile(niftiOf(edit, values)).read(t, "in", o)
		if err != nil || !bytes.HasPrefix([]byte(values), got) {
			t.Fatalf("%q gives %q, %v", values, got, err)
		}
		return in
	}
	if in := read(func(h *nifti.Header) { h.Bands = 4 }, "abcdefgh"); !in.Alpha || in.Channels != 4 {
		t.Errorf("RGBA has %d bands, and alpha is %v", in.Channels, in.Alpha)
	}
	if in := read(func(h *nifti.Header) { h.Labels = true }, "ab"); !in.HasLabels() || in.FileChannels(1)[0].Apart {
		t.Error("labels are not marked, or count as a component of vectors")
	}
	if in := read(func(h *nifti.Header) { h.Labels, h.Bands = true, 3 }, "abcdef"); in.HasLabels() {
		t.Error("colours count as labels")
	}

	vectors := niftiOf(func(h *nifti.Header) { h.Components = 3 }, "abcdef")
	if in := read(func(h *nifti.Header) { h.Components = 3 }, "abcdef"); !in.FileChannels(1)[0].Apart {
		t.Errorf("the components of vectors may be colours: %+v", in.FileChannels(1))
	}
	for size, want := range map[int]bool{len(vectors): true, len(vectors) - 1: false, 100: false} {
		src := io.NewSectionReader(bytes.NewReader(vectors), 0, int64(size))
		if got := raster.Named("nii").Reads.Pages.MayBeChannels(src); got != want {
			t.Errorf("the first %d bytes may have channels: %v", size, got)
		}
	}
}

// A host fetches the inflated content from the head, unless the file itself is much smaller.
func TestWhoInflatesANIfTI(t *testing.T) {
	for _, c := range []struct {
		width int
		head  io.ReaderAt
		want  byte
	}{
		{2, bytes.NewReader(bytes.Repeat([]byte("h"), 1<<10)), 'h'},
		{2, nil, 0},
		{1 << 14, bytes.NewReader(bytes.Repeat([]byte("h"), 1<<15)), 0},
	} {
		var o raster.Options
		o.Inflated = func() io.ReaderAt { return c.head }
		m := oneFile(appendGzipped(nil, niftiOf(func(h *nifti.Header) { h.Width = c.width }, string(make([]byte, c.width)))))
		if _, got, err := m.read(t, "in", o); err != nil || got[0] != c.want {
			t.Errorf("%d pixels: %.9q, %v", c.width, got, err)
		}

		c.head = bytes.NewReader(nil)
		if _, got, err := m.read(t, "in", o); err == nil && c.width == 2 {
			t.Errorf("the head fails, and the samples are %q", got)
		}
	}
}

var unmoved = metadata.Placement{1, 0, 0, 0, 1, 0}

func scanOutput(bands ...metadata.Meaning) raster.Output {
	return raster.Output{Format: "nii", Image: metadata.Image{Width: 2, Height: 1, Channels: len(bands), Type: dtype.Int16, Bands: bands}}
}

func TestScaleOfNIfTI(t *testing.T) {
	first := metadata.Meaning{Scale: 2, Offset: -8}
	for name, c := range map[string]struct {
		second        metadata.Meaning
		scale, offset float64
	}{
		"the same":       {first, 2, -8},
		"another scale":  {metadata.Meaning{Scale: 3, Offset: -8}, 1, 0},
		"another offset": {metadata.Meaning{Scale: 2}, 1, 0},
	} {
		o := scanOutput(first, c.second)
		if h := niftiHeader(o); h.Scale != c.scale || h.Offset != c.offset {
			t.Errorf("%s: the scale is %v, and the offset %v", name, h.Scale, h.Offset)
		}
		in := raster.Info{Image: o.Image}
		if _, notices := (niftiRules{}).Place(&o, in, in.Meta, unmoved); mentions(notices, "unscale") != (c.scale == 1) {
			t.Errorf("%s: the notices are %q", name, notices)
		}
	}
}

// Samples of several bands are written band after band, unless they are colours.
func TestOrderOfSamplesInNIfTI(t *testing.T) {
	for _, format := range []string{"nii", GzippedNIfTI} {
		for channels, want := range map[int]string{1: "abcdef", 2: "acebdf", 3: "abcdef"} {
			o := outputOf(format, func(o *raster.Output) { o.Width, o.Channels = 6/channels, channels })
			b, err := written(t, o, []byte("abcdef"))
			must(t, err)
			if _, got, err := oneFile(b).read(t, "in", planes(raster.AllPlanes)); string(got) != want {
				t.Errorf("%s with %d bands: %q, %v", format, channels, got, err)
			}
		}
	}
}

func TestWhatANIfTICannotState(t *testing.T) {
	seconds := func(unit string, values ...float64) func(*raster.Info) {
		return func(in *raster.Info) {
			in.T = metadata.Axis{Size: len(values), Coordinates: &metadata.Coordinates{Unit: unit, Values: values}}
		}
	}
	for name, c := range map[string]struct {
		edit func(*raster.Info)
		step float64
		lost bool
	}{
		"even times":    {seconds("s", 1, 3, 5), 2, false},
		"uneven times":  {seconds("s", 1, 3, 9), 0, true},
		"falling times": {seconds("s", 5, 3, 1), 0, true},
		"other units":   {seconds("min", 1, 3, 5), 0, true},
		"dates":         {seconds("days since 2000-01-01", 1, 3, 9), 0, false},
		"its own step":  {func(in *raster.Info) { seconds("s", 1, 3, 5)(in); in.T.Step = 7 }, 7, false},
		"a band's name": {func(in *raster.Info) { in.FileBands = []metadata.Meaning{{Channel: metadata.Channel{Name: "T1"}}} }, 0, true},
	} {
		o := scanOutput(metadata.Meaning{})
		in := raster.Info{Image: o.Image}
		in.Meta.Derivation = metadata.Stored(1)
		c.edit(&in)
		m, _ := niftiRules{}.Place(&o, in, in.Meta, unmoved)
		if step := withEvenStep(in.T).Step; step != c.step || (len(m.Rest) > 0) != c.lost {
			t.Errorf("%s: the step is %v, and %v is lost", name, step, m.Rest)
		}
	}

	for _, band := range []metadata.Meaning{{Scale: 2}, {Scale: 1, Offset: 5}} {
		o := scanOutput(band)
		if _, notices := (niftiRules{}).Place(&o, raster.Info{Image: o.Image}, o.Meta, unmoved); len(notices) > 0 {
			t.Errorf("it states %+v, with the notices %q", band, notices)
		}
	}

	o := scanOutput(metadata.Meaning{})
	in := raster.Info{Image: o.Image}
	in.Stripped = metadata.StripAll
	if _, notices := (niftiRules{}).Place(&o, in, in.Meta, unmoved); !mentions(notices, "strip=text") {
		t.Errorf("without an orientation, the notices are %q", notices)
	}
}

func TestDepthOfNIfTI(t *testing.T) {
	projection := outputOf("nii", func(o *raster.Output) { o.Z.Step = 5; stacked(o) })
	if z := niftiHeader(projection).Z; z.Step != 5 {
		t.Errorf("a stack without a step has %+v instead of its first plane's", z)
	}
	for _, mirrors := range []bool{false, true} {
		o, series := scanOutput(metadata.Meaning{}), metadata.Series{Planes: metadata.AlongZ(3)}
		o.Z.Step, series.Z.Step = 1, 4
		o.Place.Matrix = metadata.Matrix{{1, 0, 0, 0}, {0, 1, 0, 0}, {0, 0, 4, 0}}
		o.Stack = &raster.OutputStack{Arrangement: &raster.Arrangement{Count: 3, Series: []metadata.Series{series}}, MirrorsZ: mirrors}
		if h := niftiHeader(o); h.Z.Step != 4 || h.Z.Size != 3 || (h.Place.Matrix != o.Place.Matrix) != mirrors {
			t.Errorf("mirrored: %v; z is %+v at %v", mirrors, h.Z, h.Place.Matrix)
		}
	}
}

// A NIfTI has no value for missing samples.
func TestMissingSamplesOfNIfTI(t *testing.T) {
	nan := math.NaN()
	for name, c := range map[string]struct {
		nodata, fill dtype.Nodata
		zeroes       bool
		want         []float64
	}{
		"kept":                 {"7", "", false, []float64{7, nan, 5}},
		"what measures 0":      {"7", "", true, []float64{4, 4, 5}},
		"none is missing":      {"", "", true, []float64{7, nan, 5}},
		"a fill value":         {"nan", "9", false, []float64{7, 9, 5}},
		"only in place of NaN": {"7", "9", false, []float64{7, nan, 5}},
		"NaN stays":            {"nan", "", false, []float64{7, nan, 5}},
	} {
		o := scanOutput(metadata.Meaning{Scale: 2, Offset: -8})
		o.Type, o.Nodata, o.Fill, o.ZeroesMissing = dtype.Float32, c.nodata, c.fill, c.zeroes
		row := slices.Concat(o.Type.Sample(7), o.Type.Sample(nan), o.Type.Sample(5))
		got := dtype.View[float32](zeroed(o, row)[0])
		if fmt.Sprint(got) != fmt.Sprint(c.want) || o.Type.At(row, 0) != 7 {
			t.Errorf("%s: %v", name, got)
		}
	}
}
