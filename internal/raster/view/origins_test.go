package view

import (
	"bytes"
	"fmt"
	"image"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
)

// Labels lie on an image by their origin only as far as the files state it.
func TestPlaceByOrigin(t *testing.T) {
	at := func(origin, step float64, unit string, size int, statesZero bool) Grid {
		m := metadata.Image{Place: metadata.AffineOf(metadata.Placement{step, 0, origin, 0, step, origin}, unit, metadata.ByOME)}
		m.Place.HasOrigin = statesZero
		return Grid{Width: size, Height: size, Image: m, Rule: ByOrigin}
	}
	for name, c := range map[string]struct {
		own, grid       Grid
		lo, hi, notices int
	}{
		"two crops":                  {at(100, 0.5, "µm", 200, false), at(75, 0.5, "µm", 200, false), 50, 250, 0},
		"other units":                {at(1e5, 500, "nm", 200, false), at(75, 0.5, "µm", 200, false), 50, 250, 0},
		"a crop of a plain image":    {at(10, 1, "µm", 20, true), at(0, 1, "µm", 99, false), 10, 30, 0},
		"a crop at a stated 0":       {at(0, 1, "µm", 50, true), at(0, 1, "µm", 100, true), 0, 50, 0},
		"a level":                    {at(0.5, 2, "µm", 51, true), at(0, 1, "µm", 101, true), 0, 102, 0},
		"a level without its shift":  {at(0, 4, "µm", 25, true), at(0, 1, "µm", 100, true), 0, 100, 0},
		"no origin beside a stage's": {at(0, 1, "µm", 99, false), at(12, 1, "µm", 99, false), 0, 99, 1},
		"no origins":                 {at(0, 1, "µm", 50, false), at(0, 1, "µm", 100, false), 0, 100, 1},
	} {
		p, notices, err := c.own.PlaceOn(c.grid, "")
		if got := p.Area(c.own.Width, c.own.Height); err != nil || got != image.Rect(c.lo, c.lo, c.hi, c.hi) || len(notices) != c.notices {
			t.Errorf("%s: %v, %q, %v", name, got, notices, err)
		}
	}
}

func TestPlanesByOrigin(t *testing.T) {
	volume := func(size int, origin, step float64) *source.Arrangement {
		planes := metadata.AlongZ(size)
		planes.Z, planes.Guessed = metadata.Axis{Size: size, Origin: origin, Step: step, Unit: "µm"}, false
		return &source.Arrangement{Count: size, Series: []metadata.Series{{Planes: planes}}}
	}
	for _, c := range []struct {
		rule    Rule
		partner *source.Arrangement
		want    string
	}{
		{ByOrigin, volume(4, 12, 1), "[[] [] [0] [1]]"},
		{ByOrigin, volume(2, 10.5, 2), "[[0] [0] [1] [1]]"},
		{AsMask, volume(4, 10.75, 0.5), "[[] [0 1] [2 3] []]"},
		{EdgeToEdge, volume(4, 12, 1), "[[0] [1] [2] [3]]"},
	} {
		got, err := (&Match{Rule: c.rule}).Planes(volume(4, 10, 1), c.partner)
		if err != nil || fmt.Sprint(got) != c.want {
			t.Errorf("%+v: %v instead of %s, %v", c.partner.Series[0].Z, got, c.want, err)
		}
	}
}

// A global map gives each longitude, wherever the grid begins.
func TestLongitudesWrap(t *testing.T) {
	const columns = 37 // of noise
	step, c := 360.0/columns, noise(1, 1)
	place := func(m *metadata.Image, first int) {
		m.Place, m.Ground.Degrees = metadata.AffineOf(metadata.Placement{step, 0, float64(first) * step, 0, -1, 90}, "", metadata.ByGeoTIFF), 1
	}
	place(&c.in.Image, 0)
	for _, first := range []int{-37, -18, -3, 0, 30} {
		on, o := Grid{Width: 20, Height: 1}, source.Request{Depth: samples.Keep}
		place(&on.Image, first)
		s := must(Alignment{Budget: o.Budget(), Open: func(int) (source.Source, error) { return c.Open(0, o) }}.Onto(on))
		got, around := make([]byte, 2*on.Width), bytes.Repeat(c.planes[0][:2*columns], 3)
		if err := s.Read(source.BoxAt(0, 0, 2, [][]byte{got})); err != nil || !bytes.HasPrefix(around[2*(columns+first):], got) {
			t.Errorf("from column %d on: %v, %v", first, got, err)
		}
	}
}
