package rank

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
	"halorun/kernels/simd"
	"halorun/kernels/simd/simdtest"
)

// TestSquares compares the routines for small squares with sorted samples. It checks that nothing beyond
// the margins is read, and nothing beyond the results is written.
func TestSquares(t *testing.T) {
	defer func(p simd.Path) { vec.Path = p }(vec.Path)
	rng := rand.New(rand.NewPCG(10, 10))
	for _, vec.Path = range simd.Available()[1:] {
		for i := range 3 * 3 * 8 {
			size, channels, kind := 3+i%3*2, []int{1, 3, 32}[i/3%3], min(dtype.Type(i/9), dtype.Float32)
			channels *= kind.Bytes()
			routine, rank := medianRoutine(size, 1, kind, channels), size*size/2
			s, n := newSmallSquares(routine, Rectangle{size, size}, 1, channels), squareBlock*(1+rng.IntN(3))
			dst := make([][]byte, 1+rng.IntN(2*SquareRows))
			src, plain := make([][]byte, len(dst)+size-1), rng.IntN((n+2*s.margin)/4)
			for y := range src {
				src[y] = simdtest.Fenced(t, n+2*s.margin, y%2 == 0)
				for x := range len(src[y]) / kind.Bytes() {
					kind.Set(src[y], x, (rng.Float64()*1.5-0.5)*kind.White())
				}
				if kind.IsFloat() {
					makePlain(dtype.View[uint32](src[y]), plain)
				}
			}
			for y := range dst {
				dst[y] = simdtest.Fenced(t, n, y%2 == 0)
			}
			s.apply(dst, 0, src, s.margin, n)
			for y, row := range dst {
				for x := 0; x < n; x += kind.Bytes() {
					var square []float64
					for j := range size * size {
						square = append(square, kind.At(src[y+j/size][s.margin+x+(j%size-size/2)*channels:], 0))
					}
					slices.Sort(square)
					if kind.At(row[x:], 0) != square[rank] {
						t.Fatalf("%v, rank %d of %d² %v, %d bytes a pixel: wrong at row %d, byte %d", vec.Path, rank, size, kind, channels, y, x)
					}
				}
			}
		}
	}
}

// TestMedianHistograms compares the histograms and medians of the assembly with those of the
// portable code.
func TestMedianHistograms(t *testing.T) {
	rng := rand.New(rand.NewPCG(4, 4))
	for _, size := range []int{3, 9, 41, 255} {
		for _, pixels := range []int{1, 2, 31, 100} {
			m := NewMedianHistograms(size, vec.Shape{Width: pixels, Height: 9, Channels: 1})
			columns := pixels + size - 1
			a, b := newColumnHistograms(columns), newColumnHistograms(columns)
			a.countZeros(size)
			b.countZeros(size)
			samples, zeros := make([][]byte, size), make([]byte, columns)
			spread := 1 + rng.IntN(256)
			for i := range samples {
				samples[i] = make([]byte, columns)
				for j := range samples[i] {
					samples[i][j] = byte(255 - rng.IntN(spread))
				}
				a.slide(0, columns, samples[i], zeros, 1)
				b.slideWords(0, columns, samples[i], zeros, 1)
			}
			for _, old := range samples {
				next := make([]byte, columns)
				for j := range next {
					next[j] = byte(rng.IntN(256))
				}
				a.slide(0, columns, next, old, 1)
				b.slideWords(0, columns, next, old, 1)
				if !bytes.Equal(a.planes, b.planes) {
					t.Fatalf("size %d, %d pixels: histograms differ", size, pixels)
				}
				got, want := make([]byte, 3*pixels+1), make([]byte, 3*pixels+1)
				m.in.Channels = 3
				m.row(got, &a, pixels)
				m.rowWords(want, &b, pixels)
				if !bytes.Equal(got, want) {
					t.Fatalf("size %d, %d pixels: %v, want %v", size, pixels, got, want)
				}
			}
		}
	}
}
