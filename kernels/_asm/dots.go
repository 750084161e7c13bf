package main

import (
	"fmt"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// The layout of the tables of dots: parts of a weight, and the pixels of a block.
const (
	dotParts  = 3
	dotPixels = 4
)

// dots generates means of many neighbours. A round multiplies 16 neighbours of a pixel in each
// 16-byte lane: a lane for each band or, for one band, 64 neighbours in all lanes.
func dots() {
	for _, bands := range []int{1, 3, 4} {
		dotsOf(bands)
		wordDotsOf(bands)
	}
}

func dotsOf(bands int) {
	w := avx512
	name := fmt.Sprint("acrossDots", bands)
	w.routine(name, "(dst, src, blocks, table *byte, count, rounds, step int)",
		"computes rounded means with weights of 22 bits after the point,",
		fmt.Sprintf("for blocks of four pixels with %d bands. Each of the rounds reads step bytes further on.", bands))
	dst, src, blocks, weights := arg("dst"), arg("src"), arg("blocks"), arg("table")
	count, rounds, step := arg("count"), arg("rounds"), arg("step")
	order := w.load(table(name+"Order", places(int(w), func(i int) int { return (i%16*bands + i/16) % int(w) })))
	results := lane.load(table(name+"Results", places(16, func(i int) int {
		if i >= dotPixels*bands {
			return none
		}
		return i%bands*dotPixels + i/bands
	})))
	bits, samples, written := GP64(), K(), K()
	read := 16 * bands // bytes in a round
	if bands == 1 {
		read = int(w)
	}
	MOVQ(U64(^uint64(0)>>(64-read)), bits)
	KMOVQ(bits, samples)
	MOVQ(U64(1<<(dotPixels*bands)-1), bits)
	KMOVQ(bits, written)
	half := w.load(w.half())
	zero := w.zero()
	each("block", count, func() {
		var pixels []VecVirtual
		for i := range dotPixels {
			from, left := GP64(), GP64()
			MOVLQSX(Mem{Base: blocks, Disp: rowBlockSource + 4*i}, from)
			ADDQ(src, from)
			sums := w.zeros(dotParts)
			MOVQ(rounds, left)
			repeat(fmt.Sprint("round", i), left, func() {
				v := w.vec()
				w.loadPart(Mem{Base: from}, samples, v)
				if bands > 1 {
					VPERMB(v, order, v)
				}
				for part, sum := range sums {
					raw("VPDPBUSD", Mem{Base: weights, Disp: part * int(w)}, v, sum)
				}
				advance(dotParts*int(w), weights)
				ADDQ(step, from)
			})
			for _, sum := range sums[1:] {
				VPSLLD(Imm(8), sums[0], sums[0])
				VPADDD(sum, sums[0], sums[0])
			}
			pixels = append(pixels, sums[0])
		}
		// Add up the lanes of 32 bits, so that each 16-byte lane has one of each pixel.
		add := func(low, high func(...Op), a, b VecVirtual) VecVirtual {
			even := w.result(low, a, b)
			odd := w.result(high, a, b)
			VPADDD(odd, even, even)
			return even
		}
		first := add(VPUNPCKLDQ, VPUNPCKHDQ, pixels[0], pixels[1])
		second := add(VPUNPCKLDQ, VPUNPCKHDQ, pixels[2], pixels[3])
		sum := add(VPUNPCKLQDQ, VPUNPCKHQDQ, first, second)
		if bands == 1 {
			for _, turn := range []uint64{0b01001110, 0b10110001} {
				other := w.vec()
				VSHUFI32X4(Imm(turn), sum, sum, other)
				VPADDD(other, sum, sum)
			}
		}
		VPADDD(half, sum, sum)
		VPSRAD(Imm(meanBits), sum, sum)
		VPMAXSD(zero, sum, sum)
		VPMOVUSDB(sum, sum.AsX())
		VPSHUFB(results, sum.AsX(), sum.AsX())
		to := GP64()
		MOVLQSX(Mem{Base: blocks, Disp: rowBlockResult}, to)
		VMOVDQU8(sum.AsX(), written, indexed(dst, to))
		advance(rowBlockSize, blocks)
	})
	end()
}

// wordDotsOf generates dots for AVX2. A round has eight neighbours, four in each half of a vector. For
// each band, a half holds their samples twice: for the upper bits of the weights, and for the lowest 8.
func wordDotsOf(bands int) {
	w := avx2
	name := fmt.Sprint("acrossDots", bands)
	w.routine(name, "(dst, src, blocks, table *byte, count, rounds, step int)",
		fmt.Sprintf("is like %sAVX512, for blocks of one pixel.", name))
	dst, src, blocks, weights := arg("dst"), arg("src"), arg("blocks"), arg("table")
	count, rounds, step := arg("count"), arg("rounds"), arg("step")
	second := max(0, 8*bands-16) // where the second half is loaded, so that it ends with the round
	var picks []VecVirtual
	for band := range bands {
		picks = append(picks, w.load(table(fmt.Sprint(name, "Band", band), places(32, func(i int) int {
			if i%2 == 1 {
				return none
			}
			return (i/16*4+i/2%4)*bands + band - i/16*second
		}))))
	}
	shifts := w.load(table(name+"Shifts", places(32, func(i int) int { return [16]int{0: 8, 4: 8}[i%16] })))
	half := w.load(w.half())
	each("block", count, func() {
		from, left, to := GP64(), GP64(), GP64()
		MOVLQSX(Mem{Base: blocks, Disp: rowBlockSource}, from)
		ADDQ(src, from)
		sums := w.zeros(bands)
		MOVQ(rounds, left)
		repeat("round", left, func() {
			v, factors := w.vec(), w.load(Mem{Base: weights})
			if bands == 1 {
				VPBROADCASTQ(Mem{Base: from}, v)
			} else {
				loadHalves(Mem{Base: from}, Mem{Base: from, Disp: second}, v)
			}
			for band, sum := range sums {
				products := w.result(VPSHUFB, v, picks[band])
				VPMADDWD(factors, products, products)
				VPADDD(products, sum, sum)
			}
			advance(int(w), weights)
			ADDQ(step, from)
		})
		for _, sum := range sums {
			VPSLLVD(shifts, sum, sum)
		}
		all, other := w.vec(), w.vec()
		VPHADDD(sums[1%bands], sums[0], all)
		VPHADDD(sums[3%bands], sums[2%bands], other)
		VPHADDD(other, all, all)
		VEXTRACTI128(Imm(1), all, other.AsX())
		pixel := all.AsX()
		VPADDD(other.AsX(), pixel, pixel)
		VPADDD(half.AsX(), pixel, pixel)
		VPSRAD(Imm(meanBits), pixel, pixel)
		VPACKSSDW(pixel, pixel, pixel)
		VPACKUSWB(pixel, pixel, pixel)
		MOVLQSX(Mem{Base: blocks, Disp: rowBlockResult}, to)
		for band := range bands {
			VPEXTRB(Imm(uint64(band)), pixel, indexed(dst, to).Offset(band))
		}
		advance(rowBlockSize, blocks)
	})
	end()
}
