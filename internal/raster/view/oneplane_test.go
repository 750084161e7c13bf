package view

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/sizing"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels/dtype"
)

// linearLight is the chunk of a PNG whose gamma is 1.
var linearLight = []metadata.Chunk{{Kind: "gAMA", Data: []byte{0, 1, 0x86, 0xa0}}}

func TestWhatBecomesSRGB(t *testing.T) {
	linear := metadata.Metadata{Colours: linearLight}
	for name, c := range map[string]struct {
		from    page
		meta    metadata.Metadata
		want    string // "" if it is refused
		notices int
	}{
		"grey":          {row(128), linear, "[188]", 0},
		"alpha":         {row(128, 128).withAlpha(), linear, "[188 128] alpha", 0},
		"converted":     {row(128).with(func(h *source.Header) { h.SRGB = true }), linear, "[128]", 0},
		"no profile":    {row(128).of(dtype.Uint16).missing("5"), metadata.Metadata{}, "[128] nodata 5", 0},
		"unknown codes": {row(128), metadata.Metadata{Colours: []metadata.Chunk{{Kind: "cICP", Data: []byte{99, 99, 0, 1}}}}, "[128]", 1},
		"16 bits":       {row(128).of(dtype.Uint16), linear, "", 0},
		"two bands":     {page{values: make([]float64, 2), bands: 2}, linear, "", 0},
		"five bands":    {page{values: make([]float64, 5), bands: 5}, linear, "", 0},
		"nodata":        {row(128).missing("5"), linear, "", 0},
	} {
		from := must(c.from.open(asStored))
		from.Describe().Meta = c.meta
		s, err := SRGB(from)
		if c.want == "" {
			if option.Blamed(err) != "profile" {
				t.Errorf("%s: %v", name, err)
			}
		} else if got := summary(s, err); got != c.want || len(s.Describe().Notices) != c.notices {
			t.Errorf("%s: %s, want %s; %q", name, got, c.want, from.Describe().Notices)
		}
	}

	from := must(row(128).open(asStored))
	from.Describe().Meta.ICC = []byte("damaged")
	if _, err := SRGB(from); err == nil {
		t.Error("a damaged profile was ignored")
	}
}

func TestOnlyPlainColoursAreConvertedForScreens(t *testing.T) {
	rgb := page{values: []float64{128, 0, 255}, bands: 3}
	for name, c := range map[string]struct {
		from      page
		converted bool
	}{
		"RGB":             {rgb, true},
		"grey":            {row(128), false},
		"16 bits":         {rgb.of(dtype.Uint16), false},
		"nodata":          {rgb.missing("5"), false},
		"converted":       {rgb.with(func(h *source.Header) { h.SRGB = true }), false},
		"labels":          {rgb.with(asLabels), false},
		"damaged profile": {rgb.with(func(h *source.Header) { h.Meta.ICC = []byte("damaged") }), false},
	} {
		from := must(c.from.open(asStored))
		from.Describe().Meta.Colours = linearLight

		s := ForScreens(from)

		if (s != from) != c.converted {
			t.Errorf("%s: converted is %v", name, s != from)
		}
		if !c.converted {
			continue
		}
		if got := summary(s, nil); got != "[188 0 255]" {
			t.Errorf("%s: got %s", name, got)
		}
		if h := s.Describe(); !h.SRGB || !slices.Contains(h.Corrections, "colours for screens") {
			t.Errorf("%s: sRGB is %v, with the corrections %q", name, h.SRGB, h.Corrections)
		}
	}

	from := must(rgb.open(asStored))
	if ForScreens(from) != from {
		t.Error("colours without a profile were converted")
	}
	from.Describe().Meta.Colours, from.Describe().Narrowed = linearLight, true
	if ForScreens(from) != from {
		t.Error("three of more bands were converted")
	}
}

