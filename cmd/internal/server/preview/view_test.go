package preview

import (
	"bytes"
	"context"
	"errors"
	"image"
	_ "image/jpeg"
	_ "image/png"
	"math"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/internal/server/display"
	"halorun/internal/metadata"
	"halorun/kernels"
)

// computable returns a typical call of each operation, and chains that move pixels between filters.
func computable(t testing.TB) (all []kernels.Chain) {
	t.Helper()
	ops := [][]string{{"blur:size=9", "rotate:angle=20,expand=true", "edges"}, {"equalize", "resize:width=150%", "median:size=5"}, {"crop:x=50,y=-300,width=400,height=200", "heatmap"}}
	for _, d := range kernels.Definitions() {
		if !d.Content {
			ops = append(ops, []string{d.Call()})
		}
	}
	for _, o := range ops {
		chain, err := kernels.Parse(o)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, chain)
	}
	return all
}

// TestPartEqualsResult compares parts at 100 % with the whole result, and checks what smaller views
// say about themselves.
func TestPartEqualsResult(t *testing.T) {
	s := kernels.Shape{Width: 701, Height: 500, Channels: 3}
	p, rows := testImage(t, s)
	for _, chain := range computable(t) {
		runner, err := chain.NewRunner(s, 2)
		if err != nil {
			t.Fatal(err)
		}
		out := runner.Out()
		want := make([][]byte, out.Height)
		for y := range want {
			want[y] = make([]byte, out.RowBytes())
		}
		if err := runner.Run(want, rows); err != nil {
			t.Fatal(err)
		}
		if name := chain[0].Def.Name; name == "calc" || name == "slope" || name == "distance" {
			continue // their floats are stretched
		}
		area := Rect{float64(out.Width / 3), float64(out.Height / 4), float64(out.Width/3 + 1), float64(out.Height / 3)}
		part, err := p.Part(t.Context(), View{Chain: chain, Area: area, Zoom: 0.9})
		if err != nil {
			t.Fatal(err)
		}
		if !part.Exact || part.Area != area || part.Whole != out {
			t.Fatalf("%v: exact is %t; %v of %v", chain.Strings(), part.Exact, part.Area, part.Whole)
		}
		for y, row := range part.Rows {
			if from := want[int(area.Y)+y][int(area.X)*out.Channels:]; !bytes.Equal(row, from[:len(row)]) {
				t.Fatalf("%v: row %d differs", chain.Strings(), y)
			}
		}
		part, err = p.Part(t.Context(), View{Chain: chain, Area: area, Zoom: 0.4})
		if err != nil {
			t.Fatal(err)
		}
		wide := math.Abs(float64(part.Shape.Width)-area.Width/2) <= 3 && math.Abs(float64(part.Shape.Height)-area.Height/2) <= 3
		if part.Exact || !wide || part.Area.X > area.X+0.01 || part.Area.X+part.Area.Width < area.X+area.Width-0.01 {
			t.Errorf("%v: %v shows %v instead of %v", chain.Strings(), part.Shape, part.Area, area)
		}
	}
}

// TestSource checks where a part of a result lies on the input.
func TestSource(t *testing.T) {
	p, _ := testImage(t, kernels.Shape{Width: 400, Height: 300, Channels: 3})
	for op, want := range map[string]Rect{
		"blur": {40, 20, 100, 50}, "crop:x=10,y=30": {50, 50, 100, 50}, "resize:width=200%": {20, 10, 50, 25}, "rotate:angle=90": {20, 160, 50, 100}, "flip": {260, 20, 100, 50},
	} {
		chain, err := kernels.Parse([]string{op})
		if err != nil {
			t.Fatal(err)
		}
		part, err := p.Part(t.Context(), View{Chain: chain, Area: Rect{40, 20, 100, 50}, Zoom: 1})
		if err != nil {
			t.Fatal(err)
		}
		if part.Source != want {
			t.Errorf("%s: %v, want %v", op, part.Source, want)
		}
	}
}

// TestFiles checks the size of encoded parts, for all kinds of images.
func TestFiles(t *testing.T) {
	for channels := 1; channels <= 4; channels++ {
		p, _ := testImage(t, kernels.Shape{Width: 500, Height: 300, Channels: channels})
		for zoom, want := range map[float64]string{1: "image/png", 0.3: "image/jpeg"} {
			part, err := p.Part(t.Context(), View{Zoom: zoom, Area: Rect{1, 1, 90, 50}})
			if err != nil {
				t.Fatal(err)
			}
			file, kind, err := part.encoded()
			if err != nil {
				t.Fatal(err)
			}
			if channels%2 == 0 {
				want = "image/png" // alpha
			}
			c, _, err := image.DecodeConfig(bytes.NewReader(file))
			if err != nil || kind != want || c.Width != part.Shape.Width || c.Height != part.Shape.Height {
				t.Errorf("%d channels at %v: %s, %v, %v", channels, zoom, kind, c, err)
			}
		}
	}
}

