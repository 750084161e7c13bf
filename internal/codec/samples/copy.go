package samples

import "halorun/kernels/dtype"

// Repeat fills dst with copies of a pattern, which must not be empty.
func Repeat(dst, pattern []byte) {
	for n := copy(dst, pattern); n < len(dst); n *= 2 {
		copy(dst[n:], dst[:n])
	}
}

// Pick fills dst with the first size bytes of each step bytes of a row, such as one band of its pixels.
func Pick(dst, row []byte, size, step int) {
	switch {
	case size == step:
		copy(dst, row)
	case size == 1:
		pickSamples[uint8](dst, row, step)
	case size == 2 && step%2 == 0:
		pickSamples[uint16](dst, row, step/2)
	case size == 4 && step%4 == 0:
		pickSamples[uint32](dst, row, step/4)
	case size == 8 && step%8 == 0:
		pickSamples[uint64](dst, row, step/8)
	case size == 3:
		for x := range len(dst) / 3 {
			*(*[3]byte)(dst[3*x:]) = [3]byte(row[x*step:])
		}
	default:
		for x := range len(dst) / size {
			copy(dst[x*size:][:size], row[x*step:])
		}
	}
}

func pickSamples[T uint8 | uint16 | uint32 | uint64](dst, row []byte, step int) {
	copyEach(dtype.View[T](dst), dtype.View[T](row), 1, step)
}
