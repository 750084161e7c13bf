package main

import (
	"fmt"
	"math"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// The layout of bilateral.Tap.
const (
	tapOffset = 0
	tapWeight = 8
	tapSize   = 16
)

// bilateral generates the filter loop of a bilateral filter in float32, for 8 or 16 pixels at a
// time.
func bilateral() {
	for _, channels := range []int{1, 3} {
		avx2.bilateralRow(channels)
		avx512.bilateralRow(channels)
	}
}

func (w width) bilateralRow(channels int) {
	lanes := int(w) / 4
	base := fmt.Sprint("bilateral", channels)
	w.routine(base, "(dst, middle, first *byte, stride int, taps *byte, count int, colour *float32, blocks int)",
		fmt.Sprintf("filters blocks of %d pixels with separate planes.", lanes),
		"The planes of the channels are stride bytes apart. middle points to the pixels, and the",
		"offsets of the taps are relative to first. The routine may write 4 bytes too many.")
	dst, middle, first, stride := arg("dst"), arg("middle"), arg("first"), arg("stride")
	taps, count, colour, blocks := arg("taps"), arg("count"), arg("colour"), arg("blocks")

	repeat("block", blocks, func() {
		var here, sums []VecVirtual
		p := valueOf(middle)
		for range channels {
			v := w.unary(VPMOVZXBD, Mem{Base: p})
			ADDQ(stride, p)
			here = append(here, v)
		}
		for range channels + 1 {
			sums = append(sums, w.zero())
		}
		weights := sums[channels]
		tap := valueOf(taps)
		left := valueOf(count)
		repeat("tap", left, func() {
			MOVQ(Mem{Base: tap, Disp: tapOffset}, p)
			ADDQ(first, p)
			var values []VecVirtual
			distance := w.vec()
			for c := range channels {
				v, d := w.vec(), w.vec()
				VPMOVZXBD(Mem{Base: p}, v)
				ADDQ(stride, p)
				VPSUBD(here[c], v, d)
				VPABSD(d, d)
				if c == 0 {
					distance = d
				} else {
					VPADDD(d, distance, distance)
				}
				VCVTDQ2PS(v, v)
				values = append(values, v)
			}
			weight, space := w.zero(), w.vec() // a gather waits for the old value of its result
			if w == avx512 {
				all := K()
				KXNORW(all, all, all)
				VGATHERDPS(element(colour, distance, 4), all, weight)
			} else {
				all := w.vec()
				VPCMPEQD(all, all, all)
				VGATHERDPS(all, element(colour, distance, 4), weight)
			}
			VBROADCASTSS(Mem{Base: tap, Disp: tapWeight}, space)
			VMULPS(space, weight, weight)
			VADDPS(weight, weights, weights)
			for c, v := range values {
				VFMADD231PS(v, weight, sums[c])
			}
			ADDQ(Imm(tapSize), tap)
		})

		if channels == 1 {
			VDIVPS(weights, sums[0], sums[0])
		} else {
			one := w.number(math.Float32bits(1))
			VDIVPS(weights, one, weights)
			for _, s := range sums[:channels] {
				VMULPS(weights, s, s)
			}
		}
		for _, s := range sums[:channels] {
			VCVTPS2DQ(s, s)
		}
		w.storePixels(sums[:channels], dst)
		advance(lanes, middle, first)
		advance(lanes*channels, dst)
	})
	end()
}

// storePixels stores the low byte of each lane, with the channels of a pixel next to each other.
func (w width) storePixels(values []VecVirtual, dst Register) {
	v := values[0]
	if len(values) == 1 {
		w.storeDwords(v, dst)
		return
	}
	for i, other := range values[1:] {
		VPSLLD(Imm(uint64(8*(i+1))), other, other)
		w.or(other, v, v)
	}
	order := func(i int) int { return i/3*4 + i%3 } // three of four bytes in each 32-bit lane are used
	high := w.vec()
	if w == avx512 {
		where := w.load(table("pixels", places(64, order))) // bytes after the first 48 are ignored
		VPERMB(v, where, v)
		VMOVDQU8(v.AsY(), Mem{Base: dst})
		VEXTRACTI64X4(Imm(1), v, high.AsY())
		VMOVDQU8(high.AsX(), Mem{Base: dst, Disp: 32})
		return
	}
	where := w.bytes("pixels", places(16, func(i int) int {
		if i >= 12 {
			return none
		}
		return order(i)
	})...)
	VPSHUFB(where, v, v)
	VEXTRACTI128(Imm(1), v, high.AsX())
	VMOVDQU(v.AsX(), Mem{Base: dst})
	VMOVDQU(high.AsX(), Mem{Base: dst, Disp: 12})
}
