// Package bilateral smooths surfaces and keeps edges (Tomasi and Manduchi, 1998). Each pixel is
//
//	for _, tap := range Disc(radius) {
//		other := src[y+tap.Dy][x+tap.Dx]
//		w := gaussian(length(tap), space) * gaussian(difference(other, src[y][x]), colour)
//		sum, total = sum+w*other, total+w
//	}
//	dst[y][x] = sum / total
//
// where the difference of two pixels is the sum of the absolute differences of their bands.
// ByteFilter is for grey and RGB of 8 bits, and FloatFilter for all other images.
package bilateral

//go:generate sh ../../_asm/generate kernels/internal/bilateral
