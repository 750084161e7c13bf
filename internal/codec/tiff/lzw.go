package tiff

import (
	"encoding/binary"
	"math/bits"
)

// LZW (TIFF 6.0, section 13) has codes of 9 to 12 bits, the highest bit first. Codes become wider
// one code earlier than necessary.
const (
	lzwClear = 256
	lzwEnd   = 257
	lzwFirst = 258
	lzwCodes = 1 << 12
)

// lzwTable is a hash table for packLZW. It finds a string by its last byte and the code of the
// bytes before. An entry of 0 is empty; no code is 0.
type lzwTable [1 << 14]uint32

// packLZW appends the LZW data of src.
func packLZW(dst, src []byte, table *lzwTable) []byte {
	clear(table[:])
	var acc uint64
	have := uint(0)
	width, next := uint(9), lzwFirst
	put := func(code int) {
		acc = acc<<width | uint64(code)
		for have += width; have >= 32; have -= 32 {
			dst = binary.BigEndian.AppendUint32(dst, uint32(acc>>(have-32)))
		}
	}
	put(lzwClear)
	if len(src) > 0 {
		code := int(src[0])
		for _, v := range src[1:] {
			key := uint32(code)<<8 | uint32(v)
			slot := key * 0x9e3779b1 >> (32 - 14)
			for table[slot] != 0 && table[slot]>>12 != key {
				slot = (slot + 1) & (1<<14 - 1)
			}
			if e := table[slot]; e != 0 {
				code = int(e & (lzwCodes - 1))
				continue
			}
			put(code)
			table[slot] = key<<12 | uint32(next)
			code = int(v)
			next++
			if next == lzwCodes-2 {
				put(lzwClear)
				clear(table[:])
				width, next = 9, lzwFirst
			} else if next == 1<<width {
				width++
			}
		}
		put(code)
		next++
		if next == 1<<width && width < 12 {
			width++
		}
	}
	put(lzwEnd)
	for have > 0 {
		n := min(have, 8)
		dst = append(dst, byte(acc>>(have-n)<<(8-n)))
		have -= n
	}
	return dst
}

// reverseBits reverses the bits of each byte.
func reverseBits(b []byte) {
	for i, v := range b {
		b[i] = bits.Reverse8(v)
	}
}
