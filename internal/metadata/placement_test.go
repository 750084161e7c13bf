package metadata

import (
	"math"
	"testing"

	"pgregory.net/rapid"
)

// near reports whether two numbers differ only by rounding, relative to a size.
func near(a, b, size float64) bool { return math.Abs(a-b) <= 1e-9*max(1, size) }

func drawPlacement(t *rapid.T, name string) Placement {
	number := rapid.Float64Range(-1000, 1000)
	scale := rapid.Float64Range(0.01, 100)
	switch rapid.IntRange(0, 3).Draw(t, name+"'s kind") {
	case 0:
		return Placement{scale.Draw(t, "x"), 0, number.Draw(t, "dx"), 0, scale.Draw(t, "y"), number.Draw(t, "dy")}
	case 1:
		return rapid.SampledFrom([]Placement{Identity, {-1, 0, 70, 0, 1, 0}, {-1, 0, 70, 0, -1, 50}, {0, 1, 0, -1, 0, 70}, {0, -1, 50, -1, 0, 70}}).Draw(t, name)
	case 2:
		s, c := math.Sincos(rapid.Float64Range(0, 7).Draw(t, "angle"))
		return Placement{c, -s, number.Draw(t, "dx"), s, c, number.Draw(t, "dy")}
	}
	return Placement{scale.Draw(t, "x"), scale.Draw(t, "shear") / 1000, number.Draw(t, "dx"), 0, scale.Draw(t, "y"), number.Draw(t, "dy")}
}

func TestPlacementLaws(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := drawPlacement(t, "p")
		x, y := rapid.Float64Range(0, 100).Draw(t, "px"), rapid.Float64Range(0, 100).Draw(t, "py")
		inverse, ok := p.Inverse()
		x1, y1 := inverse.At(p.At(x, y))
		if !ok || !near(x, x1, 1e4) || !near(y, y1, 1e4) {
			t.Errorf("the inverse of %v: (%v, %v) becomes (%v, %v)", p, x, y, x1, y1)
		}
		// Pixels' centres are half a pixel from their corners.
		x1, y1 = p.At(x+0.5, y+0.5)
		if x2, y2 := p.ofCentres().At(x, y); !near(x1-0.5, x2, 1e4) || !near(y1-0.5, y2, 1e4) {
			t.Errorf("from centres: (%v, %v), not (%v, %v)", x2, y2, x1-0.5, y1-0.5)
		}
	})
}

func TestNoInverse(t *testing.T) {
	for _, p := range []Placement{{}, {1, 1, 0, 1, 1, 0}, {math.NaN(), 0, 0, 0, 1, 0}, {1, 0, math.Inf(1), 0, 1, 0}, {1, 0, 0, 0, 0, 0}} {
		if _, ok := p.Inverse(); ok {
			t.Errorf("%v has an inverse", p)
		}
	}
}

// A quarter turn whose numbers were computed by sines is one.
func TestTidy(t *testing.T) {
	s, c := math.Sincos(math.Pi / 2)
	if p := (Placement{c, s, 0, -s, c, 70}); p.transposes() || !p.tidy().transposes() {
		t.Errorf("%v, %v", p, p.tidy())
	}
	for _, p := range []Placement{{1e-9, 0, 0, 0, 1e9, 0}, {1, 1e-6, 0, 0, 1, 0}, {0, 1e9, 0, 1e-9, 0, 0}} {
		if p.tidy() != p {
			t.Errorf("%v becomes %v", p, p.tidy())
		}
	}
}
