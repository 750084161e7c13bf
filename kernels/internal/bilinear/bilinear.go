// Package bilinear computes pixels that lie between four others. Each band is, in float32,
//
//	k := weights[p[1]>>5&31][p[0]>>5&31]
//	x, y := p[0]>>10, p[1]>>10
//	dst[i] = k[0]*src[y][x] + k[1]*src[y][x+1] + k[2]*src[y+1][x] + k[3]*src[y+1][x+1]
//
// for p = start + steps[i]. Halves are rounded up for 8 bits, and to even for 16.
package bilinear

import (
	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

//go:generate sh ../../_asm/generate kernels/internal/bilinear

// Position has x and y with 10 bits after the point.
type Position = [2]int

// Run computes the first pixels of dst, and returns their number. It needs AVX2.
// It stops near the edges of src and before the last step, and may overwrite later pixels.
func Run(t dtype.Type, bands int, dst []byte, src [][]byte, start Position, steps []Position, weights *[32][32][4]float32) int {
	spare := max(1, 4-bands) // pixels that a vector may reach beyond its own
	pixel := bands * t.Bytes()
	n, width := len(steps)-spare, len(src[0])/pixel-1-spare
	if n <= 0 || width <= 0 {
		return 0
	}
	run := vec.ByType(t, runBytesAVX2, runWordsAVX2, runShortsAVX2, runFloatsAVX2)
	return n - run(&dst[0], &src[0], &steps[0][0], &weights[0][0][0], n, start[0], start[1], width, len(src)-1, pixel)
}
