package zstdblock

import (
	"bytes"
	"math/rand/v2"
	"os/exec"
	"testing"

	"github.com/klauspost/compress/zstd"
	"pgregory.net/rapid"

	"halorun/internal/testutil/testsample"
)

// mixture returns n bytes in stretches of noise, runs and copies, of all lengths and distances.
func mixture(rng *rand.Rand, n int) []byte {
	b := make([]byte, 0, n)
	longest, values, copies := rng.IntN(19), 1+rng.IntN(1<<rng.IntN(9)), rng.Float64()
	for len(b) < n {
		length := min(1+rng.IntN(1<<rng.IntN(longest+1)), n-len(b))
		if len(b) > 0 && rng.Float64() < copies {
			for back := 1 + rng.IntN(min(len(b), 1<<rng.IntN(22))); length > 0; length-- {
				b = append(b, b[len(b)-back])
			}
		}
		for range length {
			b = append(b, byte(rng.IntN(values)))
		}
	}
	return b
}

func newDecoder(t testing.TB) *zstd.Decoder {
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	return d
}

func TestFramesDecode(t *testing.T) {
	d, used := newDecoder(t), NewEncoder(3)
	var frames, samples []byte
	rapid.Check(t, func(t *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		src, size := mixture(rng, rng.IntN(3<<rng.IntN(20))), 1<<rng.IntN(3)
		frame, err := used.Append([]byte("before"), src, size)
		fresh, _ := NewEncoder(3).Append([]byte("before"), src, size)
		if err != nil || !bytes.Equal(frame, fresh) {
			t.Fatalf("the frame depends on earlier ones, or failed: %v", err)
		}
		for _, frame := range [][]byte{frame[len("before"):], used.appendFrame(nil, src, size)} {
			if frame == nil { // appendFrame has left flat samples to the library
				continue
			}
			var h zstd.Header
			if err := h.Decode(frame); err != nil || !h.HasFCS || h.FrameContentSize != uint64(len(src)) {
				t.Fatalf("header %+v for %d bytes: %v", h, len(src), err)
			}
			if got, err := d.DecodeAll(frame, nil); err != nil || !bytes.Equal(got, src) {
				t.Fatalf("%d bytes do not come back: %v", len(src), err)
			}
			frames, samples = append(frames, frame...), append(samples, src...)
		}
	})
	testsample.Need(t, "zstd")
	reference := exec.Command("zstd", "--decompress")
	reference.Stdin = bytes.NewReader(frames)
	if got, err := reference.Output(); err != nil || !bytes.Equal(got, samples) {
		t.Errorf("the program zstd reads other bytes: %v", err)
	}
}

// The library's faster levels store noise as it is, although its bytes have few values.
func TestNoiseShrinksToItsEntropy(t *testing.T) {
	rng, src := rand.New(rand.NewPCG(1, 2)), make([]byte, 200_000)
	for i := range src {
		src[i] = byte(rng.IntN(32))
	}
	for _, level := range []int{0, 1, 3, 9} {
		if frame, err := NewEncoder(level).Append(nil, src, 1); err != nil || len(frame) > len(src)*5/8*101/100 {
			t.Errorf("level %d: %d bytes for %d samples of 5 bits: %v", level, len(frame), len(src), err)
		}
	}
}

func FuzzFrame(f *testing.F) {
	f.Add([]byte("abcdabcdabcdabcdabcdxabcdabcdabcd"), uint8(2))
	d, e := newDecoder(f), NewEncoder(3)
	f.Fuzz(func(t *testing.T, src []byte, size uint8) {
		if got, err := d.DecodeAll(e.appendFrame(nil, src, int(size%4)), nil); err != nil || !bytes.Equal(got, src) {
			t.Fatalf("%d bytes do not come back: %v", len(src), err)
		}
	})
}
