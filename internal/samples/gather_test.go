package samples

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/simd/simdtest"
)

func TestPlanesOfShortsAreInterleaved(t *testing.T) {
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	for _, bands := range []int{7, 8, 9, 16, 30} {
		for pixels := 1; pixels <= 3*shortsBlock+1; pixels++ {
			before := rng.IntN(2) == 0
			got, want := simdtest.Fenced(t, 2*bands*pixels, before), make([]byte, 2*bands*pixels)
			planes, sources := make([][]byte, bands), make([]source, bands)
			for band := range planes {
				planes[band], sources[band].plane = simdtest.Fill(rng, simdtest.Fenced(t, 2+2*pixels, before)), band
				for x := range pixels {
					copy(want[2*(x*bands+band):][:2], planes[band][2+2*x:])
				}
			}
			spreadAny(got, planes, sources, 1, 1, 2)
			if !bytes.Equal(got, want) {
				t.Fatalf("%d pixels of %d bands differ", pixels, bands)
			}
		}
	}
}
