package main

import (
	"fmt"
	"math"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// deep generates the pointwise operations on uint16, int16 and float32. All have the same signature,
// and compute in lanes of 32 bits.
func deep() {
	for _, w := range []width{avx2, avx512} {
		w.deepLine()
		w.deepBetween()
		w.deepGray()
		w.deepMatrix()
		w.deepHSV()
		w.deepKeep()
		w.deepPower()
	}
	deepExtremes()
}

// deepLoop is the loop of a routine for one type of samples.
type deepLoop struct {
	width
	storedType
	dst, src, blocks, factors, uncached Register
	streams                             *bool // whether the loop that is being emitted writes past the cache
}

// deepRoutine emits a routine with a loop for each type.
func (w width) deepRoutine(name, doc string, emit func(l deepLoop)) {
	w.routine(name, "(dst, src *byte, n, t int, factors *[9]float32, uncached bool)", doc,
		"n is a positive multiple of 32, and t a dtype.Type. To write past the cache, dst must begin a cache line.")
	l := deepLoop{width: w, dst: arg("dst"), src: arg("src"), blocks: arg("n"), factors: arg("factors"), streams: new(bool)}
	l.uncached = Load(Param("uncached"), GP8())
	t := arg("t")
	SHRQ(Imm(uint64(2+w/avx2)), l.blocks)
	for _, l.storedType = range []storedType{storedUint16, storedInt16, storedFloat32} {
		next := fmt.Sprint("not", l.number())
		CMPQ(t, Imm(uint64(l.number())))
		JNE(LabelRef(next))
		emit(l)
		end()
		Label(next)
	}
	end()
}

func (l deepLoop) number() int   { return l.storedType.number }
func (l deepLoop) isFloat() bool { return l.storedType == storedFloat32 }

// size returns the bytes in memory of the samples of one register.
func (l deepLoop) size() int { return int(l.width) / 4 * l.storedType.bytes }

// each emits the loop, once for each kind of stores. Its body reads in registers of samples, and writes out.
func (l deepLoop) each(in, out int, body func()) {
	emit := func(label string) {
		repeat(fmt.Sprint(label, l.number()), l.blocks, func() {
			const ahead = 2048 // the processor's own prefetching stops at each page
			for at := 0; at < in*l.size(); at += 64 {
				PREFETCHT0(Mem{Base: l.src, Disp: ahead + at})
			}
			body()
			advance(in*l.size(), l.src)
			advance(out*l.size(), l.dst)
		})
	}
	TESTB(l.uncached, l.uncached)
	JZ(LabelRef(fmt.Sprint("cached", l.number())))
	*l.streams = true
	emit("uncached")
	end()
	*l.streams = false
	emit("cached")
}

// put stores register i of the result.
func (l deepLoop) put(i int, v Register) {
	if m := (Mem{Base: l.dst, Disp: i * l.size()}); *l.streams {
		VMOVNTPS(v, m)
	} else {
		VMOVUPS(v, m)
	}
}

func (l deepLoop) factor(i int) VecVirtual {
	v := l.vec()
	VBROADCASTSS(Mem{Base: l.factors, Disp: 4 * i}, v)
	return v
}

// real returns a register with a constant, from memory.
func (l deepLoop) real(v float32) VecVirtual {
	r := l.vec()
	VBROADCASTSS(table(fmt.Sprintf("real%x", math.Float32bits(v)), floatBytes(v)), r)
	return r
}

// whole is real for bits.
func (l deepLoop) whole(bits uint32) VecVirtual { return l.real(math.Float32frombits(bits)) }

// integers returns register i of 16-bit samples.
func (l deepLoop) integers(i int) VecVirtual {
	v, widen := l.vec(), VPMOVZXWD
	if l.storedType == storedInt16 {
		widen = VPMOVSXWD
	}
	widen(Mem{Base: l.src, Disp: i * l.size()}, v)
	return v
}

// floats returns register i of the samples.
func (l deepLoop) floats(i int) VecVirtual {
	if l.isFloat() {
		return l.load(Mem{Base: l.src, Disp: i * l.size()})
	}
	v := l.integers(i)
	VCVTDQ2PS(v, v)
	return v
}

// putIntegers stores register i of 16-bit samples, which are within their range.
func (l deepLoop) putIntegers(i int, v VecVirtual) {
	half, signed := (l.width / 2).vec(), l.storedType == storedInt16
	switch {
	case l.width == avx512:
		VPMOVDW(v, half)
	case signed:
		VEXTRACTI128(Imm(1), v, half)
		VPACKSSDW(half, v.AsX(), half)
	default:
		VEXTRACTI128(Imm(1), v, half)
		VPACKUSDW(half, v.AsX(), half)
	}
	l.put(i, half)
}

// putFloats stores register i of samples. For integers, the values must be within their range.
func (l deepLoop) putFloats(i int, v VecVirtual) {
	if !l.isFloat() {
		VCVTPS2DQ(v, v)
		l.putIntegers(i, v)
		return
	}
	l.setWhere(v, isUnordered, v, v, l.whole(0x7fc00000))
	l.put(i, v)
}

// relation is a predicate of VCMPPS.
type relation uint64

const isEqual, isLess, isUnordered, isEqualOrUnordered, isNotAtLeast relation = 0, 1, 3, 8, 9

// setWhere sets the lanes of v, in which a has a relation to b, to those of to.
func (l deepLoop) setWhere(a VecVirtual, r relation, b, v, to VecVirtual) {
	if l.width == avx512 {
		holds := K()
		VCMPPS(Imm(uint64(r)), b, a, holds)
		VMOVAPS(to, holds, v)
		return
	}
	holds := l.vec()
	VCMPPS(Imm(uint64(r)), b, a, holds)
	VBLENDVPS(holds, to, v, v)
}

// of returns a new register with the result of an instruction for a and b, such as a − b.
func (l deepLoop) of(instruction func(...Op), a, b VecVirtual) VecVirtual {
	v := l.vec()
	instruction(b, a, v)
	return v
}

// thirds returns a function that takes lane j from register from(j%3) of three. The number of lanes
// is no multiple of 3, so the samples of one colour lie in different lanes of three registers of pixels,
// and one permutation puts them in order.
func (l deepLoop) thirds() func(from func(lane int) int, vs [3]VecVirtual) VecVirtual {
	var masks [3]Register
	for i := range masks {
		if l.width == avx512 {
			bits := GP32()
			masks[i] = K()
			MOVL(U32(0x9249<<i&0xffff), bits)
			KMOVW(bits, masks[i])
		}
	}
	return func(from func(lane int) int, vs [3]VecVirtual) VecVirtual {
		v, rest := l.vec(), vs[from(0)]
		for j := 1; j < 3; j++ {
			if l.width == avx512 {
				VBLENDMPS(vs[from(j)], rest, masks[j], v)
			} else {
				VBLENDPS(Imm(0x49<<j&0xff), vs[from(j)], rest, v)
			}
			rest = v
		}
		return v
	}
}

// colours returns functions that read pixels into one register for each colour, and write them. split
// gives integers for 16 bits. join takes floats, and saturates them.
func (l deepLoop) colours() (split func() [3]VecVirtual, join func([3]VecVirtual)) {
	if l.width == avx512 && !l.isFloat() {
		return l.wordColours()
	}
	read := l.integers
	if l.isFloat() {
		read = l.floats
	}
	lanes, blend := int(l.width)/4, l.thirds()
	permute := func(name string, c int, v VecVirtual, set func(order []int, pixel, lane int)) {
		order := make([]int, lanes)
		for pixel := range lanes {
			set(order, pixel, (3*pixel+c)%lanes)
		}
		VPERMPS(v, l.load(l.constant(fmt.Sprint(name, c), dwords(order...)...)), v)
	}
	split = func() (colours [3]VecVirtual) {
		pixels := [3]VecVirtual{read(0), read(1), read(2)}
		for c := range colours {
			// lanes·lanes is 1 modulo 3.
			colours[c] = blend(func(lane int) int { return (c + 3 - lane) * lanes % 3 }, pixels)
			permute("split", c, colours[c], func(order []int, pixel, lane int) { order[pixel] = lane })
		}
		return colours
	}
	join = func(colours [3]VecVirtual) {
		for c, v := range colours {
			permute("join", c, v, func(order []int, pixel, lane int) { order[lane] = pixel })
		}
		for i := range 3 {
			l.putFloats(i, blend(func(lane int) int { return (i*lanes + lane) % 3 }, colours))
		}
	}
	return split, join
}

// wordColours is colours for 16 bits with AVX-512, whose permutations of words take fewer steps.
func (l deepLoop) wordColours() (split func() [3]VecVirtual, join func([3]VecVirtual)) {
	signed := l.storedType == storedInt16
	order := func(name string, f func(word int) int) VecVirtual {
		return l.load(table(name, places(64, func(i int) int { return f(i/2) * (1 - i%2) })))
	}
	var from [3]VecVirtual
	for c := range from {
		from[c] = order(fmt.Sprint("splitWords", c), func(word int) int { return word/2*3 + c })
	}
	var to [2]VecVirtual
	for i := range to {
		// Packing puts four pixels into each 16 bytes: red and green in the first register, blue in the second.
		to[i] = order(fmt.Sprint("joinWords", i), func(word int) int { n := 32*i + word; return n/12*8%32 + n/3%4 + [...]int{0, 4, 32}[n%3] })
	}
	split = func() (colours [3]VecVirtual) {
		first, last := l.load(Mem{Base: l.src}), l.vec()
		VMOVDQU64(Mem{Base: l.src, Disp: 64}, last.AsY())
		for c := range colours {
			v, widen := l.copy(from[c]), VPSRLD
			if signed {
				widen = VPSRAD
			}
			VPERMI2W(last, first, v)
			widen(Imm(16), v, v)
			colours[c] = v
		}
		return colours
	}
	join = func(colours [3]VecVirtual) {
		pack := VPACKUSDW
		if signed {
			pack = VPACKSSDW
		}
		for _, v := range colours {
			VCVTPS2DQ(v, v)
		}
		redGreen, blue := l.of(pack, colours[0], colours[1]), l.of(pack, colours[2], colours[2])
		first, last := l.copy(to[0]), l.copy(to[1])
		VPERMI2W(blue, redGreen, first)
		VPERMI2W(blue, redGreen, last)
		middle := YMM() // only every other block begins a cache line
		VEXTRACTI64X4(Imm(1), first, middle)
		l.put(0, first.AsY())
		l.put(1, middle)
		l.put(2, last.AsY())
	}
	return split, join
}

// asFloats converts what split returns.
func (l deepLoop) asFloats(colours [3]VecVirtual) [3]VecVirtual {
	for c := 0; c < len(colours) && !l.isFloat(); c++ {
		VCVTDQ2PS(colours[c], colours[c])
	}
	return colours
}

func (w width) deepLine() {
	w.deepRoutine("deepLine", "is line.at for n samples. The factors are gain, offset, least, most and a mask of bits.", func(l deepLoop) {
		gain, offset, least, most, mask := l.factor(0), l.factor(1), l.factor(2), l.factor(3), l.factor(4)
		below := func(v VecVirtual) VecVirtual { // all but the lower limit; NaN stays
			VFMADD213PS(offset, gain, v)
			return l.of(VMINPS, most, l.of(VANDPS, mask, v))
		}
		if l.isFloat() {
			l.each(1, 1, func() { l.putFloats(0, l.of(VMAXPS, least, below(l.floats(0)))) })
			return
		}
		// Unpacking and packing whole registers takes fewer steps than widening and narrowing.
		pack, greater, zero := VPACKUSDW, VPMAXUW, l.zero()
		if l.storedType == storedInt16 {
			pack, greater = VPACKSSDW, VPMAXSW
		}
		VCVTPS2DQ(least, least)
		pack(least, least, least)
		SHRQ(Imm(1), l.blocks)
		l.each(2, 2, func() {
			words := l.load(Mem{Base: l.src})
			half := func(unpack func(...Op)) VecVirtual {
				var v VecVirtual
				if l.storedType == storedInt16 {
					v = l.of(unpack, zero, words)
					VPSRAD(Imm(16), v, v)
				} else {
					v = l.of(unpack, words, zero)
				}
				VCVTDQ2PS(v, v)
				v = below(v)
				VCVTPS2DQ(v, v)
				return v
			}
			l.put(0, l.of(greater, l.of(pack, half(VPUNPCKLWD), half(VPUNPCKHWD)), least))
		})
	})
}

func (w width) deepBetween() {
	w.deepRoutine("deepBetween", "writes v AND factor 2 OR factor 3 for each of n samples v from factor 0 to 1, and otherwise 0.", func(l deepLoop) {
		least, most, kept, set, zero := l.factor(0), l.factor(1), l.factor(2), l.factor(3), l.zero()
		l.each(1, 1, func() {
			v := l.floats(0)
			result := l.of(VORPS, l.of(VANDPS, v, kept), set)
			l.setWhere(v, isNotAtLeast, least, result, zero)
			l.setWhere(most, isLess, v, result, zero)
			l.putFloats(0, result)
		})
	})
}

// weightsOf returns the register with the weight of a colour.
type weightsOf func(colour int) VecVirtual

// weights returns three factors from first on. AVX2 has too few registers to keep them.
func (l deepLoop) weights(first int) weightsOf {
	if l.width == avx2 {
		return func(c int) VecVirtual { return l.factor(first + c) }
	}
	kept := [3]VecVirtual{l.factor(first), l.factor(first + 1), l.factor(first + 2)}
	return func(c int) VecVirtual { return kept[c] }
}

func (l deepLoop) weighted(colours [3]VecVirtual, weight weightsOf, multiply, add func(...Op)) VecVirtual {
	sum := l.of(multiply, colours[0], weight(0))
	for c := 1; c < 3; c++ {
		sum = l.of(add, sum, l.of(multiply, colours[c], weight(c)))
	}
	return sum
}

func (w width) deepGray() {
	w.deepRoutine("deepGray", "converts n pixels to grey. For integers, the factors have the bits of integers.", func(l deepLoop) {
		split, _ := l.colours()
		weights := l.weights(0)
		l.each(3, 1, func() {
			if l.isFloat() {
				l.putFloats(0, l.weighted(split(), weights, VMULPS, VADDPS))
				return
			}
			const shift = 15
			v := l.of(VPADDD, l.weighted(split(), weights, VPMULLD, VPADDD), l.whole(1<<(shift-1)))
			VPSRAD(Imm(shift), v, v)
			l.putIntegers(0, v)
		})
	})
}

func (w width) deepMatrix() {
	w.deepRoutine("deepMatrix", "multiplies n pixels by a matrix.", func(l deepLoop) {
		split, join := l.colours()
		rows := [3]weightsOf{l.weights(0), l.weights(3), l.weights(6)}
		l.each(3, 3, func() {
			in, out := l.asFloats(split()), [3]VecVirtual{}
			for c := range out {
				out[c] = l.weighted(in, rows[c], VMULPS, VADDPS)
			}
			join(out)
		})
	})
}

func (w width) deepHSV() {
	w.deepRoutine("deepHSV", "is hsvOfFloats for n pixels. The factors are the units of saturation and hue.", func(l deepLoop) {
		split, join := l.colours()
		l.each(3, 3, func() {
			in := l.asFloats(split())
			r, g, b := in[0], in[1], in[2]
			v := l.of(VMAXPS, l.of(VMAXPS, r, g), b)
			if l.isFloat() { // a NaN in b is in v already
				l.setWhere(r, isUnordered, g, v, l.whole(0x7fc00000))
			}
			d := l.of(VSUBPS, v, l.of(VMINPS, l.of(VMINPS, r, g), b))
			h, base := l.of(VSUBPS, r, g), l.real(240)
			l.setWhere(v, isEqual, g, h, l.of(VSUBPS, b, r))
			l.setWhere(v, isEqual, g, base, l.real(120))
			l.setWhere(v, isEqual, r, h, l.of(VSUBPS, g, b))
			l.setWhere(v, isEqual, r, base, l.real(0))
			epsilon := l.real(0x1p-23)
			h = l.of(VADDPS, l.of(VMULPS, h, l.of(VDIVPS, l.real(60), l.of(VADDPS, d, epsilon))), base)
			l.setWhere(h, isLess, l.real(0), h, l.of(VADDPS, h, l.real(360)))
			s := l.of(VDIVPS, d, l.of(VADDPS, l.of(VANDPS, v, l.whole(math.MaxInt32)), epsilon))
			if !l.isFloat() {
				s = l.of(VMULPS, l.of(VMINPS, s, l.real(1)), l.factor(0))
				h = l.of(VMULPS, h, l.factor(1))
			}
			join([3]VecVirtual{v, s, h})
		})
	})
}

func (w width) deepKeep() {
	w.deepRoutine("deepKeep", "combines the colours of n pixels by AND with the bits of three factors.", func(l deepLoop) {
		blend, lanes := l.thirds(), int(w)/4
		var masks [3]VecVirtual
		for i := range masks {
			masks[i] = blend(func(lane int) int { return (i*lanes + lane) % 3 }, [3]VecVirtual{l.factor(0), l.factor(1), l.factor(2)})
		}
		l.each(3, 3, func() {
			for i, mask := range masks {
				if l.isFloat() {
					l.put(i, l.of(VANDPS, l.floats(i), mask))
				} else {
					l.putIntegers(i, l.of(VANDPS, l.integers(i), mask))
				}
			}
		})
	})
}

// deepExtremes waits for memory even with AVX2.
func deepExtremes() {
	w := avx2
	w.routine("deepExtremes", "(ends *[64]byte, a, b *byte, n, t int, missing float32)",
		"writes a vector with the lowest samples of n bytes at a and at b, and one with the highest.",
		"n is a positive multiple of 32. Floats that are missing or not finite are left out.")
	ends, a, b, n, t := arg("ends"), arg("a"), arg("b"), arg("n"), arg("t")
	l, missing := deepLoop{width: w}, w.float("missing")
	for _, l.storedType = range []storedType{storedUint16, storedInt16, storedFloat32} {
		label := fmt.Sprint("type", l.number())
		CMPQ(t, Imm(uint64(l.number())))
		JNE(LabelRef(label + "Not"))
		low, high, least, most := w.load(Mem{Base: a}), w.load(Mem{Base: a}), VPMINUW, VPMAXUW
		if l.storedType == storedInt16 {
			least, most = VPMINSW, VPMAXSW
		} else if l.isFloat() { // these keep their second operand if the first is NaN
			low, high, least, most = l.real(float32(math.Inf(1))), l.real(float32(math.Inf(-1))), VMINPS, VMAXPS
		}
		Label(label)
		for _, p := range []Register{a, b} {
			v := w.load(Mem{Base: p})
			if l.isFloat() { // samples that do not count become NaN
				v = l.of(VADDPS, v, l.of(VSUBPS, v, v))
				unwanted := w.vec()
				VCMPPS(Imm(uint64(isEqual)), missing, v, unwanted)
				VORPS(unwanted, v, v)
			}
			least(low, v, low)
			most(high, v, high)
		}
		advance(int(w), a, b)
		SUBQ(Imm(uint64(w)), n)
		JNZ(LabelRef(label))
		w.move(low, Mem{Base: ends})
		w.move(high, Mem{Base: ends, Disp: int(w)})
		end()
		Label(label + "Not")
	}
	end()
}
