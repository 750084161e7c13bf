package zstdblock

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"testing"
)

// balls returns planes of labels.
func balls(rng *rand.Rand, width, height, depth, count int) []byte {
	b := make([]byte, labelBytes*width*height*depth)
	for range count {
		x0, y0, z0, r, label := rng.IntN(width), rng.IntN(height), rng.IntN(depth), 1+rng.IntN(7), rng.Uint32()
		for z := max(0, z0-r); z < min(depth, z0+r); z++ {
			for y := max(0, y0-r); y < min(height, y0+r); y++ {
				for x := max(0, x0-r); x < min(width, x0+r); x++ {
					if (x-x0)*(x-x0)+(y-y0)*(y-y0)+(z-z0)*(z-z0) < r*r {
						binary.LittleEndian.PutUint32(b[labelBytes*((z*height+y)*width+x):], label)
					}
				}
			}
		}
	}
	return b
}

// Labels and other samples come back, for planes of any size, and a frame does not depend on earlier ones.
func TestFramesOfLabelsDecode(t *testing.T) {
	d, used := newDecoder(t), NewEncoder(3)
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 0))
		width, height, depth := 1+rng.IntN(1<<rng.IntN(8)), 1+rng.IntN(1<<rng.IntN(8)), 1+rng.IntN(20)
		if seed == 0 { // the plane before lies outside the window
			width, height, depth = 520, 520, 2
		}
		src := balls(rng, width, height, depth, rng.IntN(40))
		if seed%4 == 1 {
			copy(src[len(src)/2:], mixture(rng, len(src)/2))
		}
		frame, err := used.AppendLabels([]byte("before"), src, width, height)
		fresh, _ := NewEncoder(3).AppendLabels([]byte("before"), src, width, height)
		if err != nil || !bytes.Equal(frame, fresh) {
			t.Fatalf("seed %d: the frame depends on earlier ones, or failed: %v", seed, err)
		}
		got, err := d.DecodeAll(frame[len("before"):], nil)
		if err != nil || !bytes.Equal(got, src) {
			t.Fatalf("seed %d: %d bytes do not come back: %v", seed, len(src), err)
		}
	}
}

func TestLabelsShrinkAsWithTheGeneralSearch(t *testing.T) {
	src, e := balls(rand.New(rand.NewPCG(1, 2)), 64, 64, 64, 60), NewEncoder(3)
	own, _ := e.AppendLabels(nil, src, 64, 64)
	general, _ := e.Append(nil, src, labelBytes)
	if bytes.Equal(own, general) || len(own) > len(general)*5/4 {
		t.Errorf("%d bytes, and %d with the general search", len(own), len(general))
	}
}
