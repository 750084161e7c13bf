// Package canny computes the local part of Canny's edge detector (1986). A Detector labels each
// pixel:
//
//	dx, dy := sobel(src, x, y)
//	switch m := d.Magnitude(dx, dy); {
//	case m <= d.Low || !isPeakAcrossEdge(x, y):
//		dst[y][x] = None
//	case m <= d.High:
//		dst[y][x] = Candidate
//	default:
//		dst[y][x] = Strong
//	}
//
// The hysteresis in package kernels then keeps the candidates that are connected to a strong pixel.
// It works on bits, which PackLabels makes and UnpackBits turns into samples.
//
// For 8 bits, a row is cut into blocks of 64 pixels. The magnitudes of its even and odd pixels lie
// in two separate arrays, the planes. The parts of a gradient are its components dx and dy. A block
// is active if one of its magnitudes exceeds the lower threshold.
package canny

//go:generate sh ../../_asm/generate kernels/internal/canny
