package dtype

import (
	"encoding/binary"
	"slices"
)

// AppendSwapped16 appends samples of 16 bits in the other byte order.
func AppendSwapped16(dst, row []byte) []byte {
	dst = slices.Grow(dst, len(row))
	const low = 0x00ff00ff00ff00ff
	for ; len(row) >= 8; row = row[8:] {
		v := binary.LittleEndian.Uint64(row)
		dst = binary.LittleEndian.AppendUint64(dst, v&low<<8|v>>8&low)
	}
	for ; len(row) >= 2; row = row[2:] {
		dst = append(dst, row[1], row[0])
	}
	return dst
}
