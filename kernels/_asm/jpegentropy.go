package main

import (
	"math/bits"
	"slices"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// As in huffman.go, skip.go and bitwriter.go of package jpeg.
const (
	jpegFastBits   = 10
	jpegPairBits   = 11
	jpegSkipBits   = 11
	jpegEndOfBlock = 80
	jpegDeltaAt    = 4 * 18 // offsets in longCodes
	jpegSymbolsAt  = jpegDeltaAt + 4*17
	jpegCodeShift  = 6
)

// zigzagOrder returns the indexes of the coefficients in the order of the file.
func zigzagOrder() (order []int) {
	for diagonal := range 15 {
		first := len(order)
		for y := max(0, diagonal-7); y <= min(diagonal, 7); y++ {
			order = append(order, 8*y+diagonal-y)
		}
		if diagonal%2 == 0 {
			slices.Reverse(order[first:])
		}
	}
	return order
}

// address returns a new register with the address of m.
func address(m Mem) GPVirtual {
	r := GP64()
	LEAQ(m, r)
	return r
}

// byteAt returns a new register with the byte at m.
func byteAt(m Mem) GPVirtual {
	r := GP64()
	MOVBQZX(m, r)
	return r
}

// jpegBits holds the registers that read entropy-coded data, from the top of acc.
type jpegBits struct{ in, acc, have GPVirtual }

// fill makes all 64 bits of acc correct, and counts at least 56 of them.
func (b jpegBits) fill() {
	t := GP64()
	MOVQ(Mem{Base: b.in}, t)
	BSWAPQ(t)
	SHRXQ(b.have, t, t)
	ORQ(t, b.acc)
	MOVQ(b.have, t)
	XORQ(Imm(63), t)
	SHRQ(Imm(3), t)
	ADDQ(t, b.in)
	ORQ(Imm(56), b.have)
}

// peek returns the next n bits.
func (b jpegBits) peek(n uint64) GPVirtual {
	t := GP64()
	MOVQ(b.acc, t)
	SHRQ(Imm(64-n), t)
	return t
}

func (b jpegBits) take(n Register) {
	SHLXQ(n, b.acc, b.acc)
	SUBQ(n, b.have)
}

// value reads a signed value of size bits, which may be 0.
func (b jpegBits) value(size Register) GPVirtual {
	v, t := b.peek(63), GP64()
	MOVQ(size, t)
	NOTQ(t)
	SHRXQ(t, v, v)
	MOVQ(b.acc, t)
	NOTQ(t)
	SARQ(Imm(63), t)
	BZHIQ(size, t, t)
	SUBQ(t, v)
	b.take(size)
	return v
}

// difference reads a DC difference into the result of that name, and returns the position after it.
func (b jpegBits) difference() GPVirtual {
	b.fill()
	dc := Mem{Base: arg("dc"), Index: b.peek(jpegFastBits), Scale: 4}
	length, k := byteAt(dc), GP64()
	MOVL(U32(1), k.As32())
	ANDQ(Imm(0x1f), length)
	JZ(LabelRef("refuse"))
	b.take(length)
	Store(b.value(byteAt(dc.Offset(1))).As32(), Return("difference"))
	return k
}

// finish emits the end of a routine, and then the label "single". That decodes one code of any length,
// passes its coefficient to store, and continues at "next".
func (b jpegBits) finish(k GPVirtual, store func(at Register, v GPVirtual)) {
	Label("done")
	SUBQ(arg("in"), b.in)
	Store(b.in, Return("newPos"))
	Store(b.acc, Return("newAcc"))
	Store(b.have, Return("newN"))
	Store(k, Return("k"))
	RET()

	// The length of a code is found without a branch, by counting the limits above it.
	Label("single")
	b.fill()
	long, code, above, length, t := arg("long"), b.peek(16), GP64(), GP64(), GP64()
	codes, short, longer := avx2.lanes(32, code), avx2.load(Mem{Base: long, Disp: 4}), avx2.load(Mem{Base: long, Disp: 36})
	VPCMPGTD(codes, short, short)
	VPCMPGTD(codes, longer, longer)
	VPACKSSDW(longer, short, short)
	VPMOVMSKB(short, above.As32())
	VZEROUPPER()
	POPCNTQ(above, above)
	JZ(LabelRef("refuse"))
	SHRQ(Imm(1), above)
	MOVL(U32(17), length.As32())
	SUBQ(above, length)
	DECQ(above)
	SHRXQ(above, code, code)
	ADDL(Mem{Base: long, Index: length, Scale: 4, Disp: jpegDeltaAt}, code.As32())
	MOVBQZX(code.As8(), code)
	symbol := byteAt(Mem{Base: long, Index: code, Scale: 1, Disp: jpegSymbolsAt})
	b.take(length)
	MOVQ(symbol, t)
	ANDQ(Imm(15), t)
	JNZ(LabelRef("coefficient"))
	CMPQ(symbol, U32(0xf0))
	JEQ(LabelRef("coefficient"))
	ADDQ(Imm(jpegEndOfBlock), k)
	JMP(LabelRef("done"))
	Label("coefficient")
	SHRQ(Imm(4), symbol)
	ADDQ(symbol, k)
	store(k, b.value(t))
	INCQ(k)
	CMPQ(k, Imm(64))
	JCS(LabelRef("next"))
	JMP(LabelRef("done"))

	Label("refuse")
	XORQ(k, k)
	JMP(LabelRef("done"))
}

// jpegDecode generates the Huffman decoding of a block.
func jpegDecode() {
	const common = "dc, long *uint32, in *byte, pos int, acc uint64, n uint) (newPos int, newAcc uint64, newN uint, difference int32, k int)"
	begin := func() jpegBits {
		b := jpegBits{arg("in"), arg("acc"), arg("n")}
		ADDQ(arg("pos"), b.in)
		return b
	}
	avx2.routine("block", "(b *[64]int16, pairs *uint64, "+common,
		"is source.block, except that it returns the DC difference. k is the position after the last code. It is 0 if",
		"a code is invalid, or too long for the table dc. The routine reads less than 300 bytes from pos on.")
	b, block, pairs, order := begin(), arg("b"), arg("pairs"), zigzagOrder()
	zigzag := address(table("zigzagPlaces", places(128, func(k int) int { return order[min(k, 63)] })))
	store := func(at Register, v GPVirtual) {
		MOVW(v.As16(), Mem{Base: block, Index: byteAt(Mem{Base: zigzag, Index: at, Scale: 1}), Scale: 2})
	}
	k := b.difference()
	// An entry takes at most 25 bits. So the index after two entries need not wait for the next fill.
	Label("next")
	for i := range 2 {
		entry := Mem{Base: pairs, Index: b.peek(jpegPairBits), Scale: 8}
		if i == 0 {
			b.fill()
		}
		length, first := byteAt(entry), byteAt(entry.Offset(2))
		ADDQ(k, first)
		CMPQ(first, Imm(63))
		JCC(LabelRef("single"))
		second, v, top := byteAt(entry.Offset(3)), GP64(), GP64()
		ADDQ(k, second)
		ADDQ(byteAt(entry.Offset(1)), k)
		MOVQ(length, top)
		NEGQ(top)
		SHRXQ(top, b.acc, top)
		b.take(length)
		MOVWQZX(entry.Offset(4), v)
		store(first, v)
		MOVWQZX(entry.Offset(6), v)
		ADDQ(top, v)
		store(second, v)
		CMPQ(k, Imm(64))
		if i == 0 {
			JCC(LabelRef("done"))
		} else {
			JCS(LabelRef("next"))
		}
	}
	b.finish(k, store)

	avx2.routine("skip", "(skips *uint32, "+common, "is blockAVX2 without the AC coefficients.")
	b, skips := begin(), arg("skips")
	k = b.difference()
	Label("next") // an entry takes at most 26 bits
	for i := range 2 {
		entry := Mem{Base: skips, Index: b.peek(jpegSkipBits), Scale: 4}
		if i == 0 {
			b.fill()
		}
		length, last := byteAt(entry), byteAt(entry.Offset(2))
		ADDQ(k, last)
		CMPQ(last, Imm(64))
		JCC(LabelRef("single"))
		b.take(length)
		ADDQ(byteAt(entry.Offset(1)), k)
		CMPQ(k, Imm(64))
		if i == 0 {
			JCC(LabelRef("done"))
		} else {
			JCS(LabelRef("next"))
		}
	}
	b.finish(k, func(Register, GPVirtual) {})

	jpegUnstuff()
}

func jpegUnstuff() {
	w := avx512
	w.routine("unstuff", "(dst, src *byte, n int) (written, read int)",
		"copies the first of n > 64 bytes, without the zeros after bytes 0xff. It stops up to 64 bytes before",
		"a marker or the end, and may overwrite all n bytes of dst.")
	dst, src, last, ones := arg("dst"), arg("src"), arg("n"), w.bytes("ones", 0xff)
	written, read, carry := GP64(), GP64(), GP64()
	for _, r := range []Register{written, read, carry} {
		XORQ(r, r)
	}
	SUBQ(Imm(64), last)
	Label("part")
	v, next := w.load(Mem{Base: src, Index: read, Scale: 1}), w.load(Mem{Base: src, Index: read, Scale: 1, Disp: 1})
	stuffed, markers, keep := K(), K(), GP64()
	VPCMPEQB(ones, v, stuffed)
	VPTESTMB(next, next, markers)
	KTESTQ(stuffed, markers)
	JNZ(LabelRef("done"))
	t := GP64()
	KMOVQ(stuffed, t)
	LEAQ(Mem{Base: carry, Index: t, Scale: 2}, keep)
	SHRQ(Imm(63), t)
	MOVQ(t, carry)
	NOTQ(keep)
	KMOVQ(keep, stuffed)
	raw("VPCOMPRESSB.Z", v, stuffed, v)
	w.move(v, Mem{Base: dst, Index: written, Scale: 1})
	POPCNTQ(keep, keep)
	ADDQ(keep, written)
	ADDQ(Imm(64), read)
	CMPQ(read, last)
	JLT(LabelRef("part"))
	Label("done")
	ADDQ(carry, read)
	Store(written, Return("written"))
	Store(read, Return("read"))
	end()
}

// jpegEncode generates Huffman encoding in three passes over many blocks, so that the number of
// coefficients in a block decides no branch.
func jpegEncode() {
	jpegList()
	jpegSymbols()
	jpegCodes()
}

// wordTable returns a register with 32 words.
func wordTable(name string, f func(i int) int) VecVirtual {
	return avx512.load(table(name, places(64, func(i int) int { return f(i/2) >> (i % 2 * 8) })))
}

func jpegList() {
	w := avx512
	w.routine("list", "(values *int16, places *byte, coefs *int16, blocks *uint32, count int, prior *[4]int32) (n int)",
		"lists what must be written of count > 0 blocks: the DC difference, the other coefficients that are not zero,",
		"and a zero for the end of the block. places has their positions in the block, 64 for the end, plus 128 for chroma.",
		"The routine may write 64 more elements.")
	values, at, coefs, blocks, prior, n := arg("values"), arg("places"), arg("coefs"), arg("blocks"), arg("prior"), GP64()
	order := zigzagOrder()
	orders := [2]VecVirtual{wordTable("firstHalf", func(k int) int { return order[k] }), wordTable("secondHalf", func(k int) int { return order[32+k] })}
	// The zeros after the compressed positions become 64 when bit 6 is flipped back.
	positions := w.load(table("positions", places(64, func(k int) int { return 64 | k })))
	flips := address(table("flips", []byte{64, 64, 64, 64, 192, 192, 192, 192, 192, 192, 192, 192, 64, 64, 64, 64}))
	always := K()
	MOVL(U32(1), n.As32())
	KMOVD(n.As32(), always)
	XORQ(n, n)
	repeat("block", arg("count"), func() {
		block, component := GP64(), GP64()
		MOVL(Mem{Base: blocks}, block.As32())
		MOVQ(block, component)
		ANDQ(Imm(3), component)
		SUBQ(component, block)
		LEAQ(Mem{Base: coefs, Index: block, Scale: 2}, block)
		upper, lower := w.load(Mem{Base: block}), w.load(Mem{Base: block, Disp: 64})
		masks, halves := [2]Register{K(), K()}, [2]VecVirtual{}
		for i := range halves {
			halves[i] = w.copy(orders[i])
			VPERMI2W(lower, upper, halves[i])
			VPTESTMW(halves[i], halves[i], masks[i])
		}
		KORD(always, masks[0], masks[0])
		both, kept, flip := K(), w.copy(positions), w.vec()
		KUNPCKDQ(masks[0], masks[1], both)
		raw("VPCOMPRESSB.Z", kept, both, kept)
		VPBROADCASTD(Mem{Base: flips, Index: component, Scale: 4}, flip)
		w.xor(flip, kept, kept)
		w.move(kept, Mem{Base: at, Index: n, Scale: 1})
		first, mask, t := address(Mem{Base: values, Index: n, Scale: 2}), GP64(), GP64()
		for i, half := range halves {
			raw("VPCOMPRESSW.Z", half, masks[i], half)
			w.move(half, Mem{Base: values, Index: n, Scale: 2})
			KMOVD(masks[i], mask.As32())
			POPCNTL(mask.As32(), t.As32())
			ADDQ(t, n)
		}
		SHRL(Imm(31), mask.As32()) // after the last coefficient, the end has no code
		XORL(Imm(1), mask.As32())
		ADDQ(mask, n)
		before := Mem{Base: prior, Index: component, Scale: 4}
		MOVWLSX(Mem{Base: block}, t.As32())
		MOVL(before, mask.As32())
		MOVL(t.As32(), before)
		SUBL(mask.As32(), t.As32())
		MOVW(t.As16(), Mem{Base: first})
		advance(4, blocks)
	})
	Store(n, Return("n"))
	end()
}

func jpegSymbols() {
	w := avx512
	w.routine("symbols", "(symbols *uint16, values *int16, places *byte, n int)",
		"replaces n > 0 listed values by their bits, and writes the indexes of their codes. Bits 10 and 11 of an index",
		"count the runs of 16 zeros that come first. The routine reads one place before the first, and works on up to 31 more elements.")
	symbols, values, at, n := arg("symbols"), arg("values"), arg("places"), arg("n")
	word := func(name string, v int) VecVirtual { return w.bytes(name, byte(v), byte(v>>8)) }
	size := func(name string, from, shift int) VecVirtual {
		return wordTable(name, func(i int) int { return bits.Len(uint(from+i) << shift) })
	}
	small, middle, large := size("smallSizes", 0, 0), size("middleSizes", 0, 5), size("largeSizes", 32, 5)
	ones, position, chroma := word("allBits", 0xffff), word("positionBits", 63), word("chromaBit", 128)
	notFirst, lowRun, highRun, dc := word("placeBits", 127), word("lowRunBits", 0xf0), word("highRunBits", 0xc00), word("dcBit", 0x200)
	Label("part")
	v, magnitude, sizes, t := w.load(Mem{Base: values}), w.vec(), w.vec(), w.vec()
	VPABSW(v, magnitude)
	VPERMW(small, magnitude, sizes)
	VPSRLW(Imm(5), magnitude, magnitude)
	VPERMI2W(large, middle, magnitude)
	VPMAXUW(magnitude, sizes, sizes)
	VPSRAW(Imm(15), v, t)
	VPADDW(t, v, v)
	VPSLLVW(sizes, ones, t)
	VPANDNQ(v, t, v)
	w.move(v, Mem{Base: values})

	place, run, mask := w.vec(), w.vec(), K()
	VPMOVZXBW(Mem{Base: at}, place)
	VPMOVZXBW(Mem{Base: at, Disp: -1}, run)
	VPSUBW(run, place, run)
	VPTESTMW(position, place, mask) // neither a DC coefficient nor an end
	VPADDW_Z(ones, run, mask, run)
	const orMasked = 0xf8 // the third operand, or the first and the second
	VPSLLW(Imm(4), run, t)
	VPTERNLOGD(Imm(orMasked), lowRun, t, sizes)
	VPSLLW(Imm(6), run, t)
	VPTERNLOGD(Imm(orMasked), highRun, t, sizes)
	w.and(chroma, place, t)
	VPADDW(t, t, t)
	w.or(t, sizes, sizes)
	VPTESTNMW(notFirst, place, mask)
	VPADDW(dc, sizes, mask, sizes)
	w.move(sizes, Mem{Base: symbols})
	advance(64, symbols, values)
	advance(32, at)
	SUBQ(Imm(32), n)
	JGT(LabelRef("part"))
	end()
}

func jpegCodes() {
	avx512.routine("codes", "(plain *byte, at int, acc uint64, have uint, symbols *uint16, values *int16, n int, codes *uint32) (newAt int, newAcc uint64, newHave uint)",
		"writes the codes of n > 0 symbols, each with its bits, as bitWriter.put does. It may also write the symbol",
		"after them, which must have neither code nor bits.")
	out, acc, have, symbols, values, codes, n := arg("plain"), arg("acc"), arg("have"), arg("symbols"), arg("values"), arg("codes"), arg("n")
	ADDQ(arg("at"), out)
	i := GP64()
	XORQ(i, i)
	word := func(of Register, disp int) GPVirtual {
		r := GP64()
		MOVWQZX(Mem{Base: of, Index: i, Scale: 2, Disp: disp}, r)
		return r
	}
	// Only the lowest six bits of have count, so that whole codes can be added to it.
	put := func(symbol, value GPVirtual) {
		MOVL(Mem{Base: codes, Index: symbol, Scale: 4}, symbol.As32())
		SHLXQ(symbol, acc, acc)
		ADDQ(symbol, have)
		SHRL(Imm(jpegCodeShift), symbol.As32())
		if value != nil {
			ORQ(value, symbol)
		}
		ORQ(symbol, acc)
	}
	flush := func() {
		t := GP64()
		MOVQ(have, t)
		NEGQ(t)
		SHLXQ(t, acc, t)
		BSWAPQ(t)
		MOVQ(t, Mem{Base: out})
		RORXQ(Imm(3), have, t)
		ANDQ(Imm(7), t)
		ADDQ(t, out)
		ANDQ(Imm(7), have)
	}
	Label("pair")
	TESTL(U32(0x0c000c00), Mem{Base: symbols, Index: i, Scale: 2})
	JNZ(LabelRef("single"))
	put(word(symbols, 0), word(values, 0))
	put(word(symbols, 2), word(values, 2))
	ADDQ(Imm(2), i)
	Label("written")
	flush()
	CMPQ(i, n)
	JLT(LabelRef("pair"))
	SUBQ(arg("plain"), out)
	for i, r := range []Register{out, acc, have} {
		Store(r, ReturnIndex(i))
	}
	RET()

	Label("single")
	symbol := word(symbols, 0)
	Label("zeros")
	CMPQ(symbol, U32(0x400))
	JCS(LabelRef("coefficient"))
	zeros := GP64()
	MOVQ(symbol, zeros)
	ANDQ(U32(0x100), zeros)
	ORQ(U32(0xf0), zeros)
	put(zeros, nil)
	flush()
	SUBQ(U32(0x400), symbol)
	JMP(LabelRef("zeros"))
	Label("coefficient")
	put(symbol, word(values, 0))
	INCQ(i)
	JMP(LabelRef("written"))
}
