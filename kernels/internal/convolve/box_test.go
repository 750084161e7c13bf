package convolve

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/kernels/internal/vec"
	"halorun/kernels/internal/vectest"
)

// TestBoxSums compares fast sums of columns and rows with plain sums, up to the largest values.
func TestBoxSums(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 2))
	for _, n := range append(vectest.AwkwardLengths, boxChunk-1, boxChunk+49) {
		plus, _ := vectest.Guarded(rng, n)
		minus, _ := vectest.Guarded(rng, n)
		sums, want := make([]uint32, n+1), make([]uint32, n+1)
		for i := range sums {
			sums[i] = 255 + uint32(rng.IntN(1023*255))
			want[i] = sums[i]
			if i < n {
				want[i] += uint32(plus[i]) - uint32(minus[i])
			}
		}
		boxColumns(sums[:n], plus, minus)
		if !slices.Equal(sums, want) {
			t.Fatalf("%d columns: %v, want %v", n, sums, want)
		}
	}
	for name, f := range map[string]func(dst []byte, front, back []uint32, carry *boxCarry, scale float32, channels int){
		vec.Path.String(): boxRow[byte], "words": boxRowWords[byte],
	} {
		for _, channels := range []int{1, 3} {
			for _, n := range []int{0, 8, 16, 24, 32, 40, 128, 136, boxChunk + 24} {
				// Samples of up to 255 have sums of up to 255·1023².
				const size = 1023
				columns := make([]uint32, n+size*channels)
				for i := range columns {
					columns[i] = uint32(rng.IntN(size*255 + 1))
					if rng.IntN(2) == 0 {
						columns[i] = size * 255
					}
				}
				carry, sums := &boxCarry{}, make([]uint32, channels)
				for i, v := range columns[:size*channels] {
					sums[i%channels] += v
				}
				for i := range carry {
					carry[i] = sums[i%channels]
				}
				front, back := columns[size*channels:], columns[:n]
				scale := float32(1.0 / (size * size))
				dst, intact := vectest.Guarded(rng, n)
				f(dst, front, back, carry, scale, channels)
				for i, got := range dst {
					sums[i%channels] += front[i] - back[i]
					if want := byte(math.RoundToEven(float64(float32(sums[i%channels]) * scale))); got != want {
						t.Fatalf("%s, %d channels, sample %d of %d: %d, want %d", name, channels, i, n, got, want)
					}
				}
				if !intact() {
					t.Fatalf("%s, %d channels, %d samples: writes beyond the end", name, channels, n)
				}
				for i := range 8 {
					if want := sums[(n+i)%channels]; carry[i] != want {
						t.Fatalf("%s, %d channels, %d samples: carry %d is %d, want %d", name, channels, n, i, carry[i], want)
					}
				}
			}
		}
	}
}
