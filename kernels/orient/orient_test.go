package orient

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/rowbuf"
	"halorun/kernels/simd"
	"halorun/kernels/simd/simdtest"
)

func TestEveryPixelReachesItsPlace(t *testing.T) {
	defer func(before simd.Path) { path = before }(path)
	noise := rand.NewChaCha8([32]byte{})
	random := rand.New(noise)
	for _, path = range simd.Available() {
		for i := range 400 {
			size, width, height := 1+i%17, 1+random.IntN(40), 1+random.IntN(300)
			mirrors, flips := i&1 > 0, i&2 > 0
			all := make([]byte, width*height*size)
			_, _ = noise.Read(all)
			src := slices.Collect(slices.Chunk(all, width*size))
			dst := slices.Collect(slices.Chunk(make([]byte, len(all)), height*size))
			Transpose(dst, src, size, mirrors, flips)
			if flips {
				slices.Reverse(dst)
			}
			for x, row := range dst {
				if mirrors {
					Reverse(row, size)
				}
				for y := range src {
					if !bytes.Equal(row[y*size:][:size], src[y][x*size:][:size]) {
						t.Fatalf("%v, %d × %d × %d, mirrors %t, flips %t: pixel %d, %d", path, width, height, size, mirrors, flips, x, y)
					}
				}
			}
		}
	}
}

func TestShufflesEqualPlainLoops(t *testing.T) {
	defer func(before simd.Path) { path = before }(path)
	random := rand.New(rand.NewChaCha8([32]byte{}))
	for _, path = range simd.Available() {
		for size := 1; size <= 17; size++ {
			for i := range 70 {
				n, fenceBefore := (1+i/2)*size, i%2 == 0
				src := simdtest.Fill(random, simdtest.Fenced(t, n, fenceBefore))
				var mirrored, tripled []byte
				for pixel := range slices.Chunk(src, size) {
					mirrored = slices.Concat(pixel, mirrored)
					tripled = slices.Concat(tripled, pixel, pixel, pixel)
				}

				dst := simdtest.Fenced(t, n, fenceBefore)
				Mirror(dst, src, size)
				if !bytes.Equal(dst, mirrored) {
					t.Fatalf("%v: Mirror of %d bytes, size %d", path, n, size)
				}
				if size > 4 || size == 3 {
					continue
				}
				dst = simdtest.Fenced(t, 3*n, fenceBefore)
				if done := Triple(dst, src, size); !bytes.HasPrefix(tripled, dst[:3*done]) {
					t.Fatalf("%v: Triple of %d bytes, size %d", path, n, size)
				}

				for _, step := range [][2]int{{size, 4 * size}, {4 * size, size}} {
					src = simdtest.Fill(random, simdtest.Fenced(t, i*step[1]+size, fenceBefore))
					dst = simdtest.Fill(random, simdtest.Fenced(t, i*step[0]+size, fenceBefore))
					want := slices.Clone(dst)
					rowbuf.CopyParts(want, step[0], src, step[1], size, i+1)
					CopyParts(dst, step[0], src, step[1], size, i+1)
					if !bytes.Equal(dst, want) {
						t.Fatalf("%v: CopyParts of %d pixels, steps %d", path, i+1, step)
					}
				}
			}
		}
	}
}
