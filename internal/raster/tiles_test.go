package raster

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
)

// tiledCase is a file for testdata/check_tiles.py. Path.N has level N of all pages, as Halorun reads it.
type tiledCase struct {
	Path, Format, Type, Axes string
	Sizes                    [][2]int
	Pages                    int
	Masked, Slide            bool
	Facts                    []string // attributes of the OME-XML
}

// slope returns samples that JPEG keeps well. With nodata, a corner is missing; the value must be 0.
func slope(o Output, seed int) []byte {
	b, random := make([]byte, o.Width*o.Height*o.PixelBytes()), rand.New(rand.NewPCG(uint64(seed), 1))
	for i := range o.Width * o.Height * o.Channels {
		x, y := i/o.Channels%o.Width, i/o.Channels/o.Width
		if o.Nodata == "" || x+y > 40 {
			o.Type.Set(b, i, float64(20+50*x/o.Width+20*y/o.Height+i%o.Channels*7+random.IntN(2)))
		}
	}
	return b
}

// levelsOf returns the samples of each level.
func levelsOf(o Output, samples []byte) [][]byte {
	p, all := o.Chunks(), [][]byte{samples}
	for i, size := range p.Levels[1:] {
		from, reducer := p.Levels[i], pyramid.NewReducer(p.Samples, p.Filter, p.Rounding, p.Levels[i])
		rows, next := slices.Collect(slices.Chunk(all[i], from.Width*o.PixelBytes())), make([]byte, size.Width*size.Height*o.PixelBytes())
		for y := range size.Height {
			s := p.Rounding.Sources(pyramid.Span{Lo: y, Hi: y + 1}, from.Height)
			reducer.Row(next[y*size.Width*o.PixelBytes():][:size.Width*o.PixelBytes()], y, rows[s.Lo:s.Hi])
		}
		all = append(all, next)
	}
	return all
}

