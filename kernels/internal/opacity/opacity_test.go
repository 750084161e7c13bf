package opacity

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/convolve"
	"halorun/kernels/internal/vec"
	"halorun/kernels/simd/simdtest"
)

// One pixel that is not opaque is found anywhere in a long row.
func TestIsOpaque(t *testing.T) {
	for i := range 8 {
		const n = 301
		kind, colours := dtype.Type(i%4), 1+i/4*2
		m := vec.ByType(kind, NewMixer[uint8], NewMixer[uint16], NewMixer[int16], NewMixer[float32])(&convolve.Average{}, colours, vec.Path)
		row := simdtest.Fenced(t, n*(colours+1)*kind.Bytes(), false)
		for x := range n {
			kind.Set(row, x*(colours+1)+colours, kind.White())
		}
		for at := range row {
			row[at] ^= 1
			isColour := at/kind.Bytes()%(colours+1) < colours
			if m.IsOpaque([][]byte{row}) != isColour {
				t.Fatalf("%d × %v with a change in byte %d: opaque is not %v", colours, kind, at, isColour)
			}
			row[at] ^= 1
		}
	}
}

func TestJoinParts(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 57))
	for range 300 {
		n := 60 + rng.IntN(40)
		draw := func(size int) Parts {
			step := size + rng.IntN(2)*rng.IntN(13)
			return Parts{simdtest.Fill(rng, simdtest.Fenced(t, max(1, (n-1)*step+size), false)), size, step}
		}
		a, b := draw(1+rng.IntN(12)), draw(rng.IntN(5))
		var want []byte
		for x := range n {
			want = append(append(want, a.Row[x*a.Step:][:a.Size]...), b.Row[x*b.Step:][:b.Size]...)
		}
		got := simdtest.Fenced(t, len(want), false)
		JoinParts(got, a, b)
		if !bytes.Equal(got, want) {
			t.Fatalf("%d pixels of %d in %d and %d in %d bytes: %v, want %v", n, a.Size, a.Step, b.Size, b.Step, got, want)
		}
	}
}
