package resample

import "halorun/kernels/dtype"

// Gather fills dst with the pixels of src that lie in the given columns. The first one of src is in column left.
func Gather(dst, src []byte, columns []int, left, size int) {
	switch size {
	case 1:
		gatherOf[uint8](dst, src, columns, left)
	case 2:
		gatherOf[uint16](dst, src, columns, left)
	case 3:
		gatherOf[[3]byte](dst, src, columns, left)
	case 4:
		gatherOf[uint32](dst, src, columns, left)
	default:
		for i, x := range columns {
			copy(dst[i*size:][:size], src[(x-left)*size:])
		}
	}
}

func gatherOf[T any](dst, src []byte, columns []int, left int) {
	d, s := dtype.View[T](dst)[:len(columns)], dtype.View[T](src)
	for i, x := range columns {
		d[i] = s[x-left]
	}
}
