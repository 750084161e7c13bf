package job

import "testing"

func TestWarningsOfRanksAppearOnce(t *testing.T) {
	var warnings rankWarnings
	for _, c := range []struct {
		rank    int
		line    string
		repeats bool
	}{
		{1, "/a/model.py:3: FutureWarning: old", false},
		{0, "/b/model.py:3: FutureWarning: old", true},
		{1, "  load()", false},
		{0, "  load()", true},
		{1, "Warning: an empty block", false},
		{0, "Warning: an empty block", false},
		{0, "  load()", false},
		{0, "/b/model.py:3: FutureWarning: older", false},
		{1, "/a/model.py:3: FutureWarning: old", false},
		{0, "[W101 10:00:01.1 NNPACK.cpp:57] Warning: no NNPACK", false},
		{1, "[W101 10:00:02.7 NNPACK.cpp:57] Warning: no NNPACK", true},
		{0, "[transformers] LOAD REPORT", false},
		{0, "Key | Status", false},
		{1, "[transformers] LOAD REPORT", true},
		{1, "Key | Status", true},
	} {
		if got := warnings.repeats(c.rank, c.line); got != c.repeats {
			t.Errorf("rank %d, %q: repeats is %v", c.rank, c.line, got)
		}
	}
}
