package vectest

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
	"halorun/kernels/simd"
	"halorun/kernels/simd/simdtest"
)

// EachVectorPath runs a test for each available instruction set with registers of 32 bytes or more,
// even if the environment forces another path. Builds without assembly have none.
func EachVectorPath(t *testing.T, run func(t *testing.T, by simd.Path)) {
	for _, by := range simd.Available() {
		if by >= simd.AVX2 {
			t.Run(by.String(), func(t *testing.T) { run(t, by) })
		}
	}
}

// Guarded returns n random bytes at a random alignment, with guard bytes on both sides. intact
// reports whether the guard bytes are unchanged.
func Guarded(rng *rand.Rand, n int) (b []byte, intact func() bool) {
	const guard = 100
	lo := guard + rng.IntN(64)
	all := make([]byte, lo+n+guard)
	simdtest.Fill(rng, all)
	before := slices.Clone(all)
	return all[lo : lo+n : lo+n], func() bool {
		return bytes.Equal(all[:lo], before[:lo]) && bytes.Equal(all[lo+n:], before[lo+n:])
	}
}

// Noisy returns an image of random samples.
func Noisy(rng *rand.Rand, s vec.Shape) [][]byte {
	rows := vec.NewRows(s)
	for _, row := range rows {
		for i := range row {
			row[i] = byte(rng.Uint32())
		}
	}
	return rows
}

// Difference describes the first byte that differs, or returns "" if there is none.
func Difference(got, want [][]byte) string {
	for y := range want {
		for i := range want[y] {
			if got[y][i] != want[y][i] {
				return fmt.Sprintf("row %d, sample %d: %d, want %d", y, i, got[y][i], want[y][i])
			}
		}
	}
	return ""
}

// AwkwardFloats are the bits of both zeros, infinities, denormal and greatest numbers, and NaNs of all kinds.
var AwkwardFloats = []uint32{
	0, 1 << 31, 0x7f800000, 0xff800000, 1, 1<<31 | 1, 0x7f7fffff, 0xff7fffff, dtype.NaNBits, 0xffc00000, 0x7f800001, 0xff800001, 0xffffffff,
}

// AwkwardLengths are close to the sizes of registers and blocks.
var AwkwardLengths = []int{
	1, 2, 7, 8, 9, 15, 16, 17, 31, 32, 33, 63, 64, 65, 95, 127, 128, 129, 160, 191, 255, 256, 257, 319, 320, 321, 511, 513, 640, 777,
}
