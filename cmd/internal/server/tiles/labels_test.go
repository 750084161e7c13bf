package tiles

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"math"
	"strings"
	"testing"

	"halorun/cmd/internal/server/display"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/internal/storage/local"
	"halorun/kernels/dtype"
)

func blank(t *testing.T, width, height int) *Image {
	t.Helper()
	o := raster.Output{Image: metadata.Image{Width: width, Height: height, Channels: 1}, Format: "tiff"}
	return opened(t, config(local.Of(written(t, o, func(_, _, _ int) float64 { return 0 }))))
}

func overlaid(t *testing.T, p *Image, o raster.Output, label func(x, y, band int) float64) (*Labels, error) {
	t.Helper()
	l, err := p.OpenLabels(t.Context(), config(local.Of(written(t, o, label))))
	if err == nil {
		t.Cleanup(l.Close)
	}
	return l, err
}

// At any zoom, a pixel has the colour of the label under it, and is in an outline only near another label. Neither
// the edges of tiles nor the size, type and levels of the labels change that.
func TestLabelsLieOnTheImage(t *testing.T) {
	const width, height = 1100, 24
	label := func(x, y int) int { // some cross the edges of tiles
		if x < 0 || y < 0 || x >= width || y >= height || x/20%3 == 2 {
			return 0
		}
		return 1 + x/20 + 100*(y/12)
	}
	p := blank(t, width, height)
	for _, o := range []raster.Output{
		{Image: metadata.Image{Width: width, Height: height, Type: dtype.Uint32}, Tiling: raster.Tiling{Block: 64, Pyramid: true}},
		{Image: metadata.Image{Width: width / 2, Height: height / 2, Type: dtype.Float32}},
	} {
		o.Format, o.Channels = "tiff", 1
		by := width / o.Width
		l, err := overlaid(t, p, o, func(x, y, _ int) float64 { return float64(label(x*by, y*by)) })
		must(t, err)
		if got, err := l.At(t.Context(), 1, 500.5, 13); got != fmt.Sprint(label(500, 13)) {
			t.Errorf("the label under the pointer is %q: %v", got, err)
		}
		colours := make(map[int]color.NRGBA)
		for level, reach := range map[int]int{-1: 2, 0: 1, 1: 1} {
			under := func(x, y int) int {
				return label(int(math.Floor(math.Ldexp(Side+float64(x)+0.5, level))), int(math.Floor(math.Ldexp(float64(y)+0.5, level))))
			}
			fills, outlines := painted(t, l, level, false), painted(t, l, level, true)
			for i := range Side * (2*height + 1) {
				x, y := i%Side, i/Side
				id, got := under(x, y), at(fills, x, y)
				if _, known := colours[id]; !known {
					colours[id] = got
				}
				inside := id == under(x-reach, y) && id == under(x+reach, y) && id == under(x, y-reach) && id == under(x, y+reach)
				if got != colours[id] || (got.A > 0) != (id > 0) || (at(outlines, x, y).A > 0) != (id > 0 && !inside) {
					t.Fatalf("%v, level %d: label %d at %d, %d has the fill %v and the outline %v", o.Type, level, id, x, y, got, at(outlines, x, y))
				}
			}
		}
	}
}

// painted returns the second tile of a level.
func painted(t *testing.T, l *Labels, level int, outlines bool) image.Image {
	t.Helper()
	for {
		tile, err := l.Tile(t.Context(), 1, level, 1, 0, outlines)
		must(t, err)
		if tile.Finished {
			m, err := png.Decode(bytes.NewReader(tile.PNG))
			must(t, err)
			return m
		}
	}
}

func TestAveragedLevelsOfLabelsAreNotUsed(t *testing.T) {
	o := raster.Output{
		Image:  metadata.Image{Width: 1100, Height: 8, Channels: 1, Type: dtype.Uint16},
		Format: "tiff", Tiling: raster.Tiling{Block: 64, Pyramid: true},
	}
	for side, want := range map[int]int{7: 1, 8: 0} { // means of even sides are exact
		l, err := overlaid(t, blank(t, o.Width, o.Height), o, func(x, _, _ int) float64 { return float64(x / side * 10) })
		must(t, err)
		if len(l.Notices) != want {
			t.Errorf("labels of %d pixels: %q", side, l.Notices)
		}
	}
}

func TestUnsuitableLabelsAreRefused(t *testing.T) {
	p := blank(t, 40, 20)
	for fact, o := range map[string]raster.Output{
		"30×20":     {Image: metadata.Image{Width: 30, Height: 20, Channels: 1}, Format: "tiff"},
		"3":         {Image: metadata.Image{Width: 40, Height: 20, Channels: 3}, Format: "tiff"},
		"fractions": {Image: metadata.Image{Width: 40, Height: 20, Channels: 1, Type: dtype.Float32}, Format: "tiff"},
	} {
		if _, err := overlaid(t, p, o, func(x, _, _ int) float64 { return float64(x) / 2 }); err == nil || !strings.Contains(err.Error(), fact) {
			t.Errorf("%s: %v", fact, err)
		}
	}
}

