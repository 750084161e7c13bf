package rank

import (
	"bytes"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
	"halorun/kernels/internal/vectest"
	"halorun/kernels/simd"
	"halorun/kernels/simd/simdtest"
)

// TestExtremeRows compares the minimum and maximum of many bytes at a time with those of single
// bytes. It includes results that replace the first row.
func TestExtremeRows(t *testing.T) {
	for name, f := range map[string]func(dst *byte, rows []*byte, n int, greatest bool){
		vec.Path.String(): func(dst *byte, rows []*byte, n int, greatest bool) {
			ExtremeOf(dtype.Uint8, greatest).OfRows(dst, rows, n)
		},
		"words": extremeRowsWords,
	} {
		t.Run(name, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(1, 1))
			for _, n := range vectest.AwkwardLengths {
				for count := 1; count < 7; count++ {
					for kind := range 4 {
						greatest, inPlace := kind%2 == 1, kind/2 == 1
						rows, pointers := make([][]byte, count), make([]*byte, count)
						for i := range rows {
							rows[i], _ = vectest.Guarded(rng, n)
							pointers[i] = &rows[i][0]
						}
						want := slices.Clone(rows[0])
						for _, row := range rows[1:] {
							for i, v := range row {
								if greatest {
									want[i] = max(want[i], v)
								} else {
									want[i] = min(want[i], v)
								}
							}
						}
						dst, intact := vectest.Guarded(rng, n)
						if inPlace {
							copy(dst, rows[0])
							pointers[0] = &dst[0]
						}
						f(&dst[0], pointers, n, greatest)
						if !bytes.Equal(dst, want) || !intact() {
							t.Fatalf("%d rows of %d, greatest %t, in place %t: %v, want %v", count, n, greatest, inPlace, dst, want)
						}
					}
				}
			}
		})
	}
}

// TestWindowPasses checks that the passes cover every sample of a window, and no other sample.
func TestWindowPasses(t *testing.T) {
	for size := 1; size < 256; size++ {
		covered := map[int]bool{0: true}
		for _, pass := range windowPasses(1, size, 3) {
			next := map[int]bool{}
			for _, d := range pass {
				for at := range covered {
					next[at+d] = true
				}
			}
			covered = next
		}
		if len(covered) != size {
			t.Errorf("size %d: %d samples", size, len(covered))
		}
		for i := range size {
			if !covered[3*i] {
				t.Errorf("size %d lacks sample %d", size, i)
			}
		}
	}
}

// awkwardRows has noise over the type's range, and mostly zeros in its first rows. Floats include
// vectest.AwkwardFloats.
func awkwardRows(rng *rand.Rand, s vec.Shape, kind dtype.Type) [][]byte {
	rows := vectest.Noisy(rng, s)
	for y, row := range rows {
		for i := range len(row) / kind.Bytes() {
			switch {
			case y < 3 && rng.IntN(5) > 0:
				kind.Set(row, i, math.Copysign(0, rng.Float64()-0.5))
			case kind.IsFloat() && rng.IntN(60) == 0:
				dtype.View[uint32](row)[i] = vectest.AwkwardFloats[rng.IntN(len(vectest.AwkwardFloats))]
			case kind.IsFloat():
				dtype.View[float32](row)[i] = float32(rng.NormFloat64())
			}
		}
	}
	return rows
}

// makePlain makes the first n floats of a row numbers from 0 to infinity, for which routines have a loop of their
// own. Of the others, few stay NaN, or nearly all results would be.
func makePlain(row []uint32, n int) {
	const infinity = 0x7f800000
	for x, bits := range row {
		if x < n || bits&math.MaxInt32 > infinity && x%8 > 0 {
			row[x] = min(bits&math.MaxInt32, infinity)
		}
	}
}

// Rectangles have the bits of the portable path: with rows longer than the rings, with and without a rest, and
// past the cache. Nothing beyond the rows is read or written.
func TestRectangles(t *testing.T) {
	defer func(p simd.Path) { vec.Path = p }(vec.Path)
	rng := rand.New(rand.NewPCG(12, 12))
	vectest.EachVectorPath(t, func(t *testing.T, by simd.Path) {
		for i := range 64 {
			kind, bands := dtype.Type(i%4), 1+rng.IntN(4)
			channels := bands * kind.Bytes()
			window := Rectangle{1 + 2*rng.IntN(1+min(ringMargin/channels, 4<<rng.IntN(7))), 3 + 2*rng.IntN(10)}
			routines := ExtremeOf(kind, i/4%2 == 1)
			in := vec.Shape{Width: (2*ringMargin+squareBlock+rng.IntN(2*ringBytes))/channels + 1, Height: window.Height + rng.IntN(2*SquareRows), Channels: channels}
			if i/8%2 == 1 {
				in.Width = wholeBlocks(in.Width)
			}
			src := awkwardRows(rng, in, kind)
			want := vec.NewRows(vec.Shape{Width: in.Width, Height: in.Height - window.Height + 1, Channels: channels})
			got, plain := make([][]byte, len(want)), rng.IntN(in.Width*bands*5/4)
			for y, row := range src {
				if kind.IsFloat() {
					makePlain(dtype.View[uint32](row), plain)
				}
				src[y] = simdtest.Fenced(t, len(row), y%2 == 0)
				copy(src[y], row)
			}
			for y := range got {
				got[y] = simdtest.Fenced(t, in.RowBytes(), y%2 == 0)
			}
			vec.Path = simd.Go
			NewExtremes(window, routines, in).Apply(want, src, vec.Span{})
			vec.Path = by
			if !window.FitsRings(kind, in) {
				t.Fatalf("%+v of %+v does not use rings", window, in)
			}
			r := NewRectangles(window, routines, in)
			r.uncached = i/16%2 == 1
			r.Apply(got, src, vec.Span{})
			diff := vectest.Difference(got, want)
			if diff != "" {
				t.Fatalf("case %d, %+v of %+v: %s", i, window, in, diff)
			}
		}
	})
}
