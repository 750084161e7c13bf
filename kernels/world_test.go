package kernels

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/vectest"
)

// inWorld returns the stages for an image whose map counts metres.
func (p typedImage) inWorld(m Placement, ops ...string) ([]Stage, error) {
	chain, err := Parse(ops)
	if err != nil {
		return nil, err
	}
	world := World{Width: p.Width, Height: p.Height, Map: m, Metres: m, CRS: "EPSG:32633"}
	adapted, err := chain.Adapt(Canvas{Colours: p.Bands(p.Shape), Pixel: p.Pixel, World: world})
	if err != nil {
		return nil, err
	}
	return adapted.Chain.StagesOf(p.Shape, p.Pixel)
}

// drawMap draws a grid that may be south-up or rotated, and whose pixels need not be square.
func drawMap(t *rapid.T) Placement {
	size := rapid.SampledFrom([]float64{10, 10, 0.3, 7.77, 1.0 / 3600})
	x := size.Draw(t, "pixel")
	y := x * rapid.SampledFrom([]float64{-1, -1, 1, -1.7}).Draw(t, "aspect")
	sin, cos := math.Sincos(rapid.SampledFrom([]float64{0, 0, 0.4, 2}).Draw(t, "angle"))
	return Placement{x * cos, -y * sin, -5e4 * x, x * sin, y * cos, 4e5 * x}
}

func TestPixelSizeEqualsReference(t *testing.T) {
	testsample.AnyProcessor(t)
	rapid.Check(t, func(r *rapid.T) {
		in, m := drawLayered(r), drawMap(r)
		pixel := math.Hypot(m[0], m[3]) * rapid.OneOf(rapid.SampledFrom([]float64{0.5, 1, 1.001, 2, 3, 100}), rapid.Float64Range(0.4, 9)).Draw(r, "step")
		op := fmt.Sprintf("resize:pixel=%vm,filter=%s", pixel, rapid.SampledFrom(filters).Draw(r, "filter"))
		stages, err := in.inWorld(m, op)
		if err == nil && in.Type.Computes() {
			err = in.checkSteps(t, stages)
		}
		if err != nil {
			r.Fatalf("%s on %v: %v", op, in.Shape, err)
		}
		if diff := vectest.Difference(in.through(t, 5, stages...).rows, in.through(t, 1, stages...).rows); diff != "" {
			r.Fatalf("%s in 5 parts: %s", op, diff)
		}
		got := m.after(PlacementOf(stages))
		if off := math.Hypot(math.Hypot(got[0], got[3])/pixel-1, math.Hypot(got[1], got[4])/pixel-1); off > 1e-12 || got[2] != m[2] || got[5] != m[5] {
			r.Fatalf("%s on %v gives %v", op, m, got)
		}
	})
}

// Each pixel is the mean of what it covers, also at the edges.
func TestPixelSizeAveragesAreas(t *testing.T) {
	testsample.AnyProcessor(t)
	rapid.Check(t, func(r *rapid.T) {
		in := drawTyped(r, dtype.Uint16)
		step := rapid.OneOf(rapid.SampledFrom([]float64{1.0001, 2, 3}), rapid.Float64Range(1, 9)).Draw(r, "step")
		stages, err := in.inWorld(scaled(1, -1), fmt.Sprintf("resize:pixel=%vm", step))
		if err != nil {
			r.Fatal(err)
		}
		out, planes := in.through(t, 1, stages...), in.planes()
		if want := max(1, float64(in.Width)/step); math.Abs(float64(out.Width)-want) > 0.5001 {
			r.Fatalf("%d columns instead of %v", out.Width, want)
		}
		share := func(i, j int) float64 {
			return max(0, min(float64(i+1)*step, float64(j+1))-max(float64(i)*step, float64(j)))
		}
		want := newPlanes(len(planes), out.Height, out.Width)
		for c := range want {
			want[c].Apply(func(y, x int, _ float64) float64 {
				var sum, area float64
				for v := int(float64(y) * step); v < in.Height && share(y, v-1)+share(y, v) > 0; v++ {
					for u := int(float64(x) * step); u < in.Width && share(x, u-1)+share(x, u) > 0; u++ {
						sum, area = sum+share(y, v)*share(x, u)*planes[c].At(v, u), area+share(y, v)*share(x, u)
					}
				}
				return sum / area
			}, want[c])
		}
		if err := out.within(want, 0.55); err != nil {
			r.Fatalf("step %v on %v: %v", step, in.Shape, err)
		}
	})
}

// The box of an image's pixels selects them, whatever has moved them before.
func TestBoxSelectsItsPixels(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		in, m := typedImage{Shape: Shape{64, 48, 1}}, drawMap(r)
		moves := []string{"flip:axis=x", "flip:axis=y", "rotate:angle=90", "crop:x=3,y=2", "resize:width=70%", "border:all=4", "pyrdown", "blur"}
		before := append(rapid.SliceOfN(rapid.SampledFrom(moves), 0, 2).Draw(r, "before"), "crop")
		stages, err := in.inWorld(m, before...)
		if err != nil {
			r.Fatal(err)
		}
		now, size := m.after(PlacementOf(stages)), stageList(stages).out()
		x, y := rapid.IntRange(-3, size.Width-1).Draw(r, "x"), rapid.IntRange(-3, size.Height-1).Draw(r, "y")
		right, bottom := rapid.IntRange(max(x, 0)+1, size.Width+3).Draw(r, "right"), rapid.IntRange(max(y, 0)+1, size.Height+3).Draw(r, "bottom")
		inset := rapid.SampledFrom([]float64{0, -5e-4, 0.3}).Draw(r, "inset")
		wanted := box{float64(x) + inset, float64(y) + inset, float64(right) - inset, float64(bottom) - inset}.around(func(x, y float64) (float64, float64) {
			return now[0]*x + now[1]*y + now[2], now[3]*x + now[4]*y + now[5]
		})
		cropped, err := in.inWorld(m, append(before, "crop:bbox="+wanted.String())...)
		if err != nil {
			r.Fatal(err)
		}
		got := stageList(cropped).last().(crop).Area
		want := Area{Rows{y, bottom}.Clamp(size.Height), Rows{x, right}.Clamp(size.Width)}
		if rotated := m[1] != 0; got.union(want) != got || got != want && !rotated {
			r.Fatalf("%v instead of %v", got, want)
		}
	})
}

