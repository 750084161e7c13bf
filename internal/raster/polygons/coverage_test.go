package polygons

import (
	"math"
	"math/rand/v2"
	"testing"

	"halorun/internal/testutil/testsample"
)

// areaInPixel clips a ring to a pixel (Sutherland and Hodgman).
func areaInPixel(ring []Point, x, y float64) (area float64) {
	for side, limit := range []float64{x, y, x + 1, y + 1} {
		depth := func(p Point) float64 { return (p[side%2] - limit) * float64(1-side/2*2) }
		var kept []Point
		for i, a := range ring {
			b := ring[(i+1)%len(ring)]
			if depth(a) >= 0 {
				kept = append(kept, a)
			}
			if depth(a)*depth(b) < 0 {
				f := depth(a) / (depth(a) - depth(b))
				kept = append(kept, Point{a[0] + f*(b[0]-a[0]), a[1] + f*(b[1]-a[1])})
			}
		}
		ring = kept
	}
	for i, a := range ring {
		b := ring[(i+1)%len(ring)]
		area += (b[0] - a[0]) * (a[1] + b[1] - 2*y) / 2
	}
	return math.Abs(area)
}

func TestWeightsAreClippedAreas(t *testing.T) {
	s := must(parse(stars(rand.New(rand.NewPCG(testsample.Seed(t), 0)))))
	zones := drawn(s.ForMeasuring(false, true), plain).zones()
	spansOf := zones.NewRows()
	for _, y := range []int{0, stripRows - 1, stripRows, 50, plain.Height - 1} {
		for x := range uint32(plain.Width) {
			got, want := make([]float64, s.features+1), make([]float64, s.features+1)
			for _, span := range spansOf(y) {
				if span.Lo <= x && x < span.Hi {
					got[span.Label] += math.Ldexp(float64(span.Weight), -zones.WeightBits)
				}
			}
			for _, p := range s.polygons {
				want[p.label] += areaInPixel(p.rings[0], float64(x), float64(y))
				for _, hole := range p.rings[1:] {
					want[p.label] -= areaInPixel(hole, float64(x), float64(y))
				}
			}
			for label := range got {
				if math.Abs(got[label]-min(1, want[label])) > 2*rounding {
					t.Fatalf("feature %d covers %v of x=%d, y=%d; want %v", label, got[label], x, y, want[label])
				}
			}
		}
	}
}
