package jpeg

import (
	"bytes"
	"encoding/binary"
	"io"
)

const (
	sourceSize  = 64 << 10 // size of each buffer
	sourceAhead = 4 << 10  // more than the largest MCU: ten blocks of 64 coefficients of 31 bits
	blockAhead  = 300      // the most that the assembly reads for a block
)

// source reads the bits of entropy-coded data up to the next marker. It removes the zero bytes that
// follow bytes 0xff. After the end of the data it returns zeros; overrun reports whether that has
// happened.
type source struct {
	src       io.ReaderAt
	size      int64 // size of the file
	next      int64 // offset of the byte after raw
	raw       []byte
	rawBuffer []byte // buffer for raw

	buf    []byte // data without stuffed zeros
	pos    int    // index of the next byte for acc
	end    int    // end of the data in buf; zeros follow
	ended  bool   // buf has all data before the marker
	marker byte   // after the data; 0 at the end of the file
	acc    uint64 // the next bits, from the top
	n      uint   // number of valid bits; further bits are zero or already correct

	portion int // bytes that are read and buffered at a time; more than sourceAhead

	// buf[traced] comes from the file's offset origin. paddings has the bytes that fill has dropped since.
	traced   int
	origin   int64
	paddings []padding
}

// padding is a run of bytes 0xff that the file has before buf[index].
type padding struct {
	index int
	bytes int64
}

func newSource(src io.ReaderAt, size int64) *source {
	return &source{src: src, size: size, portion: sourceSize, rawBuffer: make([]byte, sourceSize), buf: make([]byte, sourceSize+2*sourceAhead)}
}

// begin continues at an offset of the file.
func (s *source) begin(at int64) {
	s.next, s.raw = at, nil
	s.restart()
}

// restart continues after the marker.
func (s *source) restart() {
	s.pos, s.end, s.acc, s.n, s.ended = 0, 0, 0, 0, false
	s.traced, s.origin, s.paddings = 0, s.where(), s.paddings[:0]
}

// position returns the number of the next bit in the file. The data must not be overrun.
func (s *source) position() int64 {
	bit := 8*s.pos - int(s.n)
	s.trace(bit / 8)
	return 8*s.origin + int64(bit%8)
}

// trace moves traced forward to an index.
func (s *source) trace(index int) {
	passed := s.buf[s.traced:index]
	s.traced = index
	s.origin += int64(len(passed) + bytes.Count(passed, []byte{0xff}))
	for ; len(s.paddings) > 0 && s.paddings[0].index < index; s.paddings = s.paddings[1:] {
		s.origin += s.paddings[0].bytes
	}
}

// compact drops the bytes of buf that are used up. Those in acc stay, for position.
func (s *source) compact() {
	used := max(0, s.pos-8)
	s.trace(max(used, s.traced))
	s.end = copy(s.buf, s.buf[used:s.end])
	s.pos, s.traced = s.pos-used, s.traced-used
	for i := range s.paddings {
		s.paddings[i].index -= used
	}
}

// where returns the offset after the marker. It is valid when the data has ended.
func (s *source) where() int64 { return s.next - int64(len(s.raw)) }

// ready buffers enough data for an MCU, or the rest of the data. It returns only errors of reading
// the file.
func (s *source) ready() error {
	if s.end-s.pos >= sourceAhead || s.ended {
		return nil
	}
	return s.fill()
}

func (s *source) fill() error {
	s.compact()
	for !s.ended && s.end < s.portion {
		if len(s.raw) == 0 {
			if err := s.read(0); err != nil {
				return err
			}
			if len(s.raw) == 0 {
				s.finish(0)
				return nil
			}
		}
		if n := min(len(s.raw), sourceSize-s.end); (arm || wideVectors) && n > 64 {
			if written, read := unstuff(&s.buf[s.end], &s.raw[0], n); read > 0 {
				s.end, s.raw = s.end+written, s.raw[read:]
				continue
			}
		}
		plain := bytes.IndexByte(s.raw, 0xff)
		if plain < 0 {
			plain = len(s.raw)
		}
		if plain > 0 {
			n := copy(s.buf[s.end:sourceSize+sourceAhead], s.raw[:plain])
			s.end, s.raw = s.end+n, s.raw[n:]
			continue
		}
		if len(s.raw) == 1 {
			if err := s.read(1); err != nil {
				return err
			}
			if len(s.raw) == 1 {
				s.raw = nil
				s.finish(0)
				return nil
			}
		}
		switch m := s.raw[1]; m {
		case 0:
			s.buf[s.end] = 0xff
			s.end++
			s.raw = s.raw[2:]
		case 0xff:
			if n := len(s.paddings); n == 0 || s.paddings[n-1].index != s.end {
				s.paddings = append(s.paddings, padding{index: s.end})
			}
			s.paddings[len(s.paddings)-1].bytes++
			s.raw = s.raw[1:]
		default:
			s.raw = s.raw[2:]
			s.finish(m)
		}
	}
	return nil
}

