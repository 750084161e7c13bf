package main

import (
	"fmt"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// warpSamples is a type of samples for the means of four pixels.
type warpSamples struct{ rowSamples }

// bilinear generates those means, for blocks of eight pixels.
func bilinear() {
	for _, t := range []rowSamples{{avx2, "Bytes", 1, false}, {avx2, "Words", 2, false}, {avx2, "Shorts", 2, true}, {avx2, "Floats", 4, false}} {
		s := warpSamples{t}
		if s.size == 1 {
			s.run("grey", s.greyBytes)
			s.run("rgb", s.colourBytes(3))
			s.run("rgba", s.colourBytes(4))
		} else {
			s.run("grey", s.grey)
		}
		s.run("bands", s.bands)
	}
}

// warpBlock is what the body of a routine knows of its pixels.
type warpBlock struct {
	dst, pixel  Register
	rows        [2]Register // the first two of the input
	offsets     Mem         // of the upper left pixels, in 32 bits
	right, down VecVirtual  // the origins' distances from those, in 32nds
}

func (b warpBlock) offset(i int) Register { return offsetAt(b.offsets.Base, b.offsets.Disp+4*i) }

func (s warpSamples) run(name string, body func(warpBlock)) {
	s.routine(name+s.name, "(dst, src *byte, xs, ys *int32, weights *float32, blocks int, x, y, lastX, lastY, lastOffset, pixel, stride int32) int",
		"computes blocks, or stops at an origin beyond one of the last values. It returns how many are left.")
	b := warpBlock{dst: arg("dst"), pixel: arg("pixel"), rows: [2]Register{arg("src"), arg("stride")}, offsets: AllocLocal(64)}
	ADDQ(b.rows[0], b.rows[1])
	xs, ys, blocks := arg("xs"), arg("ys"), arg("blocks")
	all := func(name string) VecVirtual { return s.unary(VBROADCASTSS, argumentAt(name)) }
	repeat("block", blocks, func() {
		beyond := s.zero()
		check := func(v VecVirtual, last string) {
			VPOR(s.result(VXORPS, v, s.result(VPMINUD, v, all(last))), beyond, beyond)
		}
		locate := func(steps Register, start, last, size string) (offset, fraction VecVirtual) {
			p := s.result(VPADDD, all(start), Mem{Base: steps})
			whole := s.result(VPSRAD, p, Imm(10))
			check(whole, last)
			return s.result(VPMULLD, whole, all(size)), s.result(VANDPS, s.result(VPSRLD, p, Imm(5)), s.constant("last32nd", dwords(31)...))
		}
		var x, y VecVirtual
		x, b.right = locate(xs, "x", "lastX", "pixel")
		y, b.down = locate(ys, "y", "lastY", "stride")
		VPADDD(x, y, x)
		check(x, "lastOffset")
		VPTEST(beyond, beyond)
		JNZ(LabelRef("done"))
		VMOVDQU(x, b.offsets)
		PREFETCHT0(Mem{Base: b.dst, Disp: 256})
		body(b)
		advance(32, xs, ys)
	})
	Label("done")
	Store(blocks, ReturnIndex(0))
	end()
}

// pairs returns for both rows 8 bytes of the pixels 0, 1, 4, 5, and of the others.
func (s warpSamples) pairs(b warpBlock) [2][]VecVirtual {
	pairs := [2][]VecVirtual{s.vecs(2), s.vecs(2)}
	for i := range 8 {
		offset, place := b.offset(i), i%2+i/4*2
		for y, row := range b.rows {
			if to := pairs[y][i/2%2]; place == 0 {
				VPBROADCASTQ(indexed(row, offset), to)
			} else {
				VPBLENDD(Imm(3<<(2*place)), s.unary(VPBROADCASTQ, indexed(row, offset)), to, to)
			}
		}
	}
	return pairs
}

// wholeShares returns 32 − distance in each lane, and the distance so many bits higher.
func (s warpSamples) wholeShares(distance VecVirtual, bits uint64) VecVirtual {
	both := s.result(VPSUBD, s.result(VPSLLD, distance, Imm(bits)), distance)
	return s.result(VPADDD, both, s.constant("all32nds", dwords(32)...))
}

// wholeMeans weighs pairs of sums from both rows, and rounds.
func (s warpSamples) wholeMeans(sums, down VecVirtual) VecVirtual {
	return s.result(VPSRLD, s.result(VPADDD, s.result(VPMADDWD, sums, down), s.constant("half", dwords(512)...)), Imm(10))
}

// greyBytes has a lane for each pixel, and computes in integers.
func (s warpSamples) greyBytes(b warpBlock) {
	across, rows := s.wholeShares(b.right, 8), s.vecs(2)
	for y, pairs := range s.pairs(b) {
		VSHUFPS(Imm(0x88), pairs[1], pairs[0], rows[y])
		VPMADDUBSW(across, rows[y], rows[y])
	}
	sums := s.result(VORPS, rows[0], s.result(VPSLLD, rows[1], Imm(16)))
	s.storeDwords(s.wholeMeans(sums, s.wholeShares(b.down, 16)), b.dst)
	advance(8, b.dst)
}

// colourBytes computes in integers.
func (s warpSamples) colourBytes(bands int) func(warpBlock) {
	shuffled := func(v VecVirtual, name string, index func(i int) int) VecVirtual {
		return s.result(VPSHUFB, v, s.constant(fmt.Sprint(name, bands), places(16, index)...))
	}
	return func(b warpBlock) {
		pairs, across, down := s.pairs(b), s.wholeShares(b.right, 8), s.wholeShares(b.down, 16)
		var means [4]VecVirtual
		for half := range 2 {
			weights := shuffled(across, fmt.Sprint("across", half), func(i int) int { return 8*half + i/8*4 + i%2 })
			for _, row := range pairs {
				neighbours := shuffled(row[half], "beside", func(i int) int { return i&8 + i%8/2 + i%2*bands })
				VPMADDUBSW(weights, neighbours, row[half])
			}
			for i, unpack := range []func(...Op){VPUNPCKLWD, VPUNPCKHWD} {
				pixel := 2*half + i
				means[pixel] = s.wholeMeans(s.result(unpack, pairs[0][half], pairs[1][half]), s.result(VPSHUFD, down, Imm(uint64(0x55*pixel))))
			}
		}
		s.packDwords(means)
		if bands == 3 {
			s.storeTwelves(shuffled(means[0], "narrow", func(i int) int { return i/3*4 + i%3 }), Mem{Base: b.dst})
		} else {
			s.move(means[0], Mem{Base: b.dst})
		}
		advance(8*bands, b.dst)
	}
}

// grey has a lane for each pixel.
func (s warpSamples) grey(b warpBlock) {
	pairs := s.pairs(b)
	shares := func(distance VecVirtual) [2]VecVirtual {
		far := s.result(VMULPS, s.unary(VCVTDQ2PS, distance), s.constant("a32nd", floatBytes(1./32)...))
		return [2]VecVirtual{s.result(VSUBPS, s.bytes("one", floatBytes(1)...), far), far}
	}
	across, down := shares(b.right), shares(b.down)
	mean := s.mean(func(x, y int) (_, _ VecVirtual) {
		v := s.vec()
		VSHUFPS(Imm(uint64(0x88+0x55*(x*s.size/4))), pairs[y][1], pairs[y][0], v)
		return s.asFloats(v, x*s.size, 4), s.result(VMULPS, across[x], down[y])
	})
	s.storeHalves(mean, Mem{Base: b.dst}, Mem{Base: b.dst, Disp: 4 * s.size})
	advance(8*s.size, b.dst)
}

// bands has four bands of two pixels in a vector.
func (s warpSamples) bands(b warpBlock) {
	VMOVDQU(s.result(VORPS, s.result(VPSLLD, b.down, Imm(9)), s.result(VPSLLD, b.right, Imm(4))), b.offsets.Offset(32))
	table, beside := arg("weights"), [2]Register{GP64(), GP64()}
	for y, row := range b.rows {
		LEAQ(indexed(row, b.pixel), beside[y])
	}
	for i := 0; i < 8; i += 2 {
		weights := fromHalves(indexed(table, b.offset(8+i)), indexed(table, b.offset(9+i)))
		first, second := b.offset(i), b.offset(i+1)
		if s.size > 1 {
			PREFETCHT0(indexed(b.rows[1], first).Offset(256))
		}
		mean := s.mean(func(x, y int) (_, _ VecVirtual) {
			row := [...][2]Register{b.rows, beside}[x][y]
			v := fromHalves(indexed(row, first), indexed(row, second))
			return s.asFloats(v, 0, s.size), s.result(VPSHUFD, weights, Imm(uint64(0x55*(2*y+x))))
		})
		s.storeHalves(mean, Mem{Base: b.dst}, indexed(b.dst, b.pixel))
		LEAQ(element(b.dst, b.pixel, 2), b.dst)
	}
}

// mean adds up the weighted samples in the order of the package's formula.
func (s warpSamples) mean(tap func(x, y int) (samples, weights VecVirtual)) (sum VecVirtual) {
	for i := range 4 {
		v, weights := tap(i%2, i/2)
		VMULPS(weights, v, v)
		if i > 0 {
			VADDPS(v, sum, v)
		}
		sum = v
	}
	return sum
}

// asFloats converts four samples of each half, which lie step bytes apart from the byte first on.
func (s warpSamples) asFloats(v VecVirtual, first, step int) VecVirtual {
	if s.size == 4 {
		return v
	}
	order := places(16, func(i int) int {
		if i%4 >= s.size && !s.signed {
			return none
		}
		return first + i/4*step + i%s.size
	})
	VPSHUFB(s.constant(fmt.Sprint("widen", s.name, first, "by", step), order...), v, v)
	if s.signed {
		s.upperHalves(v)
	}
	return s.unary(VCVTDQ2PS, v)
}

// storeHalves rounds the sums, and stores four samples at each place.
func (s warpSamples) storeHalves(v VecVirtual, lower, upper Mem) {
	switch s.size {
	case 1:
		// The sum is exact. Adding 2¹³ + ½ leaves it in the lowest bits, in 1024ths.
		VADDPS(s.constant("bias", floatBytes(1<<13+0.5)...), v, v)
		VPSRLD(Imm(10), v, v)
		VPSHUFB(s.constant("lowest", 0, 4, 8, 12), v, v)
		VMOVD(v.AsX(), lower)
		VMOVD(upperLane(v), upper)
	case 2:
		VCVTPS2DQ(v, v)
		VPSHUFB(s.constant("lower", 0, 1, 4, 5, 8, 9, 12, 13), v, v)
		VMOVQ(v.AsX(), lower)
		VMOVQ(upperLane(v), upper)
	default:
		s.sameNaN(v)
		VMOVUPS(v.AsX(), lower)
		VEXTRACTF128(Imm(1), v, upper)
	}
}
