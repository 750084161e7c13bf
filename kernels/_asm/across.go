package main

import (
	. "github.com/mmcloughlin/avo/build"
	. "github.com/mmcloughlin/avo/operand"
	. "github.com/mmcloughlin/avo/reg"
)

// The layout of resize.rowBlock.
const (
	rowBlockSource = 0
	rowBlockResult = 16
	rowBlockSize   = 32
)

// across generates the passes of resize along rows. A table says for each block which samples it
// needs and how to weigh them.
//
// A block is one vector of results. Its part of the table begins with a shuffle index, followed by
// the weights of each round. A round adds the next one or two taps to all results of the block.
func across() {
	for _, w := range []width{avx2, avx512} {
		w.acrossSums("acrossLinear", "(Σ weight·sample) >> 4 as int16", func(sum VecVirtual, dst Mem) {
			VPSRAD(Imm(4), sum, sum)
			if w == avx512 {
				VPMOVDW(sum, dst)
				return
			}
			half := upperLane(sum)
			VPACKSSDW(half, sum.AsX(), half)
			VMOVDQU(half, dst)
		})
		w.acrossSums("acrossWhole", "Σ weight·sample as int32", func(sum VecVirtual, dst Mem) { w.move(sum, dst) })
		w.acrossSums("acrossExact", "Σ weight·sample, which has at most 24 bits, as float32", func(sum VecVirtual, dst Mem) {
			VCVTDQ2PS(sum, sum)
			w.move(sum, dst)
		})
		w.acrossFloats()
		w.acrossMeans()
		w.acrossCopies()
	}
}

// rowPass is the state of a routine that computes a row in blocks.
type rowPass struct {
	width
	src, table, rounds, step Register
	from                     []GPVirtual  // where each half of a block reads in src; one with AVX-512
	samples                  Register     // mask of the bytes of a vector that hold a sample
	indexes                  []VecVirtual // one for each place that a half reads
}

// rowPass emits a routine for count blocks. samples has a bit for each of four neighbouring bytes
// that hold a sample. body computes a block and writes it to dst.
func (w width) rowPass(base, what string, samples uint64, body func(p *rowPass, dst Mem)) {
	w.pickingPass(base, what, samples, 1, body)
	if w == avx2 && base != "acrossMeans" && base != "acrossCopies" {
		w.pickingPass(base+"Far", what, samples, 2, body)
	}
}

// pickingPass emits a routine in which each half of a block reads at a number of places.
func (w width) pickingPass(base, what string, samples uint64, places int, body func(p *rowPass, dst Mem)) {
	w.routine(base, "(dst, src, blocks, table *byte, count, rounds, step, next int)",
		"computes "+what+", for blocks of a row.", "Each of the rounds reads samples that are step bytes further on.",
		"The row that comes next starts next bytes after src.")
	dst, src, blocks, count, next := arg("dst"), arg("src"), arg("blocks"), arg("count"), arg("next")
	p := &rowPass{width: w, src: src, table: arg("table"), rounds: arg("rounds"), step: arg("step"), from: []GPVirtual{GP64()}}
	if w == avx2 {
		for len(p.from) < 2*places {
			p.from = append(p.from, GP64())
		}
	} else {
		bits := GP64()
		p.samples = K()
		MOVQ(U64(samples*0x1111111111111111), bits)
		KMOVQ(bits, p.samples)
	}
	ADDQ(src, next)
	each("block", count, func() {
		for i, from := range p.from {
			MOVL(Mem{Base: blocks, Disp: rowBlockSource + 4*i}, from.As32())
		}
		PREFETCHT0(indexed(p.from[0], next))
		to := GP64()
		MOVL(Mem{Base: blocks, Disp: rowBlockResult}, to.As32())
		for i := range places {
			p.indexes = append(p.indexes, p.load(Mem{Base: p.table, Disp: i * int(w)}))
		}
		advance(places*int(w), p.table)
		body(p, indexed(dst, to))
		advance(rowBlockSize, blocks)
	})
	end()
}

func (p *rowPass) at(place int) Mem { return indexed(p.src, p.from[place]) }

