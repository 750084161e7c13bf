package raster

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/samples"
	"halorun/internal/storage/local"
	"halorun/kernels/dtype"
)

// Both versions of OME-Zarr keep all samples, also in chunks that are left out.
func TestZarrKeepsSamples(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	for i, typ := range slices.Concat(AllTypes, AllTypes) {
		o := Output{
			Image:  metadata.Image{Width: 1 + random.IntN(70), Height: 1 + random.IntN(40), Channels: 1 + random.IntN(5), Type: typ},
			Tiling: Tiling{Block: 16}, Scratch: temporary,
		}
		o.Format, o.Nodata = []string{"ome-zarr", "ome-zarr-0.4"}[i/len(AllTypes)], []dtype.Nodata{"", "7", ""}[i%3]
		all := o.Writes().Compressions
		o.Compression, o.Level = all[i%len(all)].Name, all[i%len(all)].Least
		want, fill := newPixels(o.Width, o.Height, o.PixelBytes()), float64(7*len(o.Nodata))
		for y, row := range want.rows(0, o.Height) {
			for x := range o.Width * o.Channels {
				typ.Set(row, x, fill)
				if x/o.Channels >= 16 || y >= 16 {
					typ.Set(row, x, 100*random.Float64())
				}
			}
		}
		in, err := local.OpenInput(t.Context(), draftOf(t, o, want.rows(0, o.Height)))
		if err != nil {
			t.Fatal(err)
		}
		r, err := Open(in, "", Options{Request: Request{MaxPixels: 1 << 20, Depth: DepthKeep, Nodata: NodataFile}})
		if err != nil {
			t.Fatal(err)
		}
		if got := readAll(t, r); !bytes.Equal(got.data, want.data) || r.Info().Type != typ || r.Info().Nodata != o.Nodata {
			t.Errorf("%+v: other samples, or %+v", o, r.Info())
		}
		r.Close()
	}
}

func TestZarrChoosesBlosc(t *testing.T) {
	for _, format := range []string{"ome-zarr", "ome-zarr-0.4"} {
		for typ, want := range map[dtype.Type]string{dtype.Uint8: "", dtype.Uint16: "blosc", dtype.Float32: "blosc"} {
			o := Output{Image: metadata.Image{Type: typ}, Format: format}
			o.ChooseCompression(Info{}, metadata.Colours)
			if o.Compression != want || !o.compressionFits() {
				t.Errorf("%s, %s: %q", format, typ, o.Compression)
			}
		}
	}
}

// Viewers show 12 bits in their own range, and levels of odd sizes on the same ground.
func TestZarrTellsViewers(t *testing.T) {
	t.Parallel()
	o := Output{
		Image:  metadata.Image{Width: 33, Height: 2, Channels: 1, Type: dtype.Uint16, Nodata: "65535"},
		Format: "ome-zarr-0.4", Tiling: Tiling{Block: 16, Filter: pyramid.Nearest}, Scratch: temporary,
	}
	o.Meta.Axes = &metadata.Axes{X: metadata.Axis{Step: 16, Origin: 108, Unit: "µm"}}
	row := slices.Concat(bytes.Repeat([]byte{100, 0}, 11), bytes.Repeat([]byte{0xff, 0x0f}, 11), bytes.Repeat([]byte{0xff}, 22))
	var got struct {
		Multiscales [1]struct {
			Datasets [2]struct{ CoordinateTransformations [2]map[string]json.RawMessage }
		}
		Omero struct {
			Channels [1]struct{ Window struct{ Start, End int } }
		}
	}
	if err := json.Unmarshal(filesIn(t, draftOf(t, o, [][]byte{row, row}))[".zattrs"], &got); err != nil {
		t.Fatal(err)
	}
	if w := got.Omero.Channels[0].Window; w.Start != 100 || w.End != 4095 {
		t.Errorf("window %v", w)
	}
	level := got.Multiscales[0].Datasets[1].CoordinateTransformations
	if place, _ := json.Marshal([]any{level[0]["scale"], level[1]["translation"]}); string(place) != "[[2,33],[0.5,116.5]]" {
		t.Errorf("scale and translation %s", place)
	}
}

