package blosc

import "encoding/binary"

// unshuffle makes elements of size bytes. src has their first bytes, then their second bytes, and so on.
func unshuffle(dst, src []byte, size int) {
	if size == 1 {
		copy(dst, src)
		return
	}
	n := len(dst) / size
	done := unshuffleVectors(dst, src, size)
	for b := range size {
		for i, v := range src[b*n+done : (b+1)*n] {
			dst[(done+i)*size+b] = v
		}
	}
}

// unshuffleBits makes the input of unshuffle for n elements, a multiple of 8. For each byte of an element, src has
// eight rows of n bits, beginning with the lowest bits.
func unshuffleBits(dst, src []byte, n int) {
	for row := n / 8; len(dst) > 0; dst, src = dst[n:], src[n:] {
		for i := unshuffleBitVectors(dst, src, row); i < row; i++ {
			var x uint64
			for bit := range 8 {
				x |= uint64(src[bit*row+i]) << (8 * bit)
			}
			// Transposes 8×8 bits by exchanging squares of 1, 2 and 4 bits (Hacker's Delight, section 7-3).
			t := (x ^ x>>7) & 0x00aa00aa00aa00aa
			x ^= t ^ t<<7
			t = (x ^ x>>14) & 0x0000cccc0000cccc
			x ^= t ^ t<<14
			t = (x ^ x>>28) & 0x00000000f0f0f0f0
			binary.LittleEndian.PutUint64(dst[8*i:], x^t^t<<28)
		}
	}
}

func unshuffleVectors(dst, src []byte, size int) int   { return 0 }
func unshuffleBitVectors(dst, src []byte, row int) int { return 0 }
