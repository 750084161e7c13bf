package tiles

import (
	"fmt"
	"image/color"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/storage/local"
	"halorun/kernels/dtype"
)

func TestBandsFollowTheColours(t *testing.T) {
	for colours, want := range map[string]string{
		"0000FF 00FF00 FF0000": "[3 2 1]", "0000FF 00FF00": "[0 2 1]", "00FF00 FF00FF": "[2 1 2]", "FFFFFF FFFFFF": "[1 2 0]",
		"FFFFFF FF00FF 0000FF 00FF00": "[2 4 3]", "00FF00 00FF00 FFFFFF": "[2 1 3]",
	} {
		var channels []metadata.Channel
		for c := range strings.FieldsSeq(colours) {
			channels = append(channels, metadata.Channel{Colour: c})
		}
		if got := fmt.Sprint(byColour(channels)); got != want {
			t.Errorf("%s: %s, want %s", colours, got, want)
		}
	}
}

// Channels that are pages are shown together, each in its own range. RGB has one range.
func TestChannelsAreBands(t *testing.T) {
	o := raster.Output{Image: metadata.Image{Width: 8, Height: 1, Channels: 3, Type: dtype.Uint16}, Format: "ome-tiff"}
	sample := func(x, _, band int) float64 { return float64(1000*band + 100*(x>>band&1)) }
	if tile, _ := finished(t, opened(t, config(local.Of(written(t, o, sample)))), Look{}, 0, 0, 0); fmt.Sprint(tile.Ranges) != "[[0 2100] [0 2100] [0 2100]]" {
		t.Errorf("RGB has the ranges %v", tile.Ranges)
	}
	o.Meta.Axes = &metadata.Axes{Channels: []metadata.Channel{{Name: "DAPI", Colour: "0000FF"}, {Name: "GFP", Colour: "00FF00"}, {Name: "RFP"}}}
	c := config(local.Of(written(t, o, sample)))
	p := opened(t, c)
	plane, err := p.Describe(Look{})
	must(t, err)
	tile, m := finished(t, p, Look{}, 0, 0, 0)
	if got := fmt.Sprint(plane.Bands, plane.Shown, tile.Ranges, at(m, 1, 0), at(m, 6, 0)); got != "[DAPI GFP RFP] [3 2 1] [[2000 2100] [1000 1100] [0 100]] {0 0 255 255} {255 255 0 255}" {
		t.Error(got)
	}
	if _, usual := finished(t, p, p.First(), 0, 0, 0); at(usual, 1, 0) != at(m, 1, 0) || at(usual, 2, 0) != at(m, 2, 0) {
		t.Error("the page shows blue and green in other colours")
	}
	if _, err := p.Describe(Look{Bands: []int{4}}); err == nil {
		t.Error("a fourth channel is shown")
	}
	c.Read.Page = 2
	p = opened(t, c)
	if _, m := finished(t, p, p.First(), 0, 0, 0); at(m, 2, 0) != (color.NRGBA{255, 255, 255, 255}) || at(m, 1, 0).R != 0 {
		t.Error("page 2 is not shown alone")
	}
}
