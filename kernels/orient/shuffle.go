package orient

import (
	"halorun/internal/rowbuf"
	"halorun/kernels/simd"
)

// mirrorOrders and tripleOrders have the orders of shuffleAVX2, by size.
var mirrorOrders, tripleOrders = func() (mirror [loadBytes + 1][loadBytes]byte, triple [loadBytes + 1][3][loadBytes]byte) {
	for size := 1; size <= loadBytes; size++ {
		for i := range loadBytes {
			mirror[size][i] = byte(loadBytes - (i/size+1)*size + i%size)
		}
		for i := range 3 * loadBytes {
			triple[size][i/loadBytes][i%loadBytes] = byte(i/(3*size)*size + i%size)
		}
	}
	return mirror, triple
}()

// Mirror fills dst with the pixels of src in reverse order. The rows must not overlap.
func Mirror(dst, src []byte, size int) {
	const block, most = 64, 1 << 20 // bytes for mirrorAVX2, which cannot be preempted
	n, done := len(dst), 0
	src = src[:n]
	if path >= simd.AVX2 && block <= n && n <= most && loadBytes%size == 0 {
		mirrorAVX2(&dst[0], &src[0], n, &mirrorOrders[size])
		return
	}
	if path >= simd.AVX2 && size <= loadBytes {
		for step := loadBytes / size * size; n-done >= loadBytes; {
			blocks := shuffleBlocks(n-done, step)
			shuffleAVX2(&dst[done], &src[n-done-loadBytes], step, -step, blocks, &mirrorOrders[size])
			done += blocks * step
		}
	}

	if size > loadBytes {
		for ; done < n; done += size {
			copy(dst[done:done+size], src[n-done-size:])
		}
		return
	}
	copy(dst[done:], src)
	Reverse(dst[done:], size)
}

// Triple fills dst with each sample of src three times. A sample has 1, 2 or 4 bytes. It returns how
// many bytes of src it has used, and leaves the others to the caller.
func Triple(dst, src []byte, size int) (done int) {
	for dst = dst[:3*len(src)]; path >= simd.AVX2 && len(src)-done >= loadBytes; {
		blocks := shuffleBlocks(len(src)-done, loadBytes)
		tripleAVX2(&dst[3*done], &src[done], blocks, &tripleOrders[size])
		done += blocks * loadBytes
	}
	return done
}

// CopyParts is rowbuf.CopyParts, but faster for one of four bands. It writes the other bands of dst
// again, so no other goroutine may change them.
func CopyParts(dst []byte, dstStep int, src []byte, srcStep, size, n int) {
	const blockBytes = 8 // of the single band
	isQuarter := min(dstStep, srcStep) == size && max(dstStep, srcStep) == 4*size && (size <= 2 || size == 4)
	for path >= simd.AVX2 && isQuarter && n > 2*loadBytes {
		_, _ = dst[(n-1)*dstStep], src[(n-1)*srcStep]
		blocks := min((n-1)*size/blockBytes, 1<<16)
		if dstStep == size {
			pickQuartersAVX2(&dst[0], &src[0], blocks, size/2)
		} else {
			spreadQuartersAVX2(&dst[0], &src[0], blocks, size/2)
		}
		done := blocks * blockBytes >> (size / 2)
		dst, src, n = dst[done*dstStep:], src[done*srcStep:], n-done
	}
	rowbuf.CopyParts(dst, dstStep, src, srcStep, size, n)
}

// shuffleBlocks returns how many blocks one call takes of n bytes.
func shuffleBlocks(n, step int) int {
	const most = 1 << 16 // assembly cannot be preempted
	return min((n-loadBytes)/step+1, most)
}