// Three channels are RGB only if they were, or have 8 bits and no names. OME-XML has a channel for each directory.
func TestZarrChannelsReachTIFFs(t *testing.T) {
	t.Parallel()
	open := func(o Output) Info {
		o.Width, o.Height, o.Channels, o.Format, o.Scratch = 5, 5, 3, "ome-zarr", temporary
		in, err := local.OpenInput(t.Context(), draftOf(t, o, newPixels(5, 5, o.PixelBytes()).rows(0, 5)))
		if err != nil {
			t.Fatal(err)
		}
		r, err := Open(in, "", Options{Request: Request{MaxPixels: 25, Depth: DepthKeep}})
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		return r.Info()
	}
	var usual Options
	usual.Policy.Depth, usual.Policy.AreMeasurements = samples.KeepDepth, true
	plain := func(dtype string) Info {
		array := `{"zarr_format":2,"shape":[3,5,5],"chunks":[3,5,5],"dtype":"` + dtype + `","compressor":null,"fill_value":0,"order":"C"}`
		in, _, err := (&linkedFiles{files: map[string][]byte{"a/.zarray": []byte(array)}}).read("a", usual)
		if err != nil {
			t.Fatal(err)
		}
		return in
	}
	named := metadata.Metadata{Axes: &metadata.Axes{Channels: []metadata.Channel{{Name: "DAPI", Colour: "0000FF"}}}}
	for i, c := range []struct {
		in  Info
		rgb bool
	}{{open(Output{Image: metadata.Image{Meta: named}}), false}, {open(Output{Image: metadata.Image{Type: dtype.Uint16}}), true}, {plain("|u1"), true}, {plain("<u2"), false}} {
		for _, format := range []string{"tiff", "cog", "ome-tiff", "npy", "ome-zarr"} {
			o := Output{
				Image:  metadata.Image{Width: c.in.Width, Height: c.in.Height, Channels: 3, Type: c.in.Type},
				Format: format, Scratch: temporary,
			}
			notices, pixels := strings.Join(o.Carry(c.in, metadata.Identity, false).Lines(), "\n"), make([]byte, o.Width*o.Height*o.PixelBytes())
			if strings.Contains(notices, "EXIF") || strings.Contains(notices, "became red") {
				t.Errorf("%d as %s: %s", i, format, notices)
			}
			if (format == "tiff" || format == "cog") && o.NotRGB == c.rgb {
				t.Errorf("%d as %s: RGB is %v", i, format, !o.NotRGB)
			}
			if format == "ome-zarr" {
				group := filesIn(t, draftOf(t, o, slices.Collect(slices.Chunk(pixels, o.Width*o.PixelBytes()))))["zarr.json"]
				if bytes.Contains(group, []byte(`"Red"`)) != c.rgb {
					t.Errorf("%d: %s", i, group)
				}
				continue
			}
			file, apart := string(written(t, o, pixels)), format == "ome-tiff" && !c.rgb
			if n := strings.Count(file, "<Channel "); apart != (n == 3) || !apart && n > 1 || strings.Contains(file, `"DAPI" Color="65535"`) != (apart && i == 0) {
				t.Errorf("%d as %s: %.1500q", i, format, file)
			}
		}
	}
}

func BenchmarkZarrBlock(b *testing.B) {
	for _, compression := range []string{"none", "zstd"} {
		b.Run(compression, func(b *testing.B) {
			p := draw(4096, 512, 3, 1)
			o := p.output("ome-zarr")
			if err := o.SetCompression(compression); err != nil {
				b.Fatal(err)
			}
			c, rows, sizes := o.Chunks().Container, p.rows(0, p.height), make([]uint32, 3)
			var dst []byte
			b.ReportAllocs()
			b.SetBytes(int64(len(p.data)))
			for b.Loop() {
				dst, _ = c.Encode(dst[:0], sizes, pyramid.Chunk{}, rows)
			}
		})
	}
}
