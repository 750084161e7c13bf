package resize

import (
	"math"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
	"halorun/kernels/simd"
)

// rowTable tells the assembly how to compute a row of weighted sums. A row is divided into blocks,
// one vector of results each. For each block the table has a vector with the place of each sample
// that it needs, and then vectors of weights. Blocks end with the row, so the last one may overlap
// the one before.
//
// A vector can pick samples only from a few bytes. If the samples of a block lie further apart, it picks
// twice. If that is not enough, the row is condensed first: what each round needs is copied side
// by side.
type rowTable struct {
	rowCode
	blocks []rowBlock
	table  []byte // aligned to a cache line
	size   int    // bytes of the table for a block
	group  int    // samples of the result in a block
	rounds int
	step   int // bytes between the samples of two rounds

	// For a row to condense: the positions, in bytes, that each round copies for each pixel of the
	// result, the bytes of such a copy, and the bytes of a condensed row.
	copies    [][]int32
	unit      int
	condensed int
}

// rowBlock has the positions, in bytes, of a block. The assembly depends on its layout.
type rowBlock struct {
	// source says where vectors of AVX2 read their halves for each pick, and those of AVX-512 all;
	// for dots, where each of four pixels starts.
	source [4]int32
	result int32
	_      [3]int32
}

type rowRoutine func(rows rowGroup, blocks, table *byte, count, rounds, step int)

// rowCode is a routine that computes blocks of a row.
type rowCode struct {
	// far, which may be nil, is the routine of AVX2 that picks twice.
	run, far rowRoutine
	kind     rowKind
	// vector is the size of its vectors, reach the size of the part from which a vector picks.
	vector, reach int
}

// rowKind says what a routine computes and which layout its table has.
type rowKind struct {
	bytes int // in a result
	lane  int // bytes of a vector for each result
	taps  int // neighbours that a round weighs
	// parts is the number of vectors with weights for a round, and weigh returns a lane of each for
	// the weights of two neighbours.
	parts int
	weigh func(a, b int32) [2]uint32
}

var (
	copyKind   = rowKind{1, 1, 1, 0, nil}
	linearKind = rowKind{2, 4, 2, 1, pairOfWeights}
	sumKind    = rowKind{4, 4, 2, 1, pairOfWeights}
	floatKind  = rowKind{4, 4, 1, 1, func(a, _ int32) [2]uint32 { return [2]uint32{uint32(a)} }}
	meanKind   = rowKind{1, 4, 2, 2, splitWeights}
)

func pairOfWeights(a, b int32) [2]uint32 { return [2]uint32{uint32(uint16(a)) | uint32(b)<<16} }

// splitWeights returns both weights without their lowest 8 bits, and then these bits.
func splitWeights(a, b int32) [2]uint32 {
	const lower, mask = 8, 1<<8 - 1
	return [2]uint32{pairOfWeights(a>>lower, b>>lower)[0], pairOfWeights(a&mask, b&mask)[0]}
}

// rowCodes has the routines of each instruction set for whole numbers (linear, sums, and exact ones
// as float32), for float32, for means and for copies.
var rowCodes = map[simd.Path]struct{ linear, whole, exact, floats, means, copies rowCode }{
	simd.AVX2: {
		rowCode{acrossLinearAVX2, acrossLinearFarAVX2, linearKind, 32, 16}, rowCode{acrossWholeAVX2, acrossWholeFarAVX2, sumKind, 32, 16},
		rowCode{acrossExactAVX2, acrossExactFarAVX2, sumKind, 32, 16}, rowCode{acrossFloatsAVX2, acrossFloatsFarAVX2, floatKind, 32, 16},
		rowCode{acrossMeansAVX2, nil, meanKind, 32, 16}, rowCode{acrossCopiesAVX2, nil, copyKind, 32, 16},
	},
	simd.AVX512: {
		rowCode{acrossLinearAVX512, acrossLinearFarAVX2, linearKind, 64, 64}, rowCode{acrossWholeAVX512, acrossWholeFarAVX2, sumKind, 64, 64},
		rowCode{acrossExactAVX512, acrossExactFarAVX2, sumKind, 64, 64}, rowCode{acrossFloatsAVX512, acrossFloatsFarAVX2, floatKind, 64, 64},
		rowCode{acrossMeansAVX512, nil, meanKind, 64, 64}, rowCode{acrossCopiesAVX512, nil, copyKind, 64, 128},
	},
}

// newRowTable returns the table for rows of in pixels with the given number of bands, or nil if the
// portable code has to compute them: if there is no routine, or if rows are too short.
func newRowTable(code rowCode, w windows, in, bands int) *rowTable {
	if code.run == nil {
		return nil
	}
	rounds := (w.taps + code.kind.taps - 1) / code.kind.taps
	if len(w.first)*bands < code.vector/code.kind.lane || rounds*code.kind.taps > in {
		return nil
	}
	w = w.widened(rounds*code.kind.taps, in)
	t := &rowTable{rowCode: code, rounds: rounds, step: code.kind.taps * bands}
	at := func(i int) int { return int(w.first[i]) * bands }
	if t.fill(w, at, in*bands, bands, 1) {
		return t
	}
	far := *t
	far.rowCode = rowCode{run: code.far, kind: code.kind, vector: 32, reach: 16}
	if far.run != nil && far.fill(w, at, in*bands, bands, 2) {
		return &far
	}
	if code.kind.lane == 1 {
		return nil // copies alone would not be faster
	}
	t.unit = t.step
	t.step = len(w.first) * t.unit
	t.condensed = rounds*t.step + code.reach
	if !t.fill(w, func(i int) int { return i * t.unit }, t.condensed, bands, 1) {
		return nil
	}
	t.copies = make([][]int32, rounds)
	for r := range t.copies {
		for _, first := range w.first {
			t.copies[r] = append(t.copies[r], (first+int32(r*code.kind.taps))*int32(bands))
		}
	}
	return t
}

