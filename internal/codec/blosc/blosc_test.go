package blosc

import (
	"bytes"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/klauspost/compress/s2"

	"halorun/kernels/simd/simdtest"
)

// The tests of package raster read frames that Blosc has written.

func TestUnshuffle(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, size := range []int{1, 2, 3, 4, 8} {
		for n := 1; n < 100; n++ {
			src, dst := simdtest.Fill(rng, simdtest.Fenced(t, n*size, n%2 == 0)), simdtest.Fenced(t, n*size, n%2 == 0)
			unshuffle(dst, src, size)
			for i, v := range dst {
				if v != src[i%size*n+i/size] {
					t.Fatalf("%d elements of %d bytes: byte %d is wrong", n, size, i)
				}
			}
		}
	}
}

// frameOf returns an unshuffled frame of Snappy whose blocks are stored last to first, as threads may leave them.
func frameOf(data []byte, block int) []byte {
	le, blocks := binary.LittleEndian, slices.Collect(slices.Chunk(data, block))
	f := le.AppendUint32(le.AppendUint32([]byte{2, 1, 2<<5 | unsplit, 1}, uint32(len(data))), uint32(block))
	f = append(f, make([]byte, 4+4*len(blocks))...)
	for i, b := range slices.Backward(blocks) {
		le.PutUint32(f[headerBytes+4*i:], uint32(len(f)))
		if packed := s2.EncodeSnappy(nil, b); len(packed) < len(b) {
			b = packed
		}
		f = append(le.AppendUint32(f, uint32(len(b))), b...)
	}
	le.PutUint32(f[12:], uint32(len(f)))
	return f
}

func section(b []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
}

// Any part of a frame has the bytes of the whole, and a truncated frame is an error.
func TestParts(t *testing.T) {
	rng, data := rand.New(rand.NewPCG(3, 4)), make([]byte, 3000)
	for i := range data {
		data[i] = byte(i / 7)
	}
	var d Decoder
	for range 200 {
		f, lo := frameOf(data, 1+rng.IntN(1000)), rng.IntN(len(data))
		got := make([]byte, 1+rng.IntN(len(data)-lo))
		if err := d.Decode(got, lo, len(data), section(f)); err != nil || !bytes.HasPrefix(data[lo:], got) {
			t.Fatalf("%d bytes from %d: %v", len(got), lo, err)
		}
		if d.Decode(got, lo, len(data), section(f[:rng.IntN(len(f))])) == nil {
			t.Fatal("a truncated frame was decoded")
		}
	}
}

func TestBloscLZ(t *testing.T) {
	// Three literal bytes, a match of 9+255·33 at distance 1, and a match of 3 at the far distance 8192+235.
	src := slices.Concat([]byte{0x20 | 2, 'a', 'b', 'c', 7 << 5}, bytes.Repeat([]byte{255}, 33), []byte{0, 0, 1<<5 | 31, 255, 0, 235})
	want := slices.Concat([]byte("abc"), bytes.Repeat([]byte("c"), 9+255*33), []byte("abc"))
	got := make([]byte, len(want))
	if err := bloscLZ(got, src); err != nil || !bytes.Equal(got, want) {
		t.Errorf("wrong bytes: %v", err)
	}
}

func FuzzDecode(f *testing.F) {
	for flags := range 5 * 8 {
		frame := frameOf(make([]byte, 1024), 512)
		frame[2], frame[3] = byte(flags/8<<5|flags%8), 2
		f.Add(frame, uint16(flags))
	}
	f.Fuzz(func(_ *testing.T, frame []byte, from uint16) {
		_ = new(Decoder).Decode(make([]byte, 1024-from%1024), int(from%1024), 1024, section(frame))
		_ = bloscLZ(make([]byte, from), frame)
	})
}
