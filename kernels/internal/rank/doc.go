// Package rank computes minima, maxima and medians of windows. Each band of each fast path is
//
//	var window []T
//	for i := range r.Height {
//		for j := range r.Width {
//			window = append(window, src[y+i][min(max(x+j-r.Width/2, 0), width-1)])
//		}
//	}
//	slices.Sort(window)
//	dst[y][x] = window[rank]
//
// for a Rectangle r. −0 is less than 0. Without nodata, a NaN in the window gives NaN.
//
//	Rectangles        minimum or maximum of small windows; needs AVX2
//	Extremes          minimum or maximum of tall rectangles
//	Runs              minimum or maximum of the pixels of a Window, such as an ellipse
//	MedianNetwork     median up to 7 × 7; needs AVX2 or NEON
//	MedianHistograms  median of any size, for 8 bits
//	NewMedianRanks    median of any size and type, also with missing samples
//
// A square is the window of a median. In a volume, a window covers depth planes, whose rows are
// interleaved: src[y*depth+k] is row y of plane k.
package rank

//go:generate sh ../../_asm/generate kernels/internal/rank
