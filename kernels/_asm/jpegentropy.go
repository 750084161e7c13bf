package main

import (
	"fmt"
	"math/bits"
	"slices"

	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// These constants must equal those in huffman.go, skip.go and bitwriter.go of package jpeg.
const (
	jpegFastBits   = 10
	jpegPairBits   = 11
	jpegSkipBits   = 11
	jpegEndOfBlock = 80
	jpegCodeShift  = 6
	jpegBatch      = 64
)

// The layouts of types huffman and blockPlace.
const (
	huffmanLimit   = 4 << jpegFastBits
	huffmanDelta   = huffmanLimit + 4*18
	huffmanSymbols = huffmanDelta + 4*17
	huffmanPairs   = huffmanSymbols + 256 + 4
	huffmanSkips   = huffmanPairs + 8

	placeAt, placeStep, placeComp, placeMean, placeDC, placeAC, placeSize = 0, 8, 16, 24, 32, 40, 48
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

// jpegBits holds the registers that read entropy-coded data, from the top of acc.
type jpegBits struct{ in, acc, have GPVirtual }

// fill makes all 64 bits of acc correct, and counts at least 56 of them.
func (b jpegBits) fill() {
	t := valueOf(Mem{Base: b.in})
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
	t := valueOf(b.acc)
	SHRQ(Imm(64-n), t)
	return t
}

func (b jpegBits) take(n Register) {
	SHLXQ(n, b.acc, b.acc)
	SUBQ(n, b.have)
}

// value reads a signed value of size bits, which may be 0.
func (b jpegBits) value(size Register) GPVirtual {
	v := b.peek(63)
	t := valueOf(size)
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

// single emits a label that decodes one code of any length, and passes its coefficient to store. It continues
// at next, or at done after the block's last code.
func (b jpegBits) single(label, next, done string, ac Mem, k GPVirtual, store func(at Register, v GPVirtual)) {
	// The length of a code is found without a branch, by counting the limits above it.
	Label(label)
	b.fill()
	h, code, above, length := Mem{Base: valueOf(ac)}, b.peek(16), GP64(), GP64()
	codes, short, longer := avx2.lanes(32, code), avx2.load(h.Offset(huffmanLimit+4)), avx2.load(h.Offset(huffmanLimit+36))
	VPCMPGTD(codes, short, short)
	VPCMPGTD(codes, longer, longer)
	VPACKSSDW(longer, short, short)
	VPMOVMSKB(short, above.As32())
	VZEROUPPER()
	POPCNTQ(above, above)
	JZ(LabelRef("end"))
	SHRQ(Imm(1), above)
	MOVL(U32(17), length.As32())
	SUBQ(above, length)
	DECQ(above)
	SHRXQ(above, code, code)
	ADDL(h.Idx(length, 4).Offset(huffmanDelta), code.As32())
	MOVBQZX(code.As8(), code)
	symbol, size := byteAt(h.Idx(code, 1).Offset(huffmanSymbols)), GP64()
	b.take(length)
	MOVQ(symbol, size)
	ANDQ(Imm(15), size)
	JNZ(LabelRef(label + "Value"))
	CMPQ(symbol, U32(0xf0))
	JEQ(LabelRef(label + "Value"))
	ADDQ(Imm(jpegEndOfBlock), k)
	JMP(LabelRef(done))
	Label(label + "Value")
	SHRQ(Imm(4), symbol)
	ADDQ(symbol, k)
	store(k, b.value(size))
	INCQ(k)
	CMPQ(k, Imm(64))
	JCS(LabelRef(next))
	JMP(LabelRef(done))
}

// entries emits the loop next over a table of AC codes. take consumes an entry, or jumps away. An entry
// takes at most 26 bits, so the index after two entries need not wait for the next fill.
func (b jpegBits) entries(next, done string, table Register, bits uint64, size uint8, k Register, take func(entry Mem)) {
	Label(next)
	for i := range 2 {
		entry := element(table, b.peek(bits), size)
		if i == 0 {
			b.fill()
		}
		take(entry)
		CMPQ(k, Imm(64))
		if i == 0 {
			JCC(LabelRef(done))
		} else {
			JCS(LabelRef(next))
		}
	}
	Label(done)
}

// jpegDecode generates the Huffman decoding of blocks.
//
// A place describes one block of an MCU, and k is the zigzag position of the next coefficient. The
// table of pairs decodes up to two AC coefficients in one look-up. The table of skips passes over
// several of them, if only the DC coefficient is wanted. Where an entry does not apply, the code
// that single emits decodes one Huffman code.
func jpegDecode() {
	avx2.routine("blocks", "(places *int, count, mcu int, coefs *int16, only *bool, prior *[4]int32, skip bool, "+
		"in *byte, pos int, acc uint64, n uint) (newPos int, newAcc uint64, newN uint, left int)",
		"is entropy.blocks for count > 0 places. It stops at the first block with an invalid code, a long",
		"DC code or a missing table of skips; left is the number of blocks that are not decoded. The routine",
		"reads less than 300 bytes for each block.")
	b, place := jpegBits{arg("in"), arg("acc"), arg("n")}, Mem{Base: arg("places")}
	ADDQ(arg("pos"), b.in)
	b.fill() // later, the codes of a block leave enough bits for the index of the next DC code
	locals, left, zigzag := AllocLocal(16), arg("count"), zigzagPlaces()
	difference, at, ac := locals, locals.Offset(8), place.Offset(placeAC)

	Label("block")
	pos := address(Mem{Base: b.in})
	SUBQ(arg("in"), pos)
	for i, r := range []Register{pos, b.acc, b.have, left} {
		Store(r, ReturnIndex(i))
	}
	TESTQ(left, left)
	JZ(LabelRef("end"))
	block, k := arg("mcu"), GP64()
	IMULQ(place.Offset(placeStep), block)
	ADDQ(place.Offset(placeAt), block)
	MOVQ(block, at)
	SHLQ(Imm(7), block)
	ADDQ(arg("coefs"), block)
	dc := element(valueOf(place.Offset(placeDC)), b.peek(jpegFastBits), 4)
	b.fill()
	length := byteAt(dc)
	ANDQ(Imm(0x1f), length)
	JZ(LabelRef("end"))
	b.take(length)
	MOVQ(b.value(byteAt(dc.Offset(1))), difference)
	MOVL(U32(1), k.As32())
	table, skip := valueOf(ac), Load(Param("skip"), GP8())
	ORB(place.Offset(placeMean), skip)
	JNZ(LabelRef("skip"))

	store := func(at Register, v GPVirtual) {
		MOVW(v.As16(), element(block, byteAt(indexed(zigzag, at)), 2))
	}
	MOVQ(Mem{Base: table, Disp: huffmanPairs}, table)
	b.entries("pair", "decoded", table, jpegPairBits, 8, k, func(entry Mem) {
		length, first := byteAt(entry), byteAt(entry.Offset(2))
		ADDQ(k, first)
		CMPQ(first, Imm(63))
		JCC(LabelRef("decodeOne"))
		v, top := GP64(), GP64()
		MOVWQZX(entry.Offset(4), v)
		store(first, v)
		MOVQ(length, top)
		NEGQ(top)
		SHRXQ(top, b.acc, top)
		b.take(length)
		ADDW(entry.Offset(6), top.As16())
		second := byteAt(entry.Offset(3))
		ADDQ(k, second)
		ADDQ(byteAt(entry.Offset(1)), k)
		store(second, top)
	})
	only := indexed(arg("only"), valueOf(at))
	CMPQ(k, Imm(1+jpegEndOfBlock))
	SETEQ(only)

	Label("finish")
	prior, sum := element(arg("prior"), valueOf(place.Offset(placeComp)), 4), valueOf(difference)
	ADDL(prior, sum.As32())
	MOVL(sum.As32(), prior)
	MOVW(sum.As16(), Mem{Base: block})
	advance(placeSize, place.Base)
	DECQ(left)
	JMP(LabelRef("block"))

	Label("skip")
	MOVQ(Mem{Base: table, Disp: huffmanSkips}, table)
	TESTQ(table, table)
	JZ(LabelRef("end"))
	b.entries("skips", "skipped", table, jpegSkipBits, 4, k, func(entry Mem) {
		length, last := byteAt(entry), byteAt(entry.Offset(2))
		ADDQ(k, last)
		CMPQ(last, Imm(64))
		JCC(LabelRef("skipOne"))
		b.take(length)
		ADDQ(byteAt(entry.Offset(1)), k)
	})
	JMP(LabelRef("finish"))
	b.single("decodeOne", "pair", "decoded", ac, k, store)
	b.single("skipOne", "skips", "finish", ac, k, func(Register, GPVirtual) {})
	Label("end")
	RET()

	jpegUnstuff()
	jpegUnmarked()
}

func jpegUnmarked() {
	w := avx2
	w.routine("unmarked", "(src *byte, n int) (read int)",
		"passes the first of n > 32 bytes. It stops up to 32 bytes before a marker or the end.")
	src, last, ones, zero := arg("src"), arg("n"), w.bytes("ones", 0xff), w.zero()
	read, full, stuffing := GP64(), w.vec(), w.vec()
	XORQ(read, read)
	SUBQ(Imm(32), last)
	Label("part")
	VPCMPEQB(indexed(src, read), ones, full)
	VPCMPEQB(indexed(src, read).Offset(1), zero, stuffing)
	VPTEST(full, stuffing) // the carry says that a zero follows each 0xff
	JCC(LabelRef("done"))
	ADDQ(Imm(32), read)
	CMPQ(read, last)
	JLT(LabelRef("part"))
	Label("done")
	Store(read, Return("read"))
	end()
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
	v, next := w.load(indexed(src, read)), w.load(indexed(src, read).Offset(1))
	stuffed, markers, keep := K(), K(), GP64()
	VPCMPEQB(ones, v, stuffed)
	VPTESTMB(next, next, markers)
	KTESTQ(stuffed, markers)
	JNZ(LabelRef("done"))
	t := GP64()
	KMOVQ(stuffed, t)
	LEAQ(element(carry, t, 2), keep)
	SHRQ(Imm(63), t)
	MOVQ(t, carry)
	NOTQ(keep)
	KMOVQ(keep, stuffed)
	raw("VPCOMPRESSB.Z", v, stuffed, v)
	w.move(v, indexed(dst, written))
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
	jpegListAVX2()
	jpegListAVX512()
	jpegSymbols()
	jpegCodes()
}

func jpegNonzero() {
	avx2.routine("nonzero", "(block *[64]int16) (mask uint64)", "returns a bit for each coefficient that is not zero, in the order of the file.")
	Store(nonzeroBits(Mem{Base: arg("block")}), ReturnIndex(0))
	end()
}

func nonzeroBits(block Mem) GPVirtual {
	w, order := avx2, zigzagOrder()
	// Part 2·i has rows 4·i and 4·i+2 as bytes in its first lane, and the rows after them in its second.
	// Part 2·i+1 has the lanes swapped.
	var parts []VecVirtual
	for i := range 2 {
		v, swapped := w.load(block.Offset(64*i)), w.vec()
		VPACKSSWB(block.Offset(64*i+32), v, v)
		VPERMQ(Imm(0b01_00_11_10), v, swapped)
		parts = append(parts, v, swapped)
	}
	halves := [2]GPVirtual{GP64(), GP64()}
	for half, mask := range halves {
		all := w.zero()
		for i, part := range parts {
			index := places(32, func(k int) int {
				if row, x := order[32*half+k]/8, order[32*half+k]%8; row/4*2+(row+k/16)%2 == i {
					return row%4/2*8 + x
				}
				return none
			})
			if slices.Min(index) != none {
				v := w.result(VPSHUFB, part, table(fmt.Sprint("zigzag", half, "from", i), index))
				VPOR(v, all, all)
			}
		}
		VPCMPEQB(w.zero(), all, all)
		VPMOVMSKB(all, mask.As32())
	}
	SHLQ(Imm(32), halves[1])
	ORQ(halves[1], halves[0])
	NOTQ(halves[0])
	return halves[0]
}

// zigzagPlaces returns the address of zigzagOrder as bytes. Positions up to 127 give the last coefficient.
func zigzagPlaces() GPVirtual {
	order := zigzagOrder()
	return address(table("zigzagPlaces", places(128, func(k int) int { return order[min(k, 63)] })))
}

func (w width) jpegListRoutine() (values, at, coefs, blocks, prior, n GPVirtual) {
	w.routine("list", "(values *int16, places *byte, coefs *int16, blocks *uint32, count int, prior *[4]int32) (n int)",
		"lists what must be written of 1 to 64 blocks: the DC difference, the other coefficients that are not zero,",
		"and a zero for the end of the block. places has their positions in the block, 64 for the end, plus 128 for chroma.",
		"The routine may write 64 more elements.")
	return arg("values"), arg("places"), arg("coefs"), arg("blocks"), arg("prior"), GP64()
}

// jpegBlock returns the address and the component of the blockRef at blocks.
func jpegBlock(coefs, blocks Register) (block, component GPVirtual) {
	block, component = GP64(), GP64()
	MOVL(Mem{Base: blocks}, block.As32())
	MOVQ(block, component)
	ANDQ(Imm(3), component)
	SUBQ(component, block)
	LEAQ(element(coefs, block, 2), block)
	return block, component
}

// jpegDifference stores the difference of a block's DC coefficient from the one before.
func jpegDifference(block, prior, component Register, to Mem) {
	before, old, t := element(prior, component, 4), GP32(), GP32()
	MOVWLSX(Mem{Base: block}, t)
	MOVL(before, old)
	MOVL(t, before)
	SUBL(old, t)
	MOVW(t.As16(), to)
}

// jpegListAVX2 copies coefficients in groups, so that blocks of similar detail take the same branches. It
// computes all masks first, so that a mispredicted branch is noticed early.
func jpegListAVX2() {
	const group = 4
	values, at, coefs, blocks, prior, n := avx2.jpegListRoutine()
	masks, zigzag := AllocLocal(8*jpegBatch), zigzagPlaces()
	next := address(masks)
	repeat("mask", arg("count"), func() {
		block, _ := jpegBlock(coefs, blocks)
		MOVQ(nonzeroBits(Mem{Base: block}), Mem{Base: next})
		advance(4, blocks)
		advance(8, next)
	})
	next, blocks = address(masks), arg("blocks")
	XORQ(n, n)
	repeat("block", arg("count"), func() {
		block, chroma := jpegBlock(coefs, blocks)
		value, place := element(values, n, 2), indexed(at, n)
		jpegDifference(block, prior, chroma, value)
		INCQ(chroma) // components 1 and 2 now have bit 1
		ANDQ(Imm(2), chroma)
		SHLQ(Imm(6), chroma)
		MOVB(chroma.As8L(), place)
		mask := valueOf(Mem{Base: next})
		last := GP64()
		ANDQ(I8(-2), mask)
		POPCNTQ(mask, last)
		ADDQ(n, last)
		Label("group")
		for i := 1; i <= group; i++ {
			k := GP64()
			TZCNTQ(mask, k)
			BLSRQ(mask, mask)
			v := byteAt(indexed(zigzag, k))
			MOVWQZX(element(block, v, 2), v)
			MOVW(v.As16(), value.Offset(2*i))
			ORQ(chroma, k)
			MOVB(k.As8L(), place.Offset(i))
		}
		ADDQ(Imm(group), n)
		CMPQ(n, last)
		JLE(LabelRef("group")) // so the place of the end has been written
		MOVQ(last, n)
		MOVW(U16(0), value.Offset(2))
		CMPW(Mem{Base: block, Disp: 2 * 63}, Imm(1)) // after the last coefficient, the end has no code
		ADCQ(Imm(1), n)
		advance(8, next)
		advance(4, blocks)
	})
	Store(n, Return("n"))
	end()
}

// wordTable returns a register with 32 words.
func wordTable(name string, f func(i int) int) VecVirtual {
	return avx512.load(table(name, places(64, func(i int) int { return f(i/2) >> (i % 2 * 8) })))
}

func jpegListAVX512() {
	w := avx512
	values, at, coefs, blocks, prior, n := w.jpegListRoutine()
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
		block, component := jpegBlock(coefs, blocks)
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
		VPBROADCASTD(element(flips, component, 4), flip)
		w.xor(flip, kept, kept)
		w.move(kept, indexed(at, n))
		first, mask, t := address(element(values, n, 2)), GP64(), GP64()
		for i, half := range halves {
			raw("VPCOMPRESSW.Z", half, masks[i], half)
			w.move(half, element(values, n, 2))
			KMOVD(masks[i], mask.As32())
			POPCNTL(mask.As32(), t.As32())
			ADDQ(t, n)
		}
		SHRL(Imm(31), mask.As32()) // after the last coefficient, the end has no code
		XORL(Imm(1), mask.As32())
		ADDQ(mask, n)
		jpegDifference(block, prior, component, Mem{Base: first})
		advance(4, blocks)
	})
	Store(n, Return("n"))
	end()
}

func jpegSymbols() {
	w := avx2
	w.routine("symbols", "(symbols *uint16, values *int16, places *byte, n int)",
		"replaces n > 0 listed values by their bits, and writes the indexes of their codes. Bits 10 and 11 of an index",
		"count the runs of 16 zeros that come first. The routine reads one place before the first, and works on up to 15 more elements.")
	symbols, values, at, n := arg("symbols"), arg("values"), arg("places"), arg("n")
	word := func(name string, v int) Mem { return w.constant(name, byte(v), byte(v>>8)) }
	nibbles := w.bytes("nibbles", 15)
	ones, counts := w.bytes("allBits", 0xff), w.bytes("bitCounts", places(16, func(i int) int { return bits.OnesCount(uint(i)) })...)
	zero := w.zero()
	Label("part")
	v, mask, sizes, t := w.load(Mem{Base: values}), w.vec(), w.vec(), w.vec()
	VPABSW(v, mask)
	for shift := uint64(1); shift < 16; shift *= 2 { // sets all bits below the highest
		VPSRLW(Imm(shift), mask, t)
		VPOR(t, mask, mask)
	}
	VPSRAW(Imm(15), v, t)
	VPADDW(t, v, v)
	VPAND(mask, v, v)
	w.move(v, Mem{Base: values})
	VPSRLW(Imm(4), mask, t)
	for _, half := range []VecVirtual{mask, t} {
		VPAND(nibbles, half, half)
		VPSHUFB(half, counts, half)
	}
	VPADDB(t, mask, sizes)
	VPMADDUBSW(w.constant("bothBytes", 1), sizes, sizes)

	place := w.unary(VPMOVZXBW, Mem{Base: at})
	run := w.unary(VPMOVZXBW, Mem{Base: at, Disp: -1})
	VPSUBW(run, place, run)
	VPADDW(ones, run, run)
	VPAND(word("positionBits", 63), place, t)
	VPSIGNW(t, run, run) // a DC coefficient and an end have no run
	add := func(v VecVirtual, shift uint64, bits Mem) {
		VPSLLW(Imm(shift), v, t)
		VPAND(bits, t, t)
		VPOR(t, sizes, sizes)
	}
	add(run, 4, word("lowRunBits", 0xf0))
	add(run, 6, word("highRunBits", 0xc00))
	add(place, 1, word("chromaBit", 0x100))
	VPAND(word("placeBits", 127), place, place)
	VPCMPEQW(zero, place, place)
	add(place, 0, word("dcBit", 0x200))
	w.move(sizes, Mem{Base: symbols})
	advance(32, symbols, values)
	advance(16, at)
	SUBQ(Imm(16), n)
	JGT(LabelRef("part"))
	end()
}

func jpegCodes() {
	avx2.routine("codes", "(plain *byte, at int, acc uint64, have uint, symbols *uint16, values *int16, n int, codes *uint32) (newAt int, newAcc uint64, newHave uint)",
		"writes the codes of n > 0 symbols, each with its bits, as bitWriter.put does. It may also write the symbol",
		"after them, which must have neither code nor bits.")
	out, acc, have, symbols, values, codes, n := arg("plain"), arg("acc"), arg("have"), arg("symbols"), arg("values"), arg("codes"), arg("n")
	ADDQ(arg("at"), out)
	i := cleared()
	word := func(of Register, disp int) GPVirtual {
		r := GP64()
		MOVWQZX(element(of, i, 2).Offset(disp), r)
		return r
	}
	// Only the lowest six bits of have count, so that whole codes can be added to it.
	put := func(symbol, value GPVirtual) {
		MOVL(element(codes, symbol, 4), symbol.As32())
		SHLXQ(symbol, acc, acc)
		ADDQ(symbol, have)
		SHRL(Imm(jpegCodeShift), symbol.As32())
		if value != nil {
			ORQ(value, symbol)
		}
		ORQ(symbol, acc)
	}
	flush := func() {
		t := valueOf(have)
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
	TESTL(U32(0x0c000c00), element(symbols, i, 2))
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
	zeros := valueOf(symbol)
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
