package kernels

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/testutil/testsample"
)

// TestReducedSize checks that every operation makes a result of the same proportions of a smaller
// copy.
func TestReducedSize(t *testing.T) {
	testsample.AnyProcessor(t)
	for _, d := range computed() {
		t.Run(d.Name, func(t *testing.T) {
			rapid.Check(t, func(r *rapid.T) {
				by := rapid.SampledFrom([]int{2, 4, 8}).Draw(r, "by")
				side := rapid.IntRange(40*by, 300*by)
				in := Shape{side.Draw(r, "image's width"), side.Draw(r, "picture's height"), 3}
				op := []string{drawOp(r, d, in)}
				chain, err := Parse(op)
				if err != nil {
					r.Fatal(err)
				}
				want, _, err := outOf(chain[0], in, Pixel{})
				if err != nil {
					r.Fatal(err)
				}
				small, err := chain.Reduced(by, in)
				if err != nil {
					r.Fatalf("%s on %v: %v", op, in, err)
				}
				got := Shape{in.Width / by, in.Height / by, in.Channels}
				for _, call := range small {
					if got, _, err = outOf(call, got, Pixel{}); err != nil {
						r.Fatal(err)
					}
				}
				// Sides of the copy are rounded down, so proportions differ by up to 1/40.
				near := func(small, full int) bool {
					exact := float64(full) / float64(by)
					return math.Abs(float64(small)-exact) <= 2.5+exact/20
				}
				few := min(want.Width, want.Height) < 8*by // no side can be less than a pixel
				if !few && (!near(got.Width, want.Width) || !near(got.Height, want.Height)) || got.Channels != want.Channels {
					r.Fatalf("%s on %v: %s gives %v, not a %dth of %v", op, in, small.Strings(), got, by, want)
				}
				if _, err := Parse(small.Strings()); len(small) > 0 && err != nil {
					r.Fatal(err)
				}
			})
		})
	}
}

// TestReducedLooksAlike compares a reduced chain's result on a copy with a copy of the whole result.
func TestReducedLooksAlike(t *testing.T) {
	testsample.AnyProcessor(t)
	in, by := Shape{640, 480, 3}, 4
	rows, rng := makeRows(in), rand.New(rand.NewPCG(1, 2))
	for y, row := range rows {
		for x := range in.Width {
			for c := range 3 {
				row[3*x+c] = byte(120 + 60*math.Sin(float64(x)/40+float64(c)) + 50*math.Cos(float64(y)/30) + float64(rng.IntN(4)))
			}
		}
	}
	shrink := fmt.Sprintf("resize:width=%g%%,filter=area", 100/float64(by))
	copied, small := runChain(t, []string{shrink}, rows, in)
	for _, op := range []string{
		"blur:size=41", "box:size=41", "median:size=21", "median", "erode:size=21", "crop:x=100,y=-300,width=400,height=200", "border:all=40,value=255", "resize:width=320",
		"resize:fit=400x100", "thumbnail:fill=200x200", "affine:matrix=1 0.2 50;0 1 -60,width=600", "rotate:angle=30", "rotate:angle=90,expand=true", "bilateral:d=25",
		registry["overlay"].withoutFile + ",at=centre,x=40", "unsharp:size=51", "invert", "heatmap", "pyrup", "pyrdown", "flip",
	} {
		chain, err := Parse([]string{op})
		if err != nil {
			t.Fatal(err)
		}
		reduced, err := chain.Reduced(by, in)
		if err != nil {
			t.Fatal(err)
		}
		got, shape := copied, small
		if len(reduced) > 0 {
			got, shape = runChain(t, reduced.Strings(), copied, small)
		}
		full, _ := runChain(t, []string{op}, rows, in)
		want, _ := runChain(t, []string{fmt.Sprintf("resize:width=%d,height=%d,filter=area", shape.Width, shape.Height)}, full, Shape{len(full[0]) / shape.Channels, len(full), shape.Channels})
		sum := 0.0
		for y, row := range got {
			for i, v := range row {
				sum += math.Abs(float64(v) - float64(want[y][i]))
			}
		}
		if mean := sum / float64(shape.Height*shape.RowBytes()); mean > 5 {
			t.Errorf("%s: samples of %s differ by %.1f on average", op, reduced.Strings(), mean)
		}
	}
}
