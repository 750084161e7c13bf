package zstdblock

import (
	"encoding/binary"
	"math/bits"
	"slices"
)

const (
	tableLog  = 15
	word      = 8 // bytes that are compared at once
	matchBits = 4 // what a match costs besides its offset, less what it saves beyond the estimate
)

// sequence is some literals and then a match.
type sequence struct {
	literals, length, offset uint32
	symbols                  [3]uint8 // of these three, set by appendSequences
}

// matcher divides a block into sequences.
type matcher struct {
	table     [1 << tableLog]uint32 // the last place of each hash
	costs     [256]uint8            // of literals, in eighths of a bit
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

// match finds the sequences of src[lo:hi]. It looks up one earlier place for each sample.
func (m *matcher) match(src []byte, lo, hi, sampleBytes int) {
	le := binary.LittleEndian
	// The hash covers bytes that cost about as many bits as a far match. The search takes a longer step after each
	// 1<<patience bytes without a match. Samples of 16 bits gain more from matches, so their search tries harder.
	hashedBits, patience, odd := uint32(31), 5, 0
	if sampleBytes == 2 {
		hashedBits, patience, odd = 25, 6, 1
	}
	hashed := min(max(8*hashedBits/m.estimate(src[lo:hi]), 4), word) &^ uint32(odd)
	factor := uint64(0x9e3779b185ebca87) << (64 - 8*hashed) // the shift drops the other bytes
	literals, sequences, n := slices.Grow(m.literals[:0], hi-lo+word)[:hi-lo+word], m.sequences[:0], 0
	done := lo
	for at := max(lo, 1+odd); at+word <= hi; {
		here := le.Uint64(src[at:])
		slot := &m.table[here*factor>>(64-tableLog)]
		from := int(*slot)
		*slot = uint32(at)
		differ := here ^ le.Uint64(src[from:])
		next := (at + 1 + (at-done)>>(patience&63) + odd) &^ odd
		if uint32(differ) != 0 || at-from > 1<<windowLog {
			at = next
			continue
		}
		offset, start, end := at-from, at, at+bits.TrailingZeros64(differ)/8
		for differ == 0 && end+word <= hi {
			differ = le.Uint64(src[end:]) ^ le.Uint64(src[end-offset:])
			end += bits.TrailingZeros64(differ) / 8
		}
		for start > done && start > offset && src[start-1] == src[start-1-offset] {
			start--
		}
		price, saved := 8*(log2(uint32(offset))+matchBits), uint32(0)
		for i := start; i < end && saved <= price; i++ {
			saved += uint32(m.costs[src[i]])
		}
		if saved <= price {
			at = next
			continue
		}
		if start-done <= word && done+word <= hi {
			le.PutUint64(literals[n:], le.Uint64(src[done:]))
		} else {
			copy(literals[n:], src[done:start])
		}
		n += start - done
		sequences = append(sequences, sequence{literals: uint32(start - done), length: uint32(end - start), offset: uint32(offset)})
		done, at = end, (end+odd)&^odd
		if inside := at - 2; inside+word <= hi {
			m.table[le.Uint64(src[inside:])*factor>>(64-tableLog)] = uint32(inside)
		}
	}
	m.literals, m.sequences = append(literals[:n], src[done:hi]...), sequences
}