// Any bands can be on, also those that are read apart. Values and peaks are those of the full size.
func TestManyChannels(t *testing.T) {
	o := raster.Output{Image: metadata.Image{Width: 2100, Height: 2, Channels: mostShared + 3, Type: dtype.Uint16}, Format: "tiff"}
	p := opened(t, config(local.Of(written(t, o, func(x, _, band int) float64 { return float64((band + 1) * 10 * (1 - min(1, x%8))) }))))
	show, err := display.Parse("1:ff0000:0:255,2:00ff00:0:255,9:ff0000:0:255,11:0000ff:0:255")
	must(t, err)
	if _, m := finished(t, p, Look{Show: show}, 0, 1, 0); at(m, 0, 0) != (color.NRGBA{100, 20, 110, 255}) {
		t.Errorf("the sum is %v", at(m, 0, 0))
	}
	values, err := p.Values(t.Context(), Look{Show: show[2:]}, 520.9, 1)
	if err != nil || len(values) != 2 || values[0].Sample != "90" || values[1].Sample != "110" {
		t.Errorf("the values are %v: %v", values, err)
	}
	for finished := false; !finished; {
		var h display.Histogram
		h, finished, err = p.Histogram(t.Context(), Look{Show: show[3:]})
		must(t, err)
		if finished && *h.Peak != 110 {
			t.Errorf("the peak is %v", *h.Peak)
		}
	}
}

// array returns a .npy of bytes with the axes z, y and x.
func array(t *testing.T, shape string, samples string) Config {
	t.Helper()
	f, err := scratch.InMemory()
	must(t, err)
	t.Cleanup(func() { f.Close() })
	header := "{'descr': '|u1', 'fortran_order': False, 'shape': (" + shape + "), }"
	_, err = fmt.Fprintf(f, "\x93NUMPY\x01\x00\x76\x00%-117s\n%s", header, samples)
	must(t, err)
	c := config(local.Of(f))
	c.Read.Axes = "zyx"
	return c
}

func TestEachPageHasItsOwnLabels(t *testing.T) {
	p := opened(t, array(t, "3, 1, 1", "abc"))
	if fmt.Sprint(p.Places) != "[[0 0 0] [1 0 0] [2 0 0]]" {
		t.Errorf("the pages lie at %v", p.Places)
	}
	l, err := p.OpenLabels(t.Context(), array(t, "3, 1, 1", "\x01\x02\x03"))
	must(t, err)
	defer l.Close()
	for page := 1; page <= 3; page++ {
		if got, err := l.At(t.Context(), page, 0, 0); got != fmt.Sprint(page) {
			t.Errorf("page %d has the label %q: %v", page, got, err)
		}
	}
	if _, err := p.OpenLabels(t.Context(), array(t, "2, 1, 1", "ab")); !errors.As(err, new(*raster.InputError)) {
		t.Errorf("labels with a page too few: %v", err)
	}

	for _, closed := range []*Image{l.Image, p} {
		closed.Close()
		_, errAt := l.At(t.Context(), 1, 0, 0)
		_, errTile := l.Tile(t.Context(), 1, 0, 0, 0, false)
		if errAt == nil || errTile == nil {
			t.Errorf("after closing: %v and %v", errAt, errTile)
		}
	}
}

// onMap returns a TIFF with pixels of one metre, moved to the east and south by some metres.
func onMap(width, height int, east, south float64) raster.Output {
	doubles := func(number uint16, v ...float64) metadata.Tag {
		data, _ := binary.Append(nil, binary.LittleEndian, v) // numbers always succeed
		return metadata.Tag{Number: number, Type: 12, Count: uint64(len(v)), Data: data}
	}
	o := raster.Output{Image: metadata.Image{Width: width, Height: height, Channels: 1}, Format: "tiff"}
	o.Meta.Geo = []metadata.Tag{doubles(33550, 1, 1, 0), doubles(33922, 0, 0, 0, 500000+east, 5200000-south, 0)}
	return o
}

func TestLabelsLieAtTheirPlaceOnTheMap(t *testing.T) {
	seven := func(_, _, _ int) float64 { return 7 }
	p := opened(t, config(local.Of(written(t, onMap(600, 2, 0, 0), seven))))
	l, err := overlaid(t, p, onMap(4, 1, Side+10, 1), seven)
	must(t, err)
	m := painted(t, l, 0, false)
	for x := range 20 {
		if want := x >= 10 && x < 14; (at(m, x, 1).A > 0) != want || at(m, x, 0).A > 0 {
			t.Errorf("column %d has %v over %v", x, at(m, x, 0), at(m, x, 1))
		}
	}
	if tile, err := l.Tile(t.Context(), 1, 0, 0, 0, false); err != nil || tile.PNG != nil {
		t.Errorf("a tile beside the labels is not empty: %v", err)
	}
	if _, err := overlaid(t, p, onMap(4, 1, 700, 0), seven); err == nil {
		t.Error("labels outside of the image are accepted")
	}
}

func TestLevelsOfLabelsWithoutBordersAreNotTrusted(t *testing.T) {
	o := raster.Output{Image: metadata.Image{Width: 600, Height: 2, Channels: 1}, Format: "tiff"}
	o.Tiling = raster.Tiling{Block: 64, Pyramid: true}
	l, err := overlaid(t, blank(t, o.Width, o.Height), o, func(_, _, _ int) float64 { return 7 })
	must(t, err)
	if l.planes[0].top().reader != nil {
		t.Error("the stored level is used")
	}
}
