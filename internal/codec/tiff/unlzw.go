package tiff

import (
	"encoding/binary"
	"errors"
	"io"
	"math"
)

var errLZW = errors.New("its LZW data has an invalid code")

// lzwBatch is the most codes that are taken from the data at once.
const lzwBatch = 256

// lzwReader decodes LZW data, from memory or from a stream. It first cuts a batch of equally wide
// codes from the data, and then expands them.
//
// The string of a code is stored as a chain of words, from its end to its start. Most strings of a
// photograph fit into one word, so they are written without a loop or a mispredicted branch. The
// entries after lzwCodes take the strings that a full table has no room for.
type lzwReader struct {
	lzwProgress
	tails    [lzwCodes + lzwBatch + 1]uint64 // the last 1 to 8 bytes, after a multiple of 8
	lengths  [lzwCodes + lzwBatch + 1]uint16
	prefixes [lzwCodes + lzwBatch + 1]uint16 // of longer strings: the code of all before the tail
	firsts   [lzwCodes + lzwBatch + 1]byte   // of longer strings: the first byte
	batch    [lzwBatch]uint16
	spill    [lzwCodes + 8]byte // for a string that the caller has no room for
}

// lzwProgress is the state of one strip or tile.
type lzwProgress struct {
	in     []byte
	more   io.Reader // continues in; may be nil
	bit    int       // in in, after the batch
	width  int       // of the codes; 0 before the first batch
	old    bool      // libtiff before version 3: the lowest bit first, and wider codes just in time
	next   int       // the newest string; its last byte is the first of the next code
	codes  []uint16  // the rest of batch
	unread []byte    // the rest of spill
}

func newLZWReader() *lzwReader {
	r := new(lzwReader)
	for code := range lzwClear {
		r.tails[code], r.lengths[code] = uint64(code), 1
	}
	r.lengths[lzwClear], r.lengths[lzwEnd] = math.MaxUint16, math.MaxUint16
	return r
}

// begin starts with the data in in. If more is not nil, it refills in up to its capacity.
func (r *lzwReader) begin(in []byte, more io.Reader) *lzwReader {
	r.lzwProgress = lzwProgress{in: in, more: more, next: lzwFirst - 1}
	return r
}

// Read fills dst, or returns an error.
func (r *lzwReader) Read(dst []byte) (at int, err error) {
	for at < len(dst) && err == nil {
		switch {
		case len(r.unread) > 0:
			n := copy(dst[at:], r.unread)
			at, r.unread = at+n, r.unread[n:]
		case len(r.codes) == 0:
			err = r.cut()
		case r.codes[0] == lzwClear:
			r.next, r.codes = lzwFirst-1, r.codes[1:]
			if r.width > 9 {
				r.bit, r.width, r.codes = r.bit-len(r.codes)*r.width, 9, nil
			}
		case r.codes[0] == lzwEnd:
			err = io.ErrUnexpectedEOF
		case int(r.codes[0]) > r.next:
			err = errLZW
		case at+int(r.lengths[r.codes[0]])+8 > len(dst):
			r.unread = r.spill[:r.expand(r.spill[:], r.codes[:1])]
		default:
			at += r.expand(dst[at:], r.codes)
		}
	}
	return at, err
}

// refill reads more data if in has no whole code left.
func (r *lzwReader) refill() error {
	for r.more != nil && 8*len(r.in)-r.bit < 12 {
		kept := copy(r.in, r.in[r.bit/8:])
		n, err := r.more.Read(r.in[kept:cap(r.in)])
		r.in, r.bit = r.in[:kept+n], r.bit%8
		if err == io.EOF {
			r.more = nil
		} else if err != nil {
			return err
		}
	}
	return nil
}

// cut takes the next batch from the data.
func (r *lzwReader) cut() error {
	if err := r.refill(); err != nil {
		return err
	}
	if r.width == 0 {
		r.width, r.old = 9, len(r.in) >= 2 && r.in[0] == 0 && r.in[1]&1 != 0
	}
	r.next = min(r.next, lzwCodes)
	n, used := lzwBatch, r.next+1
	if r.old {
		used--
	}
	if r.width < 12 && used == 1<<r.width {
		r.width++
	}
	if r.width < 12 {
		n = min(n, 1<<r.width-used)
	}
	if n = min(n, (8*len(r.in)-r.bit)/r.width); n == 0 {
		return io.ErrUnexpectedEOF
	}
	r.codes = r.batch[:n]
	cutCodes(r.codes, r.in, uint(r.bit), uint(r.width), r.old)
	r.bit += n * r.width
	return nil
}

