package convolve

import (
	"math"
	"unsafe"

	"gonum.org/v1/gonum/mat"

	"halorun/kernels/internal/vec"
)

// symmetric computes a kernel of 3 × 3 that equals both of its mirror images, such as those of sharpen
// and sketch. Four rows of results share the loads and the products of six rows of samples.
type symmetric struct {
	weights [4][symmetricBlock]int8 // each repeats a pair of weights; see the generator
	code    func(dst, src *[]byte, x, step, blocks, dstAhead int, weights *int8)
}

const (
	symmetricBlock = 64 // samples
	symmetricRows  = 4
)

// newSymmetric returns nil if the kernel is not suitable. Its sums must fit into 16 bits.
func newSymmetric(kernel mat.Matrix, f Finish) *symmetric {
	if r, c := kernel.Dims(); r != 3 || c != 3 || f.Delta != 0 || !vec.HasAVX2() {
		return nil
	}
	for i := range 9 {
		if v := kernel.At(i/3, i%3); v != kernel.At(i/3%2, i%3%2) || math.Abs(v) > math.MaxInt8 {
			return nil
		}
	}
	s := &symmetric{code: vec.OfPath(symmetricAVX2, symmetricAVX512)}
	if f.Abs {
		s.code = vec.OfPath(symmetricAbsAVX2, symmetricAbsAVX512)
	}
	corner, top, side, centre := kernel.At(0, 0), kernel.At(0, 1), kernel.At(1, 0), kernel.At(1, 1)
	for i, pair := range [][2]float64{{corner, corner}, {side, side}, {top, centre}, {0, top}} {
		for j := range symmetricBlock {
			s.weights[i][j] = int8(pair[j%2])
		}
	}
	return s
}

// middle computes at least symmetricRows rows, except for a pixel of step samples at each end. At least
// a block must remain.
func (s *symmetric) middle(dst, src [][]byte, step int) {
	const most = 1 << 12 // blocks in a call, which cannot be preempted
	end := len(dst[0]) - step
	for y := 0; y < len(dst); y += symmetricRows {
		y := min(y, len(dst)-symmetricRows) // the last rows may overlap those before
		compute := func(x, blocks int) { s.code(&dst[y], &src[y], x, step, blocks, fourBelow(dst, y), &s.weights[0][0]) }
		compute(step, 1)
		// Stores are faster if they are aligned. The first and the last block overlap the others.
		x := step + symmetricBlock - int(uintptr(unsafe.Pointer(&dst[y][step]))%symmetricBlock)
		for end-x >= symmetricBlock {
			blocks := min(most, (end-x)/symmetricBlock)
			compute(x, blocks)
			x += blocks * symmetricBlock
		}
		compute(end-symmetricBlock, 1)
	}
}
