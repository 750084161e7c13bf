package job

import (
	"strings"
	"testing"

	"halorun/launcher/roster"
	"halorun/ranks/sink"
)

func TestLinesOfRanks(t *testing.T) {
	s := newImageSite(t)
	var shown []string
	s.OutputDir, s.TagOutput = s.path("logs"), true
	s.Lines = func(_ int, _, _, _, tagged string) error {
		shown = append(shown, tagged)
		return nil
	}
	lines, err := s.withDefaults().openLines(1)
	s.must(err)

	for _, rank := range []int{0, roster.HeadRank, 1} {
		lines.line(rank, "h1", "stdout", "text")
	}
	lines.close()
	if got := s.read("logs/rank-0.log"); got != "[0@h1] text\n" || len(shown) != 2 || s.told.count() > 0 {
		t.Errorf("the file has %q; shown are %q", got, shown)
	}

	lines.line(0, "h1", "stdout", "lost")
	lines.line(0, "h1", "stdout", "lost")
	if s.told.count("ERROR", "rank-0.log") != 1 {
		t.Errorf("after failed writes, the log has %q", &s.told.text)
	}

	s.write("other/rank-0.log/file", "")
	for _, s.OutputDir = range []string{s.Input, s.path("other")} {
		if _, err := s.withDefaults().openLines(1); !isA[*sink.Error](err) {
			t.Errorf("%s: %v", s.OutputDir, err)
		}
	}
}

// Only untagged warnings of different ranks share a line.
func TestRepeatedLinesOfRanks(t *testing.T) {
	const warning = "a.py:1: UserWarning: text"
	for _, c := range []struct {
		stream string
		tagged bool
		lines  int
	}{{"stderr", false, 1}, {"stderr", true, 2}, {"stdout", false, 2}} {
		var shown []string
		lines := &lineSink{Request: &Request{TagOutput: c.tagged, Hooks: Hooks{Lines: func(_ int, _, _, _, tagged string) error {
			shown = append(shown, tagged)
			return nil
		}}}}
		lines.line(0, "h1", c.stream, warning)
		lines.line(1, "h1", c.stream, warning)
		if len(shown) != c.lines || strings.Contains(shown[0], "h1") != c.tagged {
			t.Errorf("%+v: %q", c, shown)
		}
	}
}
