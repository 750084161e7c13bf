package webp

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"
)

// TestLargePartition checks that an image beyond the decoder's limit is told from a damaged one.
func TestLargePartition(t *testing.T) {
	b := make([]byte, 17<<20)
	copy(b, "RIFF....WEBPVP8 ....\x10\x20\x00\x9d\x01\x2a\x10\x00\x10\x00") // 16×16 pixels
	binary.LittleEndian.PutUint32(b[4:], uint32(len(b)-8))
	binary.LittleEndian.PutUint32(b[16:], uint32(len(b)-20))
	for _, size := range []int{len(b), 1000} {
		m, err := Parse(bytes.NewReader(b[:size]), int64(size), 0, false)
		if err == nil {
			_, err = m.Rows()
		}
		if err == nil || errors.Is(err, ErrLarge) != (size == len(b)) {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
}
