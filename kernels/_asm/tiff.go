package main

import (
	"fmt"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
)

// tiffPredictor generates the horizontal differences of TIFF, and the sums that undo them.
func tiffPredictor() {
	for i, add := range []func(...Op){VPADDB, VPADDW, VPADDD} {
		tiffSums(8<<i, add)
	}
	w := avx2
	w.routine("differences", "(dst, a, b *byte, n int)", "writes a − b for n ≥ 32 bytes.")
	dst, a, b := param("dst", 1), param("a", 1), param("b", 1)
	loop(arg("n"), 32, func() {
		v := w.load(a.at(0))
		VPSUBB(b.at(0), v, v)
		w.move(v, dst.at(0))
	}, dst, a, b)
}

// tiffSums generates running sums. Four shuffles shift a block by 1, 2, 4 and 8 pixels. The fifth
// repeats the last pixel of the block before.
func tiffSums(bits int, add func(...Op)) {
	avx2.routine(fmt.Sprint("sums", bits), "(row *byte, blocks, pixel int)",
		"adds to each sample the sum that is pixel ≤ 16 bytes before it, in blocks of 16 bytes.")
	row, blocks, pixel, shuffles := param("row", 1), arg("blocks"), arg("pixel"), GP64()
	const size = 5 * 16
	LEAQ(table("sumsShuffles", places(16*size, func(i int) int {
		pixel, shuffle, at := i/size+1, i%size/16, i%16
		if shuffle == 4 {
			return 16 - pixel + at%pixel
		}
		if at < pixel<<shuffle {
			return none
		}
		return at - pixel<<shuffle
	})), shuffles)
	IMUL3Q(U32(size), pixel, pixel)
	LEAQ(Mem{Base: shuffles, Index: pixel, Scale: 1, Disp: -size}, shuffles)
	sums, v, shifted := avx2.zero().AsX(), XMM(), XMM()
	each("block", blocks, func() {
		VMOVDQU(row.at(0), v)
		for i := range 4 {
			VPSHUFB(Mem{Base: shuffles, Disp: 16 * i}, v, shifted)
			add(shifted, v, v)
		}
		VPSHUFB(Mem{Base: shuffles, Disp: 16 * 4}, sums, sums)
		add(v, sums, sums)
		VMOVDQU(sums, row.at(0))
		advance(16, row)
	})
	end()
}
