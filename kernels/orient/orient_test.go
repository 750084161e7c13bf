package orient

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/kernels/simd"
)

func TestEveryPixelReachesItsPlace(t *testing.T) {
	defer func(before simd.Path) { path = before }(path)
	noise := rand.NewChaCha8([32]byte{})
	random := rand.New(noise)
	for _, path = range simd.Available() {
		for i := range 400 {
			size, width, height := 1+i%5, 1+random.IntN(40), 1+random.IntN(300)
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
