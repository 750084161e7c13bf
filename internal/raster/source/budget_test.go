package source_test

import (
	"math"
	"testing"

	"halorun/internal/raster/source"
	"halorun/internal/scratch"
	"halorun/internal/testutil/testfacts"
)

func TestNeedIsComparedWithTheLimit(t *testing.T) {
	need := source.Need{Full: 5<<20 + 1, Least: 1000}

	for _, c := range []struct {
		limits source.Limits
		facts  []string // of the error; nil if the need fits
	}{
		{source.Limits{}, nil},
		{source.Limits{Memory: 5<<20 + 1}, nil},
		{source.Limits{Memory: 5 << 20}, []string{"30×40", "6 MiB", "5 MiB"}},
		{source.Limits{Memory: 1000, Scratch: scratch.InMemory}, nil},
		{source.Limits{Memory: 999, Scratch: scratch.InMemory}, []string{"30×40", "1000", "999"}},
	} {
		err := need.Check(c.limits.Budget(), 30, 40)

		if c.facts == nil && err != nil {
			t.Errorf("%d bytes: %v", c.limits.Memory, err)
		}
		if c.facts != nil && !testfacts.States(err, c.facts...) {
			t.Errorf("%d bytes: got %v, want an error with %v", c.limits.Memory, err, c.facts)
		}
	}
}

func TestHugeNeedDoesNotOverflowInTheMessage(t *testing.T) {
	err := source.Need{Full: math.MaxInt64}.Check(source.Budget{Memory: 1}, 1, 1)

	if !testfacts.States(err, " 879609302220") { // 2^43 MiB, without its last digit
		t.Errorf("got the error %v", err)
	}
}

func TestNeedsCombineNumberByNumber(t *testing.T) {
	a, b := source.Need{Full: 10, Least: 1}, source.Need{Full: 5, Least: 3}

	if got := a.Plus(b); got != (source.Need{Full: 15, Least: 4}) {
		t.Errorf("the sum is %+v", got)
	}
	if got := a.AtLeast(b); got != (source.Need{Full: 10, Least: 3}) {
		t.Errorf("the maximum is %+v", got)
	}
}

func TestChunkIsLimitedEvenWithoutALimitOfMemory(t *testing.T) {
	for _, c := range []struct{ memory, spare, want int64 }{
		{memory: 0, want: 16 << 30},
		{memory: 1, want: 64 << 20},
		{memory: 1 << 30, want: 1 << 30},
		{memory: 1 << 30, spare: 2 << 30, want: 2 << 30},
		{memory: 1 << 40, want: 16 << 30},
	} {
		if got := (source.Limits{Memory: c.memory, Spare: c.spare}).MostForChunk(); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
