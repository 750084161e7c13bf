package tiff

import (
	"bytes"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// Some programs give the last strip as many rows as the others.
func TestZstdLongerThanItsBlock(t *testing.T) {
	u, err := new(directory).unpacker(layout{compression: compressZstd}, 1, 1, 1, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range lzwSamples(3000) {
		var packed bytes.Buffer
		w, _ := zstd.NewWriter(&packed)
		w.Write(want)
		w.Flush() // so that the frame does not state its size, as with libtiff
		w.Close()
		got := make([]byte, 1000)
		if err := u.bytes(got, packed.Bytes(), len(got), nil); err != nil || !bytes.HasPrefix(want, got) {
			t.Errorf("the bytes differ: %v", err)
		}
		packed.Bytes()[packed.Len()-1]++
		if u.bytes(want, packed.Bytes(), len(want), nil) == nil {
			t.Error("a wrong checksum was accepted")
		}
	}
}
