package tiff

import (
	"bytes"
	oldlzw "compress/lzw"
	"io"
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/iotest"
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

// plainLZW decodes as TIFF 6.0 describes it, up to the end or the first damage. golang.org/x/image
// cannot serve as the model: it never defines code 4095.
func plainLZW(packed []byte) (out []byte) {
	table := make([]string, lzwFirst)
	for code := range lzwClear {
		table[code] = string([]byte{byte(code)})
	}
	for bit, last := 0, ""; ; {
		code := 0
		for range min(12, bits.Len(uint(len(table)+1))) {
			if bit == 8*len(packed) {
				return out
			}
			code, bit = code<<1|int(packed[bit/8]>>(7-bit%8)&1), bit+1
		}
		switch {
		case code == lzwClear:
			table = table[:lzwFirst]
		case code == lzwEnd || code > len(table) || code == len(table) && last == "":
			return out
		case code == len(table):
			table = append(table, last+last[:1])
		case last != "":
			table = append(table, last+table[code][:1])
		}
		last = table[code]
		out = append(out, last...)
	}
}

// Any data gives the bytes of plainLZW, and then an error.
func FuzzLZW(f *testing.F) {
	for _, b := range lzwSamples(1000) {
		f.Add(packLZW(nil, b, new(lzwTable)))
	}
	f.Add(slices.Concat(make([]byte, 7000), bytes.Repeat([]byte{0x55, 0xff, 0xff}, 300))) // overfills the table
	r := newLZWReader()
	f.Fuzz(func(t *testing.T, packed []byte) {
		want := plainLZW(packed)
		got := make([]byte, len(want)+100)
		n, err := r.begin(packed, nil).Read(got)
		if r.old {
			return
		}
		if err == nil || !bytes.Equal(got[:n], want) {
			t.Fatalf("%d bytes, %v; the model has %d", n, err, len(want))
		}
	})
}