// read reads more of the file, and keeps the last bytes of raw.
func (s *source) read(keep int) error {
	copy(s.rawBuffer, s.raw[len(s.raw)-keep:])
	stuffed := s.portion + s.portion/32
	n := min(int64(min(stuffed, len(s.rawBuffer)-keep)), s.size-s.next)
	if n <= 0 {
		s.raw = s.rawBuffer[:keep]
		return nil
	}
	got, err := s.src.ReadAt(s.rawBuffer[keep:keep+int(n)], s.next)
	if got < int(n) && err != nil && err != io.EOF {
		return err
	}
	s.raw, s.next = s.rawBuffer[:keep+got], s.next+int64(got)
	if got < int(n) {
		s.size = s.next // the file was truncated
	}
	return nil
}

func (s *source) finish(marker byte) {
	s.ended, s.marker = true, marker
	clear(s.buf[s.end:min(s.end+sourceAhead, len(s.buf))])
}

// exhaust makes the data end here, before the marker that was found last.
func (s *source) exhaust() {
	s.pos, s.end, s.acc, s.n = 0, 0, 0, 0
	s.finish(s.marker)
}

// hasRest reports whether more comes before the marker than the bits that complete the last byte.
func (s *source) hasRest() bool { return !s.ended || 8*(s.end-s.pos)+int(s.n) >= 8 }

// fillsByte reports whether the bits that complete the current byte are those of filler.
func (s *source) fillsByte(filler byte) bool { return (byte(s.acc>>56)^filler)>>(8-s.n%8) == 0 }

// skip skips the rest of the data before the marker.
func (s *source) skip() error {
	for !s.ended {
		s.pos = s.end
		if err := s.fill(); err != nil {
			return err
		}
	}
	return nil
}

// discard is skip and exhaust, but does not copy the data.
func (s *source) discard() error {
	for !s.ended && s.next < s.size {
		if s.raw = nearMarker(s.raw); len(s.raw) > 8 {
			break
		}
		if err := s.read(len(s.raw)); err != nil {
			return err
		}
	}
	err := s.skip()
	s.exhaust()
	return err
}

// nearMarker drops eight bytes at a time, as long as a zero follows each 0xff among them.
func nearMarker(raw []byte) []byte {
	const ones, low, high = 0x0101010101010101, 0x7f7f7f7f7f7f7f7f, 0x8080808080808080
	if vectors && !arm && len(raw) > 32 {
		raw = raw[unmarkedAVX2(&raw[0], len(raw)):]
	}
	for ; len(raw) > 8; raw = raw[8:] {
		these, next := binary.LittleEndian.Uint64(raw), binary.LittleEndian.Uint64(raw[1:])
		isFull, isFollowed := (these&low+ones)&these, (next&low+low)|next
		if isFull&isFollowed&high != 0 {
			break
		}
	}
	return raw
}

// overrun reports whether bits after the end of the data have been used.
func (s *source) overrun() bool { return s.ended && 8*s.pos-int(s.n) > 8*s.end }

// refill makes sure that acc has at least 56 bits.
func (s *source) refill() {
	if s.pos+8 > len(s.buf) {
		s.n = 63 // all zeros; overrun has long been true
		return
	}
	s.acc |= binary.BigEndian.Uint64(s.buf[s.pos:]) >> (s.n & 63)
	s.pos += int(63-s.n) >> 3
	s.n |= 56
}

// bits returns the next n ≤ 16 bits.
func (s *source) bits(n uint) uint32 {
	if s.n < n {
		s.refill()
	}
	v := uint32(s.acc >> 1 >> (63 - n&63))
	s.acc <<= n & 63
	s.n -= n
	return v
}

