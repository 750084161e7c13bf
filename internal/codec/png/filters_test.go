package png

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/kernels/simd"
	"halorun/kernels/simd/simdtest"
)

// TestPaeth compares the branchless paeth with the definition in the standard, for all samples.
func TestPaeth(t *testing.T) {
	step := 1
	if testing.Short() {
		step = 7
	}
	for a := 0; a < 256; a += step {
		for b := 0; b < 256; b += step {
			for c := range 256 {
				if paeth(a, b, c) != slowPaeth(a, b, c) {
					t.Fatalf("%d, %d, %d: %d", a, b, c, paeth(a, b, c))
				}
			}
		}
	}
}

// paethRows returns rows that contain all combinations of the three neighbours if a pixel has one
// byte, and most of them for larger pixels.
func paethRows(rng *rand.Rand) (row, above []byte) {
	row, above = make([]byte, 1<<18), make([]byte, 1<<18)
	for i := range row {
		row[i], above[i] = byte(rng.Uint32()), byte(rng.Uint32())
	}
	return row, above
}

// TestFilterRoundTrip compares all implementations of the filters with the standard, and undoes
// them, for all lengths around those of vectors.
func TestFilterRoundTrip(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(1, 2))
	longRow, longAbove := paethRows(rng)
	for _, size := range []int{1, 2, 3, 4, 6, 8} {
		quick := newUnfilterer(size)
		plain := &unfilterer{size: size}
		for pixels := 1; pixels <= 101; pixels++ {
			n := pixels * size
			if pixels == 101 {
				n = len(longRow) / size * size
			}
			for _, before := range []bool{false, true} {
				row, above, out, want := simdtest.Fenced(t, n, before), simdtest.Fenced(t, n, before), simdtest.Fenced(t, n, before), make([]byte, 1+n)
				simdtest.Fill(rng, row)
				simdtest.Fill(rng, above)
				if pixels == 101 {
					copy(row, longRow)
					copy(above, longAbove)
				}
				for filter := range filters {
					for _, up := range [][]byte{above, nil} {
						slowFilter(want, filter, row, append(slices.Clone(up), make([]byte, n)...), size)
						for _, f := range []filterer{{size, false}, {size, fast()}} {
							clear(out)
							f.apply(out, filter, row, up)
							if !bytes.Equal(out, want[1:]) {
								t.Fatalf("filter %d, %d bytes a pixel, %d bytes, fast %v, above %v", filter, size, n, f.fast, up != nil)
							}
						}
						for _, u := range []*unfilterer{plain, quick} {
							copy(out, want[1:])
							u.undo(byte(filter), out, up)
							if !bytes.Equal(out, row) {
								t.Fatalf("filter %d undone, %d bytes a pixel, %d bytes, fast %v, above %v", filter, size, n, u.fast, up != nil)
							}
						}
					}
				}
			}
		}
	}
}

func TestFilterSumsOfNEON(t *testing.T) {
	if !simd.UsesNEON() {
		t.Skip("NEON is not in use")
	}
	rng := rand.New(rand.NewPCG(5, 6))
	var got, want [filters]uint64
	for _, blocks := range []int{1, 2, 3, maxCallBytes / 16} {
		for _, size := range []int{1, 2, 3, 4, 5, 6, 7, 8} {
			row := simdtest.Fill(rng, simdtest.Fenced(t, size+16*blocks, size%2 == 0))
			above := simdtest.Fill(rng, simdtest.Fenced(t, size+16*blocks, size%2 == 0))
			filterSumsNEON(&got, &row[size], &above[size], size, blocks)
			sumPart(&want, row, above, size, size)
			if got != want {
				t.Fatalf("%d blocks, %d bytes a pixel: %d, want %d", blocks, size, got, want)
			}
		}
	}
}

// TestChoose checks that all implementations choose the filter with the smallest sum.
func TestChoose(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	chosen := [filters]int{}
	for i := range 6000 {
		size := []int{1, 3}[i%2]
		n := size * (1 + rng.IntN(100))
		row, above := make([]byte, n), make([]byte, n)
		simdtest.Fill(rng, above)
		simdtest.Fill(rng, row)
		if kind := rng.IntN(filters + 1); kind < filters { // rows that suit a filter
			for i := range row {
				a, c := 0, 0
				if i >= size {
					a, c = int(row[i-size]), int(above[i-size])
				}
				row[i] = byte([filters]int{0, a, int(above[i]), (a + int(above[i])) / 2, slowPaeth(a, int(above[i]), c)}[kind]) + byte(rng.IntN(4))
			}
		}
		want, least := 0, -1
		out := make([]byte, 1+n)
		for filter := range filters {
			slowFilter(out, filter, row, above, size)
			sum := 0
			for _, v := range out[1+size:] {
				sum += max(int(int8(v)), -int(int8(v)))
			}
			if least < 0 || sum < least {
				want, least = filter, sum
			}
		}
		chosen[want]++
		for _, quick := range []bool{false, fast()} {
			if got := (&filterer{size, quick}).choose(row, above); got != want {
				t.Fatalf("%d bytes a pixel, %d bytes, fast %v: filter %d, not %d", size, n, quick, got, want)
			}
		}
	}
	if slices.Min(chosen[:]) == 0 {
		t.Errorf("not all filters came up: %d", chosen)
	}
}
