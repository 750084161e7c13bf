package convolve

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/internal/vec"
	"halorun/kernels/internal/vectest"
	"halorun/kernels/simd"
	"halorun/kernels/simd/simdtest"
)

// drawWeights draws a symmetric filter that FitsTwoPass accepts.
func drawWeights(t *rapid.T, name string) []int {
	reach := rapid.IntRange(0, 40).Draw(t, name)
	left := 256
	weights := make([]int, 2*reach+1)
	for i := range reach {
		w := rapid.SampledFrom([]int{0, 0, 1, rapid.IntRange(0, 20).Draw(t, "small"), left / 2}).Draw(t, "weight")
		w = min(w, left/2)
		weights[i], weights[2*reach-i] = w, w
		left -= 2 * w
	}
	weights[reach] = min(left, 255)
	return weights
}

// TestGaussEqualsTwoPass compares the vector instructions with the portable code, for rows of many
// strips and of less than a block. Memory after the end of each row is inaccessible.
func TestGaussEqualsTwoPass(t *testing.T) { vectest.EachVectorPath(t, gaussEqualsTwoPass) }

func gaussEqualsTwoPass(t *testing.T, by simd.Path) {
	rapid.Check(t, func(r *rapid.T) {
		column, row := drawWeights(r, "column"), drawWeights(r, "row")
		s := vec.Shape{
			Width:    rapid.OneOf(rapid.IntRange(1, 130), rapid.IntRange(1, 5000)).Draw(r, "width"),
			Height:   rapid.OneOf(rapid.IntRange(1, 5), rapid.IntRange(30, 70)).Draw(r, "height"),
			Channels: rapid.SampledFrom([]int{1, 3}).Draw(r, "channels"),
		}
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(r, "seed"), 0))
		var distinct [][]byte
		for range 3 {
			distinct = append(distinct, simdtest.Fenced(t, s.RowBytes(), false))
			simdtest.Fill(rng, distinct[len(distinct)-1])
		}
		var src [][]byte
		for range s.Height + len(column) - 1 {
			src = append(src, distinct[rng.IntN(3)])
		}
		got, want := vec.NewRows(s), vec.NewRows(s)
		got[s.Height-1] = simdtest.Fenced(t, s.RowBytes(), false)
		NewGauss(column, row, s, by).Apply(got, src, vec.Span{Hi: s.Height})
		NewTwoPass(column, row, s).Apply(want, src, vec.Span{Hi: s.Height})
		if diff := vectest.Difference(got, want); diff != "" {
			r.Fatalf("%v by %v on %v: %s", column, row, s, diff)
		}
	})
}

// TestGaussLarge compares the assembly with the portable code for filters that are wider than several strips.
func TestGaussLarge(t *testing.T) {
	vectest.EachVectorPath(t, gaussLarge)
}

func gaussLarge(t *testing.T, by simd.Path) {
	rng := rand.New(rand.NewPCG(1, 5))
	for _, size := range []int{201, 401, 1023} {
		for _, s := range []vec.Shape{{Width: 5, Height: 2, Channels: 3}, {Width: size / 2, Height: 2, Channels: 3}, {Width: size/2 + 1, Height: 3, Channels: 1}, {Width: size, Height: 1, Channels: 3}, {Width: 1500, Height: 3, Channels: 3}, {Width: 4000, Height: 2, Channels: 1}} {
			taps := GaussianTaps(size, 0)
			src := vec.NewRows(vec.Shape{Width: s.Width, Height: s.Height + size - 1, Channels: s.Channels})
			for _, row := range src {
				simdtest.Fill(rng, row)
			}
			got, want := vec.NewRows(s), vec.NewRows(s)
			NewGauss(taps, taps, s, by).Apply(got, src, vec.Span{Hi: s.Height})
			NewTwoPass(taps, taps, s).Apply(want, src, vec.Span{Hi: s.Height})
			if diff := vectest.Difference(got, want); diff != "" {
				t.Fatalf("size %d on %v: %s", size, s, diff)
			}
		}
	}
}

// foldedPixel returns the index of channel c of pixel x in folded order.
func foldedPixel(x, c, channels int) int { return x/2*2*channels + 2*c + x%2 }

// TestGaussCode compares each assembly routine with a plain loop.
func TestGaussCode(t *testing.T) { vectest.EachVectorPath(t, gaussCodeIsPlain) }

