package preview

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"halorun/cmd/internal/server/display"
	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// imageOf returns an image with the given samples. c.Shape counts the bytes of a pixel.
func imageOf(t *testing.T, c Copy, sample func(i, y int) float64) *Image {
	t.Helper()
	file := make([]byte, c.Shape.Height*c.Shape.RowBytes())
	for y, row := range slices.Collect(slices.Chunk(file, c.Shape.RowBytes())) {
		for i := range len(row) / c.Pixel.Type.Bytes() {
			c.Pixel.Type.Set(row, i, sample(i, y))
		}
	}
	path := filepath.Join(t.TempDir(), "copy")
	must(t, os.WriteFile(path, file, 0o600))
	p, err := open(t.Context(), path, c, 2)
	must(t, err)
	t.Cleanup(func() { p.close() })
	return p
}

var gif = raster.Output{Format: "gif", Scratch: scratch.InMemory}

// twoLayers is the shape of a grey image with two layers.
var twoLayers = kernels.Shape{Width: 320, Height: 240, Channels: 1}

// box returns a sample of an image that is black, except for a box of 100 × 50 pixels.
func box(x, y int) float64 {
	if image.Pt(x, y).In(image.Rect(40, 60, 140, 110)) {
		return 200
	}
	return 0
}

func partOf(t *testing.T, p *Image, v View) *Part {
	t.Helper()
	part, err := p.Part(t.Context(), v)
	must(t, err)
	return part
}

func TestViewComesFromTheSmallestLayerThatIsSharp(t *testing.T) {
	p := imageOf(t, Copy{Shape: twoLayers}, box)
	for _, c := range []struct {
		View
		width int
	}{
		{View{Fit: [2]int{160, 999}}, 160}, {View{Fit: [2]int{999, 120}}, 160}, {View{Fit: [2]int{161, 121}}, 320},
		{View{Fit: [2]int{9, 9}, Zoom: 1}, 320}, {View{Zoom: 0.5}, 160}, {View{Zoom: 0.01}, 160},
	} {
		if part := partOf(t, p, c.View); part.Shape.Width != c.width || part.Exact != (c.width == 320) {
			t.Errorf("fit %v, zoom %v: %v, exact is %t", c.Fit, c.Zoom, part.Shape, part.Exact)
		}
	}
}

func TestSmallerLayers(t *testing.T) {
	stripes := func(x, y int) float64 { return float64(y%2*10 + x%2*20) }
	odd := kernels.Shape{Width: 320, Height: 241, Channels: 1}
	for _, row := range partOf(t, imageOf(t, Copy{Shape: odd}, stripes), View{Zoom: 0.5}).Rows {
		if !bytes.Equal(row, bytes.Repeat([]byte{15}, 160)) {
			t.Fatalf("a row of means is %v", row)
		}
	}
	if got := partOf(t, imageOf(t, Copy{Shape: odd, Labels: true}, stripes), View{Zoom: 0.5}).Rows[0][0]; got%10 != 0 {
		t.Errorf("the label %d was invented", got)
	}
}

func TestTrimBecomesACrop(t *testing.T) {
	trim, want := kernels.MustParse("invert", "trim"), kernels.Shape{Width: 100, Height: 50, Channels: 1}
	for _, exact := range []bool{true, false} {
		p := imageOf(t, Copy{Shape: twoLayers}, box)
		if !exact { // only the smaller layer can be measured
			plan, err := p.newPlan(trim[:1], kernels.Canvas{})
			must(t, err)
			p.budget = kernels.NewExcerpt(plan.stages, whole(twoLayers)).Work() / 2
		}
		part := partOf(t, p, View{Chain: trim, Zoom: 1})
		if part.Whole != want || part.Source != (Rect{40, 60, 100, 50}) || part.Exact != exact {
			t.Errorf("%v at %v, exact is %t, want %t", part.Whole, part.Source, part.Exact, exact)
		}
	}

	even := imageOf(t, Copy{Shape: twoLayers}, func(_, _ int) float64 { return 7 })
	if got, err := even.Result(t.Context(), trim, kernels.Canvas{}); err != nil || got != twoLayers {
		t.Errorf("an even image becomes %v: %v", got, err)
	}
}

