package zstdblock

import (
	"encoding/binary"
	"math/bits"

	"halorun/internal/rowbuf"
)

const (
	probes    = 128 // places that are looked up at a time
	enough    = 4   // matches among them that justify the shortest steps
	word      = 8   // bytes that are compared at once
	matchBits = 4   // what a match costs besides its offset, less what it saves beyond the estimate
)

// sequence is some literals and then a match.
type sequence struct {
	literals, length, offset uint32
	symbols                  [3]uint8 // of these three, set by appendSequences
}

// matcher divides a block into sequences.
type matcher struct {
	table     []uint64 // a power of 2; for each hash, the last four bytes and their place
	found     [probes]repetition
	costs     [256]uint8 // of literals, in eighths of a bit
	sequences []sequence
	literals  []byte
}

// estimate sets the costs of literals from a sample of the block, and returns their mean.
func (m *matcher) estimate(block []byte) uint32 {
	var counts [256]uint32
	total := uint32(1)
	for at := 0; at < len(block); at += 29 { // a prime, so that all bytes of a pixel have their turn
		counts[block[at]]++
		total++
	}
	eighths := func(n uint32) uint32 { return 8*log2(n) + n<<3>>log2(n)&7 }
	sum := uint32(0)
	for v, n := range counts {
		cost := max(8, eighths(total)-eighths(max(n, 1))) // Huffman codes have at least a bit
		m.costs[v], sum = uint8(cost), sum+n*cost
	}
	return max(8, sum/total)
}

// repetition is a place whose first four bytes were seen before.
type repetition struct{ at, from uint32 }

// probe looks up every step-th place of src[lo:hi], at most probes. It has no branch that depends on the samples,
// so the processor can wait for many entries of the table at once.
func (m *matcher) probe(src []byte, lo, hi, step int, factor uint64) []repetition {
	n, table := 0, m.table
	shift := bits.LeadingZeros64(uint64(len(table) - 1))
	for at := lo; at < hi; at += step {
		here := binary.LittleEndian.Uint64(src[at : at+word : at+word])
		slot := &table[here*factor>>(shift&63)]
		earlier := *slot
		*slot = here<<32 | uint64(at)
		m.found[n&(probes-1)] = repetition{uint32(at), uint32(earlier)}
		n += int((earlier>>32 ^ uint64(uint32(here)) - 1) >> 63)
	}
	return m.found[:n]
}

// match finds the sequences of src[lo:hi].
func (m *matcher) match(src []byte, lo, hi, sampleBytes int) {
	le := binary.LittleEndian
	// The hash covers bytes that cost about as many bits as a far match. Samples of 16 bits repeat whole, and gain
	// more from matches.
	hashedBits, unit := uint32(31), 1
	if sampleBytes == 2 {
		hashedBits, unit = 25, 2
	}
	hashed := min(max(8*hashedBits/m.estimate(src[lo:hi]), 4), word) &^ uint32(unit-1)
	factor := uint64(0x9e3779b185ebca87) << (64 - 8*hashed) // the shift drops the other bytes
	literals, sequences, n := rowbuf.Resized(m.literals, hi-lo+2*word), m.sequences[:0], 0
	done, stride := lo, 1
	m.sequences = sequences
	for next := max(lo, word); next+word <= hi; {
		stop, before := min(next+probes*stride*unit, hi-word+1), done
		for _, r := range m.probe(src, next, stop, stride*unit, factor) {
			at, from := int(r.at), int(r.from)
			if at < done || from < word || at-from > 1<<windowLog {
				continue
			}
			offset, differ := at-from, le.Uint64(src[at:])^le.Uint64(src[from:])
			start := max(done, at-bits.LeadingZeros64(le.Uint64(src[at-word:])^le.Uint64(src[from-word:]))/8)
			end := at + bits.TrailingZeros64(differ)/8
			for differ == 0 && end+word <= hi {
				differ = le.Uint64(src[end:]) ^ le.Uint64(src[end-offset:])
				end += bits.TrailingZeros64(differ) / 8
			}
			four := src[at : at+4 : at+4]
			cost := int(m.costs[four[0]]) + int(m.costs[four[1]]) + int(m.costs[four[2]]) + int(m.costs[four[3]])
			if cost*(end-start)/4 <= 8*int(log2(uint32(offset))+matchBits) {
				continue
			}
			if start-done <= 2*word && done+2*word <= hi {
				*(*[2 * word]byte)(literals[n:]) = [2 * word]byte(src[done:])
			} else {
				copy(literals[n:], src[done:start])
			}
			n += start - done
			sequences = append(sequences, sequence{literals: uint32(start - done), length: uint32(end - start), offset: uint32(offset)})
			done = end
		}
		// Where the search finds little, it takes longer steps. They are odd, so that all channels have their turn.
		stride = min(stride+2, 15)
		if len(sequences)-len(m.sequences) >= enough || done-before > stop-next {
			stride = 1
		}
		m.sequences, next = sequences, (max(stop, done)+unit-1)&^(unit-1)
	}
	m.literals, m.sequences = append(literals[:n], src[done:hi]...), sequences
}