// pick returns the samples of a round, each in the place that the index gives it.
func (p *rowPass) pick() VecVirtual {
	v := p.vec()
	if p.width == avx512 {
		VPERMB_Z(p.at(0), p.indexes[0], p.samples, v)
		return v
	}
	loadHalves(p.at(0), p.at(1), v)
	VPSHUFB(p.indexes[0], v, v)
	if len(p.indexes) > 1 {
		far := p.vec()
		loadHalves(p.at(2), p.at(3), far)
		VPOR(p.result(VPSHUFB, far, p.indexes[1]), v, v)
	}
	return v
}

// each emits the loop over rounds, each of which uses a number of vectors of the table.
func (p *rowPass) each(vectors int, round func(weights []Mem)) {
	left := valueOf(p.rounds)
	repeat("round", left, func() {
		var weights []Mem
		for i := range vectors {
			weights = append(weights, Mem{Base: p.table, Disp: i * int(p.width)})
		}
		round(weights)
		advance(vectors*int(p.width), p.table)
		for _, from := range p.from {
			ADDQ(p.step, from)
		}
	})
}

// addProducts adds the products of two pairs of 16-bit numbers to each lane of sum.
func (w width) addProducts(weights Op, v, sum VecVirtual) {
	if w == avx512 {
		raw("VPDPWSSD", weights, v, sum)
		return
	}
	product := w.result(VPMADDWD, v, weights)
	VPADDD(product, sum, sum)
}

// Pairs of samples are in the lower bytes of 16-bit numbers, single ones in the lowest of 32 bits.
const (
	pairBytes   = 0b0101
	singleBytes = 0b0001
	allBytes    = 0b1111
)

func (w width) acrossSums(base, what string, write func(sum VecVirtual, dst Mem)) {
	w.rowPass(base, what, pairBytes, func(p *rowPass, dst Mem) {
		if base == "acrossLinear" { // it has one round
			write(w.result(VPMADDWD, p.pick(), Mem{Base: p.table}), dst)
			advance(int(w), p.table)
			return
		}
		sum := w.zero()
		p.each(1, func(weights []Mem) { w.addProducts(weights[0], p.pick(), sum) })
		write(sum, dst)
	})
}

func (w width) acrossFloats() {
	w.rowPass("acrossFloats", "Σ weight·sample in float32, from the first to the last", singleBytes, func(p *rowPass, dst Mem) {
		sum := w.zero()
		p.each(1, func(weights []Mem) {
			v := p.pick()
			VCVTDQ2PS(v, v)
			VMULPS(weights[0], v, v)
			VADDPS(v, sum, sum)
		})
		w.move(sum, dst)
	})
}

// acrossMeans multiplies by the upper bits and by the lowest 8 bits of each weight separately,
// because VPMADDWD takes only factors of 16 bits.
func (w width) acrossMeans() {
	w.rowPass("acrossMeans", "rounded means with weights of 22 bits after the point", pairBytes, func(p *rowPass, dst Mem) {
		high, low := w.zero(), w.zero()
		p.each(2, func(weights []Mem) {
			v := p.pick()
			w.addProducts(weights[0], v, high)
			w.addProducts(weights[1], v, low)
		})
		w.meanOf(high, low)
		if w == avx512 {
			VPMAXSD(w.zero(), high, high)
			VPMOVUSDB(high, dst)
			return
		}
		half := upperLane(high)
		VPACKSSDW(half, high.AsX(), half)
		VPACKUSWB(half, half, half)
		VMOVQ(half, dst)
	})
}

// A weight of a mean has meanBits fractional bits. Its lowest lowerBits are multiplied separately.
const (
	meanBits  = 22
	lowerBits = 8
)

// meanOf replaces high by the rounded mean of a sum in two parts.
func (w width) meanOf(high, low VecVirtual) {
	VPSLLD(Imm(lowerBits), high, high)
	VPADDD(low, high, high)
	VPADDD(w.half(), high, high)
	VPSRAD(Imm(meanBits), high, high)
}

// half returns one half in fixed point.
func (w width) half() Mem { return w.constant("half", dwords(1<<(meanBits-1))...) }

// acrossCopies picks from two vectors with AVX-512.
func (w width) acrossCopies() {
	w.rowPass("acrossCopies", "copies of samples", allBytes, func(p *rowPass, dst Mem) {
		if w == avx512 {
			first := w.load(p.at(0))
			VPERMI2B(p.at(0).Offset(int(w)), first, p.indexes[0])
			w.move(p.indexes[0], dst)
			return
		}
		w.move(p.pick(), dst)
	})
}