func gaussCodeIsPlain(t *testing.T, by simd.Path) {
	rng := rand.New(rand.NewPCG(1, 6))
	for kind, channels := range []int{1, 3} {
		code := GaussCodes[by][kind]
		for blocks := 1; blocks < 6; blocks++ {
			n := blocks * GaussBlock
			t.Run(fmt.Sprintf("pair/%d/%d", channels, n), func(t *testing.T) {
				a, b := simdtest.Fenced(t, n+gaussSlack, false), simdtest.Fenced(t, n+gaussSlack, false)
				simdtest.Fill(rng, a)
				simdtest.Fill(rng, b)
				const spill = 8 // bytes after the last block that the routine may write
				pairs := slices.Repeat([]byte{77}, 2*n+spill+1)
				code.pair(&pairs[0], &a[0], &b[0], blocks)
				for i := range n {
					x, c := i/channels, i%channels
					at := 2 * foldedPixel(x, c, channels)
					if pairs[at] != a[i]^0x80 || pairs[at+1] != b[i]^0x80 {
						t.Fatalf("sample %d: %d and %d, of %d and %d", i, pairs[at], pairs[at+1], a[i], b[i])
					}
				}
				if pairs[2*n+spill] != 77 {
					t.Error("writes beyond the end")
				}
			})
			t.Run(fmt.Sprintf("row/%d/%d", channels, n), func(t *testing.T) {
				weights := [][]int{{128, 0, 128}, {1, 254, 1}, {255}, {1, 2, 3, 100, 47, 0, 0, 100, 3}}[rng.IntN(4)]
				taps := NewGaussTaps(weights, 4*channels, 16)
				reach := len(weights) + 2
				mid := make([]int16, n+2*channels*reach)
				for i := range mid {
					mid[i] = []int16{-32768, 32512, int16(rng.IntN(65281) - 32768)}[rng.IntN(3)]
				}
				out := slices.Repeat([]byte{77}, n+2)
				bias := int32(128*256*Total(weights) + 1<<15)
				code.row(&out[1], &mid[0], vec.FirstByte(taps.Steps), len(taps.Steps), blocks, 0, 0, bias)
				for i := range n {
					x, c := i/channels, i%channels
					sum := bias
					for j, w := range weights {
						sum += int32(w) * int32(mid[foldedPixel(x+j, c, channels)])
					}
					if out[1+i] != byte(sum>>16) {
						t.Fatalf("sample %d by %v: %d, want %d", i, weights, out[1+i], byte(sum>>16))
					}
				}
				if out[0] != 77 || out[n+1] != 77 {
					t.Error("writes beyond the end")
				}
			})
		}
		for blocks := 1; blocks < 4; blocks++ {
			t.Run(fmt.Sprintf("columns/%d", blocks), func(t *testing.T) {
				n := blocks * GaussUnit
				weights := [][]int{{128, 0, 128}, {1, 254, 1}, {255}, {1, 2, 3, 100, 47, 0, 0, 100, 3}}[rng.IntN(4)]
				taps := NewGaussTaps(weights, 2*n, 8)
				twos := 1 + rng.IntN(3)
				rows := make([][]byte, 2*(taps.Reach+twos))
				pairs := make([]byte, n*len(rows))
				for y := range rows {
					rows[y] = make([]byte, n)
					simdtest.Fill(rng, rows[y])
					for i, v := range rows[y] {
						pairs[y/2*2*n+2*i+y%2] = v ^ 0x80
					}
				}
				stride := n + 1
				mid := slices.Repeat([]int16{77}, 2*twos*stride)
				code.Columns(&mid[0], 2*stride, &pairs[0], vec.FirstByte(taps.Steps), len(taps.Steps), blocks, 2*n, twos)
				for y := range 2 * twos {
					for i := range n {
						sum := 0
						for j, w := range weights {
							sum += w * (int(rows[y+j][i]) - 128)
						}
						if got := int(mid[y*stride+i]); got != sum {
							t.Fatalf("row %d, sample %d by %v: %d, want %d", y, i, weights, got, sum)
						}
					}
				}
				if mid[n] != 77 || mid[len(mid)-1] != 77 {
					t.Error("writes beyond the end")
				}
			})
		}
	}
}

// TestBinomial compares the columns of 3 × 3 and 5 × 5 samples with the double sum.
func TestBinomial(t *testing.T) {
	rounds, rng := testsample.Rounds(t, 30)
	for reach := 1; reach <= 2; reach++ {
		taps := GaussianTaps(2*reach+1, 0)
		for _, channels := range []int{1, 3} {
			for range rounds {
				blocks, height := 1+rng.IntN(3), 1+rng.IntN(10)
				if rng.IntN(5) == 0 {
					blocks += binomialStrip
				}
				skip := rng.IntN(5)
				x := reach*channels + rng.IntN(3)
				n := x + blocks*BinomialBlock + reach*channels
				var src [][]byte
				for range height + 2*reach {
					row := simdtest.Fenced(t, skip+n, false)[skip:]
					simdtest.Fill(rng, row)
					src = append(src, row)
				}
				p := NewBinomial(reach, vec.Shape{Width: n / channels, Height: 1, Channels: channels})
				for name, columns := range map[string]func(dst, src [][]byte, x, step, blocks int){
					vec.Path.String(): func(dst, src [][]byte, x, _, blocks int) { p.columns(dst, src, x, blocks) },
					"words":           p.words,
				} {
					dst := vec.NewRows(vec.Shape{Width: n, Height: height, Channels: 1})
					columns(dst, src, x, channels, blocks)
					want := vec.NewRows(vec.Shape{Width: n, Height: height, Channels: 1})
					for y, row := range want {
						for i := x; i < x+blocks*BinomialBlock; i++ {
							sum := 1 << 15
							for dy, v := range taps {
								for dx, h := range taps {
									sum += v * h * int(src[y+dy][i+(dx-reach)*channels])
								}
							}
							row[i] = byte(sum >> 16)
						}
					}
					if diff := vectest.Difference(dst, want); diff != "" {
						t.Fatalf("%s, reach %d, %d channels, %d blocks, %d rows from sample %d on: %s", name, reach, channels, blocks, height, x, diff)
					}
				}
			}
		}
	}
}
