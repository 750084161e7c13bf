package perpixel

import (
	"math"
	"unsafe"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

// Routine is the assembly of a pointwise op for uint16, int16 and float32.
type Routine struct {
	avx2, avx512 func(dst, src *byte, n, t int, factors *[9]float32, uncached bool)
	in, out      int                                                       // samples that the routine reads and writes for each of n
	bytes        func(dst, src *byte, n int, k *[9]float32, uncached bool) // with AVX2, for uint8; may be nil
}

// ByteRows is Rows for uint8, where plain looks up a table. That takes AVX2 sixteen shuffles, so
// arithmetic is faster. It returns nil unless the routine gives the same result for each byte.
func (r Routine) ByteRows(factors *[9]float32, plain func(dst, src []byte)) func(dst, src []byte, uncached bool) {
	if r.bytes == nil || !vec.HasAVX2() || vec.HasAVX512() {
		return nil
	}
	rows := func(dst, src []byte, uncached bool) {
		if len(src) < 64 {
			plain(dst, src)
		} else {
			r.bytes(&dst[:len(src)][0], &src[0], len(src), factors, uncached)
		}
	}

	var all, got, want [256]byte
	for v := range all {
		all[v] = byte(v)
	}
	rows(got[:], all[:], false)
	plain(want[:], all[:])
	if got != want {
		return nil
	}
	return rows
}

func lineOfBytes(dst, src *byte, n int, k *[9]float32, uncached bool) {
	linearAVX2(dst, src, n, uncached, k[0], k[1], k[4])
}

func betweenOfBytes(dst, src *byte, n int, k *[9]float32, uncached bool) {
	bits := func(i int) int { return int(math.Float32bits(k[i])) }
	betweenAVX2(dst, src, n, uncached, bits(0), bits(1), bits(2), bits(3))
}

// Rows returns a function that computes the same row as plain, with the routine where it can.
func (r Routine) Rows(t dtype.Type, factors *[9]float32, plain func(dst, src []byte)) func(dst, src []byte, uncached bool) {
	const most = 1 << 16 // assembly cannot be preempted
	in, out := r.in*t.Bytes(), r.out*t.Bytes()
	// blocks computes the whole blocks from first to end, and returns where they end.
	blocks := func(dst, src []byte, first, end int, uncached bool) int {
		routine := vec.OfPath(r.avx2, r.avx512)
		for _ = src[end*in-1]; end-first >= routineBlock; {
			n := min(most, (end-first)/routineBlock*routineBlock)
			routine(&dst[first*out], &src[first*in], n, int(t), factors, uncached)
			first += n
		}
		return first
	}
	return func(dst, src []byte, uncached bool) {
		n, first := len(dst)/out, 0
		if !vec.HasAVX2() || n < routineBlock {
			plain(dst, src)
			return
		}
		const line, head = 64, routineBlock // one of so many pixels begins a cache line
		for uncached && (uintptr(unsafe.Pointer(&dst[0]))+uintptr(first*out))%line != 0 {
			first++
			if first == head || n < 2*head {
				first, uncached = 0, false
			}
		}
		if first > 0 {
			blocks(dst, src, 0, head, false)
		}
		if blocks(dst, src, first, n, uncached) < n {
			blocks(dst, src, n-routineBlock, n, false) // it overlaps the block before
		}
	}
}

// These routines compute the following from each sample v, or each pixel r, g, b, with the factors k.
var (
	// Line is min(max(k[0]*v+k[1], k[2]), k[3]). The bits of k[4] first mask those of the sum.
	Line = Routine{deepLineAVX2, deepLineAVX512, 1, 1, lineOfBytes}
	// Between is v&k[2] | k[3] if k[0] <= v && v <= k[1], else 0. For integers, see BetweenWords.
	Between = Routine{deepBetweenAVX2, deepBetweenAVX512, 1, 1, betweenOfBytes}
	// Steps is floor(min(max(v, 0), 1)*k[0]+0.5) / k[0].
	Steps = Routine{deepStepsAVX2, deepStepsAVX512, 1, 1, nil}
	// Power is PowerOf(v, exponent). k[0] and k[1] hold the low and high bits of the exponent.
	Power = Routine{deepPowerAVX2, deepPowerAVX512, 1, 1, nil}
	// Gray is k[0]*r + k[1]*g + k[2]*b. For integers, the bits of k are in fixed point.
	Gray = Routine{deepGrayAVX2, deepGrayAVX512, 3, 1, nil}
	// Keep is r&k[0], g&k[1], b&k[2].
	Keep = Routine{deepKeepAVX2, deepKeepAVX512, 3, 3, nil}
	// Matrix is k[3*c]*r + k[3*c+1]*g + k[3*c+2]*b for each band c.
	Matrix = Routine{deepMatrixAVX2, deepMatrixAVX512, 3, 3, nil}
	// HSV is HSVOfFloats(r, g, b). For integers, k[0] scales the saturation and k[1] the hue.
	HSV = Routine{deepHSVAVX2, deepHSVAVX512, 3, 3, nil}
)

// routineBlock divides the n of each call.
const routineBlock = 32

// BetweenWords returns the factors of Between for integers.
func BetweenWords(t dtype.Type, least, most float64, kept uint32, set float64) [9]float32 {
	lowest, highest := t.Range()
	least, most = max(math.Ceil(least), lowest), min(math.Floor(most), highest)
	if least > most {
		return [9]float32{}
	}
	twice := func(v float64) float32 { return math.Float32frombits(uint32(uint16(int(v))) * 0x10001) }
	return [9]float32{twice(least), twice(most), math.Float32frombits(kept), twice(t.Nearest(set))}
}

// StoreFence waits until other processors can see what was written past the cache.
func StoreFence() {
	if vec.HasAVX2() {
		storeFenceAVX2()
	}
}
