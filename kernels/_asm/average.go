package main

import (
	"fmt"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// average generates weighted sums in float64, of rows of float32 or float64. Each product is rounded
// before it is added, as in the portable code.
func average() {
	const w = avx2
	for _, size := range []int{4, 8} {
		w.routine(fmt.Sprint("addWeighted", 8*size), "(sums *float64, rows *byte, weights *float64, count, blocks int)",
			"adds count weighted rows to blocks of 16 sums. rows points to slices.")
		sums, rows, weights, count, blocks := arg("sums"), arg("rows"), arg("weights"), arg("count"), arg("blocks")
		at := GP64()
		XORQ(at, at)
		each("block", blocks, func() {
			var parts [4]VecVirtual
			for i := range parts {
				parts[i] = w.load(Mem{Base: sums, Disp: i * int(w)})
			}
			slice, weight, left := GP64(), GP64(), GP64()
			MOVQ(rows, slice)
			MOVQ(weights, weight)
			MOVQ(count, left)
			each("row", left, func() {
				row, factor := GP64(), w.vec()
				MOVQ(Mem{Base: slice}, row)
				VBROADCASTSD(Mem{Base: weight}, factor)
				for i, part := range parts {
					v, from := w.vec(), Mem{Base: row, Index: at, Scale: 1, Disp: 4 * i * size}
					if size == 4 {
						VCVTPS2PD(from, v)
					} else {
						VMOVUPD(from, v)
					}
					VMULPD(factor, v, v)
					VADDPD(v, part, part)
				}
				advance(24, slice)
				advance(8, weight)
			})
			for i, part := range parts {
				VMOVUPD(part, Mem{Base: sums, Disp: i * int(w)})
			}
			advance(len(parts)*int(w), sums)
			advance(16*size, at)
		})
		end()
	}
}
