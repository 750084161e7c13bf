// Package convolve computes linear filters. For a kernel of r × c weights, each band of each fast
// path is
//
//	sum := 0
//	for i := range r {
//		for j := range c {
//			sum += kernel[i][j] * src[y+i][vec.Reflect(x+j-c/2, width)]
//		}
//	}
//	dst[y][x] = round(gain*sum + delta)
//
// The fast paths differ in the samples and kernels that they accept:
//
//	Binomial          8 bits    Gaussian blurs of 3 × 3 and 5 × 5
//	Gauss, TwoPass    8 bits    other blurs, with and without vector instructions
//	FixedBlur         unsigned  all blurs in fixed point, with NEON
//	Direct            8 bits    any kernel of integers
//	Scheme            8 bits    any kernel of real numbers
//	Filter            any type  any kernel, as passes of a Summation
//	Fourier           any type  large kernels
//	NewBox, LargeBox  any type  equal weights, in a time that hardly depends on the size
//	Averager          float32   samples that are weighted by alpha, or by 0 where they are missing
//
// Samples are the values in an image, and numbers are values of the type in which a filter adds
// them up. A tap is one weight with its position. A term is a separable kernel, column · rowᵀ. The
// reach is the radius of a kernel in pixels. A strip is a range of columns that is narrow enough to
// stay in the cache. The reference is the plain loop against which a fast path is checked.
package convolve

//go:generate sh ../../_asm/generate kernels/internal/convolve
