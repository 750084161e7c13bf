package jpeg

import (
	"bytes"
	"errors"
	"testing"

	"pgregory.net/rapid"
)

// Blocks of all kinds survive encoding and decoding: with no coefficients or all, with the largest
// values, and with the longest runs of zeros. Skipping coefficients leads to the same next block.
func TestBlocks(t *testing.T) {
	for i, specs := range [][2]*huffmanSpec{{&standardDCLuma, &standardACLuma}, {&standardDCChroma, &standardACChroma}} {
		var dc, ac huffman
		if err := dc.build(specs[0], dcTable, false); err != nil {
			t.Fatal(err)
		}
		if err := ac.build(specs[1], acTable, false); err != nil {
			t.Fatal(err)
		}
		value := rapid.OneOf(rapid.IntRange(-1, 1), rapid.IntRange(-9, 9), rapid.IntRange(-1023, 1023), rapid.SampledFrom([]int{-1023, -512, 511, 1023}))
		rapid.Check(t, func(r *rapid.T) {
			blocks := make([][64]int16, rapid.IntRange(1, 200).Draw(r, "blocks"))
			density := rapid.SampledFrom([]int{0, 1, 2, 5, 20, 63}).Draw(r, "density")
			for i := range blocks {
				blocks[i][0] = int16(rapid.IntRange(-1024, 1023).Draw(r, "DC"))
				for range rapid.IntRange(0, density).Draw(r, "coefficients") {
					blocks[i][rapid.IntRange(1, 63).Draw(r, "at")] = int16(value.Draw(r, "AC"))
				}
			}
			var coefs []int16
			refs, masks := make([]blockRef, len(blocks)), make([]uint64, len(blocks))
			for j := range blocks {
				refs[j], coefs = blockRef(64*j+i), append(coefs, blocks[j][:]...)
				for at, v := range blocks[j] {
					if v != 0 {
						masks[j] |= 1 << at
					}
				}
			}
			dst := new(bitWriter).blocks(nil, refs, coefs, masks)
			if len(dst) > len(blocks)*worstBlock {
				r.Fatalf("%d blocks take %d bytes", len(blocks), len(dst))
			}
			s := newSource(bytes.NewReader(dst), int64(len(dst)))
			s.begin(0)
			skipping := entropy{source: newSource(bytes.NewReader(dst), int64(len(dst)))}
			skipping.begin(0)
			prior := int32(0)
			priorDC := prior
			for i := range blocks {
				if err := errors.Join(s.ready(), skipping.ready()); err != nil {
					r.Fatal(err)
				}
				var got, first [64]int16
				if !skipping.blockDC(&first, &dc, &ac, &priorDC) || first != [64]int16{blocks[i][0]} || skipping.overrun() {
					r.Fatalf("block %d has the DC coefficient %d, not %d", i, first[0], blocks[i][0])
				}
				only, ok := s.block(&got, &dc, &ac, &prior)
				if !ok || got != blocks[i] || s.overrun() {
					r.Fatalf("block %d is %d (%v), not %d", i, got, ok, blocks[i])
				}
				if only != (got == [64]int16{got[0]}) {
					r.Fatalf("block %d: %d has only a DC coefficient: %v", i, got, only)
				}
			}
		})
		if t.Failed() {
			t.Fatalf("table %d has invalid codes", i)
		}
	}
}
