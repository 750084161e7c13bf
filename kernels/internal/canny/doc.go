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
package canny

//go:generate sh ../../_asm/generate kernels/internal/canny