// cutCodes fills codes with the numbers that begin at a bit of in. It may use all their capacity.
func cutCodes(codes []uint16, in []byte, bit, width uint, lowestFirst bool) {
	width &= 15
	i, mask := 0, uint16(1)<<width-1
	if spare := len(in) - int(bit/8) - 16; vectors && !lowestFirst && spare > 0 {
		groups := min(uint(len(codes)+7)/8, uint(cap(codes))/8, uint(spare)/width)
		cutCodesAVX2(&codes[0], &in[bit/8], bit%8, width, groups)
		i, bit = 8*int(groups), bit+8*groups*width
	}
	for ; !lowestFirst && i+4 <= len(codes) && bit/8+8 <= uint(len(in)); i, bit = i+4, bit+4*width {
		d := binary.BigEndian.Uint64(in[bit/8:bit/8+8]) >> ((64 - 4*width - bit%8) & 63)
		c := d >> width
		b := c >> width
		four := codes[i : i+4]
		four[0], four[1], four[2], four[3] = uint16(b>>width)&mask, uint16(b)&mask, uint16(c)&mask, uint16(d)&mask
	}
	for ; i < len(codes); i, bit = i+1, bit+width {
		var word [4]byte
		copy(word[:], in[bit/8:])
		if lowestFirst {
			codes[i] = uint16(binary.LittleEndian.Uint32(word[:])>>(bit%8)) & mask
		} else {
			codes[i] = uint16(binary.BigEndian.Uint32(word[:])>>(32-width-bit%8)) & mask
		}
	}
}

// expand writes the strings of codes, which are the first of r.codes, and returns the number of
// bytes. It stops before a code that has no string, or whose string leaves no word free in dst.
func (r *lzwReader) expand(dst []byte, codes []uint16) (at int) {
	i, next := 0, uint(r.next)
	for ; i < len(codes); i, next = i+1, next+1 {
		if r.lengths[codes[i]%lzwCodes] < 8 {
			taken, n := r.expandShort(dst[at:], codes[i:], next)
			if i, next, at = i+taken, next+uint(taken), at+n; i == len(codes) {
				break
			}
		}
		code := codes[i] % lzwCodes
		n := int(r.lengths[code])
		if uint(code) > next || n > lzwCodes || at+n+8 > len(dst) {
			break
		}
		first := r.firsts[code]
		short := byte(r.tails[code])
		if n <= 8 {
			first = short
		}
		r.tails[next] |= uint64(first) << ((r.lengths[next] - 1) % 8 * 8)
		for c, to := code, at+(n-1)&^7; to >= at; c, to = r.prefixes[c]%lzwCodes, to-8 {
			binary.LittleEndian.PutUint64(dst[to:to+8], r.tails[c])
		}
		at += n
		tail, prefix := r.tails[code], r.prefixes[code]
		if n%8 == 0 {
			tail, prefix = 0, code
		}
		r.tails[next+1], r.lengths[next+1], r.prefixes[next+1], r.firsts[next+1] = tail, uint16(n+1), prefix, first
	}
	r.codes, r.next = r.codes[i:], int(next)
	return at
}

// expandShort writes the strings of codes while they are complete and shorter than a word. It
// returns the numbers of codes and of bytes. As a function of its own, it keeps all its variables
// in registers.
func (r *lzwReader) expandShort(dst []byte, codes []uint16, next uint) (i, at int) {
	codes = codes[:min(len(codes), len(dst)/8)]
	if vectors && len(codes) > 0 {
		_ = r.tails[int(next)+len(codes)]
		return expandShortAVX2(&dst[0], &r.tails[0], &r.lengths[0], &codes[0], len(codes), next)
	}
	tail, length := r.tails[next], uint(r.lengths[next])-1
	for ; i < len(codes) && next < lzwCodes+lzwBatch; i++ {
		code := uint(codes[i]) % lzwCodes
		n := uint(r.lengths[code])
		if code >= next || n >= 8 {
			break
		}
		word := r.tails[code]
		r.tails[next] = tail | word&0xff<<(length*8&63)
		r.lengths[next+1] = uint16(n + 1)
		binary.LittleEndian.PutUint64(dst[at:at+8], word)
		tail, length, next, at = word, n, next+1, at+int(n)
	}
	r.tails[next] = tail
	return i, at
}
