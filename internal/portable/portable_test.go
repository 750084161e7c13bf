package portable

import (
	"math"
	"math/rand/v2"
	"testing"
)

func TestNearMath(t *testing.T) {
	near := func(name string, x, got, want, relative float64) {
		if got != want && !(got != got && want != want) && !(math.Abs(got-want) <= relative*math.Abs(want)) {
			t.Fatalf("%s(%v) = %v, want %v", name, x, got, want)
		}
	}
	rng := rand.New(rand.NewPCG(1, 2))
	xs := []float64{0, 1, -1, 2, -3, 0.5, math.NaN(), math.Inf(1), math.Inf(-1)}
	for range 100 {
		xs = append(xs, math.Ldexp(rng.NormFloat64(), rng.IntN(30)-24))
	}
	for _, x := range xs {
		near("Exp", x, Exp(x), math.Exp(x), 7e-16)
		near("Log", x, Log(x), math.Log(x), 9e-16)
		for _, y := range xs {
			near("Atan2", x, Atan2(y, x), math.Atan2(y, x), 9e-16)
			if want := math.Pow(x, y); !(math.Abs(want) < 1e-300) {
				near("Pow", x, Pow(x, y), want, 1e-12)
			}
		}
	}
}
