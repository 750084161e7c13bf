package byterange

import (
	"math/bits"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// setOf returns the runs of ones in a mask.
func setOf(mask uint64) (s Set) {
	for mask != 0 {
		from := bits.TrailingZeros64(mask)
		to := from + bits.TrailingZeros64(^(mask >> from))
		s = append(s, Range{int64(from), int64(to)})
		mask = mask >> to << to
	}
	return s
}

func TestSetIsAMask(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		mask := rapid.Uint64().Draw(t, "mask")
		x := Range{From: rapid.Int64Range(0, 62).Draw(t, "from")}
		x.To = rapid.Int64Range(x.From+1, 63).Draw(t, "to")
		ofX := uint64(1)<<x.To - 1<<x.From
		check := func(name string, got Set, want uint64) {
			if !slices.Equal(got, setOf(want)) {
				t.Errorf("%s: got %v, want %v", name, got, setOf(want))
			}
		}
		check("With", setOf(mask).With(x), mask|ofX)
		check("With nothing", setOf(mask).With(Range{x.To, x.To}), mask)
		check("Outside", setOf(mask).Outside(x), ofX&^mask)
		if got := setOf(mask).Around(x.From); got.Has(x.From) != (mask>>x.From&1 == 1) || got.Len() > 0 && !slices.Contains(setOf(mask), got) {
			t.Errorf("%v has %v around %d", setOf(mask), got, x.From)
		}
		if got := setOf(mask).Prefix(); got != int64(bits.TrailingZeros64(^mask)) {
			t.Errorf("the prefix of %v is %d", setOf(mask), got)
		}
	})
}