func save(t *testing.T, path string, content []byte) string {
	t.Helper()
	if err := os.WriteFile(path, content, 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// readLevels checks that every level of every page has the samples that were written.
func readLevels(t *testing.T, path string, o Output, pages ...[]byte) tiledCase {
	t.Helper()
	apart := 1
	if o.Format == "ome-tiff" {
		apart = o.Chunks().Pieces
	}
	c := tiledCase{Path: path, Format: o.Format, Type: o.Type.String(), Pages: apart * len(pages), Masked: o.Mask == metadata.MaskIsNodata && o.Format != "ome-tiff"}
	for level, size := range o.Chunks().Levels {
		var all []byte
		for page := range c.Pages {
			want, read := levelsOf(o, pages[page/apart])[level], Options{
				Request: Request{MaxPixels: 1 << 20, Copy: source.Copy{Level: level}, Depth: DepthKeep, Policy: samples.Policy{Palette: samples.KeepIndexes}},
				Page:    page + 1,
			}
			if o.Alpha {
				read.Alpha = AlphaKeep
			}
			got := readAll(t, openFileWith(t, path, read)).data
			if len(got)*apart != len(want) {
				t.Fatalf("%s, page %d, level %d: %d bytes, not %d", path, page+1, level, len(got), len(want)/apart)
			}
			for i := range len(got) / o.Type.Bytes() {
				if a, b := o.Type.At(got, i), o.Type.At(want, i*apart+page%apart); a != b && !(o.compression().OnlyTiles && math.Abs(a-b) <= 5) {
					t.Fatalf("%s, page %d, level %d: sample %d is %v, not %v", path, page+1, level, i, a, b)
				}
			}
			all = append(all, got...)
		}
		save(t, fmt.Sprint(path, ".", level), all)
		c.Sizes = append(c.Sizes, [2]int{size.Width, size.Height})
	}
	return c
}

// described returns a source that gives the pages a description.
func described(t *testing.T, description string, pages int) string {
	testsample.Need(t, "tiffcp")
	dir, o := t.TempDir(), Output{Image: metadata.Image{Width: 70, Height: 41, Channels: 1}, Format: "tiff"}
	plain := save(t, dir+"/plain.tif", written(t, o, slope(o, 0)))
	o.Meta = metadata.Metadata{Texts: []metadata.Text{{Keyword: metadata.Comment, Text: description}}, Resolution: &metadata.Resolution{X: 4, Y: 4}}
	first := save(t, dir+"/first.tif", written(t, o, slope(o, 0)))
	if out, err := exec.Command("tiffcp", slices.Concat([]string{first}, slices.Repeat([]string{plain}, pages-1), []string{dir + "/all.tif"})...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return dir + "/all.tif"
}

// restacked writes a result for each page of a source. With series, the source's description is not used.
func restacked(t *testing.T, path string, o Output, from string, series []metadata.Series) tiledCase {
	in := openFileWith(t, from, Options{Request: Request{MaxPixels: 1 << 20}, StackOptions: StackOptions{Planes: AllPlanes}}).Stack()
	o.Stacked, o.Scratch = true, temporary
	carried := func(plane int) Output {
		form := o
		form.Carry(openFileWith(t, from, Options{Request: Request{MaxPixels: 1 << 20}, Page: plane + 1}).Info(), metadata.Identity, false)
		return form
	}
	whole := carried(0)
	whole.Stack = &OutputStack{
		Arrangement: in.Arrangement, Forms: []Output{whole}, Input: in,
		Meta: func(plane int) (metadata.Metadata, error) { return carried(plane).Meta, nil },
	}
	if series != nil {
		whole.Stack.Arrangement, whole.Stack.Input = &Arrangement{Count: in.Count, Series: series}, nil
	}
	file, pages := stackFile(t, whole)
	return readLevels(t, save(t, path, file), o, pages...)
}

// Halorun reads every level as it was made, and GDAL, tifffile and OpenSlide read the same.
func TestReadersAgreeOnTiles(t *testing.T) {
	testsample.Need(t, "python:osgeo", "python:tifffile", "python:openslide")
	t.Parallel()
	dir, cases := t.TempDir(), []tiledCase(nil)
	path := func() string { return filepath.Join(dir, fmt.Sprint(len(cases), ".tif")) }
	for _, format := range []string{"tiff", "ome-tiff", "cog"} {
		for _, o := range []Output{
			{Image: metadata.Image{Channels: 3}}, {Image: metadata.Image{Channels: 3}, Compression: "jpeg"}, {Image: metadata.Image{Channels: 1}, Compression: "jpeg"}, {
				Image:       metadata.Image{Channels: 3, Width: 64, Height: 128},
				Compression: "lzw",
			},
			{Image: metadata.Image{Channels: 4, Alpha: true}, Compression: "packbits"}, {Image: metadata.Image{Channels: 2, Alpha: true, Type: dtype.Uint16}},
			{Image: metadata.Image{Channels: 5, Type: dtype.Int16}, Compression: "deflate", Level: 6}, {
				Image:       metadata.Image{Channels: 2, Type: dtype.Float32},
				Compression: "zstd", Level: 3,
			},
			{Image: metadata.Image{Channels: 2, Type: dtype.Float64}, Compression: "none"}, {Image: metadata.Image{Channels: 1, Palette: metadata.Palette{{R: 1 << 15}}}},
			{Image: metadata.Image{Channels: 3, Nodata: "0", Mask: metadata.MaskIsNodata}}, {Image: metadata.Image{Channels: 1, Width: 5, Height: 3}},
		} {
			o.Format, o.Quality, o.Width, o.Height, o.Tiling = format, 95, cmp.Or(o.Width, 131), cmp.Or(o.Height, 77), Tiling{Block: 32, Pyramid: true}
			samples := slope(o, 0)
			c := readLevels(t, save(t, path(), written(t, o, samples)), o, samples)
			c.Slide = format != "ome-tiff" && o.Channels == 3 && o.Mask != metadata.MaskIsNodata
			if c.Pages > 1 {
				c.Axes = "CYX"
			}
			cases = append(cases, c)
		}
	}
	const imageJ = "ImageJ=1.54\nimages=12\nchannels=2\nslices=3\nframes=2\nunit=micron\nspacing=1.5\nfinterval=7\n"
	const ome = `<OME><Image ID="Image:0"><Pixels DimensionOrder="XYZCT" Type="uint8" SizeX="70" SizeY="41" SizeZ="3" SizeC="2" SizeT="1" PhysicalSizeX="2" PhysicalSizeY="2">` +
		`<Channel Name="DAPI"/><Channel Name="a &amp; b"/><TiffData/></Pixels></Image></OME>`
	named := Output{Image: metadata.Image{Width: 40, Height: 20, Channels: 3}, Format: "ome-tiff", Tiling: Tiling{Block: 32}}
	names := `<GDALMetadata><Item name="DESCRIPTION" sample="1" role="description">NIR</Item></GDALMetadata>` + "\x00"
	named.Meta.Geo = []metadata.Tag{{Number: 42112, Type: 2, Count: uint64(len(names)), Data: []byte(names)}}
	c := readLevels(t, save(t, path(), written(t, named, slope(named, 0))), named, slope(named, 0))
	c.Axes, c.Facts = "CYX", []string{"Name=NIR"}
	cases = append(cases, c)
	for _, text := range []string{imageJ, ome} { // one plane has overviews
		o := Output{Image: metadata.Image{Width: 70, Height: 41, Channels: 1}, Format: "cog", Tiling: Tiling{Block: 32}}
		o.Carry(openFileWith(t, described(t, text, 2), Options{Request: Request{MaxPixels: 1 << 20}, Page: 1}).Info(), metadata.Identity, false)
		cases = append(cases, readLevels(t, save(t, path(), written(t, o, slope(o, 0))), o, slope(o, 0)))
	}
	timed := []metadata.Series{along(2, 1, 1)}
	timed[0].T.Step, timed[0].T.Unit = 3, "ms"
	for _, s := range []struct {
		format, description string
		pages, bands        int
		series              []metadata.Series
		axes                string
		facts               []string
	}{
		{"ome-tiff", imageJ, 12, 1, nil, "TZCYX", []string{"PhysicalSizeX=0.25", "PhysicalSizeZ=1.5", "TimeIncrement=7", "SizeZ=3"}},
		{"ome-tiff", ome, 6, 1, nil, "CZYX", []string{"PhysicalSizeX=2", "Name=DAPI", "Name=a & b"}},
		{"ome-tiff", "a < b", 3, 3, nil, "ZYXS", nil},
		{"ome-tiff", `{"shape": [3, 41, 70], "axes": "TYX"}`, 3, 2, nil, "TCYX", nil},
		{"ome-tiff", "", 2, 1, timed, "TYX", []string{"TimeIncrementUnit=ms"}},
		{"tiff", "", 2, 1, timed, "TYX", nil},
		{"tiff", imageJ, 12, 1, nil, "TZCYX", nil},
		{"tiff", ome, 6, 1, nil, "CZYX", nil},
		{"tiff", `{"shape": [3, 41, 70], "axes": "TYX"}`, 3, 1, nil, "TYX", nil},
		{"tiff", `{"shape": [41, 70]}`, 1, 1, nil, "YX", nil},
	} {
		o := Output{
			Image:  metadata.Image{Width: 70, Height: 41, Channels: s.bands},
			Format: s.format, Tiling: Tiling{Block: 32, Pyramid: true},
		}
		c := restacked(t, path(), o, described(t, s.description, s.pages), s.series)
		c.Axes, c.Facts = s.axes, s.facts
		cases = append(cases, c)
	}
	list, _ := json.Marshal(cases)
	check := exec.Command("/usr/bin/python3", "testdata/check_tiles.py") // Debian's, which has the modules
	check.Stdin = bytes.NewReader(list)
	if out, err := check.CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("%v\n%s", err, out)
	}
}

// JPEG keeps neither alpha nor a value for missing samples, but a mask is exact.
func TestJPEGTilesGetAMask(t *testing.T) {
	for _, o := range []Output{{Image: metadata.Image{Channels: 3, Nodata: "0"}, Format: "tiff"}, {
		Image:  metadata.Image{Channels: 4, Alpha: true},
		Format: "cog",
	}, {
		Image:  metadata.Image{Channels: 4, Alpha: true, Mask: metadata.MaskIsAlpha},
		Format: "tiff",
	}} {
		o.Width, o.Height, o.Compression, o.Quality, o.Block = 70, 50, "jpeg", 50, 32
		holed := o
		holed.Nodata = "0"
		got := readAll(t, openFileWith(t, fileWith(t, string(written(t, o, slope(holed, 0)))), Options{Request: Request{MaxPixels: 1 << 20, Alpha: AlphaKeep}}))
		for i := range o.Width * o.Height {
			if missing := got.data[4*i+3] == 0; missing != (i%o.Width+i/o.Width <= 40) {
				t.Fatalf("%s: pixel %d is %v", o.Format, i, got.data[4*i:][:4])
			}
		}
	}
}

func TestTilesRefuse(t *testing.T) {
	for name, outputs := range map[string][]Output{
		"block":       {{Image: metadata.Image{Channels: 1}, Tiling: Tiling{Block: 100}}, {Image: metadata.Image{Channels: 3}, Tiling: Tiling{Block: 1 << 13}}},
		"compression": {{Image: metadata.Image{Channels: 2}}, {Image: metadata.Image{Channels: 4, Alpha: true}}, {Image: metadata.Image{Channels: 1, Type: dtype.Uint16}}, {Image: metadata.Image{Channels: 1, Palette: metadata.Palette{{}}}}},
	} {
		for _, o := range outputs {
			o.Width, o.Height, o.Format, o.Compression, o.Quality = 10, 10, "tiff", "jpeg", 90
			if e := o.Check(); option.Blamed(e) != name {
				t.Errorf("%+v: %v", o, o.Check())
			}
		}
	}
}

// The default block holds a small image without a further level, and has a limited size with many bands.
func TestDefaultBlock(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ width, height, bands, block, side, levels int }{
		{64, 50, 1, 0, 64, 1}, {3, 65, 1, 0, 80, 1}, {497, 9, 1, 0, 512, 1}, {513, 9, 16, 0, 512, 2}, {64, 64, 1, 512, 512, 1},
		{30, 20, 224, 0, 32, 1}, {131, 101, 100, 0, 144, 1}, {513, 9, 17, 0, 256, 2}, {512, 9, 224, 0, 128, 3},
	} {
		o := Output{
			Image:  metadata.Image{Width: c.width, Height: c.height, Channels: c.bands, Type: dtype.Float32},
			Format: "cog", Tiling: Tiling{Block: c.block},
		}
		o.Carry(Info{}, metadata.Identity, false)
		if err := o.Check(); err != nil {
			t.Fatal(err)
		}
		p := o.Chunks()
		if p.Chunk.Width != c.side || len(p.Levels) != c.levels || slices.Contains(o.Corrections, "default block") != (c.side != DefaultBlock) {
			t.Errorf("%+v: %+v with the corrections %q", c, p.Shape, o.Corrections)
		}
		if p.ThreadBytes() < int64(2*c.side*c.side*o.PixelBytes()) {
			t.Errorf("%+v: %d bytes do not hold a padded tile and its result", c, p.ThreadBytes())
		}
	}
}
