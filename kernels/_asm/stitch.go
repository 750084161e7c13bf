package main

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
)

// stitchChanges generates the search for the ends of runs. Memory limits it, so it needs no wider vectors.
func stitchChanges() {
	avx2.routine("changes", "(dst *byte, row *uint32, n int)", "writes n bytes, with a bit for each pixel that differs from the one before it.", "n is at least 1.")
	dst, row := arg("dst"), arg("row")
	repeat("pixels", arg("n"), func() {
		same, bits := avx2.load(Mem{Base: row}), GP32()
		VPCMPEQD(Mem{Base: row, Disp: -4}, same, same)
		VMOVMSKPS(same, bits)
		NOTL(bits)
		MOVB(bits.As8(), Mem{Base: dst})
		advance(1, dst)
		advance(32, row)
	})
	end()
}
