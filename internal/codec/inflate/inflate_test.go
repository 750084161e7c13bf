package inflate

import (
	"bytes"
	stdzlib "compress/zlib"
	"errors"
	"io"
	"math/bits"
	"math/rand/v2"
	"testing"
	"testing/iotest"

	"github.com/klauspost/compress/zlib"
	"pgregory.net/rapid"

	"halorun/kernels/simd/simdtest"
)

// text draws data whose compressed form has literals and matches of all kinds: near and far, long
// and short.
func text(t *rapid.T) []byte {
	var b []byte
	for range rapid.IntRange(0, 60).Draw(t, "parts") {
		switch rapid.IntRange(0, 4).Draw(t, "kind") {
		case 0:
			b = append(b, rapid.SliceOfN(rapid.Byte(), 0, 300).Draw(t, "noise")...)
		case 1:
			b = append(b, bytes.Repeat([]byte{byte(len(b))}, rapid.IntRange(1, 2000).Draw(t, "run"))...)
		case 2:
			b = append(b, bytes.Repeat([]byte("abcdefghi")[:rapid.IntRange(1, 9).Draw(t, "period")], rapid.IntRange(1, 200).Draw(t, "times"))...)
		default:
			if len(b) > 0 {
				from := rapid.IntRange(0, len(b)-1).Draw(t, "from")
				b = append(b, b[from:min(len(b), from+rapid.IntRange(1, 5000).Draw(t, "n"))]...)
			}
		}
	}
	return b
}

// Data compressed by two libraries at any level is decoded correctly, completely and in part.
func TestInflate(t *testing.T) {
	var d Decoder
	rapid.Check(t, func(t *rapid.T) {
		want := text(t)
		var packed bytes.Buffer
		level := rapid.IntRange(-2, 9).Draw(t, "level")
		if rapid.Bool().Draw(t, "standard") {
			w, _ := stdzlib.NewWriterLevel(&packed, level)
			w.Write(want)
			w.Close()
		} else {
			w, _ := zlib.NewWriterLevel(&packed, level)
			half := len(want) / 2
			w.Write(want[:half])
			w.Flush()
			w.Write(want[half:])
			w.Close()
		}
		for _, n := range []int{len(want), rapid.IntRange(0, len(want)).Draw(t, "n")} {
			got := make([]byte, n)
			if err := d.Decode(got, packed.Bytes()); err != nil || !bytes.Equal(got, want[:n]) {
				t.Fatalf("%d of %d bytes: %v", n, len(want), err)
			}
		}
		if err := d.Decode(make([]byte, len(want)+1), packed.Bytes()); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Fatalf("more bytes than the data has: %v", err)
		}
		cut := rapid.IntRange(0, packed.Len()-5).Draw(t, "cut")
		got := make([]byte, len(want))
		if err := d.Decode(got, packed.Bytes()[:cut]); err == nil && !bytes.Equal(got, want) {
			t.Fatalf("the first %d of %d compressed bytes are accepted", cut, packed.Len())
		}
		sum := packed.Bytes()
		if len(want) > 0 {
			sum[len(sum)-1]++
			if err := d.Decode(got, sum); err == nil {
				t.Fatal("a wrong checksum was accepted")
			}
			if _, err := io.ReadFull(NewReader(&packed), got); err != ErrChecksum {
				t.Fatalf("a stream with a wrong checksum: %v", err)
			}
		}
	})
}

// sample returns at least n bytes, compressed. Some literals and distances are rare enough for the
// longest codes.
func sample(rng *rand.Rand, n, level int) []byte {
	b := []byte{0}
	for len(b) < n {
		rare := bits.TrailingZeros16(uint16(rng.Uint32()))
		b = append(b, byte(rare<<4|rng.IntN(16)))
		if rng.IntN(4) == 0 {
			distance := 1 + rng.IntN(min(len(b), 4<<rare))
			for range rng.IntN(1 << rng.IntN(10)) {
				b = append(b, b[len(b)-distance])
			}
		}
	}
	var packed bytes.Buffer
	w, _ := stdzlib.NewWriterLevel(&packed, level)
	w.Write(b)
	w.Close()
	return packed.Bytes()
}

// comparer returns a function that checks both decoders against the standard library, for any data.
// The buffers of the Decoder lie next to inaccessible memory.
func comparer(t testing.TB) func(t *testing.T, packed []byte) {
	const room = 1 << 20
	in, out := simdtest.Fenced(t, room, true), simdtest.Fenced(t, room, true)
	var d Decoder
	var r Reader
	return func(t *testing.T, packed []byte) {
		var want []byte
		z, wantErr := stdzlib.NewReader(bytes.NewReader(packed))
		if wantErr == nil {
			want, wantErr = io.ReadAll(io.LimitReader(z, room/2))
		}
		src := io.Reader(bytes.NewReader(packed))
		if len(packed)%4 == 0 {
			src = iotest.OneByteReader(src)
		}
		r.Reset(src)
		got, err := io.ReadAll(io.LimitReader(&r, room/2))
		if max(len(packed), len(want), len(got)) >= room/2 || err == ErrDictionary {
			return
		}
		// Before damage, the decoders may stop at different bytes.
		n := min(len(got), len(want))
		if !bytes.Equal(got[:n], want[:n]) || wantErr == nil && err != nil || err == nil && wantErr == stdzlib.ErrChecksum || n < len(want)-1 {
			t.Fatalf("%d bytes, %v; the library has %d, %v", len(got), err, len(want), wantErr)
		}
		last := in[room-len(packed):]
		copy(last, packed)
		for _, dst := range [][]byte{out[:len(got)], out[room-len(got):], out[room-len(got)/2:]} {
			if err := d.Decode(dst, last); len(dst) > 0 && err != nil || !bytes.HasPrefix(got, dst) {
				t.Fatalf("%d of %d bytes differ: %v", len(dst), len(got), err)
			}
		}
		if d.Decode(out[:len(got)+300], last) == nil {
			t.Fatalf("more than %d bytes were decoded", len(got))
		}
	}
}

func TestLongAndDamaged(t *testing.T) {
	rng, compare := rand.New(rand.NewPCG(1, 2)), comparer(t)
	damages := 300
	if testing.Short() {
		damages = 30
	}
	for _, level := range []int{-2, 0, 1, 6} {
		compare(t, sample(rng, 3*outBytes, level))
		packed := sample(rng, 4000, level)
		for range damages {
			b := bytes.Clone(packed)
			b[rng.IntN(len(b))] ^= 1 << rng.IntN(8)
			compare(t, b)
			compare(t, b[:rng.IntN(len(b))])
		}
		src := io.MultiReader(bytes.NewReader(packed[:100]), iotest.ErrReader(io.ErrClosedPipe))
		if _, err := io.ReadAll(NewReader(src)); err != io.ErrClosedPipe {
			t.Errorf("the error of the source became %v", err)
		}
	}
}

func FuzzInflate(f *testing.F) {
	for _, level := range []int{-2, 0, 1, 6, 9} {
		f.Add(sample(rand.New(rand.NewPCG(3, 4)), 2000, level))
	}
	f.Add([]byte{0x78, 1, 0x63, 0x00, 0x03, 0x80, 0x00})
	f.Fuzz(comparer(f))
}