// asks has all ways to ask for the result of a chain.
func asks(c *Copies, p *Image, v View) map[string]func(context.Context) error {
	return map[string]func(context.Context) error{
		"result":  func(ctx context.Context) error { _, err := p.Result(ctx, v.Chain, v.Canvas); return err },
		"trimmed": func(ctx context.Context) error { _, err := p.Trimmed(ctx, v.Chain, v.Canvas); return err },
		"bands":   func(ctx context.Context) error { _, err := c.Bands(ctx, p, v); return err },
		"compute": func(ctx context.Context) error { _, err := c.Compute(ctx, p, v); return err },
	}
}

func TestImpossibleChainsAreRefused(t *testing.T) {
	c, _ := newCopies(t, 0)
	p := imageOf(t, Copy{Shape: twoLayers}, box)
	refused := func(v View, ways ...string) {
		t.Helper()
		for name, ask := range asks(c, p, v) {
			if len(ways) > 0 && !slices.Contains(ways, name) {
				continue
			}
			if err := ask(t.Context()); !errors.As(err, new(*ChainError)) {
				t.Errorf("%s of %v: %v", name, v.Chain.Strings(), err)
			}
		}
	}
	for _, ops := range [][]string{{"crop:x=999"}, {"crop:x=999", "trim"}, {"trim", "crop:x=100"}, {"calc:expr=b2"}} {
		refused(View{Chain: kernels.MustParse(ops...)})
	}
	refused(View{Chain: kernels.MustParse("cast:type=float32"), Output: gif}, "compute")

	p.budget = 1
	refused(View{Chain: kernels.MustParse("blur", "trim")})
	refused(View{Chain: kernels.MustParse("blur")}, "bands", "compute")
}

// If any layer cannot be read, a request fails or is answered as before. Nothing wrong is
// remembered.
func TestUnreadableLayers(t *testing.T) {
	c, _ := newCopies(t, 0)
	closed, err := os.Open(os.DevNull)
	must(t, errors.Join(err, closed.Close()))
	p := imageOf(t, Copy{Shape: twoLayers}, box)
	small := Rect{50, 70, 8, 8}
	for name, test := range map[string]struct {
		View
		layers []int // that the view needs
	}{
		"trim":               {View{Chain: kernels.MustParse("trim"), Zoom: 0.5}, []int{0}},
		"histogram":          {View{Area: small, Zoom: 0.5, Show: []display.Channel{{Band: 1, Colour: "hot"}}}, []int{0, 1}},
		"histogram at 100 %": {View{Area: small, Zoom: 1, Show: []display.Channel{{Band: 1, Colour: "hot"}}}, []int{1}},
		"file size":          {View{Area: small, Zoom: 0.5, Output: raster.Output{Format: "png"}}, []int{0}},
	} {
		p.plans.latest = nil
		want, err := c.Compute(t.Context(), p, test.View)
		must(t, err)
		for _, n := range test.layers {
			p.plans.latest = nil
			file := p.layers[n].file
			p.layers[n].file = closed
			if _, err := c.Compute(t.Context(), p, test.View); !errors.Is(err, os.ErrClosed) {
				t.Errorf("%s without layer %d: %v", name, n, err)
			}
			if _, err := c.Bands(t.Context(), p, test.View); !errors.Is(err, os.ErrClosed) {
				t.Errorf("the bands of %s without layer %d: %v", name, n, err)
			}
			p.layers[n].file = file
			got, err := c.Compute(t.Context(), p, test.View)
			if err != nil || !bytes.Equal(got.File, want.File) || got.Expected != want.Expected {
				t.Errorf("%s differs after layer %d has failed: %v", name, n, err)
			}
		}
	}
}

func TestIncompleteCopyIsRefused(t *testing.T) {
	size := twoLayers.Width * twoLayers.Height
	for name, write := range map[string]func(path string) error{
		"missing": func(string) error { return nil },
		"short":   func(path string) error { return os.WriteFile(path, make([]byte, size-1), 0o600) },
		"no room": func(path string) error {
			return errors.Join(os.WriteFile(path, make([]byte, size), 0o600), os.Mkdir(path+"-1", 0o700))
		},
	} {
		path := filepath.Join(t.TempDir(), "copy")
		must(t, write(path))
		if _, err := open(t.Context(), path, Copy{Shape: twoLayers}, 2); err == nil {
			t.Errorf("%s: the copy is used", name)
		}
	}
}

