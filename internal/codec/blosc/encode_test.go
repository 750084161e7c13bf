package blosc

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"halorun/internal/codec/zstdblock"
	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
	"halorun/kernels/simd/simdtest"
)

func TestUnzip(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for n := 1; n < 100; n++ {
		src, dst := simdtest.Fill(rng, simdtest.Fenced(t, 2*n, n%2 == 0)), simdtest.Fenced(t, 2*n, n%2 == 0)
		unzip(dst, src)
		for i, v := range src {
			if v != dst[i%2*n+i/2] {
				t.Fatalf("%d pairs: byte %d is wrong", n, i)
			}
		}
	}
}

// encoded returns a frame, after checking that it decodes to src and keeps Blosc's limit of size.
func encoded(t *testing.T, e *Encoder, z *zstdblock.Encoder, src []byte, size, width int) []byte {
	t.Helper()
	f, err := e.Append([]byte("abc"), src, size, width, z, func(dst, src []byte) ([]byte, error) { return z.Append(dst, src, size) })
	if err != nil {
		t.Fatal(err)
	}
	f, kept := bytes.CutPrefix(f, []byte("abc"))
	got := make([]byte, len(src))
	err = new(Decoder).Decode(got, 0, len(src), section(f))
	if err != nil || !kept || !bytes.Equal(got, src) || len(f) > headerBytes+len(src) {
		t.Fatalf("%d bytes, size %d, width %d: a wrong frame of %d bytes: %v", len(src), size, width, len(f), err)
	}
	return f
}

// A frame keeps the samples, and does not depend on earlier frames.
func TestEncode(t *testing.T) {
	rounds, rng := testsample.Rounds(t, 200)
	e, z := new(Encoder), zstdblock.NewEncoder(3)
	for i := range rounds {
		size, width, rarity := 1<<rng.IntN(4), 1+rng.IntN(70), 1<<rng.IntN(8)
		src := make([]byte, size*(1+rng.IntN(1<<rng.IntN(13))+i%5/4*zstdblock.MaxPlane))
		for at := range src {
			if at < size*width || rng.IntN(rarity) == 0 {
				src[at] = byte(rng.Int())
			} else {
				src[at] = src[at-size*width]
			}
		}
		if !bytes.Equal(encoded(t, e, z, src, size, width), encoded(t, new(Encoder), zstdblock.NewEncoder(3), src, size, width)) {
			t.Fatalf("case %d: a used encoder gives other bytes", i)
		}
	}
}

// One of these last blocks is as long as its frame of zstd.
func TestBlockThatKeepsItsSize(t *testing.T) {
	for n := range 40 {
		encoded(t, new(Encoder), zstdblock.NewEncoder(3), bytes.Repeat([]byte{1, 2}, zstdblock.MaxPlane+n), 2, 64)
		encoded(t, new(Encoder), zstdblock.NewEncoder(3), make([]byte, 1<<20+n), 1, 64)
	}
}

func TestShufflesWhereItPays(t *testing.T) {
	rng, z := rand.New(rand.NewPCG(7, 8)), zstdblock.NewEncoder(3)
	for name, c := range map[string]struct {
		typ     dtype.Type
		sample  func(i int) float64
		percent int // of zstd's size, at most
	}{
		"noise":           {dtype.Uint16, func(int) float64 { return 900 + 30*rng.NormFloat64() }, 90},
		"floating point":  {dtype.Float32, func(int) float64 { return 900 + 30*rng.NormFloat64() }, 90},
		"scaled integers": {dtype.Float32, func(int) float64 { return float64(rng.IntN(200)) / 1e4 }, 101},
		"ramp":            {dtype.Uint16, func(i int) float64 { return float64(i%256 + i/256) }, 105},
	} {
		size := c.typ.Bytes()
		src := make([]byte, size<<16)
		for i := range 1 << 16 {
			c.typ.Set(src, i, c.sample(i))
		}
		plain, _ := z.Append(nil, src, size)
		if n := len(encoded(t, new(Encoder), z, src, size, 256)); 100*n > c.percent*len(plain) {
			t.Errorf("%s: %d bytes, but %d with zstd alone", name, n, len(plain))
		}
	}
}
