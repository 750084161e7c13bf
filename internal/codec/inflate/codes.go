package inflate

import (
	"bytes"
	"math/bits"
	"slices"
)

// The bits of the index into each table. Longer codes lead to a subtable.
const (
	literalBits  = 11
	distanceBits = 8
	lengthsBits  = 7
)

const (
	maxCodeBits = 15
	maxSymbols  = 288
	endSymbol   = 256
)

// entry is the meaning of a code. From the lowest bit: 8 bits for the length of the code with its
// extra bits, 4 for the length without them, 4 flags, and the value to which the extra bits are
// added. kernels/_asm/inflate.go knows this layout.
type entry uint32

const (
	literal  entry = 1 << 15
	special  entry = 1 << 14 // a subtable, the end of a block, or invalid
	subtable entry = 1 << 13 // the value is the index of the code's real entry
	invalid        = special // takes no bits, and has the value 0
	blockEnd       = special | 1<<12
)

func (e entry) bits() int { return int(e & 63) }

// value returns the value, given the bits that begin with the code.
func (e entry) value(acc uint64) int { return int(e>>16) + int(acc&(1<<(e&63)-1)>>(e>>8&15)) }

// The entries of all symbols, without the lengths of their codes (RFC 1951, 3.2.5 and 3.2.7).
var literalEntries, distanceEntries, lengthsEntries = func() (l, d, n [maxSymbols]entry) {
	for s := range entry(endSymbol) {
		l[s], n[s] = s<<16|literal, s<<16
	}
	ranges := func(entries []entry, value, group int) {
		for i := range entries {
			extra := max(0, i/group-1)
			entries[i] = entry(value<<16 | extra)
			value += 1 << extra
		}
	}
	ranges(l[257:285], 3, 4)
	ranges(d[:30], 1, 2)
	l[endSymbol], l[285], l[286], l[287], d[30], d[31] = blockEnd, 258<<16, invalid, invalid, invalid, invalid
	return l, d, n
}()

// table has room for the worst case, because each subtable holds at least two codes.
type table [1<<literalBits + maxSymbols/2<<(maxCodeBits-literalBits)]entry

// find returns the entry of the code that acc begins with.
func (t *table) find(acc uint64, root uint) entry {
	e := t[acc&(1<<root-1)]
	if e&subtable != 0 {
		e = t[e.value(acc)]
	}
	return e
}

// codes holds the Huffman codes of a block.
type codes struct {
	literals, distances table
	fixed               bool                                // the tables are those of useFixed
	byLength            [maxCodeBits + 1][maxSymbols]uint16 // symbols, while a table is built
}

// sort fills byLength. It returns how many codes have each length, and the greatest length. The
// codes must be complete, unless there is none, or just one of one bit.
func (c *codes) sort(lengths []uint8) (count [maxCodeBits + 1]int, longest int, err error) {
	for s, n := range lengths {
		i := count[n&15]
		c.byLength[n&15][i], count[n&15] = uint16(s), i+1
	}
	unused := 1
	for n := 1; n <= maxCodeBits; n++ {
		unused = 2*unused - count[n]
		if count[n] > 0 {
			longest = n
		}
	}
	if unused < 0 || unused > 0 && longest > 1 {
		err = ErrCode
	}
	return count, longest, err
}

// build fills a table. lengths are the lengths of the codes, by symbol. The table doubles with each
// length, so that a short code is entered only once.
func (c *codes) build(t *table, root int, lengths []uint8, entries *[maxSymbols]entry) error {
	count, longest, err := c.sort(lengths)
	if err != nil {
		return err
	}
	t[0] = invalid
	code, free := uint16(0), 1<<root // code begins at the highest bit
	for n := 1; n <= max(root, longest); n++ {
		if n <= root {
			copy(t[1<<(n-1):], t[:1<<(n-1)])
		}
		step, length := uint16(1)<<(16-n), entry(n<<8|n)
		for _, s := range c.byLength[n][:count[n]] {
			e, at := entries[s], int(bits.Reverse16(code))
			code += step
			if e != invalid {
				e += length
			}
			if n <= root {
				t[at] = e
				continue
			}
			size := 1 << (longest - root)
			if at>>root == 0 {
				t[at] = special | subtable | entry(free<<16|root<<8|longest)
				free += size
			}
			for i := free - size + at>>root; i < free; i += 1 << (n - root) {
				t[i] = e
			}
		}
	}
	return nil
}

func (c *codes) buildBoth(literals, distances []uint8) error {
	if err := c.build(&c.literals, literalBits, literals, &literalEntries); err != nil {
		return err
	}
	return c.build(&c.distances, distanceBits, distances, &distanceEntries)
}

// useFixed sets the codes of RFC 1951, 3.2.6.
func (c *codes) useFixed() error {
	if c.fixed {
		return nil
	}
	c.fixed = true
	return c.buildBoth(fixedLengths[:maxSymbols], fixedLengths[maxSymbols:])
}

var fixedLengths = slices.Concat(run(8, 144), run(9, 112), run(7, 24), run(8, 8), run(5, 32))

func run(length uint8, times int) []uint8 { return bytes.Repeat([]byte{length}, times) }

var lengthsOrder = [...]uint8{16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15}

// readCodes reads the codes at the start of a block (RFC 1951, 3.2.7).
func (c *codes) readCodes(r *input) error {
	c.fixed = false
	literals, distances := r.take(5)+257, r.take(5)+1
	var first [len(lengthsOrder)]uint8
	for _, s := range lengthsOrder[:r.take(4)+4] {
		r.fill()
		first[s] = uint8(r.take(3))
	}
	t := &c.distances // free until the lengths are read
	if err := c.build(t, lengthsBits, first[:], &lengthsEntries); err != nil {
		return err
	}
	var lengths [maxSymbols + 32 + 6]uint8
	i := 0
	for i < literals+distances {
		if r.have < 2*lengthsBits {
			r.fill()
		}
		e := t[r.acc&(1<<lengthsBits-1)]
		r.take(e.bits())
		switch s := uint8(e >> 16); {
		case e == invalid || s == 16 && i == 0:
			return ErrCode
		case s < 16:
			lengths[i] = s
			i++
		case s == 16:
			for range 3 + r.take(2) {
				lengths[i] = lengths[i-1]
				i++
			}
		case s == 17:
			i += 3 + r.take(3)
		default:
			i += 11 + r.take(7)
		}
	}
	if i > literals+distances || literals > 286 || lengths[endSymbol] == 0 {
		return ErrCode
	}
	return c.buildBoth(lengths[:literals], lengths[literals:i])
}
