package zstdblock

import (
	"encoding/binary"
	"slices"
)

// The three codes of sequences, in the order of their tables in a block.
const ofLiterals, ofOffset, ofLength = 0, 1, 2

const (
	stateLog   = 8
	states     = 1 << stateLog
	leastMatch = 3
	repeats    = 3 // the offsets up to here stand for earlier ones, and are not used
)

// scale divides lengths into a symbol and extra bits (RFC 8878, 3.1.1.3.2.1.1).
type scale struct {
	symbols [128]uint8 // of short lengths. Longer ones have a symbol for each power of 2.
	extra   [64]uint8
}

var (
	literalScale = newScale(16, 1, 1, 1, 1, 2, 2, 3, 3, 4, 6)
	lengthScale  = newScale(32, 1, 1, 1, 1, 2, 2, 3, 3, 4, 4, 5)
)

// newScale returns the scale with some symbols that have no extra bits, and then those that have.
func newScale(plain int, extra ...uint8) (s scale) {
	copy(s.extra[plain:], append(extra, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16))
	for length, symbol := 0, uint8(0); length < len(s.symbols); symbol++ {
		for range 1 << s.extra[symbol] {
			s.symbols[length] = symbol
			length++
		}
	}
	return s
}

func (s *scale) symbol(length uint32) uint8 {
	if length < 128 {
		return s.symbols[length]
	}
	return s.symbols[127] + uint8(log2(length)) - 6
}

// bitWriter writes from the lowest bit on, into a buffer with 8 bytes to spare.
type bitWriter struct {
	bits  uint64
	n, at uint32
}

// put adds the lowest n bits of v. There is room for 56 between two calls of flush.
func (w bitWriter) put(v, n uint32) bitWriter {
	return bitWriter{w.bits | uint64(v&(1<<(n&31)-1))<<(w.n&63), w.n + n, w.at}
}

func (w bitWriter) flush(buffer []byte) bitWriter {
	binary.LittleEndian.PutUint64(buffer[w.at:], w.bits)
	return bitWriter{w.bits >> (w.n &^ 7 & 63), w.n & 7, w.at + w.n>>3}
}

// pad completes the last byte.
func (w bitWriter) pad(buffer []byte) bitWriter { return w.put(0, -w.n&7).flush(buffer) }

// code is a table of finite state entropy (RFC 8878, 4.1). States are numbered from states on.
type code struct {
	shares [64]uint32 // first the counts of the symbols, then their numbers of states
	next   [states]uint16
	steps  [64]struct {
		bits  uint32 // a state plus this has the number of bits to write in its upper half
		first uint32 // the rest of the state plus this is an index of next
	}
}

// share divides the states among the symbols. It gives some to at least two, as decoders require.
func (c *code) share(total uint32) {
	sum := uint32(0)
	for s, n := range c.shares {
		if n > 0 {
			c.shares[s] = max(1, (n*states+total/2)/total)
		}
		sum += c.shares[s]
		if n == total {
			c.shares[s] = states - 1
			c.shares[1-min(s, 1)] = 1
			return
		}
	}
	for sum != states {
		most, step := &c.shares[slices.Index(c.shares[:], slices.Max(c.shares[:]))], uint32(1)
		if sum > states {
			step = ^uint32(0)
		}
		*most, sum = *most+step, sum+step
	}
}

func (c *code) build() {
	var owners [states]uint8
	var free [64]uint32
	place, before := uint32(0), uint32(0)
	for s, n := range c.shares {
		for range n {
			owners[place], place = uint8(s), (place+states/2+states/8+3)%states
		}
		most := stateLog - log2(max(n, 1)-1)
		c.steps[s].bits, c.steps[s].first = most<<16-n<<most, before-n
		free[s], before = before, before+n
	}
	for place, s := range owners {
		c.next[free[s]] = uint16(states + place)
		free[s]++
	}
}

// describe writes the shares.
func (c *code) describe(w bitWriter, buffer []byte) bitWriter {
	w = w.put(stateLog-5, 4)
	for s, left := 0, uint32(states+1); left > 1; s++ {
		n, v := log2(left), c.shares[s]+1
		switch short := 2<<n - 1 - left; {
		case v < short:
			w = w.put(v, n)
		case v < 1<<n:
			w = w.put(v, n+1)
		default:
			w = w.put(v+short, n+1)
		}
		left -= c.shares[s]
		if c.shares[s] == 0 {
			zeros := uint32(0)
			for ; c.shares[s+1] == 0; s++ {
				zeros++
				if zeros == 3 {
					w, zeros = w.put(3, 2).flush(buffer), 0
				}
			}
			w = w.put(zeros, 2)
		}
		w = w.flush(buffer)
	}
	return w.pad(buffer)
}

// step encodes one symbol, going backwards. It returns the earlier state, in which a decoder emits
// the symbol, and how many low bits of state the decoder must read to get from there to state.
func (c *code) step(state uint32, symbol uint8) (earlier, n uint32) {
	s := &c.steps[symbol&63]
	n = (state + s.bits) >> 16
	return uint32(c.next[uint8(state>>(n&31)+s.first)]), n
}

func (e *Encoder) appendSequences(dst []byte) []byte {
	const described = 2<<6 | 2<<4 | 2<<2
	count := len(e.sequences) // at most blockBytes/4, which two bytes can say
	switch {
	case count == 0:
		return append(dst, 0)
	case count < 128:
		dst = append(dst, byte(count), described)
	default:
		dst = append(dst, byte(count>>8|128), byte(count), described)
	}
	literals, offsets, lengths := &e.codes[ofLiterals], &e.codes[ofOffset], &e.codes[ofLength]
	literals.shares, offsets.shares, lengths.shares = [64]uint32{}, [64]uint32{}, [64]uint32{}
	for i := range e.sequences {
		s := &e.sequences[i]
		a, b, c := literalScale.symbol(s.literals), uint8(log2(s.offset+repeats)), lengthScale.symbol(s.length-leastMatch)
		s.symbols[ofLiterals], s.symbols[ofOffset], s.symbols[ofLength] = a, b, c
		literals.shares[a&63]++
		offsets.shares[b&63]++
		lengths.shares[c&63]++
	}
	const mostPerSequence, mostForTables = 10, 512
	dst = slices.Grow(dst, count*mostPerSequence+mostForTables)
	buffer, w := dst[len(dst):cap(dst)], bitWriter{}
	for i := range e.codes {
		e.codes[i].share(uint32(count))
		e.codes[i].build()
		w = e.codes[i].describe(w, buffer)
	}
	// Decoders read backwards. They do not leave the states of the last sequence.
	var a, b, c uint32 = states, states, states
	for i := count - 1; i >= 0; i-- {
		s := &e.sequences[i]
		a0, na := literals.step(a, s.symbols[ofLiterals])
		b0, nb := offsets.step(b, s.symbols[ofOffset])
		c0, nc := lengths.step(c, s.symbols[ofLength])
		if i < count-1 {
			w = w.put(b, nb).put(c, nc).put(a, na)
		}
		a, b, c = a0, b0, c0
		w = w.put(s.literals, uint32(literalScale.extra[s.symbols[ofLiterals]&63])).flush(buffer)
		w = w.put(s.length-leastMatch, uint32(lengthScale.extra[s.symbols[ofLength]&63]))
		w = w.put(s.offset+repeats, uint32(s.symbols[ofOffset])).flush(buffer)
	}
	w = w.put(c, stateLog).put(b, stateLog).put(a, stateLog).put(1, 1).pad(buffer)
	return dst[:len(dst)+int(w.at)]
}
