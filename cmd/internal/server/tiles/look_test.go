package tiles

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"image/color"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/cmd/internal/server/display"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/internal/storage/local"
	"halorun/kernels/dtype"
)

// row returns the configuration for a file of 4 × 1 pixels. A sample is x + 10·band.
func row(t *testing.T, format string, m metadata.Image) Config {
	t.Helper()
	m.Width, m.Height = 4, 1
	sample := func(x, _, band int) float64 { return float64(x + 10*band) }
	return config(local.Of(written(t, raster.Output{Image: m, Format: format}, sample)))
}

func withChannels(channels ...metadata.Channel) metadata.Image {
	return metadata.Image{Channels: len(channels), Type: dtype.Uint16, Meta: metadata.Metadata{Axes: &metadata.Axes{Channels: channels}}}
}

var (
	stains  = withChannels(metadata.Channel{Name: "DAPI", Colour: "0000FF"}, metadata.Channel{Name: "GFP", Colour: "00FF00"})
	indexes = metadata.Image{Channels: 1, Palette: metadata.Palette{{}, {}, metadata.Opaque([3]byte{200, 0, 0}), {}}}
)

// stainedZarr returns an OME-Zarr whose bands are the stains DAPI and GFP. All its samples are 0.
func stainedZarr(t *testing.T, depth int) Config {
	t.Helper()
	dir := t.TempDir()
	files := map[string]string{
		".zgroup": `{"zarr_format":2}`,
		".zattrs": `{"multiscales":[{"version":"0.4","datasets":[{"path":"0"}],
			"axes":[{"name":"c"},{"name":"z"},{"name":"y"},{"name":"x"}]}],
			"omero":{"channels":[{"label":"DAPI","color":"0000FF","window":{"start":5,"end":90}},{"label":"GFP","color":"00FF00"}]}}`,
		"0/.zarray": fmt.Sprintf(`{"zarr_format":2,"shape":[2,%d,1,4],"chunks":[1,1,1,4],
			"dtype":"|u1","order":"C","fill_value":0,"filters":null,"compressor":null}`, depth),
	}
	for name, content := range files {
		path := filepath.Join(dir, name)
		must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)))
	}
	f, err := local.OpenInput(t.Context(), dir)
	must(t, err)
	t.Cleanup(func() { f.Close() })
	return config(f.Object)
}

func TestChannelsOfALook(t *testing.T) {
	rgb := metadata.Image{Channels: 3, Type: dtype.Uint16}
	three := []*raster.Scale{{Max: 9}, {Max: 8}, {Max: 7}}
	for name, c := range map[string]struct {
		Config
		Look
		want string // the bands that are shown, and their ranges
	}{
		"own colours":     {stainedZarr(t, 1), Look{}, "[0 2 1] [[0 255] [5 90]]"},
		"in a volume":     {stainedZarr(t, 2), Look{}, "[0 2 1] [[0 255] [5 90]]"},
		"two bands":       {row(t, "npy", metadata.Image{Channels: 2}), Look{}, "[1] [[0 255]]"},
		"one scale":       {row(t, "tiff", rgb), Look{Scales: []*raster.Scale{{Max: 9}}}, "[1 2 3] [[0 9] [0 9] [0 9]]"},
		"RGB has one":     {row(t, "tiff", rgb), Look{Scales: three}, "[1 2 3] [[0 23] [0 23] [0 23]]"},
		"automatic":       {row(t, "tiff", metadata.Image{Channels: 1}), Look{Scales: []*raster.Scale{{Auto: true}}}, "[1] [[0 3]]"},
		"window":          {row(t, "tiff", metadata.Image{Channels: 1}), Look{Scales: []*raster.Scale{{Window: true}}}, "[1] [[0 3]]"},
		"second page":     {row(t, "ome-tiff", stains), Look{Show: []display.Channel{{Band: 2, Colour: "hot"}}}, "[2] [[10 13]]"},
		"usual, in order": {row(t, "ome-tiff", stains), Look{Usual: true, Bands: []int{2, 1}}, "[2 1] [[10 13] [0 3]]"},
	} {
		p := opened(t, c.Config)
		plane, err := p.Describe(c.Look)
		must(t, err)
		if tile, _ := finished(t, p, c.Look, 0, 0, 0); fmt.Sprint(plane.Shown, tile.Ranges) != c.want {
			t.Errorf("%s: %v %v, want %s", name, plane.Shown, tile.Ranges, c.want)
		}
	}

	p := opened(t, row(t, "ome-tiff", stains))
	for _, wrong := range []Look{{Bands: []int{0}}, {Bands: []int{1, 1}}, {Show: []display.Channel{{Band: 3}}}} {
		if _, err := p.Describe(wrong); !errors.As(err, new(RequestError)) {
			t.Errorf("%+v: %v", wrong, err)
		}
	}
}

