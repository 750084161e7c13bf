package raster

import (
	"bytes"
	"errors"
	"image"
	"image/color"
	"image/gif"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/table"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// A result of one plane never silently takes the first of several.
func TestPlanesAreChosenOrRefused(t *testing.T) {
	channels := metadata.Places{{}, {C: 1}, {Z: 1}, {Z: 1, C: 1}}
	checkReadings(t, tinyFiles{
		"a.pgm":        tinyText("P5 2 1 255 \x01\x02"),
		"a.tif":        tinyTIFF{samples: "1 2"},
		"z.nii":        tinyScan{samples: "1 2 | 3 4 | 5 6"},
		"t.zarr":       tinyZarr{samples: "1 2 | 3 4 | 5 6", times: 3},
		"tz.zarr":      tinyZarr{samples: "1 2 | 3 4 | 5 6 | 7 8", times: 2},
		"z.npy":        tinyArray("2, 1, 2", 1, 2, 3, 4),
		"c.ome.tif":    tinyTIFF{samples: "1 | 2", places: channels[:2]},
		"cz.ome.tif":   tinyTIFF{samples: "1 | 2 | 3 | 4", places: channels},
		"volumes.zarr": tinySeries{{samples: "1 | 2"}, {samples: "3 | 4"}},
		"short.gif":    tinyText("GIF89a"),
		"series.zarr":  tinySeries{{samples: "1 2"}, {samples: "3 4 5"}},
	}, []readingCase{
		{of: "z.nii one-plane", refused: "3 page"},
		{of: "z.nii one-plane page=2", want: "3 4", faults: true},
		{of: "z.nii one-plane page=4", refused: "page 4 3"},
		{of: "z.nii one-plane page=2-3", refused: "page=2-3"},
		{of: "z.nii page=2-3", want: "3 4 | 5 6"},
		{of: "z.npy axes=zyx one-plane", refused: "2 page"},
		{of: "z.npy axes=zyx one-plane page=2", want: "3 4"},
		{of: "z.npy one-plane page=2", refused: "page 2"},
		{of: "a.pgm one-plane page=2", refused: "page 2"},
		{of: "short.gif all-planes", refused: "gif"},
		{of: "a.pgm axes=yx", refused: "axes"},
		{of: "a.pgm all-planes", want: "1 2", states: "stack=true"},
		{of: "series.zarr", want: "1 2 | 3 4 5", states: "forms=2", faults: true},
		{of: "series.zarr one-series", want: "1 2", notices: "series"},
		{of: "volumes.zarr one-series", want: "1 | 2 | 3 | 4"},
		{of: "series.zarr one-plane series=1", want: "3 4 5"},

		{of: "t.zarr every=2", want: "1 2 | 5 6"},
		{of: "t.zarr every=3", want: "1 2", states: "stack=true"},
		{of: "t.zarr every=3 one-plane", want: "1 2", states: "stack=false"},
		{of: "t.zarr every=2 one-plane", refused: "2 page=all"},
		{of: "t.zarr every=2 project=t:mean", want: "3 4", states: "stack=false"},
		{of: "z.nii every=2", refused: "every"},
		{of: "z.nii every=2 project=t:max", refused: "every"},

		{of: "a.pgm project=max", refused: "project"},
		{of: "a.tif project=max", want: "1 2", notices: "project"},
		{of: "a.pgm stack=z project=max", want: "1 2", notices: "project"},
		{of: "z.npy axes=tyx project=max", want: "3 4"},
		{of: "tz.zarr project=max", want: "3 4 | 7 8"},
		{of: "tz.zarr axes=tzyx project=t:max", want: "5 6 | 7 8"},
		{of: "tz.zarr project=max one-plane", refused: "project=t:max"},
		{of: "tz.zarr project=t:max one-plane", refused: "project page=all"},

		{of: "c.ome.tif one-plane", want: "1,2", faults: true},
		{of: "c.ome.tif channel-pages", want: "1 | 2"},
		{of: "cz.ome.tif one-plane page=2", want: "3,4"},
		{of: "cz.ome.tif one-plane page=3", refused: "page 3 bands"},
		{of: "cz.ome.tif one-plane bands=2", refused: "2 page"},
		{of: "cz.ome.tif one-plane channel-pages page=3", want: "3"},
	})
}

func TestPageIsLocatedInItsStack(t *testing.T) {
	s := tinyFiles{"tz.zarr": tinyZarr{samples: "1 | 2 | 3 | 4 | 5 | 6", times: 2}, "a.tif": tinyTIFF{samples: "1"}}.store(t)
	for words, want := range map[string]*table.Plane{
		"tz.zarr one-plane page=1":           {},
		"tz.zarr one-plane page=6":           {Z: 2, T: 1},
		"tz.zarr one-plane page=4-4 every=1": {T: 1},
		"a.tif one-plane page=1":             nil,
	} {
		names, o := parseReading(t, s, words)

		got, err := opened(t)(openImage(t.Context(), s, s, names, o)).Locate()

		if err != nil || (got == nil) != (want == nil) || (got != nil && *got != *want) {
			t.Errorf("%s: got %v and the error %v, want %v", words, got, err, want)
		}
	}
}

func TestChooseRefusesWhatOpenRefuses(t *testing.T) {
	s := tinyFiles{"z.nii": tinyScan{samples: "1 | 2 | 3"}, "text": tinyText("text")}.store(t)
	for words, want := range map[string]int{"z.nii page=2-3": 2, "z.nii page=4": 0, "z.nii axes=zyx": 0, "text": 0} {
		names, o := parseReading(t, s, words)

		got, err := Choose(s.root(names[0]), o)

		if (err != nil) != (want == 0) || (err == nil && got.Count != want) {
			t.Errorf("%s: got %+v and the error %v, want %d planes", words, got, err, want)
		}
	}
}

// Planes of one form pass through the same stages, so each difference between them needs a form of
// its own.
func TestPlanesThatDifferHaveTheirOwnForms(t *testing.T) {
	plain := tinyZarr{samples: "1 2", step: [3]float64{1, 1, 1}}
	with := func(change func(*tinyZarr)) tinyFile {
		other := plain
		change(&other)
		return tinySeries{plain, plain, other}
	}
	s := tinyFiles{
		"same":   with(func(*tinyZarr) {}),
		"height": with(func(z *tinyZarr) { z.samples = "1 2 / 3 4" }),
		"type":   with(func(z *tinyZarr) { z.kind = dtype.Int16 }),
		"pixel":  with(func(z *tinyZarr) { z.step[2] = 2 }),

		"plain.tif":  tinyTIFF{samples: "1 2"},
		"tiled.tif":  tinyTIFF{samples: "1 2", block: 16},
		"labels.tif": tinyTIFF{samples: "1 2", labels: true},
		"ab.tif":     tinyTIFF{samples: "1,2", bands: bandsNamed("A", "B")},
		"cd.tif":     tinyTIFF{samples: "1,2", bands: bandsNamed("C", "D")},
	}.store(t)
	for _, c := range []struct {
		words  string
		change func(*Options)
		forms  int
	}{
		{words: "same", forms: 1},
		{words: "height", forms: 2},
		{words: "type", forms: 2},
		{words: "pixel", forms: 1},
		{"pixel", func(o *Options) { o.Voxels = true }, 2},
		{"pixel", func(o *Options) { o.Units.Pixel = true }, 2},
		{words: "stack=z plain.tif plain.tif labels.tif", forms: 2},
		{words: "stack=z plain.tif plain.tif tiled.tif", forms: 2},
		{"stack=z plain.tif plain.tif tiled.tif", func(o *Options) { o.Forms = ByVolume }, 1},
		{"stack=t plain.tif plain.tif tiled.tif", func(o *Options) { o.Forms = ByVolume }, 2},
		{"stack=t plain.tif plain.tif tiled.tif", func(o *Options) { o.Forms = BySeries }, 1},
		{"stack=z plain.tif plain.tif labels.tif", func(o *Options) { o.Forms = BySeries }, 2},
		{words: "stack=z ab.tif cd.tif", forms: 1},
		{"stack=z ab.tif cd.tif", func(o *Options) { o.NeedsNames = true }, 2},
		{"stack=z ab.tif cd.tif", func(o *Options) { o.NeedsNames, o.AnyNames = true, true }, 1},
	} {
		names, o := parseReading(t, s, c.words)
		if c.change != nil {
			c.change(&o)
		}

		got, err := readImage(t.Context(), s, s, names, o)

		if err != nil {
			t.Fatalf("%s: %v", c.words, err)
		}
		if forms := len(got.info.Stack.Forms); forms != c.forms {
			t.Errorf("%s with %+v: got %d forms, want %d", c.words, o.FormOptions, forms, c.forms)
		}
	}

	names, o := parseReading(t, s, "height")
	o.MaxForms = 1
	if _, err := readImage(t.Context(), s, s, names, o); !errors.Is(err, ErrForms) {
		t.Errorf("with too many forms: got the error %v", err)
	}
}

// A chain that begins by enlarging the pixels may read a level whose pixels are not larger than
// that.
func TestLevelIsChosenByThePixel(t *testing.T) {
	mm := [3]float64{1, 1, 1}
	checkReadings(t, tinyFiles{
		"a.zarr":       tinyZarr{samples: "1 2 / 3 4", reduced: "9", step: mm},
		"z.zarr":       tinyZarr{samples: "1 2 / 3 4 | 5 6 / 7 8", reduced: "9 | 10", step: mm},
		"unsized.zarr": tinyZarr{samples: "1 2 / 3 4", reduced: "9"},
		"text":         tinyText("text"),
	}, []readingCase{
		{of: "a.zarr leading=0.001", want: "1 2 / 3 4"},
		{of: "a.zarr leading=0.002", want: "9"},
		{of: "a.zarr leading=0.002 input-level=auto", want: "1 2 / 3 4"},
		{of: "a.zarr leading=0.004 input-level=auto", want: "9"},
		{of: "a.zarr leading=0.001 input-level=1", want: "9"},
		{of: "a.zarr leading=0.002 grid=union", want: "1 2 / 3 4"},
		{of: "z.zarr leading=0.002", want: "9 | 10"},
		{of: "unsized.zarr leading=2", want: "1 2 / 3 4"},
		{of: "text leading=1", refused: "geometry"},
	})
}

func TestEachFactOfAPlaneCountsForItsForm(t *testing.T) {
	keyOf := func(change func(*source.Decoder)) formKey {
		d := &source.Decoder{Header: source.NewHeader(2, 2, samples.Plain(1, 8))}
		change(d)
		return formKeyOf(d, FormOptions{Forms: ByCoding})
	}
	facts := map[formKey]string{}
	for fact, change := range map[string]func(*source.Decoder){
		"nothing":        func(*source.Decoder) {},
		"width":          func(d *source.Decoder) { d.Header.Width++ },
		"height":         func(d *source.Decoder) { d.Header.Height++ },
		"full size":      func(d *source.Decoder) { d.Header.Full[1] = 4 },
		"channels":       func(d *source.Decoder) { d.Header.Channels++ },
		"depth":          func(d *source.Decoder) { d.Header.Depth++ },
		"type":           func(d *source.Decoder) { d.Header.Type = dtype.Int8 },
		"nodata":         func(d *source.Decoder) { d.Header.Nodata = "0" },
		"alpha":          func(d *source.Decoder) { d.Header.Alpha = true },
		"tag":            func(d *source.Decoder) { d.Header.Tagged = true },
		"intensities":    func(d *source.Decoder) { d.Header.Intensities = true },
		"not RGB":        func(d *source.Decoder) { d.Header.NotRGB = true },
		"narrowed":       func(d *source.Decoder) { d.Header.Narrowed = true },
		"classes":        func(d *source.Decoder) { d.Header.Classes = true },
		"mask":           func(d *source.Decoder) { d.Header.Mask = metadata.MaskIsAlpha },
		"kind":           func(d *source.Decoder) { d.Header.Kind = metadata.Labels },
		"coarser":        func(d *source.Decoder) { d.Header.Coarser = metadata.Identity },
		"compression":    func(d *source.Decoder) { d.Header.Compression = "lzw" },
		"names":          func(d *source.Decoder) { d.Header.AllNames = []string{"A"} },
		"partners":       func(d *source.Decoder) { d.Header.With = kernels.Partners{{Name: "p"}} },
		"palette":        func(d *source.Decoder) { d.Header.Palette = make(metadata.Palette, 1) },
		"other names":    func(d *source.Decoder) { d.Header.AllNames = []string{"B"} },
		"other partners": func(d *source.Decoder) { d.Header.With = kernels.Partners{{Name: "p", Bands: 2}} },
		"other palette":  func(d *source.Decoder) { d.Header.Palette = metadata.Palette{{R: 1}} },
		"reading":        func(d *source.Decoder) { d.Cost.FromTop = true },
	} {
		key := keyOf(change)
		if other, taken := facts[key]; taken {
			t.Errorf("changing %s gives the same form as changing %s", fact, other)
		}
		facts[key] = fact
	}
}

// Each frame is drawn over the one before it, in whichever order the frames are read.
func TestFramesOfAnAnimationInAnyOrder(t *testing.T) {
	frames := gif.GIF{Delay: []int{1, 1, 1}}
	for x := range 3 {
		frame := image.NewPaletted(image.Rect(x, 0, 3, 1), color.Palette{color.Black, color.Gray{uint8(x + 1)}})
		frame.Pix[0] = 1
		frames.Image = append(frames.Image, frame)
	}
	var file bytes.Buffer
	if err := gif.EncodeAll(&file, &frames); err != nil {
		t.Fatal(err)
	}
	s := tinyFiles{"a.gif": tinyText(file.String())}.store(t)
	want := []string{"1 0 0", "1 2 0", "1 2 3"}

	names, o := parseReading(t, s, "a.gif all-planes")
	r := opened(t)(openImage(t.Context(), s, s, names, o))
	for _, frame := range []int{2, 0, 1, 1, 2, 1} {
		plane := opened(t)(r.Stack().Plane(frame))
		if got, err := rowsText(plane); err != nil || got != want[frame] {
			t.Errorf("frame %d: got %q and the error %v", frame, got, err)
		}
	}
	for words, want := range map[string]string{
		"a.gif one-plane project=t:max": want[2], "a.gif page=1-2": want[0] + " | " + want[1], "a.gif every=2": want[0] + " | " + want[2],
	} {
		names, o := parseReading(t, s, words)
		if got, err := readImage(t.Context(), s, s, names, o); err != nil || got.samples != want {
			t.Errorf("%s: got %q and the error %v", words, got.samples, err)
		}
	}
}

// A form is read in one way, which must work for each of its planes.
func TestFormOfSeveralStoragesSuitsAll(t *testing.T) {
	tiles := Reading{Direct: true, Parts: true, Areas: true, Least: 5, Chunks: chunkrows.Grid{Width: 16, Height: 32}}
	for _, c := range []struct{ other, want Reading }{
		{tiles, tiles},
		{Reading{Least: 9}, Reading{Least: 9}},
		{
			Reading{Direct: true, Packed: true, Chunks: chunkrows.Grid{Width: 64, Height: 8}},
			Reading{Direct: true, Packed: true, Least: 5, Chunks: chunkrows.Grid{Width: 64, Height: 32}},
		},
	} {
		form := source.Form{Reading: tiles}

		if !takesStorage(&form, formKey{reading: tiles}, formKey{reading: c.other}) || form.Reading != c.want {
			t.Errorf("with %+v: got %+v", c.other, form.Reading)
		}
	}
}

// A writer may have averaged them.
func TestLevelsOfLabelsAreNotChosen(t *testing.T) {
	full := [2]int{8, 8}
	in := Info{Image: metadata.Image{Metres: 1, Place: metadata.AffineOf(metadata.Identity, "m", metadata.ByOME)}}
	for kind, want := range map[metadata.Kind][2]int{metadata.Colours: {2, 2}, metadata.Labels: full} {
		in.Kind = kind
		if got := leastLevel(in, full, 4); got != want {
			t.Errorf("kind %v: got %v, want %v", kind, got, want)
		}
	}
}