// widened returns the windows with more taps, which have the weight 0. They stay inside a row of in
// pixels.
func (w windows) widened(taps, in int) windows {
	if taps == w.taps {
		return w
	}
	wide := windows{taps: taps, first: make([]int32, len(w.first)), weights: make([]int32, taps*len(w.first))}
	for i, first := range w.first {
		wide.first[i] = min(first, int32(in-taps))
		copy(wide.weights[i*taps+int(first-wide.first[i]):], w.weights[i*w.taps:(i+1)*w.taps])
	}
	return wide
}

// fill computes the table. It returns false if the samples of a block are too far apart. at returns
// the position of the first sample for pixel i in a row of length bytes.
func (t *rowTable) fill(w windows, at func(i int) int, length, bands, picks int) bool {
	kind := t.kind
	group, results := t.vector/kind.lane, len(w.first)*bands
	last := length - (t.rounds-1)*t.step - t.reach
	if last < 0 {
		return false
	}
	t.group = group
	t.size = t.vector * (picks + t.rounds*kind.parts)
	t.blocks = make([]rowBlock, (results+group-1)/group)
	t.table = vec.Aligned(len(t.blocks) * t.size)
	parts := max(t.vector/t.reach, 1)
	for b := range t.blocks {
		from := min(b*group, results-group)
		t.blocks[b].result = int32(from * kind.bytes)
		table := t.table[b*t.size:][:t.size]
		for i := range picks * t.vector {
			table[i] = 0x80 // with AVX2, a byte of 0
		}
		for p := range parts {
			source, second := length, 0 // a second pick ends with the last sample
			for n := from + p*group/parts; n < from+(p+1)*group/parts; n++ {
				source = min(source, at(n/bands)+n%bands)
				second = max(second, at(n/bands)+n%bands+(kind.taps-1)*bands+1-t.reach)
			}
			source = min(source, last)
			t.blocks[b].source[p] = int32(source)
			t.blocks[b].source[2+p] = int32(second)
			for n := p * group / parts; n < (p+1)*group/parts; n++ {
				pixel, band := (from+n)/bands, (from+n)%bands
				index := table[n*kind.lane:]
				for tap := range kind.taps {
					switch place := at(pixel) + band + tap*bands; {
					case place < source+t.reach:
						index[2*tap] = byte(place - source)
					case picks == 2 && place >= second:
						index[t.vector+2*tap] = byte(place - second)
					default:
						return false
					}
				}
				for r := range t.rounds * min(kind.parts, 1) {
					of := w.weights[pixel*w.taps+r*kind.taps:][:kind.taps]
					lanes := kind.weigh(of[0], of[kind.taps-1])
					for i, lane := range lanes[:kind.parts] {
						dtype.View[uint32](table[t.vector*(picks+r*kind.parts+i):])[n] = lane
					}
				}
			}
		}
	}
	return true
}

// stripBytes is the part of a table for one call of assembly. It stays in the first-level cache
// while a dotRoutine computes the rows of a group in turn.
const stripBytes = 16 << 10

// compute computes the rows from row y on. used says whether a row is needed; nil: all are.
// condensed is scratch memory for a group of rows.
func (t *rowTable) compute(dst, src [][]byte, y int, used []bool, condensed []byte) {
	strip := max(1, stripBytes/t.size)
	if t.copies != nil {
		strip = max(strip, 64) // so that each round copies many pixels
	}
	eachGroup(dst, src, y, used, func(dst, src [groupRows][]byte, n int) {
		rows := groupOf(dst[:n], src[:])
		for b := 0; b < len(t.blocks); b += strip {
			count := min(strip, len(t.blocks)-b)
			lo, hi := t.pixelsOf(b, count)
			for r, offsets := range t.copies {
				for i, row := range src[:n] {
					to, ahead := condensed[i*t.condensed:][:t.condensed], vec.Distance(row, src[min(i+1, n-1)])
					copyPixels(to[r*t.step+lo*t.unit:], row, offsets[lo:hi], t.unit, ahead) // later rounds overwrite its excess
					rows[1][i] = &to[0]
				}
			}
			t.run(rows, vec.BytesAt(&t.blocks[b]), &t.table[b*t.size], count, t.rounds, t.step)
		}
	})
}

// part returns the table for the blocks that have some samples of the result.
func (t rowTable) part(samples vec.Span) *rowTable {
	lo, hi := samples.Lo/t.group, (samples.Hi+t.group-1)/t.group
	t.blocks, t.table = t.blocks[lo:hi], t.table[lo*t.size:]
	return &t
}

// pixelsOf returns the result pixels that must be condensed for count blocks from block b on.
func (t *rowTable) pixelsOf(b, count int) (lo, hi int) {
	if t.copies == nil {
		return 0, 0
	}
	bands := t.unit / t.kind.taps
	first, last := int(t.blocks[b].result)/t.kind.bytes, int(t.blocks[b+count-1].result)/t.kind.bytes
	return first / bands, (last + t.vector/t.kind.lane + bands - 1) / bands
}

// bitsOf returns a weight of float32 as it is.
func bitsOf(w float32) int32 { return int32(math.Float32bits(w)) }

// touch prefetches a row that will be read in parts, a pattern that processors do not predict.
func touch(row []byte) {
	if vec.HasAVX2() && len(row) >= 64 {
		touchRow(&row[0], len(row)/64)
	}
}