// A chain that does not fit a smaller layer is computed on a larger one.
func TestChainThatFitsOnlyTheFullSize(t *testing.T) {
	p := imageOf(t, Copy{Shape: twoLayers}, box)
	chain := kernels.MustParse("equalize")
	plan, err := p.plan(t.Context(), chain, kernels.Canvas{})
	must(t, err)
	plan.small[1] = nil
	if part := partOf(t, p, View{Chain: chain, Zoom: 0.5}); part.Shape != twoLayers {
		t.Errorf("the part has %v", part.Shape)
	}

	p.budget = kernels.NewExcerpt(plan.stages, whole(twoLayers)).Work() / 8
	part := partOf(t, p, View{Chain: chain, Zoom: 1, Area: Rect{0, 0, 8, 8}, Output: raster.Output{Format: "png"}})
	if part.Exact || part.Shape.Width != 8 || part.Expected <= 0 {
		t.Errorf("with little time: %v, exact is %t, %d bytes are expected", part.Shape, part.Exact, part.Expected)
	}
}

func TestViewsDoNotShareWhatDiffers(t *testing.T) {
	p, _ := testImage(t, kernels.Shape{Width: 64, Height: 48, Channels: 3})
	sizes := make(map[int64]bool)
	for _, o := range []raster.Output{
		{Format: "png"}, {Format: "gif"}, {Format: "jpeg", Quality: 20}, {Format: "jpeg", Quality: 70},
		{Format: "jpeg", Quality: 70, Subsampling: raster.Subsampling444}, {Format: "tiff", Compression: "lzw"},
		{Format: "tiff", Compression: "deflate", Level: 1}, {Format: "tiff", Compression: "deflate", Level: 9},
		{Format: "tiff", Compression: "zstd", Level: 9},
	} {
		o.Scratch = scratch.InMemory
		size := partOf(t, p, View{Output: o}).Expected
		if sizes[size] {
			t.Errorf("%s %s has the %d bytes of another file", o.Format, o.Compression, size)
		}
		sizes[size] = true
	}

	for size := range keptPlans {
		partOf(t, p, View{Chain: kernels.MustParse(fmt.Sprint("crop:width=", size+1))})
	}
	if len(p.plans.latest) != keptPlans {
		t.Errorf("%d plans are kept", len(p.plans.latest))
	}

	chain := kernels.MustParse("gray")
	first, err := p.plan(t.Context(), chain, kernels.Canvas{})
	must(t, err)
	if other, _ := p.plan(t.Context(), chain, kernels.Canvas{KeepsGrey: true}); other == first {
		t.Error("two canvases have one plan")
	}
}

// The size of a large result is estimated from patches.
func TestExpectedSizeOfALargeResult(t *testing.T) {
	s := kernels.Shape{Width: 1024, Height: 520, Channels: 1}
	p, rows := testImage(t, s)
	for _, o := range []raster.Output{{Format: "jpeg", Quality: 80}, {Format: "tiff", Compression: "lzw"}} {
		o.Channels = 1
		want, err := fileSize(t.Context(), o, rows)
		must(t, err)
		if got := partOf(t, p, View{Output: o, Area: Rect{0, 0, 8, 8}}).Expected; got < want*85/100 || got > want*115/100 {
			t.Errorf("%s: %d bytes are expected, but it has %d", o.Format, got, want)
		}
	}
	if partOf(t, p, View{Output: gif, Area: Rect{0, 0, 8, 8}}).Exact {
		t.Error("a part is called exact, although the palette depends on the whole result")
	}
}

func TestWhatIsShownWithoutAChoice(t *testing.T) {
	pair := Copy{Shape: kernels.Shape{Width: 2, Height: 1, Channels: 2}}
	if part := partOf(t, imageOf(t, pair, func(i, _ int) float64 { return float64(10 + i) }), View{}); string(part.Rows[0]) != "\x0a\x0c" {
		t.Errorf("two bands are shown as %v, want the first", part.Rows)
	}

	marked := Copy{Shape: kernels.Shape{Width: 2, Height: 1, Channels: 1}, Pixel: kernels.Pixel{Nodata: "1"}}
	holes := imageOf(t, marked, func(x, _ int) float64 { return float64(x) })
	for _, usual := range []bool{false, true} {
		if part := partOf(t, holes, View{Usual: usual}); part.Alpha != usual || part.Exact == usual {
			t.Errorf("usual is %t: alpha is %t, exact is %t", usual, part.Alpha, part.Exact)
		}
	}

	part := partOf(t, imageOf(t, Copy{Shape: twoLayers}, box), View{Zoom: 0.5, Show: []display.Channel{{Band: 1, Colour: display.Labels}}})
	if _, kind, err := part.encoded(); err != nil || kind != "image/png" || !part.Labels || part.Stretch != nil {
		t.Errorf("labels are sent as %s with the range %v: %v", kind, part.Stretch, err)
	}
}

