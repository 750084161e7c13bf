package main

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// floatRow generates the passes of resize along rows of 16 bits and of float32.
func floatRow() {
	for _, s := range []rowSamples{{name: "Words", size: 2}, {name: "Shorts", size: 2, signed: true}, {name: "Floats", size: 4}} {
		for _, s.width = range []width{avx2, avx512} {
			s.near()
			s.farGrey()
			s.farPixels()
			s.halves()
		}
		s.width = avx2
		s.manyBands()
	}
}

// rowSamples is the type of samples that a routine reads.
type rowSamples struct {
	width
	name   string
	size   int
	signed bool
}

// widened returns a vector of 32-bit lanes with the samples at m.
func (s rowSamples) widened(m Mem) VecVirtual {
	if s.size == 4 {
		return s.load(m)
	}
	v := s.vec()
	if s.signed {
		VPMOVSXWD(m, v)
	} else {
		VPMOVZXWD(m, v)
	}
	return v
}

// upperHalves moves the samples in the upper halves of 32-bit lanes down.
func (s rowSamples) upperHalves(v VecVirtual) VecVirtual {
	if s.signed {
		VPSRAD(Imm(16), v, v)
	} else {
		VPSRLD(Imm(16), v, v)
	}
	return v
}

// floats converts lanes of whole numbers.
func (s rowSamples) floats(v VecVirtual) VecVirtual {
	if s.size == 2 {
		VCVTDQ2PS(v, v)
	}
	return v
}

// picker returns the function that gives the samples that index selects from twice as many as a vector
// has lanes. Both halves of its lanes have the index.
func (s rowSamples) picker(index VecVirtual) func(Mem) VecVirtual {
	if s.width == avx512 || s.size == 4 {
		return func(m Mem) VecVirtual { return s.permuted(m, index) }
	}
	pairs := s.result(VPSRLD, index, Imm(1))
	toUpper := s.result(VANDNPS, s.result(VPSLLD, index, Imm(4)), s.constant("sixteen", dwords(16)...))
	return func(m Mem) VecVirtual { return s.upperHalves(s.result(VPSLLVD, s.result(VPERMD, pairs, m), toUpper)) }
}

func (s rowSamples) permuted(m Mem, index VecVirtual) VecVirtual {
	if s.width == avx512 && s.size == 2 {
		v := s.result(VPERMW, index, m)
		return s.upperHalves(v)
	}
	v, next := s.widened(m), m.Offset(int(s.width)/4*s.size)
	if s.width == avx512 {
		VPERMT2PS(next, index, v)
		return v
	}
	second, choice := s.widened(next), s.vec()
	VPERMPS(v, index, v)
	VPERMPS(second, index, second)
	VPSLLD(Imm(28), index, choice)
	VBLENDVPS(choice, second, v, v)
	return v
}

// quarters returns four samples from each of the places, of which there is one for each 16 bytes of a vector.
func (s rowSamples) quarters(place func(i int) Mem) VecVirtual {
	v := s.vec()
	VMOVDQU(place(0), v.AsX())
	for i := 1; i < int(s.width/lane); i++ {
		if s.width == avx512 {
			VINSERTI32X4(Imm(uint64(i)), place(i), v, v)
		} else {
			VINSERTI128(Imm(1), place(i), v, v)
		}
	}
	if s.size == 2 {
		VPUNPCKLWD(v, v, v)
		s.upperHalves(v)
	}
	return s.floats(v)
}

// blockRow is the state of a routine that computes blocks of a row.
type blockRow struct {
	rowSamples
	src, starts, table, taps, step, next Register
	sum                                  VecVirtual
}

