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
	if s.width == avx512 {
		return func(m Mem) VecVirtual { return s.permuted(m, index) }
	}
	if s.size == 4 {
		choice := s.result(VPSLLD, index, Imm(28))
		return func(m Mem) VecVirtual {
			v := s.result(VPERMPS, index, m)
			VBLENDVPS(choice, s.result(VPERMPS, index, m.Offset(32)), v, v)
			return v
		}
	}
	pairs := s.result(VPSRLD, index, Imm(1))
	toUpper := s.result(VANDNPS, s.result(VPSLLD, index, Imm(4)), s.constant("sixteen", dwords(16)...))
	return func(m Mem) VecVirtual { return s.upperHalves(s.result(VPSLLVD, s.result(VPERMD, pairs, m), toUpper)) }
}

func (s rowSamples) permuted(m Mem, index VecVirtual) VecVirtual {
	if s.size == 2 {
		return s.upperHalves(s.result(VPERMW, index, m))
	}
	v := s.load(m)
	VPERMT2PS(m.Offset(64), index, v)
	return v
}

// quarters returns four samples from each of the places, of which there is one for each 16 bytes of a vector.
func (s rowSamples) quarters(place func(i int) Mem) VecVirtual {
	var v VecVirtual
	if s.width == avx2 {
		v = fromHalves(place(0), place(1))
	} else {
		v = s.unary(VBROADCASTI32X4, place(0))
		for i := 1; i < 4; i++ {
			VINSERTI32X4(Imm(uint64(i)), place(i), v, v)
		}
	}
	if s.size == 2 {
		VPUNPCKLWD(v, v, v)
		s.upperHalves(v)
	}
	return s.floats(v)
}

// blockRow is the state of a routine that computes blocks of some rows.
type blockRow struct {
	rowSamples
	rows                rowGroup
	starts, table, taps Register
	sums                []VecVirtual
}

// blocks emits a routine whose body adds up a block. A block has the given number of starts.
func (s rowSamples) blocks(base, what string, starts int, body func(r *blockRow)) {
	s.routine(base+s.name, "(rows [2][4]*byte, starts *int32, table *byte, count, taps, step int)",
		"computes count blocks of Σ weight·sample in float32, for a rowGroup: "+what+".",
		"starts has each block's places in the input, and then that of its result. Taps lie step bytes apart.",
		"table has a vector of weights for each tap of each block; those that are NaN are left out.")
	eachGroup(func(rows rowGroup) {
		r := &blockRow{rowSamples: s, rows: rows, starts: arg("starts"), table: arg("table")}
		repeat(rows.label("block"), arg("count"), func() {
			r.sums, r.taps = s.zeros(len(rows)), arg("taps")
			rows.fetchAhead(r.start(0))
			body(r)
			to := r.start(starts)
			for i, sum := range r.sums {
				s.move(sum, indexed(rows.dst(i), to))
			}
			advance(4*(starts+1), r.starts)
		})
	})
}

func (r *blockRow) start(i int) Register { return offsetAt(r.starts, 4*i) }

// weigher returns the function that adds samples times the weights of a tap to a sum.
func (r *blockRow) weigher(tap int) func(v, sum VecVirtual) {
	const ordered = 7
	weights, used := r.load(Mem{Base: r.table, Disp: tap * int(r.width)}), Register(r.vec())
	if r.width == avx512 {
		used = K()
	}
	if r.size == 4 { // integers have the weight 0 instead
		VCMPPS(Imm(ordered), weights, weights, used)
	}
	return func(v, sum VecVirtual) {
		VMULPS(weights, v, v)
		switch {
		case r.size < 4:
			VADDPS(v, sum, sum)
		case r.width == avx512:
			VADDPS(v, sum, used, sum)
		default:
			VADDPS(r.result(VANDPS, v, used), sum, sum)
		}
	}
}

// eachTap emits the loop over taps, which advances the offsets in from.
func (r *blockRow) eachTap(samples func(row Register) VecVirtual, from ...Register) {
	repeat(r.rows.label("tap"), r.taps, func() {
		add := r.weigher(0)
		for i, row := range r.rows {
			add(samples(row), r.sums[i])
		}
		advance(int(r.width), r.table)
		for _, offset := range from {
			ADDQ(argumentAt("step"), offset)
		}
	})
}

func (s rowSamples) near() {
	s.blocks("near", "a vector of indexes before the weights picks their samples", 1, func(r *blockRow) {
		from, pick := r.start(0), s.picker(s.load(Mem{Base: r.table}))
		advance(int(s.width), r.table)
		r.eachTap(func(row Register) VecVirtual { return s.floats(pick(indexed(row, from))) }, from)
	})
}

// farGrey reads four taps of each result at a time, and transposes them.
func (s rowSamples) farGrey() {
	s.blocks("farGrey", "each result has a start, and taps are a multiple of four", int(s.width)/4, func(r *blockRow) {
		done := cleared()
		SHRQ(Imm(2), r.taps)
		repeat(r.rows.label("taps"), r.taps, func() {
			for y, row := range r.rows {
				src := address(indexed(row, done))
				var q [4]VecVirtual
				for j := range q {
					q[j] = s.quarters(func(i int) Mem { return indexed(src, r.start(4*i+j)) })
				}
				for i, unpack := range []func(...Op){VUNPCKLPS, VUNPCKHPS} {
					a := s.result(unpack, q[0], q[1])
					b := s.result(unpack, q[2], q[3])
					for j, unpack := range []func(...Op){VUNPCKLPD, VUNPCKHPD} {
						r.weigher(2*i+j)(s.result(unpack, a, b), r.sums[y])
					}
				}
			}
			advance(4*s.size, done)
			advance(4*int(s.width), r.table)
		})
	})
}

func (s rowSamples) farPixels() {
	pixels := int(s.width / lane)
	s.blocks("farPixels", "each pixel has a start and four lanes, and a vector of indexes after the weights packs them", pixels, func(r *blockRow) {
		var from []Register
		for i := range pixels {
			from = append(from, r.start(i))
		}
		r.eachTap(func(row Register) VecVirtual { return s.quarters(func(i int) Mem { return indexed(row, from[i]) }) }, from...)
		order := s.load(Mem{Base: r.table})
		for _, sum := range r.sums {
			VPERMPS(sum, order, sum)
		}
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
