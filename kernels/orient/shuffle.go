package orient

import "halorun/kernels/simd"

// Mirror fills dst with the pixels of src in reverse order. The rows must not overlap.
func Mirror(dst, src []byte, size int) {
	n, done := len(dst), 0
	src = src[:n]
	if path >= simd.AVX2 && size <= loadBytes {
		var order [loadBytes]byte
		for i := range order {
			order[i] = byte(loadBytes - (i/size+1)*size + i%size)
		}
		for step := loadBytes / size * size; n-done >= loadBytes; {
			blocks := shuffleBlocks(n-done, step)
			shuffleAVX2(&dst[done], &src[n-done-loadBytes], step, -step, blocks, &order)
			done += blocks * step
		}
	}

	copy(dst[done:], src)
	Reverse(dst[done:], size)
}

// Triple fills dst with each sample of src three times. A sample has at most 5 bytes. It returns how
// many bytes of src it has used, and leaves the others to the caller.
func Triple(dst, src []byte, size int) (done int) {
	var order [loadBytes]byte
	for i := range order {
		order[i] = byte(i/(3*size)*size + i%size)
	}
	dst = dst[:3*len(src)]
	for step := loadBytes / (3 * size) * size; path >= simd.AVX2 && len(src)-done >= loadBytes; {
		blocks := shuffleBlocks(len(src)-done, step)
		shuffleAVX2(&dst[3*done], &src[done], 3*step, step, blocks, &order)
		done += blocks * step
	}
	return done
}

// shuffleBlocks returns how many blocks one call takes of n bytes.
func shuffleBlocks(n, step int) int {
	const most = 1 << 16 // assembly cannot be preempted
	return min((n-loadBytes)/step+1, most)
}
