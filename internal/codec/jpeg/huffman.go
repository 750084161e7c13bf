package jpeg

// huffmanSpec is a Huffman code as stored in a file: the number of codes of each length from 1 to
// 16 bits, and their symbols.
type huffmanSpec struct {
	defined bool
	counts  [16]uint8
	symbols [256]uint8
}

// The codes of T.81, annex K.3. The Encoder uses them, and so do files that define no codes, such
// as frames of Motion JPEG.
var (
	standardDCLuma = huffmanSpec{defined: true, counts: [16]uint8{0, 1, 5, 1, 1, 1, 1, 1, 1},
		symbols: [256]uint8{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}}
	standardDCChroma = huffmanSpec{defined: true, counts: [16]uint8{0, 3, 1, 1, 1, 1, 1, 1, 1, 1, 1},
		symbols: [256]uint8{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}}
	standardACLuma = huffmanSpec{defined: true, counts: [16]uint8{0, 2, 1, 3, 3, 2, 4, 3, 5, 5, 4, 4, 0, 0, 1, 125},
		symbols: [256]uint8{
			0x01, 0x02, 0x03, 0x00, 0x04, 0x11, 0x05, 0x12, 0x21, 0x31, 0x41, 0x06, 0x13, 0x51, 0x61, 0x07, 0x22, 0x71,
			0x14, 0x32, 0x81, 0x91, 0xa1, 0x08, 0x23, 0x42, 0xb1, 0xc1, 0x15, 0x52, 0xd1, 0xf0, 0x24, 0x33, 0x62, 0x72,
			0x82, 0x09, 0x0a, 0x16, 0x17, 0x18, 0x19, 0x1a, 0x25, 0x26, 0x27, 0x28, 0x29, 0x2a, 0x34, 0x35, 0x36, 0x37,
			0x38, 0x39, 0x3a, 0x43, 0x44, 0x45, 0x46, 0x47, 0x48, 0x49, 0x4a, 0x53, 0x54, 0x55, 0x56, 0x57, 0x58, 0x59,
			0x5a, 0x63, 0x64, 0x65, 0x66, 0x67, 0x68, 0x69, 0x6a, 0x73, 0x74, 0x75, 0x76, 0x77, 0x78, 0x79, 0x7a, 0x83,
			0x84, 0x85, 0x86, 0x87, 0x88, 0x89, 0x8a, 0x92, 0x93, 0x94, 0x95, 0x96, 0x97, 0x98, 0x99, 0x9a, 0xa2, 0xa3,
			0xa4, 0xa5, 0xa6, 0xa7, 0xa8, 0xa9, 0xaa, 0xb2, 0xb3, 0xb4, 0xb5, 0xb6, 0xb7, 0xb8, 0xb9, 0xba, 0xc2, 0xc3,
			0xc4, 0xc5, 0xc6, 0xc7, 0xc8, 0xc9, 0xca, 0xd2, 0xd3, 0xd4, 0xd5, 0xd6, 0xd7, 0xd8, 0xd9, 0xda, 0xe1, 0xe2,
			0xe3, 0xe4, 0xe5, 0xe6, 0xe7, 0xe8, 0xe9, 0xea, 0xf1, 0xf2, 0xf3, 0xf4, 0xf5, 0xf6, 0xf7, 0xf8, 0xf9, 0xfa}}
	standardACChroma = huffmanSpec{defined: true, counts: [16]uint8{0, 2, 1, 2, 4, 4, 3, 4, 7, 5, 4, 4, 0, 1, 2, 119},
		symbols: [256]uint8{
			0x00, 0x01, 0x02, 0x03, 0x11, 0x04, 0x05, 0x21, 0x31, 0x06, 0x12, 0x41, 0x51, 0x07, 0x61, 0x71, 0x13, 0x22,
			0x32, 0x81, 0x08, 0x14, 0x42, 0x91, 0xa1, 0xb1, 0xc1, 0x09, 0x23, 0x33, 0x52, 0xf0, 0x15, 0x62, 0x72, 0xd1,
			0x0a, 0x16, 0x24, 0x34, 0xe1, 0x25, 0xf1, 0x17, 0x18, 0x19, 0x1a, 0x26, 0x27, 0x28, 0x29, 0x2a, 0x35, 0x36,
			0x37, 0x38, 0x39, 0x3a, 0x43, 0x44, 0x45, 0x46, 0x47, 0x48, 0x49, 0x4a, 0x53, 0x54, 0x55, 0x56, 0x57, 0x58,
			0x59, 0x5a, 0x63, 0x64, 0x65, 0x66, 0x67, 0x68, 0x69, 0x6a, 0x73, 0x74, 0x75, 0x76, 0x77, 0x78, 0x79, 0x7a,
			0x82, 0x83, 0x84, 0x85, 0x86, 0x87, 0x88, 0x89, 0x8a, 0x92, 0x93, 0x94, 0x95, 0x96, 0x97, 0x98, 0x99, 0x9a,
			0xa2, 0xa3, 0xa4, 0xa5, 0xa6, 0xa7, 0xa8, 0xa9, 0xaa, 0xb2, 0xb3, 0xb4, 0xb5, 0xb6, 0xb7, 0xb8, 0xb9, 0xba,
			0xc2, 0xc3, 0xc4, 0xc5, 0xc6, 0xc7, 0xc8, 0xc9, 0xca, 0xd2, 0xd3, 0xd4, 0xd5, 0xd6, 0xd7, 0xd8, 0xd9, 0xda,
			0xe2, 0xe3, 0xe4, 0xe5, 0xe6, 0xe7, 0xe8, 0xe9, 0xea, 0xf2, 0xf3, 0xf4, 0xf5, 0xf6, 0xf7, 0xf8, 0xf9, 0xfa}}
)