// blocks emits a routine whose body adds up a block. A block has the given number of starts.
func (s rowSamples) blocks(base, what string, starts int, body func(r *blockRow)) {
	s.routine(base+s.name, "(dst, src *byte, starts *int32, table *byte, count, taps, step, results, next int)",
		"computes count blocks of Σ weight·sample in float32: "+what+".",
		"starts are places in src. table has a vector of weights for each tap of each block; those that are NaN are left out.",
		"Taps lie step bytes apart, and blocks results bytes. The next row starts next bytes after src.")
	dst, results := arg("dst"), arg("results")
	r := &blockRow{rowSamples: s, src: arg("src"), starts: arg("starts"), table: arg("table"), step: arg("step"), next: arg("next")}
	repeat("block", arg("count"), func() {
		r.sum, r.taps = s.zero(), arg("taps")
		body(r)
		s.move(r.sum, Mem{Base: dst})
		ADDQ(results, dst)
		advance(4*starts, r.starts)
	})
	end()
}

// start returns start i of the block, in the row at src.
func (r *blockRow) start(i int, src Register) Register {
	from := GP64()
	MOVL(Mem{Base: r.starts, Disp: 4 * i}, from.As32())
	ADDQ(src, from)
	return from
}

func (r *blockRow) prefetch(from Register, disp int) {
	PREFETCHT0(indexed(from, r.next).Offset(disp))
}

// add adds samples times the next weights.
func (r *blockRow) add(v VecVirtual) {
	const ordered = 7
	weights := r.load(Mem{Base: r.table})
	advance(int(r.width), r.table)
	VMULPS(weights, v, v)
	if r.width == avx512 {
		used := K()
		VCMPPS(Imm(ordered), weights, weights, used)
		VADDPS(v, r.sum, used, r.sum)
		return
	}
	if r.size == 4 { // integers have the weight 0 instead
		VCMPPS(Imm(ordered), weights, weights, weights)
		VANDPS(weights, v, v)
	}
	VADDPS(v, r.sum, r.sum)
}

func (s rowSamples) near() {
	s.blocks("near", "a vector of indexes before the weights picks their samples", 1, func(r *blockRow) {
		from, pick := r.start(0, r.src), s.picker(s.load(Mem{Base: r.table}))
		advance(int(s.width), r.table)
		for line := 0; line < int(s.width)/2*s.size; line += 64 {
			r.prefetch(from, line)
		}
		repeat("tap", r.taps, func() {
			r.add(s.floats(pick(Mem{Base: from})))
			ADDQ(r.step, from)
		})
	})
}

// farGrey reads four taps of each result at a time, and transposes them.
func (s rowSamples) farGrey() {
	s.blocks("farGrey", "each result has a start, and taps are a multiple of four", int(s.width)/4, func(r *blockRow) {
		src := valueOf(r.src)
		SHRQ(Imm(2), r.taps)
		repeat("taps", r.taps, func() {
			var q [4]VecVirtual
			for j := range q {
				q[j] = s.quarters(func(i int) Mem {
					from := r.start(4*i+j, src)
					if j%(4/s.size*2) == 0 {
						r.prefetch(from, 0)
					}
					return Mem{Base: from}
				})
			}
			for _, unpack := range []func(...Op){VUNPCKLPS, VUNPCKHPS} {
				a := s.result(unpack, q[0], q[1])
				b := s.result(unpack, q[2], q[3])
				for _, unpack := range []func(...Op){VUNPCKLPD, VUNPCKHPD} {
					tap := s.result(unpack, a, b)
					r.add(tap)
				}
			}
			advance(4*s.size, src)
		})
	})
}

func (s rowSamples) farPixels() {
	pixels := int(s.width / lane)
	s.blocks("farPixels", "each pixel has a start and four lanes, and a vector of indexes after the weights packs them", pixels, func(r *blockRow) {
		var from []Register
		for i := range pixels {
			from = append(from, r.start(i, r.src))
			r.prefetch(from[i], 0)
		}
		repeat("tap", r.taps, func() {
			r.add(s.quarters(func(i int) Mem { return Mem{Base: from[i]} }))
			for _, p := range from {
				ADDQ(r.step, p)
			}
		})
		VPERMPS(r.sum, s.load(Mem{Base: r.table}), r.sum)
		advance(int(s.width), r.table)
	})
}

