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
	rows          rowGroup
	table, blocks Register
	from          []GPVirtual  // where each half of a block reads in src; one with AVX-512
	samples       Register     // mask of the bytes of a vector that hold a sample
	indexes       []VecVirtual // one for each place that a half reads
}

// rowPass emits a routine for count blocks. samples has a bit for each of four neighbouring bytes
// that hold a sample. body computes a block of each row.
func (w width) rowPass(base, what string, samples uint64, body func(*rowPass)) {
	w.pickingPass(base, what, samples, 1, body)
	if w == avx2 && base != "acrossMeans" && base != "acrossCopies" {
		w.pickingPass(base+"Far", what, samples, 2, body)
	}
}

// pickingPass emits a routine in which each half of a block reads at a number of places.
func (w width) pickingPass(base, what string, samples uint64, places int, body func(*rowPass)) {
	w.routine(base, "(rows [2][4]*byte, blocks, table *byte, count, rounds, step int)",
		"computes "+what+", for blocks of a rowGroup.", "Each of the rounds reads samples that are step bytes further on.")
	eachGroup(func(rows rowGroup) {
		p := &rowPass{width: w, rows: rows, table: arg("table"), blocks: arg("blocks"), from: make([]GPVirtual, 2*places)}
		if w == avx512 {
			p.samples, p.from = K(), p.from[:1]
			KMOVQ(valueOf(U64(samples*0x1111111111111111)), p.samples)
		}
		repeat(rows.label("block"), arg("count"), func() {
			for i := range p.from {
				p.from[i] = offsetAt(p.blocks, rowBlockSource+4*i)
			}
			rows.fetchAhead(p.from[0])
			p.indexes = p.next(places)
			body(p)
			advance(rowBlockSize, p.blocks)
		})
	})
}

// next loads n vectors of the table.
func (p *rowPass) next(n int) (vectors []VecVirtual) {
	for i := range n {
		vectors = append(vectors, p.load(Mem{Base: p.table, Disp: i * int(p.width)}))
	}
	advance(n*int(p.width), p.table)
	return vectors
}

func (p *rowPass) at(row, place int) Mem { return indexed(p.rows[row], p.from[place]) }

// pick returns the samples of a round, each in the place that the index gives it.
func (p *rowPass) pick(row int) VecVirtual {
	v := p.vec()
	if p.width == avx512 {
		VPERMB_Z(p.at(row, 0), p.indexes[0], p.samples, v)
		return v
	}
	VPSHUFB(p.indexes[0], fromHalves(p.at(row, 0), p.at(row, 1)), v)
	if len(p.indexes) > 1 {
		VPOR(p.result(VPSHUFB, fromHalves(p.at(row, 2), p.at(row, 3)), p.indexes[1]), v, v)
	}
	return v
}

// each emits the loop over rounds, each of which uses a number of vectors of the table.
func (p *rowPass) each(vectors int, round func(row int, weights []VecVirtual)) {
	repeat(p.rows.label("round"), arg("rounds"), func() {
		weights := p.next(vectors)
		for row := range p.rows {
			round(row, weights)
		}
		for _, from := range p.from {
			ADDQ(argumentAt("step"), from)
		}
	})
}

// results calls write with the place of the block in each row of the result.
func (p *rowPass) results(write func(row int, dst Mem)) {
	to := offsetAt(p.blocks, rowBlockResult)
	for row := range p.rows {
		write(row, indexed(p.rows.dst(row), to))
	}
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
	w.rowPass(base, what, pairBytes, func(p *rowPass) {
		if base == "acrossLinear" { // it has one round
			weights := p.next(1)
			p.results(func(row int, dst Mem) { write(w.result(VPMADDWD, p.pick(row), weights[0]), dst) })
			return
		}
		sums := w.zeros(len(p.rows))
		p.each(1, func(row int, weights []VecVirtual) { w.addProducts(weights[0], p.pick(row), sums[row]) })
		p.results(func(row int, dst Mem) { write(sums[row], dst) })
	})
}

func (w width) acrossFloats() {
	w.rowPass("acrossFloats", "Σ weight·sample in float32, from the first to the last", singleBytes, func(p *rowPass) {
		sums := w.zeros(len(p.rows))
		p.each(1, func(row int, weights []VecVirtual) {
			VADDPS(w.result(VMULPS, w.unary(VCVTDQ2PS, p.pick(row)), weights[0]), sums[row], sums[row])
		})
		p.results(func(row int, dst Mem) { w.move(sums[row], dst) })
	})
}

// acrossMeans multiplies by the upper bits and by the lowest 8 bits of each weight separately,
// because VPMADDWD takes only factors of 16 bits.
func (w width) acrossMeans() {
	w.rowPass("acrossMeans", "rounded means with weights of 22 bits after the point", pairBytes, func(p *rowPass) {
		highs, lows := w.zeros(len(p.rows)), w.zeros(len(p.rows))
		p.each(2, func(row int, weights []VecVirtual) {
			v := p.pick(row)
			w.addProducts(weights[0], v, highs[row])
			w.addProducts(weights[1], v, lows[row])
		})
		p.results(func(row int, dst Mem) {
			high := highs[row]
			w.meanOf(high, lows[row])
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
	w.rowPass("acrossCopies", "copies of samples", allBytes, func(p *rowPass) {
		p.results(func(row int, dst Mem) {
			if w == avx512 {
				v := w.load(p.at(row, 0))
				VPERMT2B(p.at(row, 0).Offset(int(w)), p.indexes[0], v)
				w.move(v, dst)
				return
			}
			w.move(p.pick(row), dst)
		})
	})
}