// size returns the number of codes.
func (s *huffmanSpec) size() (n int) {
	for _, c := range s.counts {
		n += int(c)
	}
	return n
}

// huffman decodes codes. The next fastBits bits of the data are the index into the table fast. The
// lowest byte of an entry is the number of bits it consumes, the next byte is the number of zero
// coefficients before the next value, and the upper half is that value. If the bits of the value do
// not fit into the index, the flag later is set. The lowest byte then has only the length of the
// code, and the next byte has its symbol. If even the code does not fit, that length is 0.
//
// The assembly depends on the offsets of the fields up to skips.
type huffman struct {
	fast [1 << fastBits]uint32
	longCodes
	pairs   *pairs      // only for acTable
	skips   *skips      // filled by the first call of blockDC
	lenient bool        // reads invalid codes as libjpeg does
	wrong   bool        // there was an invalid code
	spec    huffmanSpec // from which the tables were built
	means   meaning
}

// longCodes decodes codes of any length.
type longCodes struct {
	limit   [18]uint32 // for each length, the limit of the next 16 bits for such codes
	delta   [17]int32  // for each length, index of a symbol minus its code
	symbols [256]uint8
}

const (
	fastBits = 10
	pairBits = 11
	later    = 0x80
	// endOfBlock is the number of coefficients that the end of a block skips. It is greater than
	// any other skip, so it can be recognised afterwards.
	endOfBlock = 80
)

// meaning is the meaning of the symbols of a code.
type meaning int

const (
	dcTable     meaning = iota // sizes of differences; fast never has their values
	acTable                    // runs and sizes
	bandTable                  // as acTable, but fast leaves out runs of blocks
	symbolTable                // fast has only symbols
)

// build fills the tables for a code. If lenient, invalid codes are accepted.
func (h *huffman) build(s *huffmanSpec, means meaning, lenient bool) error {
	if !s.defined {
		return damaged("a Huffman table is missing")
	}
	if h.spec == *s && h.means == means && h.lenient == lenient {
		h.wrong = false
		return nil
	}
	*h = huffman{symbols: s.symbols, pairs: h.pairs, lenient: lenient}
	fill(h.fast[:], later)
	code, at := uint32(0), 0
	for length := 1; length <= 16; length++ {
		h.delta[length] = int32(at) - int32(code)
		for range s.counts[length-1] {
			if code >= 1<<length {
				return damaged("a Huffman table has too many codes")
			}
			symbol := s.symbols[at]
			if means == dcTable && symbol > 15 {
				return damaged("a Huffman table for DC coefficients has a value of %d bits; the maximum is 15", symbol)
			}
			if length <= fastBits {
				h.enter(code, length, symbol, means)
			}
			code++
			at++
		}
		h.limit[length] = code << (16 - length)
		code <<= 1
	}
	h.limit[17] = 1 << 16
	if means == acTable {
		h.pair(s)
	}
	h.spec, h.means = *s, means
	return nil
}

// pairs decodes two coefficients at once. The next pairBits bits of the data are the index. The bytes of
// an entry, from the lowest, are: the number of bits consumed, at most 25; the number of coefficients to
// move forward; and the distances of both coefficients from the current one. The upper 32 bits hold the
// two values, which may be zero. If the bits contain only one coefficient, both are the same. If
// they contain none, the distance of the first one is greater than a block.
//
// The bits of the second value may reach beyond the index, except its sign. To get that value, all
// consumed bits are added to the entry's value as a number. So large values need no branch.
type pairs [1 << pairBits]uint64