func TestOptionsChooseTheFirstLook(t *testing.T) {
	for format, c := range map[string]Config{"bands": stainedZarr(t, 1), "pages": row(t, "ome-tiff", stains)} {
		must(t, c.Read.SetBands("GFP"))
		c.Read.Page = 1
		if got := opened(t, c).First().Bands; fmt.Sprint(got) != "[2]" {
			t.Errorf("%s: GFP is band %v", format, got)
		}
		must(t, c.Read.SetBands("RFP"))
		if _, err := Open(t.Context(), c); !errors.As(err, new(*raster.InputError)) {
			t.Errorf("%s with an unknown name: %v", format, err)
		}
	}

	for _, c := range []struct {
		image   metadata.Image
		scale   raster.Scale
		bands   []int
		refused bool
	}{
		{stains, raster.Scale{Window: true}, nil, true}, {stains, raster.Scale{Max: 9}, nil, false},
		{indexes, raster.Scale{Max: 9}, nil, true}, {indexes, raster.Scale{Max: 9}, []int{1}, false},
		{indexes, raster.Scale{Auto: true}, nil, false},
	} {
		shown := row(t, "tiff", c.image)
		shown.Read.Scale, shown.Read.Bands = &c.scale, c.bands
		p, err := Open(t.Context(), shown)
		if err == nil {
			p.Close()
		}
		if errors.As(err, new(RequestError)) != c.refused {
			t.Errorf("scale %+v with the bands %v: %v", c.scale, c.bands, err)
		}
	}
}

func TestValuesAtAPoint(t *testing.T) {
	scaled := func(kind dtype.Type) metadata.Image {
		const items = `<GDALMetadata><Item name="SCALE" sample="0" role="scale">0.333333333333</Item>` +
			`<Item name="OFFSET" sample="0" role="offset">100</Item>` +
			`<Item name="UNITTYPE" sample="0" role="unittype">K</Item></GDALMetadata>` + "\x00"
		m := metadata.Image{Channels: 1, Type: kind, Nodata: "1"}
		m.Meta.Geo = []metadata.Tag{{Number: 42112, Type: 2, Count: uint64(len(items)), Data: []byte(items)}}
		return m
	}
	for _, c := range []struct {
		image metadata.Image
		x, y  float64
		want  string
	}{
		{indexes, 2, 0, "[{1 2  }]"},
		{stains, 3.9, 0.9, "[{1 3  } {2 13  }]"},
		{stains, 4, 0, "[]"}, {stains, 0, 1, "[]"}, {stains, -0.1, 0, "[]"}, {stains, 0, -0.1, "[]"},
		{scaled(dtype.Uint16), 2, 0, "[{1 2 100.6666667 K}]"},
		{scaled(dtype.Float32), 2, 0, "[{1 2 100.6667 K}]"},
		{scaled(dtype.Uint16), 1, 0, "[{1   K}]"},
	} {
		shown := row(t, "tiff", c.image)
		shown.Read.Nodata = string(c.image.Nodata)
		if got, err := opened(t, shown).Values(t.Context(), Look{Usual: true}, c.x, c.y); err != nil || fmt.Sprint(got) != c.want {
			t.Errorf("at %v, %v: %v, want %s: %v", c.x, c.y, got, c.want, err)
		}
	}
}

// Samples that fill the range of their type still need a conversion, unless they are plain bytes.
func TestNaturalColoursOfOtherSamples(t *testing.T) {
	o := raster.Output{Image: metadata.Image{Width: 2, Height: 1, Channels: 1, Type: dtype.Uint16}, Format: "png"}
	deep := config(local.Of(written(t, o, func(x, _, _ int) float64 { return float64(x * 257 * 99) })))
	all := Look{Scales: []*raster.Scale{{Max: 65535}}}
	if _, m := finished(t, opened(t, deep), all, 0, 0, 0); at(m, 1, 0) != (color.NRGBA{99, 99, 99, 255}) {
		t.Errorf("16 bits are shown as %v", at(m, 1, 0))
	}
	holes := row(t, "tiff", metadata.Image{Channels: 1})
	holes.Read.Nodata = "1"
	if _, m := finished(t, opened(t, holes), Look{}, 0, 0, 0); at(m, 1, 0).A != 0 || at(m, 2, 0).A != 255 {
		t.Errorf("a missing and a valid byte are shown as %v and %v", at(m, 1, 0), at(m, 2, 0))
	}
}

func TestLabelsKeepTheirColours(t *testing.T) {
	channels, err := inColours(display.Describe(make([]metadata.Channel, 1), dtype.Uint32, false, true), []int{1})
	if err != nil || channels[0].Colour != display.Labels {
		t.Errorf("%v, %v", channels, err)
	}
	o := raster.Output{Image: metadata.Image{Width: 4, Height: 1, Channels: 2, Alpha: true}, Format: "png"}
	if _, err := overlaid(t, blank(t, 4, 1), o, func(_, _, _ int) float64 { return 1 }); err != nil {
		t.Errorf("labels with alpha: %v", err)
	}
}

