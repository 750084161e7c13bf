package jpeg

import (
	"math/rand/v2"
	"testing"
)

// plainPair returns an entry of pairs by decoding its index.
func plainPair(h *huffman, index int) uint64 {
	entry, acc := uint64(64)<<(pairShift+8), uint64(index)<<(64-pairBits)
	var done, step uint
	var at, values [2]uint64
	for c := 0; c < 2 && step < endOfBlock && done < pairBits; c++ {
		symbol, length := h.long(acc << done)
		size := uint(symbol & 15)
		if length == 0 || done+length+min(size, 1) > pairBits {
			break
		}
		if stepOf(symbol) != endOfBlock {
			at[1], values[1] = uint64(step)+uint64(symbol>>4), uint64(uint16(difference(acc<<(done+length), size)))
			at[c], values[c] = at[1], values[1]
		}
		done, step = done+length+size, step+stepOf(symbol)
		entry = uint64(done|step<<pairShift) | at[0]<<(pairShift+8) | at[1]<<(pairShift+16) | values[0]<<32 | (values[1]-acc>>(64-done))<<48
	}
	return entry
}

func TestPairsOfAnyCode(t *testing.T) {
	rng, h := rand.New(rand.NewPCG(1, 2)), new(huffman)
	for round := range 200 {
		s, room := huffmanSpec{defined: true}, 1
		for i := range s.counts {
			room *= 2
			s.counts[i] = uint8(rng.IntN(1 + min(room, 256-s.size(), 2+round/4)))
			room -= int(s.counts[i])
		}
		for i := range s.symbols {
			s.symbols[i] = uint8(rng.IntN(16)<<4 | rng.IntN(16)>>rng.IntN(4))
		}
		if err := h.build(&s, acTable, round%2 == 0); err != nil {
			t.Fatal(err)
		}
		for i, got := range h.pairs {
			if want := plainPair(h, i); got != want {
				t.Fatalf("code %d, entry %#b: %#x, not %#x", round, i, got, want)
			}
		}
	}
}
