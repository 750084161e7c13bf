package kernels

import (
	"bytes"
	"math"
	"math/rand/v2"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
	"halorun/kernels/simd"
	"halorun/kernels/simd/simdtest"
)

// TestBrightness compares the arithmetic of every path with the table.
func TestBrightness(t *testing.T) {
	rng := rand.New(rand.NewPCG(6, 6))
	src, got := make([]byte, 256), make([]byte, 256)
	for i := range src {
		src[i] = byte(i)
	}
	cases := 20000
	if testing.Short() {
		cases = 400
	}
	for i := range cases {
		alpha, beta := rng.Float64()*6-3, rng.Float64()*600-300
		switch i % 4 {
		case 0:
			alpha, beta = float64(rng.IntN(1025)-512)/64, float64(rng.IntN(1025)-512)/2 // many results are halves
		case 1:
			alpha, beta = rng.NormFloat64()*1e5, rng.NormFloat64()*1e5
		}
		op := brightnessContrast(dtype.Uint8, max(-1e6, min(alpha, 1e6)), max(-1e6, min(beta, 1e6)))
		op.row(got, src)
		out := []float64{0}
		for v := range src {
			op.pixel(out, []float64{float64(v)})
			if float64(got[v]) != out[0] {
				t.Fatalf("alpha %v, beta %v: %d becomes %d, want %v", alpha, beta, v, got[v], out[0])
			}
		}
	}
}

// TestDeepRows checks that all paths give the same bytes for 16 bits and floats: at all lengths around
// the blocks, between fences, and with NaN, infinities and both zeros.
func TestDeepRows(t *testing.T) {
	defer func(chosen simd.Path) { vec.Path = chosen }(vec.Path)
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
			stages, err := typedImage{Shape: Shape{1, 1, 3 * kind.Bytes()}, Pixel: Pixel{Type: kind}}.stages(t, op)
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
				for _, vec.Path = range simd.Available() {
					row := step.Op.(pointwise).row
					if uncached := step.Op.(pointwise).uncached; uncached != nil && vec.Path != simd.Go && n%3 == 0 {
						row = uncached
					}
					row(simdtest.Fill(rng, got), src)
					if vec.Path == simd.Go {
						want = bytes.Clone(got)
					} else if !bytes.Equal(got, want) {
						t.Fatalf("%s on %v with %v:\n%x becomes\n%x, want\n%x", op, kind, vec.Path, src, got, want)
					}
				}
			}
		}
	}
}