// A box with a unit counts from the corner of the image as earlier operations have left it.
func TestBoxWithUnit(t *testing.T) {
	for ops, want := range map[string]Area{
		"crop:bbox=1 2 5 9 µm":                   {Rows{8, 36}, Rows{2, 10}},
		"crop:x=7,y=3|crop:bbox=0,0,0.004,1mm":   {Rows{0, 45}, Rows{0, 8}},
		"rotate:angle=90|crop:bbox=1 2 5 9.1 um": {Rows{4, 19}, Rows{4, 20}},
	} {
		chain, _ := Parse(strings.Split(ops, "|"))
		adapted, err := chain.Adapt(Canvas{Colours: 1, World: World{Width: 64, Height: 48, Metres: scaled(0.5e-6, 0.25e-6)}})
		if err != nil {
			t.Fatal(ops, err)
		}
		stages, _ := adapted.Chain.Stages(Shape{64, 48, 1})
		got := stageList(stages).last().(crop).Area
		if got != want || !UnitsOf(strings.Split(ops, "|")).Pixel {
			t.Errorf("%s: %v instead of %v", ops, got, want)
		}
	}
}

func (l stageList) last() Op { return l[len(l)-1].last() }

// Partners move with the image, even if its size stays.
func TestPixelSizeMovesPartners(t *testing.T) {
	testsample.AnyProcessor(t)
	in := typedImage{Shape: Shape{40, 1, 2}, rows: [][]byte{nil}}
	for x := range in.Width {
		in.rows[0] = append(in.rows[0], byte(x%2*200), byte(x%2*200))
	}
	chain, _ := Parse([]string{"resize:pixel=1.01m"})
	adapted, _ := chain.Adapt(Canvas{Colours: 1, World: World{Width: 40, Height: 1, Metres: scaled(1, 1)}})
	stages, err := adapted.Chain.StagesWith(in.Shape, Pixel{}, Partners{{Name: "p", Bands: 1}}, true)
	if err != nil {
		t.Fatal(err)
	}
	for pixel := range slices.Chunk(in.through(t, 1, stages...).rows[0], 2) {
		if pixel[0] != pixel[1] {
			t.Fatalf("the picture has %d, and its copy %d", pixel[0], pixel[1])
		}
	}
}

func TestUnitsAreRefused(t *testing.T) {
	in := typedImage{Shape: Shape{100, 50, 1}}
	for op, want := range map[string]string{
		"crop:bbox=1 2 3":                             "four numbers",
		"crop:bbox=1 2 3 nan":                         "not a coordinate",
		"crop:bbox=1 4 3 2":                           bboxOrder,
		"crop:bbox=1,2,3,4,x=5":                       "either bbox",
		"crop:bbox=[-1.4e1, 36, 15, 37]":              "looks like degrees",
		"crop:bbox=501000 3999000 502000 4e6":         "has bbox=500000 3999500 501000 4000000",
		"crop:bbox=501000 3999500 502000 4e6 m":       "leave out m",
		"crop:x=10um":                                 "crop:bbox=",
		"resize:pixel=5":                              "with the unit",
		"resize:pixel=-5m":                            "above 0",
		"resize:pixel=5µm":                            "have 10m; check the unit",
		"resize:pixel=5m,fit=9":                       "either pixel",
		"resize:pixel=5m,filter=nearest,light=linear": "light=linear",
	} {
		if _, err := in.inWorld(Placement{10, 0, 5e5, 0, -10, 4e6}, op); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q", op, err, want)
		}
	}
	for _, op := range []string{"crop:bbox=1 2 3 4", "resize:pixel=1m"} {
		chain, _ := Parse([]string{op})
		if _, err := chain.Stages(in.Shape); !errors.Is(err, errNoWorld) {
			t.Errorf("%s without a world: %v", op, err)
		}
	}
}

// Any text is refused, or keeps its meaning in the normalised form and gives an image or an error.
func FuzzUnits(f *testing.F) {
	for _, seed := range []string{"crop:bbox=-1e1,-2.5,30,4", "crop:bbox=1 2 3 4µm", "crop:bbox=0 -1e-300 9e14 0", "resize:pixel=2500 mm", "resize:pixel=3e6μm,filter=linear"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, op string) {
		chain, err := ParseWithoutFiles([]string{op})
		if units := UnitsOf([]string{op}); err != nil || !units.Any() {
			return
		}
		if again, err := Parse(chain.Open()); err != nil || again[0].String() != chain[0].String() || UnitsOf(chain.Open()) != UnitsOf([]string{op}) {
			t.Fatalf("%q becomes %q: %v", op, chain.Open(), err)
		}
		_, _ = World{Width: 9, Height: 7, Map: scaled(1, -1), Metres: scaled(1, 1)}.inPixels(chain[0])
	})
}
