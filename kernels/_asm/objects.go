package main

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
)

// objectSums generates the routines that add pixels to the statistics of package objects. A group
// has the statistics of eight bands in six vectors: the count of missing samples, the complement of
// the minimum, the maximum, the sum, and the sums of squares of the even and of the odd bands.
func objectSums() {
	addToGroups("addBytes", 1, VPMOVZXBD)
	addToGroups("addWords", 2, VPMOVZXWD)
}

func addToGroups(name string, size int, widen func(...Op)) {
	const bands, registers = 8, 6 // of a group
	avx2.routine(name, "(groups *uint32, count int, pixels *byte, n, step int, missing uint32)",
		"adds n pixels, which are step bytes apart, to count groups. It reads eight samples for each group.")
	groups, count, pixels, n, step := arg("groups"), arg("count"), arg("pixels"), arg("n"), arg("step")
	missing := YMM()
	VMOVD(Load(Param("missing"), GP32()), missing.AsX())
	VPBROADCASTD(missing.AsX(), missing)
	repeat("group", count, func() {
		missingCount, inverse, most, sum, even, odd := YMM(), YMM(), YMM(), YMM(), YMM(), YMM()
		all := [registers]Op{missingCount, inverse, most, sum, even, odd}
		for i, v := range all {
			VMOVDQU(Mem{Base: groups, Disp: 32 * i}, v)
		}
		ones, at, left := YMM(), GP64(), GP64()
		VPCMPEQD(missing, missing, ones)
		MOVQ(pixels, at)
		MOVQ(n, left)
		repeat("pixel", left, func() {
			v, isMissing, t := YMM(), YMM(), YMM()
			widen(Mem{Base: at}, v)
			VPCMPEQD(missing, v, isMissing)
			VPSUBD(isMissing, missingCount, missingCount)
			VPOR(isMissing, v, t)
			VPXOR(ones, t, t)
			VPMAXUD(t, inverse, inverse)
			VPANDN(v, isMissing, v)
			VPMAXUD(v, most, most)
			VPADDD(v, sum, sum)
			VPMULUDQ(v, v, t)
			VPADDQ(t, even, even)
			VPSRLQ(Imm(32), v, v)
			VPMULUDQ(v, v, v)
			VPADDQ(v, odd, odd)
			ADDQ(step, at)
		})
		for i, v := range all {
			VMOVDQU(v, Mem{Base: groups, Disp: 32 * i})
		}
		advance(32*registers, groups)
		advance(bands*size, pixels)
	})
	end()
}
