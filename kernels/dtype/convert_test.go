package dtype

import (
	"bytes"
	"math"
	"math/rand/v2"
	"testing"

	"halorun/kernels/simd"
	"halorun/kernels/simd/simdtest"
)

// TestConvert compares all pairs of types with At and Set, on all paths and between fences.
func TestConvert(t *testing.T) {
	defer func(chosen simd.Path) { path = chosen }(path)
	const longest = 140
	rng := rand.New(rand.NewPCG(1, 1))
	in, out := simdtest.Fenced(t, 8*longest, false), simdtest.Fenced(t, 8*longest, false)
	special := []float64{0.5, 1.5, -0.5, -2.5, 255.5, 32767.5, 65535.5, 1e300, math.Inf(1), math.Inf(-1), math.NaN()}
	for _, path = range simd.Available() {
		for pair := range Type(len(names) * len(names)) {
			from, to := pair/Type(len(names)), pair%Type(len(names))
			for _, n := range []int{0, 1, 7, 8, 9, 15, 16, 17, 64, 128, longest} {
				src, got := simdtest.Fill(rng, in[len(in)-n*from.Bytes():]), out[len(out)-n*to.Bytes():]
				for i := 0; i < n; i += 3 {
					from.Set(src, i, special[rng.IntN(len(special))])
				}
				line := [][2]float64{{1, 0}, {0.5, -3}, {1.0 / 257, 0}, {-257, 0.25}, {0, 1}}[rng.IntN(5)]
				want := make([]byte, len(got))
				for i := range n {
					to.Set(want, i, float64(line[0]*from.At(src, i))+line[1])
				}
				Convert(got, to, src, from, line[0], line[1])
				if !bytes.Equal(got, want) {
					t.Fatalf("%v: %d of %v to %v with %v:\n%x, want\n%x", path, n, from, to, line, got, want)
				}
			}
		}
	}
}
