package inflate

import (
	"hash/adler32"
	"math/rand/v2"
	"testing"

	"halorun/kernels/simd/simdtest"
)

// TestAdler compares checksums with hash/adler32, also for the largest bytes, and joins checksums
// of parts.
func TestAdler(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 6))
	for _, n := range []int{0, 1, 2, 3, 4, 5, 31, 32, 33, 63, 64, 65, 100, 5535, 5536, 5537, 11072, 70001} {
		for _, fillWith := range []int{255, 0, -1} {
			b := simdtest.Fenced(t, n, rng.IntN(2) == 0)
			for i := range b {
				b[i] = byte(fillWith)
				if fillWith < 0 {
					b[i] = byte(rng.Uint32())
				}
			}
			want := adler32.Checksum(b)
			if got := Adler(1, b); got != want {
				t.Errorf("%d bytes: %08x, not %08x", n, got, want)
			}
			cut := rng.IntN(n + 1)
			if got := Adler(Adler(1, b[:cut]), b[cut:]); got != want {
				t.Errorf("%d and %d bytes: %08x, not %08x", cut, n-cut, got, want)
			}
			if got := JoinAdler(Adler(1, b[:cut]), Adler(1, b[cut:]), int64(n-cut)); got != want {
				t.Errorf("%d and %d bytes joined: %08x, not %08x", cut, n-cut, got, want)
			}
		}
	}
}