// The colour of a label follows from its number alone, so no range is measured for labels.
func TestLabelsHaveNoRange(t *testing.T) {
	o := raster.Output{Image: metadata.Image{Width: 4, Height: 1, Channels: 1, Type: dtype.Uint16}, Format: "tiff"}
	p := opened(t, config(local.Of(written(t, o, func(x, _, _ int) float64 { return float64(100 * x) }))))
	for colour, measured := range map[string]bool{display.Labels: false, "ffffff": true} {
		tile, _ := finished(t, p, Look{Show: []display.Channel{{Band: 1, Colour: colour}}}, 0, 0, 0)
		if (tile.Ranges[0] != display.Range{}) != measured {
			t.Errorf("%s has the range %v", colour, tile.Ranges[0])
		}
	}
}

// Planes whose overviews exceed Config.Disk are closed, except for the latest ones.
func TestOverviewsStayWithinTheirDisk(t *testing.T) {
	o := raster.Output{Image: metadata.Image{Width: 1100, Height: 1, Channels: 5 * mostShared}, Format: "npy"}
	c := config(local.Of(written(t, o, func(_, _, band int) float64 { return float64(band) })))
	for disk, want := range map[int64]int{1: 1 + sparePlanes, 1 << 30: 5} {
		c.Disk = disk
		p := opened(t, c)
		for band := 1; band <= o.Channels; band += mostShared {
			finished(t, p, Look{Bands: []int{band}}, 2, 0, 0)
		}
		if len(p.planes) != want {
			t.Errorf("with %d bytes of disk, %d planes are open, want %d", disk, len(p.planes), want)
		}
	}
}

// A tile names the colours of the file only while it shows them as they are stored.
func TestProfileOfATile(t *testing.T) {
	for _, c := range []struct {
		bytes int
		bands []int
		want  bool
	}{{132, nil, true}, {132, []int{3, 2, 1}, false}, {mostICC + 4, nil, false}} {
		profile := make([]byte, c.bytes)
		binary.BigEndian.PutUint32(profile, uint32(c.bytes))
		copy(profile[16:], "RGB ")
		copy(profile[36:], "acsp")
		p := opened(t, row(t, "tiff", metadata.Image{Channels: 3, Meta: metadata.Metadata{ICC: profile}}))
		if tile, _ := finished(t, p, Look{Bands: c.bands}, 0, 0, 0); bytes.Contains(tile.PNG, []byte("iCCP")) != c.want {
			t.Errorf("%+v: the opposite holds", c)
		}
	}
}

func TestColoursShareARangeButNoHistogram(t *testing.T) {
	p := opened(t, row(t, "tiff", metadata.Image{Channels: 3, Type: dtype.Uint16}))
	h, _, err := p.Histogram(t.Context(), Look{Usual: true})
	must(t, err)
	if h.Auto != (display.Range{0, 23}) || h.Counts[0] != 1 || h.Counts[10] != 0 || h.Peak != nil {
		t.Errorf("red has %+v", h)
	}
}

func TestProjectionIgnoresTheRangeOfAPlane(t *testing.T) {
	c := stainedZarr(t, 2)
	c.Read.Project = "max"
	plane, err := opened(t, c).Describe(Look{Usual: true})
	must(t, err)
	if r := plane.Show[0].Range; r != nil && *r == (display.Range{5, 90}) {
		t.Errorf("the range is %v", r)
	}
}

func TestAlphaIsNoBand(t *testing.T) {
	plane, err := opened(t, row(t, "png", metadata.Image{Channels: 2, Alpha: true})).Describe(Look{Usual: true})
	if err != nil || len(plane.Show) != 1 || plane.Remedy != "" {
		t.Errorf("%+v, %v", plane, err)
	}
}

func TestLargeImagesWithoutLevels(t *testing.T) {
	sparse := func(width, height int) Config {
		f, err := scratch.InMemory()
		must(t, errors.Join(err, f.Truncate(int64(width*height))))
		t.Cleanup(func() { f.Close() })
		c := config(local.Of(f))
		c.Read.Geometry = &raster.Geometry{Width: width, Height: height, Channels: 1}
		return c
	}
	if _, err := Open(t.Context(), sparse(mostRow+1, 1)); !errors.As(err, new(*raster.InputError)) {
		t.Errorf("a row that is too long: %v", err)
	}

	var log strings.Builder
	c := sparse(4096, quickPixels/4096+1)
	c.Log = slog.New(slog.NewTextHandler(&log, nil))
	p := opened(t, c)
	plane, err := p.Describe(Look{})
	must(t, err)
	p.Close()
	if strings.Contains(log.String(), "level=ERROR") {
		t.Errorf("closing counts as a failure: %q", &log)
	}
	if !strings.Contains(plane.Remedy, "--pyramid") || !strings.Contains(log.String(), "--pyramid") {
		t.Errorf("the page gets %q, and the log %q", plane.Remedy, &log)
	}
}
