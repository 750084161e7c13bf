package kernels

import (
	"bytes"
	"math"
	"math/big"
	"math/rand/v2"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
	"halorun/kernels/simd"
	"halorun/kernels/simd/simdtest"
)

// TestDeepRows checks that all paths give the same bytes for 16 bits and floats: at all lengths around
// the blocks, between fences, and with NaN, infinities and both zeros.
func TestDeepRows(t *testing.T) {
	testsample.NotIn(t, "avx2", "go", "purego", "nehalem") // it runs every path itself
	defer func(chosen isa) { path = chosen }(path)
	const longest = 132
	stride := 1
	if testing.Short() {
		stride = 11
	}
	places, rng := testsample.Places(t, longest, stride), rand.New(rand.NewPCG(7, 7))
	in, out := simdtest.Fenced(t, 12*longest, false), simdtest.Fenced(t, 12*longest, false)
	special := []float64{0, math.Copysign(0, -1), 0, 1, 1, -1, 0.3, 100, 1e-42, 3e38, math.Inf(1), math.Inf(-1), math.NaN()}
	for _, op := range []string{
		"invert", "brightness-contrast", "brightness-contrast:alpha=-1e6,beta=3", "gray", "green", "hsv", "sepia", "saturation:factor=10",
		"gamma", "gamma:value=0.01", "gamma:value=100", "posterize", "heatmap",
		"threshold", "threshold:value=0,type=binary-inv", "threshold:value=1,type=trunc", "threshold:value=0,type=tozero", "threshold:value=100,type=tozero-inv",
	} {
		for kind := dtype.Uint16; kind <= dtype.Float32; kind++ {
			stages, err := typedPicture{Shape: Shape{1, 1, 3 * kind.Bytes()}, Pixel: Pixel{Type: kind}}.stages(t, op)
			if err != nil {
				t.Fatal(err)
			}
			step := stages[0].Steps[len(stages[0].Steps)-1]
			for _, place := range places {
				n := 1 + place
				src, got := simdtest.Fill(rng, in[len(in)-n*step.In.Channels:]), out[len(out)-n*step.Out.Channels:]
				for i := 0; n%2 == 0 && i < len(src)/kind.Bytes(); i++ {
					kind.Set(src, i, special[rng.IntN(len(special))])
				}
				var want []byte
				for _, path = range simd.Available() {
					row := step.Op.(pointwise).row
					if uncached := step.Op.(pointwise).uncached; uncached != nil && path != isaGo && n%3 == 0 {
						row = uncached
					}
					row(simdtest.Fill(rng, got), src)
					if path == isaGo {
						want = bytes.Clone(got)
					} else if !bytes.Equal(got, want) {
						t.Fatalf("%s on %v with %v:\n%x becomes\n%x, want\n%x", op, kind, path, src, got, want)
					}
				}
			}
		}
	}
}

// TestPower checks that a power is the nearest float32, or at worst its neighbour.
func TestPower(t *testing.T) {
	rng := rand.New(rand.NewPCG(8, 8))
	for range 20000 {
		v, exponent := float64(math.Float32frombits(rng.Uint32N(0x7f800000))), math.Pow(10, 4*rng.Float64()-2)
		if rng.IntN(2) == 0 {
			v = float64(2 * rng.Float32())
		}
		got, want := -powerOf(-v, exponent), math.Pow(v, exponent)
		if float32(got) != float32(want) && !(math.Abs(got/want-1) < 1e-9) {
			t.Fatalf("%v^%v: %v, want %v", v, exponent, got, want)
		}
	}
}

// TestFused uses sums that lie just beside the middle between two float32.
func TestFused(t *testing.T) {
	for _, c := range [][3]float32{{4097, 4097, 1e-20}, {4097, 4097, -1e-20}, {-4097, 4099, 1e-20}, {4097, 4099, 0}, {0.1, 0.2, 0.3}} {
		exact := new(big.Float).SetPrec(500).SetFloat64(float64(c[0]) * float64(c[1]))
		if want, _ := exact.Add(exact, big.NewFloat(float64(c[2]))).Float32(); fused(c[0], c[1], c[2]) != want {
			t.Errorf("%v: %v, want %v", c, fused(c[0], c[1], c[2]), want)
		}
	}
}
