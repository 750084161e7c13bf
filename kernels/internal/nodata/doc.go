// Package nodata finds, replaces and leaves out missing samples. Nodata is the value that marks
// them:
//
//	isMissing := v == nodata || v != v
//
// An average of the valid samples takes three steps. Weigh makes a row of float32, which package
// kernels calls the second layer. A filter adds up its samples, and Divide makes the results:
//
//	layer[2*i], layer[2*i+1] = src[i], 1 // 0, 0 if src[i] is missing
//	sums = filter(layer)
//	dst[i] = sums[2*i] / sums[2*i+1]
//
// Only the results near a missing sample need these steps. A Set has a bit for each of them.
package nodata

//go:generate sh ../../_asm/generate kernels/internal/nodata
