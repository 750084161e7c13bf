package convolve

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/kernels/internal/swar"
	"halorun/kernels/internal/vec"
)

// drawPairs returns pairs of rows of n bytes at any alignment. Their weights add up to at most
// half. If extreme is set, all samples are 255.
func drawPairs(rng *rand.Rand, count, n, half int, extreme bool) []pair {
	pairs := make([]pair, count)
	for i := range pairs {
		w := half
		if i < count-1 {
			w = rng.IntN(half + 1)
		}
		half -= w
		rows := [2][]byte{}
		for j := range rows {
			skip := rng.IntN(9)
			rows[j] = make([]byte, skip+n)[skip:]
			for k := range rows[j] {
				rows[j][k] = 255
				if !extreme {
					rows[j][k] = byte(rng.IntN(256))
				}
			}
		}
		pairs[i] = pair{&rows[0][0], &rows[1][0], uint64(w)}
	}
	return pairs
}

// TestWeigh compares the sums of many samples at a time with those of single samples, up to the
// largest values.
func TestWeigh(t *testing.T) {
	for name, weigh := range map[string]func(even, odd []uint64, pairs []pair){
		vec.Path.String(): weigh,
		"words":           func(even, odd []uint64, pairs []pair) { weighWords(even, odd, 0, pairs) },
	} {
		t.Run(name, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(1, 1))
			for count := range 7 {
				for _, words := range []int{0, 1, 3, 4, 5, 8, 13} {
					pairs := drawPairs(rng, count, words*swar.Size+1, 128, rng.IntN(3) == 0)
					even, odd := make([]uint64, words), make([]uint64, words)
					for i := range even { // the old content must not matter
						even[i], odd[i] = rng.Uint64(), rng.Uint64()
					}
					weigh(even, odd, pairs)
					row := make([]byte, words*swar.Size*wide)
					widen(row, even, odd)
					for i := range words * swar.Size {
						got := binary.LittleEndian.Uint32(row[i*wide:])
						if want := weighOne(i, pairs); uint64(got) != want {
							t.Fatalf("%d pairs, %d words, sample %d: %d, want %d", count, words, i, got, want)
						}
					}
				}
			}
		})
	}
}

// TestWeighWide checks the sums of wide rows, whose samples are at most 255·256.
func TestWeighWide(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 2))
	for count := range 7 {
		for _, n := range []int{0, 1, 7, 8, 9, 31, 32, 33, 64, 71} {
			room := (n + swar.Size - 1) / swar.Size * swar.Size
			pairs := drawPairs(rng, count, 1, 128, false)
			rows := make([][2][]uint32, count)
			for i := range rows {
				for j, first := range []**byte{&pairs[i].a, &pairs[i].b} {
					var b []byte
					for range room + 1 {
						v := uint32(rng.IntN(255*256 + 1))
						if n%2 == 0 {
							v = 255 * 256
						}
						rows[i][j] = append(rows[i][j], v)
						b = binary.LittleEndian.AppendUint32(b, v)
					}
					*first = &b[0]
				}
			}
			out := make([]byte, n+1)
			out[n] = 77
			sums := slices.Repeat([]uint64{rng.Uint64()}, room/swar.Size*wide)
			weighWide(out[:n], sums, pairs)
			for i := range n {
				sum := uint64(0)
				for j, p := range pairs {
					sum += p.weight * (uint64(rows[j][0][i]) + uint64(rows[j][1][i]))
				}
				if want := byte((sum + 1<<15) >> 16); out[i] != want {
					t.Fatalf("%d pairs, %d samples, sample %d: %d, want %d", count, n, i, out[i], want)
				}
			}
			if out[n] != 77 {
				t.Fatalf("%d pairs, %d samples: writes beyond the end", count, n)
			}
		}
	}
}