func (s rowSamples) manyBands() {
	s.routine("manyBands"+s.name, "(dst, src *byte, weights *float32, firsts, ends *int, count, bands int)",
		"computes count pixels as Σ weight·pixel in float32; see type axis. It reads and writes whole vectors.")
	dst, src, weights, firsts, ends, bands := arg("dst"), arg("src"), arg("weights"), arg("firsts"), arg("ends"), arg("bands")
	scale := uint8(s.size)
	repeat("pixel", arg("count"), func() {
		first := valueOf(Mem{Base: firsts})
		IMULQ(bands, first)
		last, at := GP64(), GP64()
		LEAQ(element(src, first, scale), first)
		MOVQ(Mem{Base: ends, Disp: 8}, last)
		XORQ(at, at)
		Label("part")
		from, tap, sum := GP64(), GP64(), s.zero()
		LEAQ(element(first, at, scale), from)
		MOVQ(Mem{Base: ends}, tap)
		Label("tap")
		v := s.unary(VBROADCASTSS, element(weights, tap, 4))
		VMULPS(s.floats(s.widened(Mem{Base: from})), v, v)
		VADDPS(v, sum, sum)
		LEAQ(element(from, bands, scale), from)
		INCQ(tap)
		CMPQ(tap, last)
		JLT(LabelRef("tap"))
		s.move(sum, element(dst, at, 4))
		advance(int(s.width)/4, at)
		CMPQ(at, bands)
		JLT(LabelRef("part"))
		LEAQ(element(dst, bands, 4), dst)
		advance(8, firsts, ends)
	})
	end()
}

func (s rowSamples) halves() {
	s.routine("halve"+s.name, "(dst, upper, lower *byte, index *int32, count, step, results int, pairs bool)",
		"computes count blocks of means of 2 × 2 pixels of step bytes. Blocks lie results bytes apart.",
		"index picks the left samples. pairs says that floats of the lower row are added up first.")
	dst, upper, lower, index, step, results := arg("dst"), arg("upper"), arg("lower"), s.load(Mem{Base: arg("index")}), arg("step"), arg("results")
	pairs, constant := Load(Param("pairs"), GP8()), s.number(map[int]uint32{2: 2, 4: 0x3e800000}[s.size]) // half, or the factor 1/4
	pick := s.picker(index)
	repeat("block", arg("count"), func() {
		var q []VecVirtual
		for _, row := range []Register{upper, lower} {
			PREFETCHT0(Mem{Base: row, Disp: 1024})
			q = append(q, pick(Mem{Base: row}), pick(indexed(row, step)))
			LEAQ(element(row, results, 2), row)
		}
		sum := q[0]
		if s.size == 4 {
			VADDPS(q[1], sum, sum)
			TESTB(pairs, pairs)
			JZ(LabelRef("inTurn"))
			VADDPS(q[3], q[2], q[3])
			JMP(LabelRef("last"))
			Label("inTurn")
			VADDPS(q[2], sum, sum)
			Label("last")
			VADDPS(q[3], sum, sum)
			VADDPS(s.zero(), sum, sum) // sums begin with 0, so none is −0
			VMULPS(constant, sum, sum)
			s.sameNaN(sum)
			s.move(sum, Mem{Base: dst})
		} else {
			for _, v := range append(q[1:], constant) {
				VPADDD(v, sum, sum)
			}
			VPSRAD(Imm(2), sum, sum)
			s.storeWords(sum, Mem{Base: dst})
		}
		ADDQ(results, dst)
	})
	end()
}

// storeWords stores 32-bit lanes as samples of 16 bits.
func (s rowSamples) storeWords(v VecVirtual, dst Mem) {
	if s.width == avx512 {
		VPMOVDW(v, dst)
		return
	}
	half, pack := XMM(), VPACKUSDW
	VEXTRACTI128(Imm(1), v, half)
	if s.signed {
		pack = VPACKSSDW
	}
	pack(half, v.AsX(), half)
	VMOVDQU(half, dst)
}