func TestMaskHasOnlyValidSamples(t *testing.T) {
	negativeZero := math.Copysign(0, -1)
	for name, c := range map[string]struct {
		from page
		want string
	}{
		"plain":  {row(0, 7), "[0 7]"},
		"nodata": {row(5, 7).missing("5"), "[0 7]"},
		"floats": {row(math.NaN(), negativeZero, 7).of(dtype.Float32), "[0 0 7]"},
		"alpha":  {row(5, 0, 7, 9).withAlpha(), "[0 0 7 0]"},
	} {
		if got := fmt.Sprint(must(valuesOf(Mask(must(c.from.open(asStored))), nil))); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// A level says how it lies on the full image.
func TestPlaceOfALevel(t *testing.T) {
	half, shifted := metadata.Placement{2, 0, 0, 0, 2, 0}, metadata.Placement{2, 0, -0.5, 0, 2, -0.5}
	small := sizing.Target{Width: "100"}
	for name, c := range map[string]struct {
		o               source.Copy
		corner          float64
		full            [2]int
		onFull, coarser metadata.Placement
		hint            []string
	}{
		"level 0":                {},
		"level 0 for a preview":  {o: source.Copy{Target: small}, hint: []string{"input-level=auto 1024×1024"}},
		"level 0 that is shrunk": {o: source.Copy{Target: small}, full: [2]int{2048, 2048}},
		"level 1":                {o: source.Copy{Level: 1}, onFull: half},
		"auto":                   {o: source.Copy{Level: source.AutoLevel}},
		"auto with a corner":     {o: source.Copy{Level: source.AutoLevel}, corner: -0.5, coarser: shifted},
		"auto with a least size": {o: source.Copy{Level: source.AutoLevel, Least: map[[2]int][2]int{}}, coarser: half},
	} {
		if c.o.Target == (sizing.Target{}) {
			c.o.Target.Width = "2048"
		}
		from := must(row(1).with(func(h *source.Header) {
			h.Levels, h.Full = [][2]int{{2048, 2048}, {1024, 1024}}, c.full
			h.Downsample, h.Corner = [2]float64{2, 2}, [2]float64{c.corner, c.corner}
		}).open(asStored))
		h := Level(from, c.o, false).Describe()
		if h.OnFull != c.onFull || h.Coarser != c.coarser || !testfacts.StateEach(h.Notices.Lines(), c.hint...) {
			t.Errorf("%s: %v, %v, %q", name, h.OnFull, h.Coarser, h.Notices)
		}
	}

	// Earlier versions gave objects in a level other positions, if the image had a scale.
	for _, c := range []struct {
		place        metadata.Affine
		findsObjects bool
		corrections  int
	}{{onStage(1, 0, 1).Image.Place, true, 1}, {onStage(1, 0, 1).Image.Place, false, 0}, {metadata.Affine{}, true, 0}} {
		from := must(pyramidOf(dtype.Uint8, func(h *source.Header) { h.Place = c.place }).Open(1, asStored))
		if got := Level(from, source.Copy{Level: 1}, c.findsObjects).Describe().Corrections; len(got) != c.corrections {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

// The chunk rows of a plane become those of a partner only if they consist of its own.
func TestChunksWithAPartner(t *testing.T) {
	plane := func(kind dtype.Type, c source.Chunks) source.Source {
		v := source.ViewOf(must(row(1).of(kind).open(asStored)))
		v.Header.Width, v.Header.Height, v.Cost = 2048, 2048, c
		return &v
	}
	type grid = chunkrows.Grid
	own, rows := source.Chunks{Grid: grid{Width: 32, Height: 32}}, source.Chunks{WholeRows: true}
	for name, c := range map[string]struct {
		own           source.Chunks
		kind          dtype.Type // of the partner; the plane has uint16
		partner, want grid
	}{
		"no chunks":         {source.Chunks{}, dtype.Uint8, grid{Width: 64, Height: 64}, grid{Width: 64, Height: 64}},
		"whole rows":        {rows, dtype.Uint8, grid{Width: 64, Height: 64}, grid{Width: 2048, Height: 64}},
		"a multiple":        {own, dtype.Uint8, grid{Width: 64, Height: 64, Top: 32}, grid{Width: 32, Height: 64, Top: 32}},
		"not a multiple":    {own, dtype.Uint8, grid{Width: 64, Height: 48}, own.Grid},
		"out of step":       {own, dtype.Uint8, grid{Width: 64, Height: 64, Top: 5}, own.Grid},
		"high and cheap":    {own, dtype.Uint8, grid{Width: 64, Height: 1024}, own.Grid},
		"high and costly":   {own, dtype.Uint16, grid{Width: 64, Height: 1024}, grid{Width: 32, Height: 1024}},
		"as high as all":    {own, dtype.Uint16, grid{Width: 64, Height: 2048}, own.Grid},
		"a partner of rows": {own, dtype.Uint16, grid{}, own.Grid},
	} {
		partners := []source.Source{plane(c.kind, source.Chunks{Grid: c.partner})}
		if got := WithPartners(plane(dtype.Uint16, c.own), []string{"a"}, partners).Chunks().Grid; got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
