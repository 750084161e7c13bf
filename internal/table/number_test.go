package table

import (
	"math"
	"math/rand/v2"
	"strconv"
	"testing"

	"halorun/internal/testutil/testsample"
)

func TestAppendInt(t *testing.T) {
	for i := int64(-2); i <= 1e4; i++ {
		for _, v := range []int64{i, 1e4 * i, 1e4*i + 9999} {
			got := string(AppendInt([]byte("a"), v))
			if got != "a"+strconv.FormatInt(v, 10) {
				t.Fatalf("%d: %s", v, got)
			}
		}
	}
}

func TestFloatsEqualThoseOfStrconv(t *testing.T) {
	rng, rounds := rand.New(rand.NewPCG(testsample.Seed(t), 0)), 20_000
	for range rounds {
		n := int64(rng.Uint64()) >> rng.IntN(64)
		// Few binary digits give ties, and few decimal digits give short texts.
		binary := math.Ldexp(float64(rng.Int64N(1<<53)>>rng.IntN(53)|1), -rng.IntN(56))
		decimal := float64(n) / math.Pow10(rng.IntN(17))
		for _, near := range []float64{binary, decimal, float64(n|1) / float64(1+rng.IntN(999))} {
			for _, v := range []float64{near, math.Nextafter(near, 0), math.Nextafter(near, math.Inf(1))} {
				want := strconv.FormatFloat(v, 'f', -1, 64)
				got := string(AppendFloat([]byte("a"), v, 64))
				if got != "a"+want {
					t.Fatalf("%s became %s", want, got)
				}
			}
		}
	}
}
