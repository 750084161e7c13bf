package kernels

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"halorun/kernels/internal/vec"
	"halorun/kernels/internal/vectest"
	"halorun/kernels/simd"
	"halorun/kernels/simd/simdtest"
)

// TestHalves compares the routines that halve rows of larger samples with the portable code.
func TestHalves(t *testing.T) {
	for _, check := range []func(*testing.T, simd.Path){halvesArePortable[uint16], halvesArePortable[int16], halvesArePortable[float32]} {
		vectest.EachVectorPath(t, check)
	}
}

func halvesArePortable[T sample](t *testing.T, by simd.Path) {
	rng := rand.New(rand.NewPCG(1, 10))
	fenced := func(n int) []byte { return simdtest.Fill(rng, simdtest.Fenced(t, n, rng.IntN(2) == 0)) }
	for range 500 {
		in, bands := 1+rng.IntN(300), 1+rng.IntN(4)
		shape, halves := Shape{2 * in, 2, bands * vec.SizeOf[T]()}, [2][]byte{}
		rows := [][]byte{fenced(shape.RowBytes()), fenced(shape.RowBytes())}
		if op := resized[T]("area", shape, scalingsOf(nil, shape, Shape{in, 1, shape.Channels}), false); len(op) == 1 {
			before := vec.Path
			for j, by := range []simd.Path{by, simd.Go} {
				vec.Path, halves[j] = by, fenced(shape.RowBytes()/2)
				resized[T]("area", shape, scalingsOf(nil, shape, Shape{in, 1, shape.Channels}), false)[0].Bind(shape).Apply(halves[j:j+1], rows, Rows{0, 1})
			}
			vec.Path = before
			if !bytes.Equal(halves[0], halves[1]) {
				t.Fatalf("halves of %v: %v, want %v", shape, halves[0], halves[1])
			}
		}
	}
}
