package ebcot

import (
	"encoding/binary"
	"math/bits"
	"slices"
)

// estimates is table C.2: the probability Qe, the next state after the more and the less probable symbol, and whether
// the latter exchanges the symbols.
var estimates = [47][4]uint64{
	{0x5601, 1, 1, 1}, {0x3401, 2, 6, 0}, {0x1801, 3, 9, 0}, {0x0AC1, 4, 12, 0}, {0x0521, 5, 29, 0},
	{0x0221, 38, 33, 0}, {0x5601, 7, 6, 1}, {0x5401, 8, 14, 0}, {0x4801, 9, 14, 0}, {0x3801, 10, 14, 0},
	{0x3001, 11, 17, 0}, {0x2401, 12, 18, 0}, {0x1C01, 13, 20, 0}, {0x1601, 29, 21, 0}, {0x5601, 15, 14, 1},
	{0x5401, 16, 14, 0}, {0x5101, 17, 15, 0}, {0x4801, 18, 16, 0}, {0x3801, 19, 17, 0}, {0x3401, 20, 18, 0},
	{0x3001, 21, 19, 0}, {0x2801, 22, 19, 0}, {0x2401, 23, 20, 0}, {0x2201, 24, 21, 0}, {0x1C01, 25, 22, 0},
	{0x1801, 26, 23, 0}, {0x1601, 27, 24, 0}, {0x1401, 28, 25, 0}, {0x1201, 29, 26, 0}, {0x1101, 30, 27, 0},
	{0x0AC1, 31, 28, 0}, {0x09C1, 32, 29, 0}, {0x08A1, 33, 30, 0}, {0x0521, 34, 31, 0}, {0x0441, 35, 32, 0},
	{0x02A1, 36, 33, 0}, {0x0221, 37, 34, 0}, {0x0141, 38, 35, 0}, {0x0111, 39, 36, 0}, {0x0085, 40, 37, 0},
	{0x0049, 41, 38, 0}, {0x0025, 42, 39, 0}, {0x0015, 43, 40, 0}, {0x0009, 44, 41, 0}, {0x0005, 45, 42, 0},
	{0x0001, 45, 43, 0}, {0x5601, 46, 46, 0},
}

// state returns what a context holds: Qe in the highest 16 bits, and in the lowest byte the index and the more probable
// symbol.
func state(index, probable uint64) uint64 { return estimates[index][0]<<48 | index<<1 | probable }

// transitions returns the next state for the lowest byte of a state, and 128 later that after the less probable symbol.
func transitions() (next [256]uint64) {
	for i, e := range estimates {
		for probable := range uint64(2) {
			next[2*i+int(probable)] = state(e[1], probable)
			next[2*i+int(probable)+128] = state(e[2], probable^e[3])
		}
	}
	return next
}

// mq is the arithmetic decoder of annex C. It also reads raw segments. The assembly knows its layout.
type mq struct {
	// The highest 16 bits of a and c are the registers A and Chigh. In c follow the next bits of the segment, a 1 that
	// marks their end, and zeros.
	a, c     uint64
	next     int // in words
	contexts [32]uint64
	words    []uint32   // the segment without stuffed bits; the last word repeats without end
	zero     [512]uint8 // the block's zeroContexts
}

// reset gives the contexts their first states (table D.7).
func (m *mq) reset() {
	for i := range m.contexts {
		m.contexts[i] = state(0, 0)
	}
	m.contexts[0] = state(4, 0)
	m.contexts[runContext] = state(3, 0)
	m.contexts[uniformContext] = state(46, 0)
}

// open starts a segment.
func (m *mq) open(data []byte, raw bool) {
	m.unstuff(data, raw)
	m.a, m.c, m.next = 1<<63, uint64(m.words[0])<<32|1<<31, 1
	if !raw {
		m.c >>= 1
	}
}

// unstuff fills words with the bits of data up to the first marker, followed by ones.
func (m *mq) unstuff(data []byte, raw bool) {
	words := slices.Grow(m.words[:0], len(data)/4+3)
	var held uint64 // n bits
	n, stuffed := 0, false
	for len(data) > 0 {
		four := uint32(0xFF)
		if len(data) >= 4 && !stuffed {
			four = binary.BigEndian.Uint32(data)
		}
		if (^four-0x01010101)&four&0x80808080 == 0 { // no byte is 0xFF
			held = held<<32 | uint64(four)
			words = append(words, uint32(held>>(n&31)))
			held &= 1<<(n&31) - 1
			data = data[4:]
			continue
		}
		b := uint64(data[0])
		if stuffed && b > 0x8F {
			break
		}
		width := 8
		if stuffed {
			width = 7
			if raw {
				b &= 0x7F
			}
		}
		held = held<<width + b
		n += width
		// The stuffed bit is a carry into the bits before it.
		for i, carry := len(words)-1, held>>n != 0; carry && i >= 0; i-- {
			words[i]++
			carry = words[i] == 0
		}
		if n >= 32 {
			n -= 32
			words = append(words, uint32(held>>n))
		}
		held &= 1<<n - 1
		data, stuffed = data[1:], b == 0xFF
	}
	m.words = append(words, uint32((held+1)<<(32-n)-1), 1<<32-1)
}

// fill puts the next word in place of the mark in c, which has left the lower half.
func (m *mq) fill() {
	m.c += (uint64(m.words[m.next])<<1 + 1 - 1<<32) << (bits.TrailingZeros64(m.c) & 31)
	m.next = min(m.next+1, len(m.words)-1)
}

// decode returns the next decision (C.3.2). It computes instead of branching, since decisions are hard to predict.
func (m *mq) decode(context uint8) uint64 {
	now := m.contexts[context&31]
	q := now &^ 0xFF
	a := m.a - q
	_, exchanged := bits.Sub64(a, q, 0)
	c, lower := bits.Sub64(m.c, q, 0)
	a ^= (a ^ q) & -lower
	c += q & -lower
	improbable := lower ^ exchanged
	next := lookup.transitions[uint8(now|improbable<<7)]
	m.contexts[context&31] = next ^ (next^now)&uint64(int64(a)>>63)
	shift := bits.LeadingZeros64(a|1) & 63
	m.a, m.c = a<<shift, c<<shift
	if uint32(m.c) == 0 {
		m.fill()
	}
	return now&1 ^ improbable
}

// uniform returns a number of n decisions in the uniform context.
func (m *mq) uniform(n int) (v uint64) {
	for range n {
		v = v<<1 | m.decode(uniformContext)
	}
	return v
}

// raw returns the next bit of a raw segment (D.6).
func (m *mq) raw() uint64 {
	bit := m.c >> 63
	m.c <<= 1
	if uint32(m.c) == 0 {
		m.fill()
	}
	return bit
}