// pairShift is the position of the number of coefficients to move forward. The distances of the two
// coefficients follow 8 and 16 bits higher.
const pairShift = 8

// signedCode is a code and the sign of its value, if it has one. Whatever bits follow, the value is offset more than all
// consumed bits as a number.
type signedCode struct {
	prefix, offset   uint64
	length, consumed uint64 // bits of the prefix; of the code and the whole value
	run, step        uint64
}

// appendSigned appends those that fit into the index of pairs. They are in the order of the lengths of their codes.
func (s *huffmanSpec) appendSigned(all []signedCode) []signedCode {
	code, symbols := uint64(0), s.symbols[:]
	for length := uint64(1); length <= pairBits; length++ {
		for _, symbol := range symbols[:s.counts[length-1]] {
			size := uint64(symbol & 15)
			c := signedCode{code, -code << size, length, length + size, uint64(symbol >> 4), uint64(stepOf(symbol))}
			if size == 0 {
				all = append(all, c)
			} else if length < pairBits {
				c.prefix, c.length = 2*code+1, length+1
				negative := c
				negative.prefix, negative.offset = 2*code, c.offset-1<<size+1
				all = append(all, negative, c)
			}
			code++
		}
		code, symbols = 2*code, symbols[s.counts[length-1]:]
	}
	return all
}

// pair fills the table of pairs. It goes through the codes, not through the entries, because each tile of a slide may
// have codes of its own.
func (h *huffman) pair(s *huffmanSpec) {
	if h.pairs == nil {
		h.pairs = new(pairs)
	}
	fill(h.pairs[:], 64<<(pairShift+8))
	codes := s.appendSigned(make([]signedCode, 0, 128))
	for i := range codes {
		first := &codes[i]
		known := min(first.consumed, pairBits)
		free, more := pairBits-known, known-first.length
		for bits := first.prefix << more; bits < (first.prefix+1)<<more; bits++ {
			entries := h.pairs[bits<<free:][:1<<free]
			moves := first.consumed | first.step<<pairShift
			if first.step == endOfBlock {
				fill(entries, moves|first.offset<<48)
				continue
			}
			value := uint64(uint16(bits<<(first.consumed-known) + first.offset))
			entry := moves | first.run<<(pairShift+8) | first.run<<(pairShift+16) | value<<32
			fill(entries, entry|first.offset<<48)
			for k := 0; k < len(codes) && codes[k].length <= free+1; k++ {
				second := &codes[k]
				if second.length > free {
					continue
				}
				both, offset := entry+second.consumed+second.step<<pairShift, second.offset-bits<<(second.consumed&63)
				if second.step == endOfBlock {
					offset += value
				} else {
					both += (1 + second.run) << (pairShift + 16)
				}
				rest := (free - second.length) & 63
				fill(entries[second.prefix<<rest:][:1<<rest], both|offset<<48)
			}
		}
	}
}

func fill[T any](s []T, v T) {
	for ; len(s) >= 4; s = s[4:] {
		s[0], s[1], s[2], s[3] = v, v, v, v
	}
	for i := range s {
		s[i] = v
	}
}

// enter fills all entries whose index begins with a code.
func (h *huffman) enter(code uint32, length int, symbol uint8, means meaning) {
	free := fastBits - length // number of bits in the index after the code
	run, size := int(symbol>>4), int(symbol&15)
	entries := h.fast[code<<free:][:1<<free]
	endsBand := size == 0 && run < 15 && means == bandTable
	switch {
	case means == symbolTable || means == dcTable || size > free || endsBand:
		fill(entries, uint32(later|length|int(symbol)<<8))
	case size == 0 && run == 15:
		fill(entries, uint32(length|run<<8))
	case size == 0:
		fill(entries, uint32(length|endOfBlock<<8))
	default:
		rest := free - size
		for bits := range uint32(1) << size {
			fill(entries[bits<<rest:][:1<<rest], uint32(length+size|run<<8)|uint32(uint16(extend(bits, size)))<<16)
		}
	}
}

// extend converts size > 0 bits to a signed number (T.81, figure F.12).
func extend(bits uint32, size int) int32 {
	if bits < 1<<(size-1) {
		return int32(bits) - 1<<size + 1
	}
	return int32(bits)
}

// difference reads a value of size bits, at most 15, from the top of acc, and converts it like
// extend.
func difference(acc uint64, size uint) int32 {
	ones := uint64(1)<<(size&63) - 1
	return int32(acc>>1>>(63-size&63)) - int32(ones&^uint64(int64(acc)>>63))
}
