package rowbuf

import "unsafe"

// Pick fills dst with the first size bytes of each step bytes of a row, such as one band of its pixels.
func Pick(dst, row []byte, size, step int) { CopyParts(dst, size, row, step, size, len(dst)/size) }

// Spread is the reverse of Pick: it puts each size bytes of src at the beginning of step bytes of a row.
func Spread(row, src []byte, size, step int) { CopyParts(row, step, src, size, size, len(src)/size) }

// CopyParts copies n parts of a size, which lie so many bytes apart.
func CopyParts(dst []byte, dstStep int, src []byte, srcStep, size, n int) {
	if n == 0 {
		return
	}
	dst, src = dst[:(n-1)*dstStep+size], src[:(n-1)*srcStep+size]
	switch {
	case dstStep == srcStep && dstStep == size:
		copy(dst, src)
	case size == 1:
		copyEach[[1]byte](dst, dstStep, src, srcStep, n)
	case size == 2:
		copyEach[[2]byte](dst, dstStep, src, srcStep, n)
	case size == 3:
		copyEach[[3]byte](dst, dstStep, src, srcStep, n)
	case size == 4:
		copyEach[[4]byte](dst, dstStep, src, srcStep, n)
	case size == 6:
		copyEach[[6]byte](dst, dstStep, src, srcStep, n)
	case size == 8:
		copyEach[[8]byte](dst, dstStep, src, srcStep, n)
	default:
		for i := range n {
			copy(dst[i*dstStep:][:size], src[i*srcStep:])
		}
	}
}

// copyEach checks no bounds, since CopyParts has done that for the last part.
func copyEach[Part any](dst []byte, dstStep int, src []byte, srcStep, n int) {
	to, from := unsafe.Pointer(&dst[0]), unsafe.Pointer(&src[0])
	i := 0
	for ; i+2 <= n; i += 2 {
		*(*Part)(unsafe.Add(to, i*dstStep)) = *(*Part)(unsafe.Add(from, i*srcStep))
		*(*Part)(unsafe.Add(to, (i+1)*dstStep)) = *(*Part)(unsafe.Add(from, (i+1)*srcStep))
	}
	if i < n {
		*(*Part)(unsafe.Add(to, i*dstStep)) = *(*Part)(unsafe.Add(from, i*srcStep))
	}
}
