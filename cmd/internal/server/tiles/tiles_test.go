package tiles

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
)

// written returns a file whose samples are given by a function.
func written(t *testing.T, o raster.Output, sample func(x, y, band int) float64) *os.File {
	t.Helper()
	rows := newRows(image.Pt(o.Width, o.Height), o.PixelBytes())
	for y, row := range rows {
		for i := range o.Width * o.Channels {
			o.Type.Set(row, i, sample(i/o.Channels, y, i%o.Channels))
		}
	}
	f, err := scratch.InMemory()
	must(t, errors.Join(err, o.Check()))
	t.Cleanup(func() { f.Close() })
	w := raster.NewWriter(t.Context(), local.Of(f), o, false)
	must(t, w.Begin())
	must(t, w.WriteRows(0, rows))
	must(t, w.Finish())
	return f
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func config(f storage.Object) Config {
	return Config{File: f, Name: "picture", Read: raster.Options{Request: raster.Request{MaxPixels: 1 << 40}}, Memory: 64 << 20, Disk: 1 << 30, Scratch: scratch.InMemory}
}

func opened(t *testing.T, c Config) *Image {
	t.Helper()
	p, err := Open(t.Context(), c)
	must(t, err)
	t.Cleanup(p.Close)
	return p
}

// finished asks for a tile until it will not change.
func finished(t *testing.T, p *Image, l Look, level, column, row int) (*Tile, image.Image) {
	t.Helper()
	for {
		tile, err := p.Tile(t.Context(), l, level, column, row)
		must(t, err)
		if tile.Finished {
			m, err := png.Decode(bytes.NewReader(tile.PNG))
			must(t, err)
			return tile, m
		}
	}
}

func at(m image.Image, x, y int) color.NRGBA {
	return color.NRGBAModel.Convert(m.At(x, y)).(color.NRGBA)
}

// Each tile is a part of a stored level, or of the half of the level above, however the file is read.
func TestTilesShowTheLevels(t *testing.T) {
	random := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	for name, c := range map[string]struct {
		raster.Output
		disk int64
	}{
		"stream":          {raster.Output{Image: metadata.Image{Width: 1031, Height: 9}, Format: "png"}, 1},
		"rows":            {raster.Output{Image: metadata.Image{Width: 9, Height: 2051}, Format: "npy"}, 1 << 30},
		"long rows":       {raster.Output{Image: metadata.Image{Width: 16500, Height: 3}, Format: "tiff"}, 1},
		"wide strips":     {raster.Output{Image: metadata.Image{Width: 4100, Height: 5}, Format: "tiff", Compression: "lzw"}, 1 << 30},
		"strips, no disk": {raster.Output{Image: metadata.Image{Width: 4100, Height: 5}, Format: "tiff", Compression: "lzw"}, 1},
		"tiles": {raster.Output{
			Image:  metadata.Image{Width: 515, Height: 515},
			Format: "tiff", Tiling: raster.Tiling{Block: 80},
		}, 1 << 30},
		"small levels": {raster.Output{
			Image:  metadata.Image{Width: 1031, Height: 9},
			Format: "tiff", Tiling: raster.Tiling{Block: 64, Pyramid: true},
		}, 1 << 30},
		"large levels": {raster.Output{
			Image:  metadata.Image{Width: 2051, Height: 9},
			Format: "tiff", Compression: "lzw", Tiling: raster.Tiling{Block: 1040, Pyramid: true},
		}, 1 << 30},
	} {
		t.Run(name, func(t *testing.T) {
			c.Channels, c.Width, c.Height = 1, c.Width+random.IntN(8), c.Height+random.IntN(8)
			shown := config(local.Of(written(t, c.Output, func(_, _, _ int) float64 { return float64(random.IntN(256)) })))
			shown.Disk = c.disk
			p := opened(t, shown)
			plane, err := p.Describe(Look{})
			must(t, err)
			var rows [][]byte
			for i, l := range plane.Levels {
				above := rows
				rows = newRows(l.bounds().Size(), 1)
				if i < plane.StoredLevels {
					r, err := raster.Open(p.file(t.Context()), name, raster.Options{Request: raster.Request{MaxPixels: 1 << 40, Copy: source.Copy{Level: i}}})
					must(t, err)
					must(t, r.ReadRows(0, rows))
				} else {
					r := pyramid.NewReducer(pyramid.Samples{Channels: 1}, pyramid.Average, pyramid.Up, pyramid.Size{Width: len(above[0]), Height: len(above)})
					for y, row := range rows {
						r.Row(row, y, above[2*y:min(2*y+2, len(above))])
					}
				}
				if beyond := float64(l.Width)*l.Downsample[0] - float64(c.Width); beyond < -1e-6 || beyond >= l.Downsample[0] || l.isTile() != (i == len(plane.Levels)-1) {
					t.Errorf("level %d of %d is %+v, for a width of %d", i, len(plane.Levels), l, c.Width)
				}
				for row := 0; l.hasTile(0, row); row++ {
					for column := 0; l.hasTile(column, row); column++ {
						area := l.cell(image.Pt(Side, Side), column, row)
						_, m := finished(t, p, Look{}, i, column, row)
						want := slices.Clone(rows[area.Min.Y:area.Max.Y])
						for y := range want {
							want[y] = want[y][area.Min.X:area.Max.X]
						}
						if m.Bounds().Size() != area.Size() || !bytes.Equal(m.(*image.Gray).Pix, slices.Concat(want...)) {
							t.Errorf("level %d of %d×%d: the tile %v is wrong", i, c.Width, c.Height, area)
						}
					}
				}
			}
		})
	}
}

func TestFirstViewReadsOnlyASmallLevel(t *testing.T) {
	o := raster.Output{
		Image:  metadata.Image{Width: 16384, Height: 32, Channels: 1, Type: dtype.Uint16},
		Format: "tiff", Compression: "lzw", Tiling: raster.Tiling{Block: 32, Pyramid: true},
	}
	p := opened(t, config(local.Of(written(t, o, func(x, _, _ int) float64 { return float64(x) }))))
	finished(t, p, Look{}, 4, 0, 0)
	for i, l := range p.planes[0].levels {
		if n := l.reader.Decoded(); (n > 0) != (i >= 4) || n > Side*2 || l.overview != nil { // level 5 gives the range
			t.Errorf("%d pixels of level %d were decoded", n, i)
		}
	}
}

func TestBandsRangeAndNodata(t *testing.T) {
	for _, pyramid := range []bool{false, true} { // all bands are read, or only the chosen ones
		o := raster.Output{
			Image:  metadata.Image{Width: 600, Height: 4, Channels: 4, Type: dtype.Float32, Nodata: "-9999"},
			Format: "tiff", Tiling: raster.Tiling{Block: 64, Pyramid: pyramid},
		}
		c := config(local.Of(written(t, o, func(x, _, band int) float64 {
			if x < 100 {
				return -9999
			}
			return float64(1000*band + x/300*100)
		})))
		c.Read.Nodata = "-9999"
		p := opened(t, c)
		for _, c := range []struct {
			Look
			ranges string
			right  color.NRGBA
		}{
			{Look{}, "[[0 100] [1000 1100] [2000 2100]]", color.NRGBA{255, 255, 255, 255}},
			{Look{Bands: []int{4}}, "[[3000 3100]]", color.NRGBA{255, 255, 255, 255}},
			{Look{Bands: []int{4, 1, 2}, Scales: []*raster.Scale{{Max: 2550}}}, "[[0 2550] [0 2550] [0 2550]]", color.NRGBA{255, 10, 110, 255}},
			{Look{Bands: []int{0, 1, 2}, Scales: []*raster.Scale{{Max: 1}, {Max: 255}, nil}}, "[[0 255] [1000 1100]]", color.NRGBA{0, 100, 255, 255}},
		} {
			tile, m := finished(t, p, c.Look, 0, 0, 0)
			if fmt.Sprint(tile.Ranges) != c.ranges || at(m, 99, 0).A != 0 || at(m, 400, 0) != c.right {
				t.Errorf("pyramid %v, %v: the range is %v, nodata is %v and the right half %v", pyramid, c.Look, tile.Ranges, at(m, 99, 0), at(m, 400, 0))
			}
		}
		if _, err := p.Describe(Look{Bands: []int{5}}); !errors.As(err, new(*raster.InputError)) {
			t.Errorf("a fifth band: %v", err)
		}
	}
}

func TestPaletteAndAlpha(t *testing.T) {
	palette := metadata.Palette{metadata.Opaque([3]byte{200, 0, 0}), metadata.Opaque([3]byte{0, 99, 0})}
	indexed := written(t, raster.Output{Image: metadata.Image{Width: 2, Height: 1, Channels: 1, Palette: palette}, Format: "tiff"}, func(x, _, _ int) float64 { return float64(x) })
	clear := written(t, raster.Output{Image: metadata.Image{Width: 2, Height: 1, Channels: 4, Alpha: true}, Format: "png"}, func(x, _, band int) float64 { return float64(x * (10 + band)) })
	for _, c := range []struct {
		*os.File
		bands []int
		want  color.NRGBA
	}{
		{indexed, nil, color.NRGBA{0, 99, 0, 255}}, {indexed, []int{1}, color.NRGBA{1, 1, 1, 255}},
		{clear, nil, color.NRGBA{10, 11, 12, 13}}, {clear, []int{2}, color.NRGBA{11, 11, 11, 13}}, {clear, []int{4}, color.NRGBA{13, 13, 13, 13}},
	} {
		if _, m := finished(t, opened(t, config(local.Of(c.File))), Look{Bands: c.bands}, 0, 0, 0); at(m, 1, 0) != c.want {
			t.Errorf("bands %v: got %v, want %v", c.bands, at(m, 1, 0), c.want)
		}
	}
}

func TestDamagedFileIsRefused(t *testing.T) {
	f := written(t, raster.Output{Image: metadata.Image{Width: 99, Height: 99, Channels: 1}, Format: "png"}, func(x, y, _ int) float64 { return float64(x * y % 251) })
	st, err := f.Stat()
	must(t, errors.Join(err, f.Truncate(st.Size()/2)))
	if _, err := Open(t.Context(), config(local.Of(f))); !errors.As(err, new(*raster.InputError)) {
		t.Error(err)
	}
}

func TestOverviewWithoutDiskIsRefused(t *testing.T) {
	const side = 5000
	f, err := scratch.InMemory()
	must(t, errors.Join(err, f.Truncate(side*side*3)))
	defer f.Close()
	c := config(local.Of(f))
	c.Read.Geometry, c.Scratch = &raster.Geometry{Width: side, Height: side, Channels: 3}, scratch.In(t.TempDir()+"/missing")
	if _, err := Open(t.Context(), c); err == nil {
		t.Error("the picture is shown")
	}
}

// Requests that are cancelled, and planes that are closed, disturb no other request and exceed no limit.
func TestManyRequests(t *testing.T) {
	o := raster.Output{Image: metadata.Image{Width: 2100, Height: 4, Channels: 2 * mostPlanes}, Format: "npy"}
	c := config(local.Of(written(t, o, func(_, _, band int) float64 { return float64(band) })))
	p := opened(t, c)
	p.cacheBytes = 20 << 10
	var all sync.WaitGroup
	for i := range 4 * o.Channels {
		all.Go(func() {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if i%3 == 0 {
				go cancel()
			}
			band := i / 4
			tile, err := p.Tile(ctx, Look{Bands: []int{band + 1}}, i%3, 0, 0)
			if err == nil && tile.Finished {
				m, _ := png.Decode(bytes.NewReader(tile.PNG))
				if got := at(m, 5, 0).R; int(got) != band {
					err = fmt.Errorf("band %d is shown", got+1)
				}
			}
			if err != nil && !errors.Is(err, ErrLater) && (i%3 > 0 || !errors.Is(err, context.Canceled)) {
				t.Errorf("band %d: %v", band+1, err)
			}
		})
	}
	all.Wait()
	if len(p.planes) > mostPlanes {
		t.Errorf("%d planes are open", len(p.planes))
	}
	p.Close()
	p.cache.DeleteFunc(func(k key) bool {
		t.Errorf("the cache still has the chunk at %v", k.at)
		return true
	})
}
