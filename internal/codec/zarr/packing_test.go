package zarr

import (
	"bytes"
	"io"
	"testing"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"
)

// The tests of package raster read whole Zarrs, but none with chunks so large that they are streamed.

// A whole chunk and a streamed part have the same bytes. Both refuse data of another length or with a wrong checksum.
func TestUnpack(t *testing.T) {
	data := bytes.Repeat([]byte("0123456789abcdefghi"), 100)
	for name, open := range map[string]func(io.Writer) io.WriteCloser{
		"gzip": func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) },
		"zlib": func(w io.Writer) io.WriteCloser { return zlib.NewWriter(w) },
		"zstd": func(w io.Writer) io.WriteCloser {
			z, _ := zstd.NewWriter(w, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<10)) // so it states no size
			return z
		},
	} {
		var packed bytes.Buffer
		w := open(&packed)
		if _, err := w.Write(data); err != nil || w.Close() != nil {
			t.Fatal(err)
		}
		wrong := bytes.Clone(packed.Bytes())
		wrong[len(wrong)-1]++
		for _, margin := range []int{0, 300} {
			unpack := func(stored []byte, total int) ([]byte, error) {
				src := io.NewSectionReader(bytes.NewReader(stored), 0, int64(len(stored)))
				return new(unpacker).unpack(packing{name: name, compressor: compressors[name]}, nil, margin, total-margin, total, src)
			}
			if got, err := unpack(packed.Bytes(), len(data)); err != nil || !bytes.Equal(got, data[margin:len(data)-margin]) {
				t.Errorf("%s, margin %d: wrong bytes, %v", name, margin, err)
			}
			for total, stored := range map[int][]byte{len(data) - 1: packed.Bytes(), len(data): wrong, len(data) + 1: packed.Bytes()} {
				if _, err := unpack(stored, total); err == nil {
					t.Errorf("%s, margin %d: wrong data for %d bytes was accepted", name, margin, total)
				}
			}
		}
	}
}
