package tiff

import (
	"bytes"
	oldlzw "compress/lzw"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/iotest"

	"golang.org/x/image/tiff/lzw"
)

// lzwSamples returns data with strings of all lengths.
func lzwSamples(n int) (samples [][]byte) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, values := range []int{1, 2, 5, 256} {
		b := make([]byte, n)
		for i := range b {
			b[i] = byte(255 - rng.IntN(values))
		}
		samples = append(samples, b)
	}
	return samples
}

// Both kinds of LZW give the same bytes, however input and output are divided.
func TestLZWInPieces(t *testing.T) {
	r := newLZWReader()
	for _, want := range lzwSamples(100_000) {
		var old bytes.Buffer
		w := oldlzw.NewWriter(&old, oldlzw.LSB, 8)
		w.Write(want)
		w.Close()
		for _, packed := range [][]byte{packLZW(nil, want, new(lzwTable)), old.Bytes()} {
			for _, piece := range []int{1, 13, 1000, len(want)} {
				r.begin(make([]byte, 0, piece+3), iotest.DataErrReader(bytes.NewReader(packed)))
				got := make([]byte, len(want))
				if err := readEachRow(r, got, piece); err != nil || !bytes.Equal(got, want) {
					t.Fatalf("pieces of %d bytes differ: %v", piece, err)
				}
				if n, err := r.Read(got); n != 0 || err != io.ErrUnexpectedEOF {
					t.Fatalf("%d bytes after the end: %v", n, err)
				}
			}
		}
	}
}

// The other tests of this package run only with the best routines of the processor.
func TestWithoutVectors(t *testing.T) {
	defer func(before bool) { vectors = before }(vectors)
	vectors = false
	TestLZWInPieces(t)
	TestHorizontalPredictor(t)
}

// Any data gives the bytes that golang.org/x/image finds, and then an error.
func FuzzLZW(f *testing.F) {
	for _, b := range lzwSamples(1000) {
		f.Add(packLZW(nil, b, new(lzwTable)))
	}
	f.Add(slices.Concat(make([]byte, 7000), bytes.Repeat([]byte{0x55}, 900))) // overfills the table
	r := newLZWReader()
	f.Fuzz(func(t *testing.T, packed []byte) {
		const most = 1 << 18
		want, _ := io.ReadAll(io.LimitReader(lzw.NewReader(bytes.NewReader(packed), lzw.MSB, 8), most))
		got := make([]byte, len(want)+100)
		n, err := r.begin(packed, nil).Read(got)
		if r.old || len(want) == most {
			return
		}
		if err == nil || !bytes.Equal(got[:n], want) {
			t.Fatalf("%d bytes, %v; the library has %d", n, err, len(want))
		}
	})
}