// TestHeavyWork checks views that would take too long: they are approximate, but stay as sharp as they
// are if only remote pixels matter.
func TestHeavyWork(t *testing.T) {
	p, _ := testImage(t, kernels.Shape{Width: 1600, Height: 1200, Channels: 3})
	for _, c := range []struct {
		op    string
		width int // of the part
	}{{"edges", 100}, {"autocontrast:cutoff=10", 100}, {"equalize", 100}, {"blur:size=301", 25}} {
		chain, err := kernels.Parse([]string{c.op})
		if err != nil {
			t.Fatal(err)
		}
		v := View{Chain: chain, Area: Rect{400, 200, 100, 80}, Zoom: 1}
		p.budget = budget
		want, err := p.Part(t.Context(), v)
		if err != nil {
			t.Fatal(err)
		}
		plan, err := p.plan(t.Context(), chain, kernels.Canvas{})
		if err != nil {
			t.Fatal(err)
		}
		p.budget = kernels.NewExcerpt(plan.stages, v.Area.on(plan.out(), plan.out())).Work() / 16
		got, err := p.Part(t.Context(), v)
		if err != nil {
			t.Fatal(err)
		}
		if !want.Exact || got.Exact || got.Shape.Width != c.width {
			t.Errorf("%s: %v, exact is %t", c.op, got.Shape, got.Exact)
			continue
		}
		if c.width < 100 {
			continue
		}
		sum := 0.0
		for y, row := range got.Rows {
			for x, v := range row {
				sum += math.Abs(float64(v) - float64(want.Rows[y][x]))
			}
		}
		if mean := sum / float64(len(got.Rows)*got.Shape.RowBytes()); mean > 10 { // the levels come from a smaller copy
			t.Errorf("%s: samples differ by %.1f", c.op, mean)
		}
	}
}

// TestAwkwardImages looks at images with few rows or columns in all sizes.
func TestAwkwardImages(t *testing.T) {
	for _, s := range []kernels.Shape{{Width: 1, Height: 1, Channels: 3}, {Width: 1, Height: 3000, Channels: 1}, {Width: 90_001, Height: 3, Channels: 3}, {Width: 513, Height: 259, Channels: 4}} {
		p, _ := testImage(t, s)
		for _, chain := range computable(t) {
			if _, err := p.layers[0].stages(chain); err != nil {
				continue // such as a crop that lies outside
			}
			for _, zoom := range []float64{2, 0.1} {
				part, err := p.Part(t.Context(), View{Chain: chain, Zoom: zoom, Area: Rect{0, 0, 300, 200}})
				if slow := new(ChainError); errors.As(err, &slow) && s.Width == 90_001 && strings.Contains(err.Error(), "too long") {
					continue // turned, the image has 2,600 megapixels
				}
				if err != nil {
					t.Fatalf("%v on %v: %v", chain.Strings(), s, err)
				}
				if len(part.Rows) != part.Shape.Height || len(part.Rows[0]) != part.Shape.RowBytes() || part.Area.Empty() {
					t.Errorf("%v on %v: %d rows of %d bytes for %v", chain.Strings(), s, len(part.Rows), len(part.Rows[0]), part.Shape)
				}
			}
		}
	}
}

// TestCancelled checks that nobody computes for a client that has gone.
func TestCancelled(t *testing.T) {
	p, _ := testImage(t, kernels.Shape{Width: 400, Height: 300, Channels: 3})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := p.Part(ctx, View{}); err != context.Canceled {
		t.Error(err)
	}
}

// Alpha is not a colour, so it does not decide whether a profile fits.
func TestFilesKeepAProfileThatFits(t *testing.T) {
	for channels := 1; channels <= 4; channels++ {
		shape := kernels.Shape{Width: 1, Height: 1, Channels: channels}
		screen := display.Screen{Rows: [][]byte{make([]byte, channels)}, Shape: shape, Alpha: channels%2 == 0}
		for space, fits := range map[string]bool{"GRAY": channels <= 2, "RGB ": channels > 2} {
			profile := slices.Concat([]byte{3: 132, 15: 0}, []byte(space), make([]byte, 16), []byte("acsp"), make([]byte, 92))
			file, err := PNG(screen, metadata.Metadata{ICC: profile})
			if kept := bytes.Contains(file, []byte("iCCP")); err != nil || kept != fits {
				t.Errorf("%d channels keep a profile for %s: %t, %v", channels, space, kept, err)
			}
		}
	}
}

// Patches come from the largest layer whose work is within the budget, or from none.
func TestPatchesStayWithinTheBudget(t *testing.T) {
	p, _ := testImage(t, kernels.Shape{Width: 100, Height: 60, Channels: 1})
	plan, err := p.plan(t.Context(), kernels.MustParse("invert"), kernels.Canvas{})
	if err != nil {
		t.Fatal(err)
	}
	work := kernels.NewExcerpt(plan.stages, whole(plan.out())).Work()
	for _, p.budget = range []int64{work, work - 1, 0} {
		rows, err := p.sample(t.Context(), plan, true)
		if err != nil || (len(rows) == 60) != (p.budget == work) || (p.budget == 0 && rows != nil) {
			t.Errorf("%d rows for a budget of %d, %v", len(rows), p.budget, err)
		}
	}
}