func TestExpectedSizeOfAResultInBlocks(t *testing.T) {
	p, rows := testImage(t, kernels.Shape{Width: 330, Height: 200, Channels: 1})
	for _, compression := range []string{"deflate", "none"} {
		o := raster.Output{Format: "cog", Tiling: raster.Tiling{Block: 64, Pyramid: true}}
		must(t, o.SetCompression(compression))
		o.Channels, o.Scratch = 1, scratch.InMemory
		want, err := fileSize(t.Context(), o, rows)
		must(t, err)
		if got := partOf(t, p, View{Output: o}).Expected; got < want*80/100 || got > want*120/100 {
			t.Errorf("compression %q: %d bytes are expected, but it has %d", compression, got, want)
		}
	}
}

// A view at 100 % has the losses of the whole JPEG. A smaller one is a JPEG of the same quality.
func TestLossesOfAJPEG(t *testing.T) {
	p, _ := testImage(t, kernels.Shape{Width: 320, Height: 240, Channels: 3})
	o := raster.Output{Format: "jpeg", Quality: 5}
	all := partOf(t, p, View{Output: o})
	if bytes.Equal(all.Rows[0], partOf(t, p, View{}).Rows[0]) {
		t.Error("the JPEG has lost nothing")
	}
	part := partOf(t, p, View{Output: o, Area: Rect{100, 70, 30, 20}})
	for y, row := range part.Rows {
		if !part.Exact || !bytes.Equal(row, all.Rows[70+y][3*100:3*130]) {
			t.Fatalf("row %d differs from the whole result; exact is %t", y, part.Exact)
		}
	}
	if got := partOf(t, p, View{Output: o, Zoom: 0.5}).quality; got != o.Quality {
		t.Errorf("the smaller view has the quality %d", got)
	}
}

func TestFormatThatCannotBeWrittenIsReported(t *testing.T) {
	p, broken := imageOf(t, Copy{Shape: twoLayers}, box), errors.New("broken")
	o := gif
	partOf(t, p, View{Output: o}) // now its size is known
	o.Scratch = func() (*os.File, error) { return nil, broken }
	if _, err := p.Part(t.Context(), View{Output: o}); !errors.Is(err, broken) {
		t.Errorf("its losses: %v", err)
	}
	plan, err := p.newPlan(nil, kernels.Canvas{})
	must(t, err)
	o.Width, o.Height, o.Channels = twoLayers.Width, twoLayers.Height, 1
	if _, err := p.expect(t.Context(), plan, o, nil); !errors.Is(err, broken) {
		t.Errorf("its size: %v", err)
	}
}

func TestCoveredPartOfAResult(t *testing.T) {
	p := imageOf(t, Copy{Shape: kernels.Shape{Width: 20, Height: 10, Channels: 1}}, box)
	for want, ops := range map[Rect][]string{
		{5, 5, 20, 10}: {"border:all=5"}, {5, 5, 10, 20}: {"rotate:angle=90", "border:all=5"},
		{0, 0, 20, 10}: {"rotate:angle=30,expand=false"},
	} {
		if got := partOf(t, p, View{Chain: kernels.MustParse(ops...)}).Covered; got != want {
			t.Errorf("%s: %v, want %v", ops, got, want)
		}
	}
}

// Red, green and blue share their automatic range, but each has its own histogram.
func TestHistogramsOfColours(t *testing.T) {
	c, _ := newCopies(t, 0)
	deep := Copy{Shape: kernels.Shape{Width: 1, Height: 1, Channels: 6}, Pixel: kernels.Pixel{Type: dtype.Uint16}}
	p := imageOf(t, deep, func(band, _ int) float64 { return float64(10 + band) })
	bands, err := c.Bands(t.Context(), p, View{})
	must(t, err)
	for band, h := range bands.Histograms {
		want := make([]int, 3)
		want[band] = 1
		if h.Auto != (display.Range{10, 12}) || !slices.Equal(h.Counts, want) {
			t.Errorf("band %d has %+v", band, h)
		}
	}

	show, err := display.Parse("1:ff0000:0:65535,2:00ff00:0:65535,3:0000ff:0:65535")
	must(t, err)
	if part := partOf(t, p, View{Show: show}); len(part.Rows[0]) != 3 {
		t.Errorf("16 bits reach the screen: %v", part.Rows)
	}
}
