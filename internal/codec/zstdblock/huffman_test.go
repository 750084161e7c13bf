package zstdblock

import (
	"bytes"
	"math"
	"testing"

	"github.com/klauspost/compress/huff0"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/simd/simdtest"
)

func TestHuffmanEqualsLibrary(t *testing.T) {
	var own huffman
	rounds, random := testsample.Rounds(t, 400)
	for range rounds {
		src := simdtest.Fenced(t, 64+random.IntN(blockBytes-63), random.IntN(2) == 0)
		middle, spread := 256*random.Float64(), math.Exp2(11*random.Float64()-4)
		for i := range src {
			src[i] = byte(int(middle + spread*random.NormFloat64()))
		}

		want, _, wantErr := huff0.Compress4X(src, nil)
		got, err := own.compress(src)
		if err != wantErr || !bytes.Equal(got, want) {
			t.Fatalf("%d bytes of %g ± %g: %d bytes, %v; want %d, %v", len(src), middle, spread, len(got), err, len(want), wantErr)
		}
	}
}

func TestFewLiteralsAfterManyEqualOnes(t *testing.T) {
	var own huffman
	if _, err := own.compress(make([]byte, manyLiterals)); err != huff0.ErrUseRLE {
		t.Fatalf("equal literals: %v, want %v", err, huff0.ErrUseRLE)
	}
	if _, err := own.compress(bytes.Repeat([]byte{0, 0, 1}, 100)); err != nil {
		t.Fatal(err)
	}
}
