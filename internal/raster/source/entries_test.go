package source

import (
	"bytes"
	"io"
	"testing"

	"halorun/internal/spill"
)

// shortOnce gives only half of the bytes of its first read.
type shortOnce struct {
	content []byte
	reads   int
}

func (f *shortOnce) ReadAt(b []byte, at int64) (int, error) {
	if f.reads++; f.reads == 1 {
		return copy(b[:len(b)/2], f.content[at:]), io.ErrUnexpectedEOF
	}
	return copy(b, f.content[at:]), nil
}

func TestOnlyWholeBlocksOfAJPEGAreKept(t *testing.T) {
	file := &shortOnce{content: bytes.Repeat([]byte{1, 2, 3}, 100)}
	e := &Entries{content: io.NewSectionReader(file, 0, 300), index: &Index{Space: spill.Allocator{Limit: 1 << 20}, Searching: true}}

	for range 4 {
		got := make([]byte, 300)
		if _, err := e.ReadAt(got, 0); err != nil || !bytes.Equal(got, file.content) {
			t.Fatalf("got %v and the error %v", got, err)
		}
	}
	if file.reads != 3 {
		t.Errorf("the file was read %d times, want twice for the failed block and once for the kept one", file.reads)
	}
}
