package label

import "halorun/kernels/dtype"

// colour returns a bright colour for a label, and black for 0. The hue advances by the golden angle, so
// that labels close to each other differ most. Two other irrational steps vary saturation and brightness.
func colour(label uint32) [3]byte {
	if label == 0 {
		return [3]byte{}
	}
	hue := uint64(label*0x9e3779b9) * 6
	low, high := label*0x6a09e667>>25*3/4, 255-label*0xbb67ae85>>26
	part := (high - low) * (uint32(hue) >> 24) >> 8
	l, h, rising, falling := byte(low), byte(high), byte(low+part), byte(high-part)
	return [6][3]byte{{h, rising, l}, {falling, h, l}, {l, h, rising}, {l, falling, h}, {rising, l, h}, {h, l, falling}}[hue>>32]
}

// Paint writes the colours of labels as RGB.
func Paint(dst []byte, labels []uint32) {
	for x, label := range labels {
		*(*[3]byte)(dst[3*x:]) = colour(label)
	}
}

// ColourRow writes the colours of row y as RGB.
func (l *Labels) ColourRow(y int, dst []byte) error {
	return fillRow(l, y, dtype.View[[3]byte](dst), colour)
}
