package jpeg

import (
	"bytes"
	"slices"
	"testing"
)

// A marker is found at any offset in a word, also between two reads, and after stuffed or padding bytes.
func TestDiscardFindsTheMarker(t *testing.T) {
	for _, around := range []int{40, sourceSize} {
		for plain := around - 40; plain < around+40; plain++ {
			for _, end := range []string{"\xff\xd3", "\xff\x00\xff\xd3", "\xff\xff\xd3"} {
				file := slices.Concat(bytes.Repeat([]byte{0xfe}, plain), []byte(end), make([]byte, 2*sourceSize))
				s := newSource(bytes.NewReader(file), int64(len(file)))
				if err := s.discard(); err != nil || s.marker != 0xd3 || s.where() != int64(plain+len(end)) {
					t.Fatalf("%q after %d bytes: marker %x before %d: %v", end, plain, s.marker, s.where(), err)
				}
			}
		}
	}
}