// symbol reads a code and returns its symbol. ok is false if the code is invalid.
func (s *source) symbol(h *huffman) (symbol uint8, ok bool) {
	if s.n <= 16 {
		s.refill()
	}
	if e := h.fast[s.acc>>(64-fastBits)]; e&0x1f != 0 && e&later != 0 {
		s.acc <<= e & 0x1f
		s.n -= uint(e & 0x1f)
		return uint8(e >> 8), true
	}
	symbol, length := h.long(s.acc)
	if length == 0 {
		return 0, false
	}
	s.acc <<= length & 63
	s.n -= length
	return symbol, true
}

// long finds the code at the top of acc bit by bit. The length is 0 if the code is invalid.
func (h *huffman) long(acc uint64) (symbol uint8, length uint) {
	code := uint32(acc >> 48)
	length = 1
	for code >= h.limit[length] {
		length++
	}
	if length > 16 {
		return 0, h.invalid()
	}
	return h.symbols[uint8(h.delta[length]+int32(code>>(16-length)))], length
}

// invalid returns the length of an invalid code: 0 if the data must be refused, or else 17. libjpeg
// takes such a code for symbol 0.
func (h *huffman) invalid() uint {
	if !h.lenient {
		return 0
	}
	h.wrong = true
	return 17
}

// block decodes a block of a sequential scan. All its coefficients must be zero before. The DC
// coefficient is stored as the difference to that of the previous block. only reports whether the
// block has only a DC coefficient.
//
// It is one long function because decoding spends most of its time here, and the bits stay in
// registers from one code to the next.
func (s *source) block(b *[64]int16, dc, ac *huffman, prior *int32) (only, ok bool) {
	acc, n, pos := s.acc, s.n, s.pos
	buf := s.buf
	if n < 32 && pos+8 <= len(buf) {
		acc |= binary.BigEndian.Uint64(buf[pos:]) >> (n & 63)
		pos += int(63-n) >> 3
		n |= 56
	}
	e := dc.fast[acc>>(64-fastBits)]
	size, length := uint8(e>>8), uint(e&0x1f)
	if length == 0 {
		if size, length = dc.long(acc); length == 0 {
			return false, false
		}
	}
	acc <<= length & 63
	*prior += difference(acc, uint(size))
	acc <<= size & 63
	n -= length + uint(size)
	b[0] = int16(*prior)
	k := uint(1)
	pairs := ac.pairs
	for k < 64 {
		if pos+8 <= len(buf) { // without testing n, because such a branch cannot be predicted
			acc |= binary.BigEndian.Uint64(buf[pos:]) >> (n & 63)
			pos += int(63-n) >> 3
			n |= 56
		}
		e := pairs[acc>>(64-pairBits)]
		at := k + uint(e>>(pairShift+8)&0xff)
		if at < 63 { // the block does not end before the second coefficient
			b[zigzag[uint8(at)]&63] = int16(e >> 32)
			b[zigzag[uint8(k+uint(e>>(pairShift+16)&0xff))]&63] = int16(e>>48 + acc>>(-e&63))
			acc <<= e & 63
			n -= uint(e & 63)
			k += uint(e >> pairShift & 0xff)
			// acc still has enough bits for the next pair.
			e = pairs[acc>>(64-pairBits)]
			if at = k + uint(e>>(pairShift+8)&0xff); at < 63 {
				b[zigzag[uint8(at)]&63] = int16(e >> 32)
				b[zigzag[uint8(k+uint(e>>(pairShift+16)&0xff))]&63] = int16(e>>48 + acc>>(-e&63))
				acc <<= e & 63
				n -= uint(e & 63)
				k += uint(e >> pairShift & 0xff)
			}
			continue
		}
		single := ac.fast[acc>>(64-fastBits)]
		length := uint(single & 0x1f)
		if single&later == 0 {
			acc <<= length & 63
			n -= length
			run := uint(single >> 8 & 0xff)
			if run == endOfBlock {
				k += endOfBlock
				break
			}
			k += run
			b[zigzag[uint8(k)]&63] = int16(single >> 16)
			k++
			continue
		}
		symbol := uint8(single >> 8)
		if length == 0 {
			if symbol, length = ac.long(acc); length == 0 {
				return false, false
			}
		}
		acc <<= length & 63
		n -= length
		size := uint(symbol & 15)
		if size == 0 {
			if symbol != 0xf0 {
				k += endOfBlock
				break
			}
			k += 16
			continue
		}
		k += uint(symbol >> 4)
		b[zigzag[uint8(k)]&63] = int16(difference(acc, size))
		k++
		acc <<= size & 63
		n -= size
	}
	s.acc, s.n, s.pos = acc, n, pos
	return k == 1+endOfBlock, true
}
