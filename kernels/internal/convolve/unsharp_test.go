package convolve

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/kernels/internal/vectest"
)

// TestMix compares the result for many samples at a time with that for single samples.
func TestMix(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 5))
	var a UnsharpTable
	var amount float64
	var threshold int
	for n := range 150 {
		// A table takes much longer than a row, so with -short several lengths share one.
		if !testing.Short() || n%15 == 0 {
			amount = []float64{0, 0.1, 0.5, 1, 5 * rng.Float64(), 100}[rng.IntN(6)]
			threshold = []int{0, 1, rng.IntN(256), 255}[rng.IntN(4)]
			u := NewUnsharpMask(amount, threshold)
			a = u.Table()
		}
		own, _ := vectest.Guarded(rng, n)
		got, intact := vectest.Guarded(rng, n)
		if rng.IntN(2) == 0 {
			for i, v := range own {
				got[i] = v + byte(rng.IntN(5)) - 2
			}
		}
		want := slices.Clone(got)
		a.mixSamples(want, own)
		a.MixRow(got, own)
		if !bytes.Equal(got, want) || !intact() {
			t.Fatalf("%d samples, amount %v, threshold %d: %v, want %v; guard bytes intact: %t", n, amount, threshold, got, want, intact())
		}
	}
}

// TestMixAll compares every path with the table for every pair of samples. Some amounts give
// results halfway between two levels.
func TestMixAll(t *testing.T) {
	for _, amount := range []float64{0.1, 0.3, 0.5, 0.7, 1.5, 2.3, 7.77, 33.3} {
		u := NewUnsharpMask(amount, 0)
		a := u.Table()
		own := make([]byte, 256)
		for v := range own {
			own[v] = byte(v)
		}
		for b := range 256 {
			row := bytes.Repeat([]byte{byte(b)}, len(own))
			a.MixRow(row, own)
			if !bytes.Equal(row, a.mixed[b][:]) {
				t.Fatalf("amount %v, blurred %d: %v, want %v", amount, b, row, a.mixed[b])
			}
		}
	}
}
