// Untested names the instruction sets whose assembly the tests cannot run on this processor.
package main

import (
	"fmt"
	"slices"

	"halorun/kernels/simd"
)

func main() {
	for _, path := range []simd.Path{simd.AVX2, simd.AVX512} {
		if !slices.Contains(simd.Available(), path) {
			fmt.Printf("not tested: the assembly for %v, which this processor cannot run; "+
				"'make test-kernels' tests it on one that can\n", path)
		}
	}
}
