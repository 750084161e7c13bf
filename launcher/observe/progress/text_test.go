package progress

import (
	"strings"
	"testing"

	"halorun/internal/rankstats"
)

func TestProgressMovesWhileOnlyBytesTravel(t *testing.T) {
	for name, c := range map[string]struct {
		Standing
		showsBytes bool
	}{
		"before the plan":       {Standing{Fraction: -1}, true},
		"before the first tile": {Standing{}, true},
		"while computing":       {Standing{Fraction: 0.5, MegapixelsPerSecond: 3}, false},
		"while writing":         {Standing{Fraction: almost, MegapixelsPerSecond: 3, Writing: true}, true},
	} {
		c.Hosts, c.Ranks, c.Left = make([]Host, 2), []Rank{{Part: rankstats.Part{Report: rankstats.Report{BytesSent: 5 << 20}}}}, -1
		for _, line := range []string{c.Sentence(), c.Bar(80)} {
			if strings.Contains(line, "MiB sent") != c.showsBytes {
				t.Errorf("%s: %s", name, line)
			}
		}
	}
}
