package metadata

import (
	"fmt"
	"testing"
)

func TestNoticesNameWhatTheFileHad(t *testing.T) {
	for text, want := range map[string]string{
		`{"shape": [3, 4], "axes": "YX"}`: "[]",
		"a bird":                          "[description dropped: it cannot hold such metadata]",
		"ImageJ=1\n":                      "[description of the axes dropped: it cannot hold such metadata]",
	} {
		var m Metadata
		m.setDescription([]byte(text))
		if m, notices := (Capacity{}).Carried("it", 1, m); fmt.Sprint(notices) != want || m.EXIF != nil {
			t.Errorf("%q: %q", text, notices)
		}
	}
}
