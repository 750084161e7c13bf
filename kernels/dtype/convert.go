package dtype

// Convert fills dst with the samples Nearest to gain·v + offset, for each sample v of src.
func Convert(dst []byte, to Type, src []byte, from Type, gain, offset float64) {
	for i := range len(dst) / to.Bytes() {
		to.Set(dst, i, float64(gain*from.At(src, i))+offset)
	}
}
