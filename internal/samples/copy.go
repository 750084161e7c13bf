package samples

// Repeat fills dst with copies of a pattern, which must not be empty.
func Repeat(dst, pattern []byte) {
	for n := copy(dst, pattern); n < len(dst); n *= 2 {
		copy(dst[n:], dst[:n])
	}
}
